//! What the types of all kinds have in common.

use std::fmt::Debug;
use std::sync::Mutex;
use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::Timestamp;
use kube::core::object::HasStatus;
use kube::runtime::reflector::store::Writer;
use kube::{Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::kinds;

/// An object of a kind of stator.dev.
pub(crate) trait Object:
    Resource<DynamicType = (), Scope = NamespaceResourceScope>
    + HasStatus<Status: Clone + Default + PartialEq + Serialize + Send + Sync>
    + Clone
    + Debug
    + DeserializeOwned
    + Send
    + Sync
    + 'static
{
    /// The conditions in a status.
    fn conditions_of(status: &Self::Status) -> &[Condition];

    /// Sets them, with the generation that they are about.
    fn set_conditions(status: &mut Self::Status, all: Vec<Condition>, generation: Option<i64>);

    /// Where the objects of the kind are kept.
    fn writer(stores: &Stores) -> &Mutex<Writer<Self>>;

    /// None until an operator has seen the object.
    fn conditions(&self) -> &[Condition] {
        self.status().map_or(&[], Self::conditions_of)
    }

    /// How long ago it was deleted; zero if it was not.
    fn deleted_for(&self) -> Duration {
        let since = self.meta().deletion_timestamp.as_ref().map_or(Timestamp::MAX, |it| it.0);
        Duration::try_from(Timestamp::now().duration_since(since)).unwrap_or_default()
    }

    /// Its namespace.
    fn home(&self) -> String {
        self.namespace().unwrap_or_default()
    }
}

macro_rules! objects {
    ($($kind:ident in $module:ident),*) => {
        /// The objects of all kinds, as their watches have last shown them.
        #[derive(Default)]
        pub(crate) struct Stores {
            $($module: Mutex<Writer<kinds::$kind>>),*
        }

        $(impl Object for kinds::$kind {
            fn conditions_of(status: &Self::Status) -> &[Condition] {
                &status.conditions
            }

            fn set_conditions(status: &mut Self::Status, all: Vec<Condition>, generation: Option<i64>) {
                status.conditions = all;
                status.observed_generation = generation;
            }

            fn writer(stores: &Stores) -> &Mutex<Writer<Self>> {
                &stores.$module
            }
        })*
    };
}
kinds::with_all!(objects);
