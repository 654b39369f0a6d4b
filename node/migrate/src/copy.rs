//! The copy by Scan.

use std::path::Path;
use std::sync::Arc;

use crate::error::Result;
use crate::scan::{self, Limits, Visitor};
use crate::status::Progress;
use crate::table::{Pair, Table};
use crate::values::SdkItem;

struct Copier {
    pair: Pair,
    limits: Arc<Limits>,
    progress: Progress,
}

pub(crate) async fn run(
    pair: &Pair,
    limits: &Arc<Limits>,
    folder: &Path,
    progress: &Progress,
) -> Result {
    let copier =
        Copier { pair: pair.clone(), limits: Arc::clone(limits), progress: progress.clone() };
    scan::run(copier, limits, folder.join("copy.json")).await.map(drop)
}

impl Visitor for Copier {
    type Sum = u64;

    fn table(&self) -> &Table {
        &self.pair.source
    }

    async fn visit(&self, items: Vec<SdkItem>, units: f64) -> Result<u64> {
        let count = items.len() as u64;
        let (written, ()) =
            tokio::join!(self.pair.target.put(items), self.limits.pace.spend(units));
        written.map(|()| count)
    }

    fn report(&self, copied: &u64) {
        self.progress.update(|table| table.copied_items = *copied);
    }
}
