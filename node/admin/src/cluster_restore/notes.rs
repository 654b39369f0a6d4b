//! What a user has to know about a plan, in sentences.

use stator_model::UnixMillis;

use super::{CommonInstant, Plan};
use crate::api::{Contents, Instants};

impl Plan {
    /// What limits its instant, and what does not come back besides tables.
    pub fn notes(&self, contents: &Contents) -> Vec<String> {
        self.instant.iter().flat_map(about_instant).chain(not_restored(contents)).collect()
    }
}

fn about_instant(instant: &CommonInstant) -> Vec<String> {
    let CommonInstant { at, limited_by, given_up_millis, lacking } = instant;
    let common = format!(
        "The common instant is {}, where the archive of {limited_by} ends. It gives up {} seconds of other tables.",
        UnixMillis(Instants::moment(*at)),
        given_up_millis.div_ceil(1000)
    );
    let lacking = (!lacking.is_empty()).then(|| {
        format!(
            "These tables lack it, so their transactions may be incomplete: {}",
            lacking.join(", ")
        )
    });
    [common].into_iter().chain(lacking).collect()
}

fn not_restored(contents: &Contents) -> Vec<String> {
    let general = "These do not come back: access keys and roles, other object stores, remote clusters and replicas, the records and \
                   policies of streams.";
    let mut lines = vec![general.to_owned()];
    match &contents.inventory {
        None => lines.push(
            "The archive has no inventory, so tables without recovery or backups are not named."
                .to_owned(),
        ),
        Some(inventory) => {
            let lists = [
                ("Access keys and roles", &inventory.access_keys),
                ("Remote clusters", &inventory.regions),
            ];
            let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
            lines.extend(
                lists.map(|(what, names)| format!("{what} to declare again: {}", names.join(", "))),
            );
        }
    }
    lines
}
