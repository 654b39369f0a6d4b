//! `stator status`. The right to view the namespace is enough. With the rights of `admin`, the nodes are asked too: objects keep their
//! last status while no operator runs.

use std::collections::BTreeMap;
use std::process::ExitCode;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde::Serialize;
use stator_admin::api::{Counts, NodeState};
use stator_commands::{show, tasks};
use stator_operator::kinds::{BACKUPS_HEALTHY, Backup, Table};

use crate::error::{Error, Result};
use crate::kubernetes::{Namespace, State, is_ready, own_kinds, table_name};
use crate::options::Global;
use crate::output::{size, table};

/// Rows of each list that people see. JSON has all.
const ROWS: usize = 9;

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    namespace: String,
    endpoint: Option<String>,
    feature_level: Option<i32>,
    partitions: Option<Counts>,
    nodes: Vec<NodeRow>,
    tables: Vec<TableRow>,
    /// How many there are of each kind.
    objects: BTreeMap<String, usize>,
    problems: Vec<String>,
}

#[derive(Serialize)]
struct NodeRow {
    name: String,
    ready: bool,
    restarts: i32,
    host: Option<String>,
    zone: Option<String>,
    replicas: Option<usize>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct TableRow {
    name: String,
    ready: bool,
    items: Option<u64>,
    bytes: Option<u64>,
    restorable_to: Option<String>,
    last_backup: Option<String>,
}

pub(crate) async fn run(global: &Global) -> Result<ExitCode> {
    let namespace = global.namespace().await?;
    let pool = namespace.pool().await?.status.unwrap_or_default();
    let mut status = Status {
        namespace: namespace.name.clone(),
        endpoint: pool.endpoint,
        feature_level: pool.feature_level,
        nodes: namespace.nodes().await?.iter().map(NodeRow::of).collect(),
        ..Status::default()
    };
    status.problems.extend(
        status
            .nodes
            .iter()
            .filter(|it| !it.ready)
            .map(|it| format!("the pod {} is not ready", it.name)),
    );
    status.add_objects(namespace).await?;
    status.add_tables(namespace).await?;
    match status.ask_nodes(namespace).await {
        Err(Error::NoNode) => status.problems.push("no node runs".to_owned()),
        Err(error) if !error.is_forbidden() => status.problems.push(error.to_string()),
        Ok(()) | Err(_) => {}
    }
    status.nodes.sort_by_key(|node| node.ready);
    status.tables.sort_by_key(|table| table.ready);
    global.output.show(&status, || status.text());
    Ok(if status.problems.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

impl NodeRow {
    fn of(pod: &Pod) -> Self {
        let containers =
            pod.status.iter().flat_map(|status| status.container_statuses.iter().flatten());
        Self {
            name: pod.name_any(),
            ready: is_ready(pod),
            restarts: containers.map(|it| it.restart_count).sum(),
            host: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
            zone: None,
            replicas: None,
        }
    }
}

impl Status {
    async fn add_objects(&mut self, namespace: &Namespace) -> Result {
        for kind in own_kinds() {
            for object in namespace.list(&kind, "").await? {
                *self.objects.entry(kind.kind.clone()).or_default() += 1;
                if let State::Working(why) | State::Stalled(why) = State::of(&object) {
                    self.problems.push(format!("{} {}: {why}", kind.kind, object.name_any()));
                }
            }
        }
        Ok(())
    }

    async fn add_tables(&mut self, namespace: &Namespace) -> Result {
        let mut backups = namespace.all::<Backup>().await?;
        backups.retain(|backup| State::of(backup) == State::Ready);
        for table in namespace.all::<Table>().await? {
            let (name, status) = (table.name_any(), table.status.clone().unwrap_or_default());
            let own = backups.iter().filter(|backup| backup.spec.table_ref.name == name);
            let last_backup =
                own.filter_map(|it| it.status.as_ref()?.backup_creation_date_time.as_ref()).max();
            let behind = status
                .conditions
                .iter()
                .filter(|it| it.type_ == BACKUPS_HEALTHY && it.status != "True");
            self.problems
                .extend(behind.map(|it| format!("Table {name}: {}: {}", it.reason, it.message)));
            self.tables.push(TableRow {
                name: table_name(&table),
                ready: State::of(&table) == State::Ready,
                items: status.item_count.map(i64::unsigned_abs),
                bytes: status.table_size_bytes.map(i64::unsigned_abs),
                restorable_to: status
                    .continuous_backups
                    .and_then(|it| Some(it.latest_restorable_date_time?.0.to_string())),
                last_backup: last_backup.map(|time| time.0.to_string()),
            });
        }
        Ok(())
    }

    async fn ask_nodes(&mut self, namespace: &Namespace) -> Result {
        let client = namespace.admin_ports().await?.any();
        let (status, nodes, tables) =
            tokio::try_join!(client.status(), client.nodes(), client.tables_by_name())?;
        self.problems.extend(show::clocks(&status, &nodes.nodes));
        for node in nodes.nodes.into_iter().filter(|node| node.state != NodeState::Lost) {
            self.problems
                .extend((!node.reached).then(|| format!("other nodes do not reach {}", node.name)));
            self.problems.extend(node.trouble_lines());
            self.problems.extend(
                node.disk_full.then(|| format!("the disk of {} is nearly full", node.name)),
            );
            if let Some(row) = self.nodes.iter_mut().find(|row| row.name == node.name) {
                (row.zone, row.replicas) =
                    (Some(node.zone).filter(|it| !it.is_empty()), Some(node.replicas));
            }
        }
        for row in &mut self.tables {
            if let Some(table) = tables.get(&row.name) {
                (row.items, row.bytes) = (table.item_count, table.size_bytes);
                let window = table.recovery.as_ref().and_then(|it| it.window.as_ref());
                row.restorable_to = window.map(|it| stator_model::UnixMillis(it.to).to_string());
            }
        }
        self.problems
            .extend(show::unchecked(&status).map(|text| format!("unchecked tables {text}")));
        self.problems.extend(status.differences.iter().map(ToString::to_string));
        let counts = self.partitions.insert(status.partitions);
        let lacks = [(counts.under_replicated, "a replica"), (counts.without_leader, "a leader")];
        self.problems.extend(
            lacks
                .iter()
                .filter(|it| it.0 > 0)
                .map(|(count, what)| format!("partitions that lack {what}: {count}")),
        );
        self.problems.extend(
            status.catalog_leader.is_none().then(|| "the catalog has no leader".to_owned()),
        );
        // Nodes of an earlier release do not list them.
        self.problems.extend(client.tasks().await.iter().flat_map(tasks::failing));
        Ok(())
    }

    fn text(&self) -> String {
        let ready = |is_ready| if is_ready { "yes" } else { "NO" }.to_owned();
        let nodes = self.nodes.iter().take(ROWS).map(|it| {
            [
                it.name.clone(),
                ready(it.ready),
                cell(&it.zone),
                cell(&it.replicas),
                it.restarts.to_string(),
                cell(&it.host),
            ]
        });
        let tables = self.tables.iter().take(ROWS).map(|it| {
            [
                it.name.clone(),
                ready(it.ready),
                cell(&it.items),
                cell(&it.bytes.map(size)),
                cell(&it.restorable_to),
                cell(&it.last_backup),
            ]
        });
        let objects: Vec<_> =
            self.objects.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
        let facts = [
            ("Endpoint", cell(&self.endpoint)),
            ("Feature level", cell(&self.feature_level)),
            ("Partitions", cell(&self.partitions.map(|it| it.total))),
            ("Objects", objects.join(", ")),
        ];
        let problems: String =
            self.problems.iter().take(ROWS).map(|it| format!("\n  {it}")).collect();
        let verdict = match (self.problems.len(), self.partitions) {
            (0, Some(_)) => "Healthy.".to_owned(),
            (0, None) => {
                "All objects and pods are ready. You lack the rights to ask the nodes.".to_owned()
            }
            (count, _) => format!("Needs attention:{problems}{}", more(count)),
        };
        [
            table(
                ["Namespace", &self.namespace],
                facts.map(|(name, fact)| [name.to_owned(), fact]),
            ),
            table(["NODE", "READY", "ZONE", "REPLICAS", "RESTARTS", "HOST"], nodes)
                + &more(self.nodes.len()),
            table(["TABLE", "READY", "ITEMS", "SIZE", "RESTORABLE TO", "LAST BACKUP"], tables)
                + &more(self.tables.len()),
            verdict,
        ]
        .join("\n\n")
    }
}

fn cell(value: &Option<impl ToString>) -> String {
    value.as_ref().map_or("-".to_owned(), ToString::to_string)
}

fn more(count: usize) -> String {
    if count > ROWS {
        format!("\n… and {} more: see --output json", count - ROWS)
    } else {
        String::new()
    }
}
