//! What can happen to the table. A step returns when the table is ACTIVE again, and all nodes run.

use std::collections::BTreeSet;
use std::pin::Pin;
use std::time::Duration;

use serde_json::json;
use stator_e2e::consumer::Consumer;
use stator_e2e::features::{self, NEAR};
use stator_e2e::random::Random;
use stator_e2e::wait::until_ok;
use tokio::time::Instant;

use super::model;
use super::world::{LIMIT, NODES, World, definitions, index, list, text};
use crate::released::content::an_hour_ago;

type Step = for<'a> fn(&'a mut World) -> Pin<Box<dyn Future<Output = ()> + 'a>>;

/// Each with its name, and how often it is drawn.
pub(super) const ALL: &[(&str, u64, Step)] = &[
    ("class", 3, |world| Box::pin(world.switch_class())),
    ("new dictionary", 3, |world| Box::pin(world.replace_dictionary())),
    ("global index", 2, |world| Box::pin(world.toggle_global_index())),
    ("vector index", 1, |world| Box::pin(world.toggle_vector_index())),
    ("stream", 2, |world| Box::pin(world.toggle_stream())),
    ("expiry", 1, |world| Box::pin(world.expire())),
    ("split", 1, |world| Box::pin(world.split())),
    ("move", 1, |world| Box::pin(world.move_replica())),
    ("backup and restore", 1, |world| Box::pin(world.restore())),
    ("restart", 2, |world| Box::pin(world.restart())),
    ("kill", 2, |world| Box::pin(world.kill())),
];

pub(super) const GLOBAL: &str = "global";
/// Three rounds of the task that converts.
const QUIET: Duration = Duration::from_millis(600);

pub(super) fn draw(random: &mut Random) -> (&'static str, Step) {
    let lots = ALL.iter().flat_map(|(name, weight, step)| (0..*weight).map(|_| (*name, *step)));
    *random.pick(&lots.collect::<Vec<_>>())
}

impl World {
    async fn update(&self, body: serde_json::Value) {
        self.ask("UpdateTable", body).await;
        self.until_active().await;
    }

    /// Half of the time the conversion runs on into the next step.
    async fn switch_class(&mut self) {
        let class = self.describe().await;
        let is_compressed =
            text(&class, "/Table/TableClassSummary/TableClass") == features::class(true);
        self.update(json!({"TableClass": features::class(!is_compressed)})).await;
        if self.random.one_in(2) {
            self.until_converted().await;
        }
    }

    /// As the guide advises.
    async fn replace_dictionary(&mut self) {
        for is_compressed in [true, false, true] {
            self.update(json!({"TableClass": features::class(is_compressed)})).await;
            self.until_converted().await;
            if !is_compressed {
                self.change_data().await;
            }
        }
    }

    async fn until_converted(&self) {
        let mut last_busy = Instant::now();
        until_ok(LIMIT, async || {
            let all = self.admin(0, "tasks").await;
            let mut tasks = list(&all, "/nodes").iter().flat_map(|node| list(node, "/tasks"));
            if tasks
                .any(|it| text(it, "/kind") == "table-class" && it.get("total") != Some(&json!(0)))
            {
                last_busy = Instant::now();
            }
            (last_busy.elapsed() > QUIET)
                .then_some(())
                .ok_or(format!("a conversion goes on: {all}"))
        })
        .await;
    }

