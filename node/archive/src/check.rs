//! Reads all of a table's archive back.

use std::sync::Arc;

use stator_model::ArchivedTable;

use crate::shared::Share;
use crate::{Archive, Error, Listed, Promises, Verdict, names};

/// What a check has found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Objects that were read.
    pub objects: u64,
    /// Their bytes.
    pub bytes: u64,
    /// Those that are damaged or missing.
    pub unreadable: Vec<Error>,
    /// The name after which the check goes on; `None` if it is done.
    pub next: Option<String>,
    /// Once it is done: what can be restored. A pack that is missing shows as a gap between two spans.
    pub verdict: Verdict,
}

impl Archive {
    /// Reads the objects of a table whose names follow `after`, as long as `goes_on` says so, and one at least. All steps of one check
    /// are for one [`Archive`], which remembers what is damaged. The last one compares the promises with all that was found.
    ///
    /// # Errors
    /// If the store fails, or a key is missing.
    pub async fn check(
        &self,
        table: &ArchivedTable,
        promises: &Promises,
        after: &str,
        goes_on: impl Fn() -> bool,
    ) -> Result<Findings, Error> {
        if after.is_empty() {
            self.forgive(table);
        }
        let (verifier, mut findings) = (self.verifier_with_findings(), Findings::default());
        for (object, share) in verifier.0.objects_after(table, after).await? {
            let opened = match share {
                Some(share) => share,
                None => {
                    let opened = verifier.0.open(&object.name).await;
                    opened.map(Arc::new).inspect_err(|error| self.avoid(error))
                }
            };
            match async { verifier.0.read_all(&opened?).await }.await {
                // Deleted since it was listed. If a base needs it, that is found below.
                Err(Error::Missing(name)) if name == object.name => {}
                Err(error) if error.unreadable().is_some() => findings.unreadable.push(error),
                read => read?,
            }
            (findings.objects, findings.bytes) =
                (findings.objects + 1, findings.bytes + object.bytes);
            if !goes_on() {
                findings.unreadable.dedup();
                return Ok(Findings { next: Some(object.name), ..findings });
            }
        }
        let verdict = verifier.verify(table, promises).await?;
        let missing = verdict.unreadable.iter().filter(|error| matches!(error, Error::Missing(_)));
        findings.unreadable.extend(missing.cloned());
        findings.unreadable.dedup();
        Ok(Findings { verdict, ..findings })
    }

    /// The objects that have anything of a table and whose names follow `after`, in order. Of a shared pack only the share counts.
    async fn objects_after(
        &self,
        table: &ArchivedTable,
        after: &str,
    ) -> Result<Vec<(Listed, Option<Share>)>, Error> {
        let (folder, mut objects) = (names::table(table), Vec::new());
        // Shared packs come first by their names.
        if after < folder.as_str() {
            for pack in self.packs(table).await? {
                let Some(share) = pack.share else { continue };
                let place = share.as_ref().map_or(0..0, |it| it.place());
                objects
                    .push((Listed { bytes: place.end - place.start, ..pack.listed }, Some(share)));
            }
            objects.sort_by(|(left, _), (right, _)| left.name.cmp(&right.name));
        }
        objects.extend(self.list(&folder).await?.into_iter().map(|object| (object, None)));
        objects.retain(|(object, _)| object.name.as_str() > after);
        Ok(objects)
    }
}
