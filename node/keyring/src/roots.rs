//! Root keys: one for each service, which has wrapped it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::files::Folder;
use crate::key::{Key, random};
use crate::service::Wrapped;
use crate::{Error, Service};

const PREFIX: &str = "root-";

pub(crate) struct Roots {
    /// By their names. The first is for all that names no other.
    services: Vec<(String, Service)>,
    /// Those that have been unwrapped or made.
    open: Mutex<BTreeMap<String, Arc<Key>>>,
}

impl Roots {
    pub(crate) fn new(services: Vec<(String, Service)>) -> Self {
        Self { services, open: Mutex::default() }
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.services.iter().map(|(name, _)| &**name)
    }

    /// Asks no service.
    pub(crate) fn get(&self, name: &str) -> Option<Arc<Key>> {
        self.lock().get(name).cloned()
    }

    /// The root key that is on disk; `None` if there is none.
    pub(crate) fn load(&self, folder: &Folder, name: &str) -> Result<Option<Arc<Key>>, Error> {
        if let Some(root) = self.get(name) {
            return Ok(Some(root));
        }
        let service = self.service(name)?;
        let Some(wrapped) = folder.read::<Wrapped>(&file(name))? else { return Ok(None) };
        let root = Arc::new(Key::new([0; 4], service.unwrap(&wrapped).map_err(failed(name))?));
        self.lock().insert(name.to_owned(), Arc::clone(&root));
        Ok(Some(root))
    }

    /// Has the newest key of a service wrap its root key, which is made if there is none. Returns the version of that key, and whether it
    /// is another than before. One caller at a time.
    pub(crate) fn refresh(&self, folder: &Folder, name: &str) -> Result<(String, bool), Error> {
        let (service, known) = (self.service(name)?, self.load(folder, name)?);
        let root = known.unwrap_or_else(|| Arc::new(Key::new([0; 4], random())));
        let wrapped = service.wrap(&root.secret).map_err(failed(name))?;
        if service.unwrap(&wrapped).map_err(failed(name))? != root.secret {
            return Err(failed(name)("it unwraps something else than it has wrapped".to_owned()));
        }
        // A key may be replaced by another of the same version: what is on disk has to open, too.
        let stored = folder.read::<Wrapped>(&file(name)).ok().flatten();
        let is_current =
            |it: &Wrapped| it.version == wrapped.version && service.unwrap(it) == Ok(root.secret);
        let is_new = !stored.as_ref().is_some_and(is_current);
        if is_new {
            folder.write(&file(name), &wrapped)?;
        }
        self.lock().insert(name.to_owned(), root);
        Ok((wrapped.version, is_new))
    }

    /// Deletes the root keys of services that are not configured any more. They must wrap nothing.
    pub(crate) fn delete_others(&self, folder: &Folder) -> Result<(), Error> {
        let mut others =
            folder.list(PREFIX)?.into_iter().filter(|name| self.service(name).is_err());
        others.try_for_each(|name| folder.remove(&file(&name)))
    }

    fn service(&self, name: &str) -> Result<&Service, Error> {
        let found = self.services.iter().find(|(known, _)| known == name);
        found
            .map(|(_, service)| service)
            .ok_or_else(|| Error::NotConfigured { name: name.to_owned() })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Arc<Key>>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) fn file(name: &str) -> String {
    format!("{PREFIX}{name}")
}

fn failed(name: &str) -> impl Fn(String) -> Error {
    move |why| Error::Service { name: name.to_owned(), why }
}
