//! Whether the deletion protection of a replica in another region forbids its removal.
//!
//! That region is asked by an exchange, which all releases answer. A region that is lost can always be detached. A protection that is
//! enabled after the answer still keeps the table, which is detached then.

use stator_model::{MemberRefusal, TableDescription};

use super::exchange;
use super::round::{Reply, exchange_with};
use crate::Environment;

/// Whether this region may have that one leave, and its table deleted if it `deletes`.
pub(crate) async fn check_removal(
    here: &impl Environment,
    table: &TableDescription,
    region: &str,
    deletes: bool,
) -> Result<(), MemberRefusal> {
    let peer = table.global().and_then(|members| {
        members.peers().find(|(_, it, _)| it.region == region && it.receives())
    });
    let Some((_, member, link)) = peer else { return Ok(()) };
    let reply = exchange_with(here, member, exchange::record(here, table)).await;
    let (table, region) = (table.name.clone(), region.to_owned());
    match reply {
        // One that leaves by itself is not held back.
        Reply::Table(theirs, members)
            if theirs.settings.deletion_protection && members.here().receives() =>
        {
            Err(MemberRefusal::Protected { table, region })
        }
        Reply::Failed(..) if deletes && link.is_protected => {
            Err(MemberRefusal::SilentAndProtected(region))
        }
        Reply::Table(..) | Reply::NoTable | Reply::Failed(..) => Ok(()),
    }
}
