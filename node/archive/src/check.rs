//! Reads all of a table's archive back.

use std::sync::Arc;

use stator_model::ArchivedTable;

use crate::archive::AT_ONCE;
use crate::{Archive, Error, Promises, Verdict, names};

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
        let listed = self.list(&names::table(table)).await?;
        for object in listed.iter().filter(|it| it.name.as_str() > after) {
            match verifier.0.read_all(&object.name).await {
                // Deleted since it was listed. If a base needs it, that is found below.
                Err(Error::Missing(name)) if name == object.name => {}
                Err(error) if error.unreadable().is_some() => {
                    self.avoid(&error);
                    findings.unreadable.push(error);
                }
                read => read?,
            }
            (findings.objects, findings.bytes) =
                (findings.objects + 1, findings.bytes + object.bytes);
            if !goes_on() {
                findings.unreadable.dedup();
                return Ok(Findings { next: Some(object.name.clone()), ..findings });
            }
        }
        let verdict = verifier.verify(table, promises).await?;
        let missing = verdict.unreadable.iter().filter(|error| matches!(error, Error::Missing(_)));
        findings.unreadable.extend(missing.cloned());
        findings.unreadable.dedup();
        Ok(Findings { verdict, ..findings })
    }

    async fn read_all(&self, name: &str) -> Result<(), Error> {
        let object = Arc::new(self.open(name).await?);
        let frames: Vec<_> = object.frames().map(|frame| (Arc::clone(&object), frame)).collect();
        for frames in frames.chunks(AT_ONCE) {
            self.read(frames).await?;
        }
        Ok(())
    }
}
