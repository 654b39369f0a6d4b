//! Root keys: one for each service, which has wrapped it.
//!
//! A key may be overwritten by another of the same version, as by a setup script that runs twice. Its owner then has a copy of the old
//! value, or of the new one. So the root key is kept under both, until a new version wraps it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::files::Folder;
use crate::key::{Key, random};
use crate::service::Wrapped;
use crate::{Error, Service};

const PREFIX: &str = "root-";
const EARLIER: &str = "earlier-root-";
/// Earlier wrappings of one root key, at most. The oldest and the newest stay.
const EARLIER_KEPT: usize = 16;

/// The root key under earlier values of the version that wraps it now, the oldest first.
#[derive(Clone, PartialEq, prost::Message)]
struct Earlier {
    #[prost(message, repeated, tag = "1")]
    wrappings: Vec<Wrapped>,
}

/// What a service has answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refreshed {
    /// The version of its key that wraps the root key.
    pub version: String,
    /// Whether that is another key than before.
    pub is_new: bool,
    /// Whether this version had another value at first. That value still opens the directory.
    pub is_overwritten: bool,
}

pub(crate) struct Roots {
    /// By their names. The first is for all that names no other.
    services: Vec<(String, Service)>,
    /// Those that have been unwrapped or made. A root key never changes: a new key of its service only wraps it anew.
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

    /// Whether a service or a file has this name. Any other comes from a damaged file.
    pub(crate) fn is_known(&self, folder: &Folder, name: &str) -> Result<bool, Error> {
        Ok(self.service(name).is_ok() || folder.list(PREFIX)?.iter().any(|known| known == name))
    }

    /// The root key that is on disk; `None` if there is none.
    pub(crate) fn load(&self, folder: &Folder, name: &str) -> Result<Option<Arc<Key>>, Error> {
        if let Some(root) = self.get(name) {
            return Ok(Some(root));
        }
        let service = self.service(name)?;
        let Some(wrapped) = folder.read::<Wrapped>(&file(name))? else { return Ok(None) };
        let secret = service.unwrap(&wrapped).or_else(|why| {
            earlier(folder, name).iter().find_map(|it| service.unwrap(it).ok()).ok_or(why)
        });
        let path = folder.path().join(file(name));
        let secret = secret.map_err(|why| {
            failed(name)(format!("{why}; if the key is as it was, restore {}", path.display()))
        });
        let root = Arc::new(Key::new([0; 4], secret?));
        self.lock().insert(name.to_owned(), Arc::clone(&root));
        Ok(Some(root))
    }

    /// Has the newest key of a service wrap its root key, which is made if there is none. One caller at a time.
    pub(crate) fn refresh(&self, folder: &Folder, name: &str) -> Result<Refreshed, Error> {
        let (service, known) = (self.service(name)?, self.load(folder, name)?);
        let root = known.unwrap_or_else(|| Arc::new(Key::new([0; 4], random())));
        let wrapped = service.wrap(&root.secret).map_err(failed(name))?;
        if service.unwrap(&wrapped).map_err(failed(name))? != root.secret {
            return Err(failed(name)("it unwraps something else than it has wrapped".to_owned()));
        }
        let stored = folder.read::<Wrapped>(&file(name)).ok().flatten();
        let stored = stored.filter(|it| it.version == wrapped.version);
        let opens = |it: &Wrapped| service.unwrap(it) == Ok(root.secret);
        let is_new = !stored.as_ref().is_some_and(opens);
        let before = earlier(folder, name);
        let mut kept = before.clone();
        kept.retain(|it| it.version == wrapped.version);
        if let Some(replaced) = stored.filter(|it| is_new && !kept.contains(it)) {
            if kept.len() >= EARLIER_KEPT {
                kept.remove(1);
            }
            kept.push(replaced);
            // IMPORTANT: before it is replaced.
            folder.write(&earlier_file(name), &Earlier { wrappings: kept.clone() })?;
        }
        if is_new {
            folder.write(&file(name), &wrapped)?;
        }
        if kept.is_empty() && !before.is_empty() {
            folder.remove(&earlier_file(name))?;
        }
        let is_overwritten = kept.first().is_some_and(|first| !opens(first));
        self.lock().insert(name.to_owned(), root);
        Ok(Refreshed { version: wrapped.version, is_new, is_overwritten })
    }

    /// Deletes the root keys of services that are not configured any more. They must wrap nothing.
    pub(crate) fn delete_others(&self, folder: &Folder) -> Result<(), Error> {
        for prefix in [EARLIER, PREFIX] {
            let mut others =
                folder.list(prefix)?.into_iter().filter(|name| self.service(name).is_err());
            others.try_for_each(|name| folder.remove(&format!("{prefix}{name}")))?;
        }
        Ok(())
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

fn earlier_file(name: &str) -> String {
    format!("{EARLIER}{name}")
}

/// None if their file is damaged: the current wrapping does not need it.
fn earlier(folder: &Folder, name: &str) -> Vec<Wrapped> {
    folder.read::<Earlier>(&earlier_file(name)).ok().flatten().unwrap_or_default().wrappings
}

fn failed(name: &str) -> impl Fn(String) -> Error {
    move |why| Error::Service { name: name.to_owned(), why }
}
