//! `audit`: which requests about items are written down.

use serde::Deserialize;
use stator_operation::Kind;

/// `audit`. A name may end in `*`, which stands for any rest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Audit {
    /// The tables whose reads are written down, those of their indexes and streams too. A name may end in `*`.
    pub reads: Vec<String>,
    /// The tables whose writes are.
    pub writes: Vec<String>,
}

impl Audit {
    pub(crate) fn has_items(&self) -> bool {
        !self.reads.is_empty() || !self.writes.is_empty()
    }

    /// Whether a request of this kind about this table is written down.
    pub(crate) fn has(&self, kind: Kind, table: &str) -> bool {
        let names = match kind {
            Kind::Control => return true,
            Kind::Read => &self.reads,
            Kind::Write | Kind::Statement => &self.writes,
        };
        names.iter().any(|name| {
            name.strip_suffix('*').map_or(name == table, |start| table.starts_with(start))
        })
    }

    /// The first entry that no table can match, with its field.
    pub(super) fn impossible(&self) -> Option<(String, &str)> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
        let is_name = |name: &str| {
            !name.is_empty() && name.strip_suffix('*').unwrap_or(name).bytes().all(is_plain)
        };
        [("reads", &self.reads), ("writes", &self.writes)].into_iter().find_map(|(field, names)| {
            let (at, name) = names.iter().enumerate().find(|(_, name)| !is_name(name))?;
            Some((format!("audit.{field}[{at}]"), &**name))
        })
    }
}
