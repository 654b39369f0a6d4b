//! Filling a tablet with tables of its own, past journal and memtables.
//!
//! What comes is in order, and nothing reads it before it is whole. So it is written once, straight to tables and as fast as
//! it comes. A commit would write it twice, the second time in bursts of a whole memtable, for which the log's syncs wait.
//!
//! fjall ends an ingestion under the lock that commits need. It flushes the keyspace's memtable there by itself, and never
//! counts that as memory that is free again. Hence `finish` has it flushed before: first while others commit, then what
//! little came since, behind the gate.

use std::ops::Bound;
use std::sync::Arc;

use fjall::{Keyspace, Slice};
use stator_model::TabletId;

use super::gaps::span::Span;
use super::planted::Defect;
use super::{Store, reclaim};
use crate::batch::full_key;
use crate::engine::{Ascending, Ingestion, check_tablet, full_bounds};
use crate::{Result, Value};

/// fjall does not export the type of its ingestions: this stands for one.
type Tables<'k> = Box<dyn FnMut(IngestionCall) -> fjall::Result<()> + 'k>;

enum IngestionCall {
    Write(Slice, Slice),
    Finish,
}

self_cell::self_cell!(
    /// An ingestion, and the store whose keyspace it borrows.
    struct Writing {
        owner: Arc<Store>,
        #[not_covariant]
        dependent: Tables,
    }
);

struct Ingesting {
    tablet: TabletId,
    order: Ascending,
    bytes: u64,
    writing: Writing,
}

/// See [`crate::Engine::ingest`].
pub(super) fn begin(store: Arc<Store>, tablet: TabletId) -> Result<Box<dyn Ingestion>> {
    check_tablet(tablet)?;
    store.check_poison()?;
    let writing =
        Writing::try_new(store, |store| store.written(tables(store.keyspace(tablet.keyspace)?)))?;
    Ok(Box::new(Ingesting { tablet, order: Ascending::default(), bytes: 0, writing }))
}

fn tables(keyspace: &Keyspace) -> fjall::Result<Tables<'_>> {
    let mut ingestion = Some(keyspace.start_ingestion()?);
    Ok(Box::new(move |call| match call {
        IngestionCall::Write(key, value) => {
            ingestion.as_mut().map_or(Ok(()), |ingestion| ingestion.write(key, value))
        }
        IngestionCall::Finish => ingestion.take().map_or(Ok(()), |ingestion| ingestion.finish()),
    }))
}

impl Ingestion for Ingesting {
    fn put(&mut self, key: &[u8], value: Value) -> Result<()> {
        // IMPORTANT: fjall panics otherwise.
        self.order.check(self.tablet, key)?;
        self.bytes += (key.len() + value.len()) as u64;
        let call =
            IngestionCall::Write(Slice::from(full_key(self.tablet, key)), value.into_slice());
        self.writing.with_dependent_mut(|store, tables| store.written(tables(call)))
    }

    fn finish(mut self: Box<Self>) -> Result<()> {
        let Self { tablet, bytes, .. } = *self;
        let id = tablet.keyspace;
        self.writing.with_dependent_mut(|store, tables| {
            let keyspace = store.keyspace(id)?;
            reclaim::flush(store, keyspace)?;
            let _gate = store.gate.enter();
            reclaim::flush(store, keyspace)?;
            // Before the tables count: a full compaction under way has to find room for them.
            store.count_written(id, bytes);
            store.written(tables(IngestionCall::Finish))?;
            if !Defect::IngestionKeepsGaps.is_armed() {
                let all = full_bounds(tablet, Bound::Unbounded, Bound::Unbounded);
                store.gaps.forget(id, &Span::between(all));
            }
            Ok(())
        })
    }
}
