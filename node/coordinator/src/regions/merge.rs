//! Takes the writes that another region ships: each goes the way of a write, to the partition that holds it here.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::{LastWrite, Stamp, TableDescription, TableId, Timestamp};
use stator_operation::ItemCommand;
use stator_operation::merge::Merge;

use super::message::{Answer, Shipment, Verdict, Write};
use crate::Environment;
use crate::base::route::write;

/// Milliseconds by which a write may be ahead of the clock here. A partition goes beyond each stamp that it takes, so a later one waits.
const AHEAD: u64 = 500;

/// Merges what a region has shipped. It is done only if all of it is.
pub(super) async fn take(here: &impl Environment, region: &str, shipment: Shipment) -> Answer {
    let id = shipment.table.as_slice().try_into().map(TableId::from_bytes).ok();
    let table = here.view(|picture| picture.catalog.table(&id?).cloned());
    let Some(merges) = table.and_then(|table| merges(&table, region, shipment)) else {
        // The catalog here may be behind. If not, the next exchange ends the shipping.
        return Answer::busy("it does not know the replica, or one of its members");
    };
    let latest = merges.iter().map(|merge| merge.write.stamp.at.millis()).max().unwrap_or_default();
    let ahead = latest.0.saturating_sub(here.wall().0);
    if ahead > AHEAD {
        return Answer { verdict: Some(Verdict::Ahead(ahead)) };
    }
    let mut writes = Vec::with_capacity(merges.len());
    for merge in merges {
        writes.push(write(here, Box::new(ItemCommand::Merge(merge))));
    }
    match here.all(writes).await.into_iter().find_map(Result::err) {
        Some(error) => Answer::busy(error.message().unwrap_or("it has failed")),
        None => Answer::done(Bytes::new()),
    }
}

/// `None` unless the table takes all of it from this region.
fn merges(table: &Arc<TableDescription>, region: &str, shipment: Shipment) -> Option<Vec<Merge>> {
    let (members, named) = (table.global()?, shipment.members);
    let id = |number: u32| named.get(&number).and_then(|it| members.id_of(&it.region, it.life));
    let from = id(0).filter(|_| named.get(&0).is_some_and(|it| it.region == region))?;
    // IMPORTANT: until a member's table is known, the one here may still join another global table, which numbers its members anew.
    members.member(from)?.table?;
    let merge = |Write { item, is_delete, at, member }| {
        let stamp = Stamp { at: Timestamp::from_bits(at), region: id(member)? };
        // A copy: the leader keeps it for a while, and it shares the memory of the whole message.
        let item = BinaryItem::parse(Bytes::copy_from_slice(&item)).ok()?;
        Merge::new(table, from, LastWrite { stamp, is_delete }, item).ok()
    };
    shipment.writes.into_iter().map(merge).collect()
}
