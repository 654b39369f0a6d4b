//! Checks both sides, and then makes them ready for the copy.

use std::collections::BTreeSet;
use std::path::Path;

use aws_sdk_dynamodb::types::StreamViewType;

use crate::error::{Error, Result};
use crate::run::Migration;
use crate::side::Side;
use crate::state::{Format, Names, Origin, Record, Stage, remove_folder};
use crate::stream::{self, Start};
use crate::table::{Pair, Table};

impl Migration {
    /// Changes nothing, so that a typing error leaves no trace.
    pub(crate) async fn check(&self) -> Result<Record> {
        let (mut origins, mut targets) = (Vec::new(), BTreeSet::new());
        for names in &self.scope.tables {
            if !targets.insert(&names.target) {
                return Err(Error::table(&names.target)(Error::NamedTwice));
            }
            origins.push(self.check_table(names).await.map_err(Error::table(&names.source))?);
        }
        Ok(Record {
            format: Format::V1,
            scope: self.scope.clone(),
            origins,
            stage: Stage::Forward,
            outcome: None,
        })
    }

    async fn check_table(&self, names: &Names) -> Result<Origin> {
        let source = Table::open(&self.from, &names.source).await?;
        let target = Table::find(&self.to, &names.target).await?;
        if let Some(target) = &target {
            check_new_target(&source, target).await?;
        }
        let had_stream = source.stream_view().is_some();
        if !had_stream && !self.settings.enables_stream {
            return Err(Error::NoStream);
        }
        if self.settings.export.is_some() && source.recovery_days().await?.is_none() {
            return Err(Error::NoRecovery);
        }
        Ok(Origin {
            source_id: source.identity(),
            target_id: None,
            had_stream,
            had_target: target.is_some(),
        })
    }

    /// The tables from source to target. The caller saves the record before it writes to them.
    pub(crate) async fn prepare(&self, record: &mut Record) -> Result<Vec<Pair>> {
        let mut pairs = Vec::new();
        for (index, (names, origin)) in
            record.scope.tables.iter().zip(&mut record.origins).enumerate()
        {
            let folder = self.state.folder(Stage::Forward, index);
            pairs.push(
                self.prepare_table(names, origin, &folder)
                    .await
                    .map_err(Error::table(&names.source))?,
            );
        }
        Ok(pairs)
    }

    async fn prepare_table(
        &self,
        names: &Names,
        origin: &mut Origin,
        folder: &Path,
    ) -> Result<Pair> {
        let mut source = Table::open(&self.from, &names.source).await?;
        check_identity(&source, &origin.source_id)?;
        if let Some(id) = &origin.target_id {
            let target = Table::open(&self.to, &names.target).await?;
            return check_identity(&target, id).map(|()| Pair { source, target });
        }
        if Table::find(&self.to, &names.target).await?.is_none() {
            source.create_like(&self.to, &names.target).await?;
        }
        let target = Table::active(&self.to, &names.target).await?;
        check_new_target(&source, &target).await?;
        if self.settings.takes_recovery && !origin.had_target {
            target
                .take_recovery(&source)
                .await
                .map_err(|cause| Error::Recovery(Box::new(cause)))?;
        }
        if self.settings.enables_stream {
            source.enable_stream(StreamViewType::NewImage).await?;
        }
        remove_folder(folder)?;
        stream::begin(&source, folder, Start::BeforeCopy).await?;
        origin.target_id = Some(target.identity());
        Ok(Pair { source, target })
    }
}

/// Two tables that can be compared.
pub(crate) async fn open((from, to): (&Side, &Side), names: &Names) -> Result<Pair> {
    let (source, target) =
        (Table::open(from, &names.source).await?, Table::open(to, &names.target).await?);
    check_pair(&source, &target).map(|()| Pair { source, target })
}

fn check_pair(source: &Table, target: &Table) -> Result {
    let keys = |table: &Table| {
        let definition = |name| {
            table
                .description
                .attribute_definitions()
                .iter()
                .find(|it| it.attribute_name == name)
                .cloned()
        };
        table.key_names().map(definition).collect::<Vec<_>>()
    };
    if source.identity() == target.identity() {
        return Err(Error::SameTable);
    }
    if keys(source) == keys(target) { Ok(()) } else { Err(Error::OtherKeys) }
}

pub(crate) async fn check_new_target(source: &Table, target: &Table) -> Result {
    check_pair(source, target)?;
    let mut request =
        target.side.tables.scan().table_name(&target.name).consistent_read(true).limit(1);
    loop {
        let page = target.side.call("Scan", || request.clone().send()).await?;
        match page.last_evaluated_key {
            _ if page.count > 0 => return Err(Error::TargetHasItems),
            None => return check_target(target, Stage::Forward).await,
            key => request = request.set_exclusive_start_key(key),
        }
    }
}

/// The target is the same table still. Before the cutover it must not expire an image that is replayed, or pass it to a trigger.
pub(crate) async fn check_target(target: &Table, stage: Stage) -> Result {
    let present = Table::open(&target.side, &target.name).await?;
    check_identity(&present, &target.identity())?;
    if stage == Stage::Forward && present.stream_view().is_some() {
        return Err(Error::TargetActs("a stream"));
    }
    if stage == Stage::Forward && present.ttl_attribute().await?.is_some() {
        return Err(Error::TargetActs("a time to live"));
    }
    Ok(())
}

fn check_identity(table: &Table, id: &str) -> Result {
    if table.identity() == id { Ok(()) } else { Err(Error::TableReplaced(table.side.name.clone())) }
}
