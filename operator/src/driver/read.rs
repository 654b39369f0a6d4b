//! Reads the objects of users one by one, each as itself or as its [stand-in](read_object).
//!
//! IMPORTANT: never read a kind of stator.dev through its typed `Api`. One unreadable object would fail the whole list.

use kube::api::{ApiResource, DynamicObject, ListParams};
use kube::runtime::watcher::Event;
use kube::{Api, ResourceExt};

use super::Object;
use crate::context::Context;
use crate::error::Error;
use crate::kinds::read_object;

pub(super) fn resource<K: Object>() -> ApiResource {
    ApiResource::erase::<K>(&())
}

/// The objects of a kind in a namespace, or in all, without their type.
pub(super) fn api<K: Object>(context: &Context, namespace: Option<&str>) -> Api<DynamicObject> {
    let (client, resource) = (context.client.clone(), resource::<K>());
    match namespace {
        Some(namespace) => Api::namespaced_with(client, namespace, &resource),
        None => Api::all_with(client, &resource),
    }
}

/// An object as the API server has it now.
pub(crate) async fn get<K: Object>(
    context: &Context,
    namespace: &str,
    name: &str,
) -> Result<Option<K>, Error> {
    api::<K>(context, Some(namespace)).get_opt(name).await?.map(strictly).transpose()
}

/// The objects with these labels, as the API server has them now.
pub(crate) async fn list<K: Object>(
    context: &Context,
    namespace: &str,
    labels: &str,
) -> Result<Vec<K>, Error> {
    let all =
        api::<K>(context, Some(namespace)).list(&ListParams::default().labels(labels)).await?;
    all.into_iter().map(strictly).collect()
}

fn strictly<K: Object>(found: DynamicObject) -> Result<K, Error> {
    Ok(read_object(found).map_err(kube::Error::SerdeError)?)
}

/// `None` for an object that has no stand-in either.
pub(super) fn event<K: Object>(event: Event<DynamicObject>) -> Option<Event<K>> {
    let read = |found: DynamicObject| {
        let (kind, name, namespace) = (K::kind(&()), found.name_any(), found.namespace());
        let skip =
            |error: &_| tracing::error!(%kind, name, namespace, %error, "cannot read this object");
        read_object(found).inspect_err(skip).ok()
    };
    Some(match event {
        Event::Apply(found) => Event::Apply(read(found)?),
        Event::InitApply(found) => Event::InitApply(read(found)?),
        Event::Delete(found) => Event::Delete(read(found)?),
        Event::Init => Event::Init,
        Event::InitDone => Event::InitDone,
    })
}
