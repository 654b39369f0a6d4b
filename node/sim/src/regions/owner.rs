//! The owner of the table has regions join and leave, by the API and as an operator does.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use stator_admin::api::{DeclareRemote, DeclareReplicas};
use stator_coordinator::Environment as _;
use stator_coordinator::admin::{self, Order, RegionOrder};
use stator_model::{ClusterId, Link, Member, TableDescription, TableStatus};
use stator_operation::Operation;

use super::clients::{call, table_of};
use super::{NAMES, Report, Run, TABLE};
use crate::content::{self, KeyKind, UNTIL};
use crate::environment::Surroundings;
use crate::flight::{OwnTask, Purpose};

/// What the owner asks of a region.
#[derive(Debug)]
enum Wish {
    /// It is to trust this cluster of a region.
    Trust(&'static str, ClusterId),
    /// It is to make the table: with a global index or not, and with a stream of this view or none. The table may be to wait for a
    /// region.
    Create { indexed: bool, view: Option<&'static str>, waits_for: Option<&'static str> },
    /// `ReplicaUpdates` with this action for a region.
    Replica(&'static str, &'static str),
    /// What the object of a global table says.
    Declare(DeclareReplicas),
    /// A global index is made, or deleted.
    Index(bool),
    /// DeleteTable.
    Delete,
}

impl Run<'_> {
    /// The owner asks some region for what makes sense there, as far as it knows.
    pub(super) fn wish(&mut self) {
        let count = self.regions.len();
        for at in 0..count {
            if self.random.chance(1, 2) {
                self.repair(at);
            }
        }
        let at = self.random.place(count);
        let other = (at + 1 + self.random.place(count - 1)) % count;
        if let Some(wish) = self.draw_wish(at, other) {
            self.ask(at, wish);
        }
    }

    /// Makes the first table.
    pub(super) fn create(&mut self, at: usize) {
        let wish = self.draw_table(None);
        self.ask(at, wish);
    }

    fn draw_table(&mut self, waits_for: Option<&'static str>) -> Wish {
        let view = self.random.chance(1, 3).then(|| content::view_of(0, self.random.below(4)));
        Wish::Create { indexed: self.plan.seed.is_multiple_of(3), view, waits_for }
    }

    fn draw_wish(&mut self, at: usize, other: usize) -> Option<Wish> {
        let (here, there) = (*NAMES.get(at)?, *NAMES.get(other)?);
        let Some(table) = self.table(at) else {
            let waits_for = self.table(other).map(|_| there);
            let is_first = self.tables().count() == 0;
            return (is_first || waits_for.is_some() && self.random.chance(1, 2))
                .then(|| self.draw_table(waits_for));
        };
        let is_open =
            |table: &TableDescription| table.replication.as_ref().is_some_and(|it| it.is_open);
        let mut peers = table.global().into_iter().flat_map(|it| it.peers());
        let declared = |regions: &[&str], remove: &[&str], delete| {
            let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
            Wish::Declare(DeclareReplicas {
                regions: owned(regions),
                remove: owned(remove),
                delete,
            })
        };
        if peers.any(|(_, member, _)| member.region == there) {
            if self.random.chance(1, 10) {
                return Some(Wish::Index(
                    table.global_indexes.iter().all(|it| it.name != content::LATER),
                ));
            }
            let leaves = self.random.chance(self.plan.removals, 100);
            return leaves.then(|| match self.random.below(5) {
                0 => Wish::Replica("Delete", there),
                1 => Wish::Delete,
                2 => declared(&[], &[here], false),
                how => declared(&[here], &[there], how == 3),
            });
        }
        // Mostly it knows what will be refused.
        let is_careful = self.random.chance(5, 6);
        match self.table(other) {
            None if is_open(&table) && is_careful => None,
            None if self.random.chance(1, 2) => Some(Wish::Replica("Create", there)),
            Some(theirs) if !is_open(&theirs) && is_careful => {
                (table.global().is_none() && !is_open(&table)).then_some(Wish::Delete)
            }
            None | Some(_) => Some(declared(&[here, there], &[], false)),
        }
    }

    /// Does what a region waits for: declares the clusters that there are, and removes members that are lost or refuse. Returns
    /// whether there is any such thing.
    pub(super) fn repair(&mut self, at: usize) -> bool {
        let wish = self.untrusted(at).or_else(|| self.hopeless(at));
        wish.map(|wish| self.ask(at, wish)).is_some()
    }

