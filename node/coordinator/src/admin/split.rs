//! An operator has a partition split: its leader finds the border, and the catalog decides.

use futures_util::future::BoxFuture;
use stator_admin::api::Split;

use super::{Answer, Order, decided, not_leader, operate};
use crate::base::orders::NodeOrder;
use crate::{Environment, replica, splits};

/// Has a partition that is led here be split where that halves its bytes or, with too few items, its range. Boxed, because this order leads to
/// another one.
pub(super) fn in_half(here: &impl Environment, split: Split) -> BoxFuture<'_, Answer> {
    Box::pin(async move {
        let Some(handle) = replica(here, split.partition.0) else { return Answer::NotLeader(None) };
        let table = here.view(|picture| {
            let partition = picture.catalog.partition(split.partition.0)?;
            picture.catalog.table(&partition.table).cloned()
        });
        let Some(table) = table.filter(|_| handle.is_serving()) else {
            return not_leader(here, handle.leader());
        };
        let border =
            splits::median(here, &handle, &table).await.or_else(|| handle.range().middle());
        // The catalog refuses an empty border, unless it has a better reason.
        match operate(
            here,
            &Order::Node(NodeOrder::SplitAt(split, border.unwrap_or_default().into())),
        )
        .await
        {
            Ok(()) => decided(here),
            Err(failure) => Answer::Refused(failure),
        }
    })
}
