//! Changes the units of all tables that have targets, and shows them in the status of their objects.

use std::collections::HashMap;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use stator_admin::api::{self, Owner, ScaleUnits, Scaled, Units};
use stator_admin_client::Client;
use stator_model::Access;

use super::sample::{Metric, units_key};
use super::source::Hold;
use super::status::Activity;
use super::{Scaler, units};
use crate::annotations::is_paused;
use crate::error::Error;
use crate::kinds::{NodePool, ScaledTable, Table, Throughput};
use crate::table::{self, mirrors};

impl Scaler {
    /// A table that fails does not keep the others from being scaled. Returns the last failure.
    pub(super) async fn scale_tables(&self, pool: &NodePool) -> Result<(), Error> {
        let mut objects = self.objects.state();
        objects.retain(|object| object.namespace().as_ref() == Some(&self.namespace));
        let Some(cluster) = self.context.clusters.get(&self.namespace) else {
            return self.hold_tables(&objects).await;
        };
        let tables = cluster.client.tables().await?.tables;
        let owners: HashMap<String, &Table> =
            objects.iter().map(|it| (table::owner(it), &**it)).collect();
        let shown = objects.iter().filter(|it| mirrors::is_mirror(it));
        let shown: HashMap<&str, &Table> =
            shown.filter_map(|it| Some((it.spec.table.table_name.as_deref()?, &**it))).collect();
        let mut result = Ok(());
        for table in &tables {
            let object = match &table.owner {
                Owner::Object(owner) => owners.get(owner),
                Owner::Api => shown.get(&*table.name),
                Owner::Retained => None,
            };
            if !object.is_some_and(|it| is_paused(*it)) {
                result = self
                    .scale_table(&cluster.client, table, object.copied(), pool)
                    .await
                    .and(result);
            }
        }
        result
    }

    /// Reports that no node answers.
    async fn hold_tables(&self, objects: &[Arc<Table>]) -> Result<(), Error> {
        for object in objects.iter().filter(|it| it.is_scaled()) {
            let Some(status) = &object.status else { continue };
            let held = (&status.scaled, Activity::Held(&Hold::NoCluster));
            self.report(&**object, (&status.scaled, &status.conditions), held).await?;
        }
        Ok(())
    }

    async fn scale_table(
        &self,
        client: &Client,
        table: &api::Table,
        object: Option<&Table>,
        pool: &NodePool,
    ) -> Result<(), Error> {
        let mut status = ScaledTable::default();
        for scaled in &table.scaled {
            let now = u64::try_from(Timestamp::now().as_millisecond()).unwrap_or(0);
            let decision = units::decide(&table.name, scaled, &self.history, &self.settings, now);
            if decision.units != scaled.units {
                let units = ScaleUnits {
                    index: scaled.index.clone(),
                    from: scaled.units,
                    to: decision.units,
                };
                client.scale_table(&table.name, &units).await?;
                let index = scaled.index.as_ref().map(|index| format!(", index {index}"));
                let note = format!(
                    "{}{}: {}",
                    table.name,
                    index.unwrap_or_default(),
                    decision.reasons.join("; ")
                );
                let about = object.map_or_else(|| pool.object_ref(&()), |it| it.object_ref(&()));
                self.context.record_decision(&about, "UnitsScaled", &note).await;
            }
            let shown = throughput(scaled, decision.units, decision.recommended);
            match scaled.index {
                Some(_) => status.index_throughput.push(shown),
                None => status.provisioned_throughput = Some(shown),
            }
        }
        let Some((object, before)) = object.and_then(|it| Some((it, it.status.as_ref()?))) else {
            return Ok(());
        };
        if before.partitions.is_some_and(|it| usize::try_from(it.count) != Ok(table.partitions)) {
            // No object shows a split. If the queue is full, the next sample finds it again.
            let _ = self.renew.send(ObjectRef::from_obj(object));
        }
        let has_series = !self
            .history
            .get(Metric::Consumed, &units_key(&table.name, None, Access::Read))
            .is_empty();
        let activity = match self.activity() {
            _ if table.scaled.is_empty() => Activity::Unwanted,
            Activity::Active if !has_series => Activity::Held(&Hold::NoSeries),
            activity @ (Activity::Unwanted | Activity::Active | Activity::Held(_)) => activity,
        };
        self.report(object, (&before.scaled, &before.conditions), (&status, activity)).await
    }
}

/// What the status shows of units that are these now. Their history follows with the next sample.
fn throughput(scaled: &Scaled, units: Units, recommended: Units) -> Throughput {
    let other =
        |recommended: u64, units: u64| (recommended != units).then_some(recommended.cast_signed());
    let time = |moment: Option<u64>| {
        Timestamp::from_second((moment? / 1_000).cast_signed()).ok().map(Time)
    };
    Throughput {
        index_name: scaled.index.clone(),
        read_capacity_units: units.read.cast_signed(),
        write_capacity_units: units.write.cast_signed(),
        recommended_read_capacity_units: other(recommended.read, units.read),
        recommended_write_capacity_units: other(recommended.write, units.write),
        last_increase_date_time: time(scaled.last_increase),
        last_decrease_date_time: time(scaled.last_decrease),
        number_of_decreases_today: scaled.decreases_today.into(),
    }
}