    fn untrusted(&self, at: usize) -> Option<Wish> {
        let catalog = self.world(at)?.catalog()?;
        NAMES.iter().enumerate().filter(|(other, _)| *other != at).find_map(|(other, name)| {
            let (id, known) = (self.world(other)?.id(), catalog.remote_cluster(name));
            known.is_none_or(|it| it.cluster != id).then_some(Wish::Trust(name, id))
        })
    }

    fn hopeless(&self, at: usize) -> Option<Wish> {
        let is_hopeless = |member: &Member, link: &Link| {
            let is_lost = self.place_of(&member.region).and_then(|it| self.world(it)).is_none();
            is_lost || link.is_refused
        };
        let table = self.table(at)?;
        let (_, member, _) = table.global()?.peers().find(|(_, it, link)| is_hopeless(it, link))?;
        Some(Wish::Declare(DeclareReplicas {
            remove: vec![member.region.clone()],
            ..DeclareReplicas::default()
        }))
    }

    fn ask(&mut self, at: usize, wish: Wish) {
        let kind = self.plan.kind;
        let Some(region) = self.regions.get_mut(at) else { return };
        if region.world.as_ref().is_some_and(|world| world.tasks(Purpose::GlobalOwner) > 1) {
            return;
        }
        let port = Arc::clone(&region.port);
        let ask = |here: Arc<Surroundings>| async move {
            port.report(Report::Line(format!("the owner asks for {wish:?}")));
            // A refusal is as good as any answer: the owner may have seen what is no more.
            let answer = wish.ask(&here, kind).await;
            port.report(Report::Line(format!("{wish:?} gets {answer:?}")));
            false
        };
        region.begin(|here| OwnTask::new(Purpose::GlobalOwner, ask(here)));
    }
}

impl Wish {
    async fn ask(&self, here: &Arc<Surroundings>, kind: KeyKind) -> Result<(), String> {
        let api = async |operation, body| {
            call(here, (operation, body)).await.map_err(|it| format!("{it:?}"))
        };
        let order = async |order| {
            admin::operate(&**here, &Order::Regions(order)).await.map_err(|it| it.message)
        };
        let declare = |declared| order(RegionOrder::DeclareReplicas(TABLE.to_owned(), declared));
        match *self {
            Self::Trust(region, cluster) => {
                let (cluster, address) = (cluster.to_string(), format!("{region}:7100"));
                let remote = DeclareRemote { cluster, address, ..DeclareRemote::default() };
                order(RegionOrder::PutRemote(region.to_owned(), remote)).await
            }
            Self::Create { indexed, view, waits_for } => {
                api(Operation::CreateTable, definition(kind, indexed, view)).await?;
                until_active(here).await;
                let expiry = json!({ "Enabled": true, "AttributeName": UNTIL });
                let body = json!({ "TableName": TABLE, "TimeToLiveSpecification": expiry });
                api(Operation::UpdateTimeToLive, body).await?;
                let Some(first) = waits_for else { return Ok(()) };
                let regions = vec![first.to_owned(), here.service().region.clone()];
                declare(DeclareReplicas { regions, ..DeclareReplicas::default() }).await
            }
            Self::Replica(action, region) => {
                let updates = json!([{ action: { "RegionName": region } }]);
                api(
                    Operation::UpdateTable,
                    json!({ "TableName": TABLE, "ReplicaUpdates": updates }),
                )
                .await
            }
            Self::Declare(ref declared) => declare(declared.clone()).await,
            Self::Index(is_made) => {
                api(Operation::UpdateTable, content::later_update(TABLE, is_made)).await
            }
            Self::Delete => api(Operation::DeleteTable, json!({ "TableName": TABLE })).await,
        }
    }
}

async fn until_active(here: &Surroundings) {
    while table_of(here).is_some_and(|table| table.status == TableStatus::Creating) {
        here.changed(Duration::from_secs(1)).await;
    }
}

fn definition(kind: KeyKind, indexed: bool, view: Option<&str>) -> Value {
    let (definitions, schema) = kind.schema(indexed);
    json!({
        "TableName": TABLE,
        "AttributeDefinitions": definitions,
        "KeySchema": schema,
        "LocalSecondaryIndexes": kind.local_indexes(),
        "GlobalSecondaryIndexes": indexed.then(content::global_indexes),
        "StreamSpecification": view.map(|view| json!({ "StreamEnabled": true, "StreamViewType": view })),
        "BillingMode": "PAY_PER_REQUEST",
    })
}
