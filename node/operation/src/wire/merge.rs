//! A write of another region, on its way to the leader of its partition. Regions are numbered as the table's description has them.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use stator_model::binary::BinaryItem;
use stator_model::{LastWrite, RegionId, Stamp, TableDescription, Timestamp};

use super::Error;
use crate::ItemCommand;
use crate::merge::Merge;

#[derive(Clone, PartialEq, Message)]
pub(super) struct MergeMessage {
    #[prost(bytes = "bytes", tag = "1")]
    item: Bytes,
    #[prost(bool, tag = "2")]
    is_delete: bool,
    #[prost(fixed64, tag = "3")]
    at: u64,
    #[prost(uint32, tag = "4")]
    region: u32,
    #[prost(uint32, tag = "5")]
    from: u32,
}

impl From<&Merge> for MergeMessage {
    fn from(Merge { item, write, from, .. }: &Merge) -> Self {
        Self {
            item: item.bytes().clone(),
            is_delete: write.is_delete,
            at: write.stamp.at.bits(),
            region: write.stamp.region.0.into(),
            from: from.0.into(),
        }
    }
}

impl MergeMessage {
    pub(super) fn command(self, table: &Arc<TableDescription>) -> Result<ItemCommand, Error> {
        let id = |id| u16::try_from(id).map(RegionId).map_err(|_| Error::Field("region"));
        let item = BinaryItem::parse(self.item);
        let item = item.map_err(|source| Error::Attributes { field: "item", source })?;
        let stamp = Stamp { at: Timestamp::from_bits(self.at), region: id(self.region)? };
        let write = LastWrite { stamp, is_delete: self.is_delete };
        Ok(ItemCommand::Merge(Merge::new(table, id(self.from)?, write, item)?))
    }
}
