//! What a user has to know about a plan, in sentences.

use std::collections::BTreeSet;

use stator_model::UnixMillis;

use super::{CommonInstant, Plan};
use crate::api::{Contents, Instants};

impl Plan {
    /// What limits its instant, and what does not come back besides tables.
    pub fn notes(&self, contents: &Contents) -> Vec<String> {
        let mut notes: Vec<_> = self.instant.iter().flat_map(about_instant).collect();
        notes.extend(listed(
            "These tables were deleted, and come back only if they are chosen",
            &self.offered,
        ));
        notes.extend(not_restored(contents));
        notes.extend(listed(
            "Triggers and Kinesis destinations to declare again",
            &self.subscribers(contents),
        ));
        notes.extend(self.warnings.iter().map(|warning| format!("Warning: {warning}")));
        notes
    }

    /// Those of the tables that come back. The inventory also has those that are newer than a backup.
    fn subscribers(&self, contents: &Contents) -> Vec<String> {
        let planned: BTreeSet<_> = self.tables.iter().map(|table| &table.id).collect();
        let listed = contents.inventory.iter().flat_map(|it| &it.tables);
        let listed = listed.map(|it| (&it.id, &it.name, &it.subscribers));
        let all =
            listed.chain(contents.tables.iter().map(|it| (&it.id, &it.name, &it.subscribers)));
        let all = all.filter(|(id, ..)| planned.contains(id)).flat_map(|(_, table, names)| {
            names.iter().map(move |name| format!("{name} (table {table})"))
        });
        all.collect::<BTreeSet<_>>().into_iter().collect()
    }
}

fn listed(what: &str, names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("{what}: {}", names.join(", ")))
}

fn about_instant(instant: &CommonInstant) -> Vec<String> {
    let CommonInstant { at, limited_by, given_up_millis, lacking } = instant;
    let common = limited_by.as_ref().map(|limited_by| {
        format!(
            "The common instant is {}, where the archive of {limited_by} ends. It gives up {} seconds of other tables.",
            UnixMillis(Instants::moment(*at)),
            given_up_millis.div_ceil(1000)
        )
    });
    let lacking =
        listed("These tables lack the instant, so their transactions may be incomplete", lacking);
    common.into_iter().chain(lacking).collect()
}

fn not_restored(contents: &Contents) -> Vec<String> {
    let general = "These do not come back: access keys and roles, other object stores, remote clusters and replicas, triggers and Kinesis \
                   destinations, the records and policies of streams.";
    let mut lines = vec![general.to_owned()];
    match &contents.inventory {
        None => lines.push(
            "The archive has no inventory, so tables without recovery or backups are not named."
                .to_owned(),
        ),
        Some(inventory) => {
            lines.extend(listed("Access keys and roles to declare again", &inventory.access_keys));
            lines.extend(listed("Remote clusters to declare again", &inventory.regions));
        }
    }
    lines
}