    async fn toggle_global_index(&mut self) {
        self.update(match list(&self.describe().await, "/Table/GlobalSecondaryIndexes") {
            [] => json!({
                "AttributeDefinitions": definitions(&[("shelf", "S"), ("sk", "N")]),
                "GlobalSecondaryIndexUpdates": [{"Create": index(GLOBAL, ["shelf", "sk"])}],
            }),
            _ => json!({"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": GLOBAL}}]}),
        })
        .await;
    }

    async fn toggle_vector_index(&mut self) {
        let update = match list(&self.describe().await, "/Table/VectorIndexes") {
            [] => json!({"Create": features::vector_index()}),
            _ => json!({"Delete": {"IndexName": NEAR}}),
        };
        self.update(json!({"VectorIndexUpdates": [update]})).await;
    }

    async fn toggle_stream(&mut self) {
        let enables = self.stream.take().is_none();
        let view = enables.then_some("NEW_AND_OLD_IMAGES");
        self.update(
            json!({"StreamSpecification": {"StreamEnabled": enables, "StreamViewType": view}}),
        )
        .await;
        if enables {
            let endpoints: Vec<_> =
                self.cluster.addresses().iter().map(|it| format!("http://{it}")).collect();
            let consumer =
                Consumer::new(&endpoints, text(&self.describe().await, "/Table/LatestStreamArn"));
            self.stream = Some((consumer, BTreeSet::new()));
        }
    }

    /// An item gets a time that has passed, and goes. Time to live cannot be disabled again within an hour.
    async fn expire(&mut self) {
        let key = *self.random.pick(&self.items.keys().copied().collect::<Vec<_>>());
        let update = json!({
            "Key": model::key(key),
            "UpdateExpression": "SET expires = :past",
            "ExpressionAttributeValues": {":past": {"N": an_hour_ago().to_string()}},
        });
        self.ask("UpdateItem", update).await;
        let described = self.ask("DescribeTimeToLive", json!({})).await;
        if text(&described, "/TimeToLiveDescription/TimeToLiveStatus") == "DISABLED" {
            let enabled = json!({"Enabled": true, "AttributeName": "expires"});
            self.ask("UpdateTimeToLive", json!({"TimeToLiveSpecification": enabled})).await;
        }
        until_ok(LIMIT, async || {
            let found =
                self.ask("GetItem", json!({"Key": model::key(key), "ConsistentRead": true})).await;
            found.get("Item").map_or(Ok(()), |_| Err(format!("item {key} does not expire")))
        })
        .await;
        self.note_write(key, None);
    }

    async fn split(&mut self) {
        let count = self.cluster.partitions(&self.table).await.len();
        self.cluster.begin_split(&self.table).await;
        self.cluster.until_partitions(&self.table, count + 1).await;
    }

    /// Moves a replica of the table or of an index to the node that has none.
    async fn move_replica(&mut self) {
        let (lot, nodes) = (self.random.index(1 << 16), self.admin(0, "nodes").await);
        until_ok(LIMIT, async || {
            let all = self.admin(0, "partitions").await;
            let own = list(&all, "/partitions")
                .iter()
                .filter(|it| text(it, "/table").starts_with(&self.table));
            let partition = own.cycle().nth(lot % 16).ok_or("there is no partition")?;
            let replicas: Vec<_> =
                list(partition, "/replicas").iter().map(|it| text(it, "")).collect();
            let from = replicas.iter().cycle().nth(lot / 16 % 3).ok_or("there is no replica")?;
            let mut ids = list(&nodes, "/nodes").iter().map(|node| text(node, "/id"));
            let to = ids.find(|id| !replicas.contains(id)).ok_or("all nodes have one")?;
            self.cluster.try_admin(0, &format!("move {} {from} {to}", text(partition, "/id"))).await
        })
        .await;
        until_ok(LIMIT, async || {
            let status = self.admin(0, "status").await;
            (status.pointer("/partitions/changing") == Some(&json!(0)))
                .then_some(())
                .ok_or(status.to_string())
        })
        .await;
    }

    /// The steps go on with the restored table.
    async fn restore(&mut self) {
        let begun = self.ask("CreateBackup", json!({"BackupName": "backup"})).await;
        let (arn, target) = (text(&begun, "/BackupDetails/BackupArn"), format!("{}0", self.table));
        // It is refused until the backup is AVAILABLE.
        self.ask("RestoreTableFromBackup", json!({"BackupArn": arn, "TargetTableName": target}))
            .await;
        self.ask("DeleteTable", json!({})).await;
        (self.table, self.stream) = (target, None);
        self.until_active().await;
        self.enable_recovery().await;
    }

    /// In order, and one at a time.
    pub(super) async fn restart(&mut self) {
        for at in 0..NODES {
            self.cluster.stop(at).await;
            self.cluster.start_again(at).await;
        }
    }

    /// All nodes, or one that then misses some writes. Requests go to the first.
    async fn kill(&mut self) {
        match self.random.index(NODES) {
            0 => {
                self.cluster.kill_all().await;
                self.cluster.start_all_again().await;
            }
            at => {
                self.cluster.kill(at).await;
                self.change_a_little().await;
                self.cluster.start_again(at).await;
            }
        }
    }
}
