//! The JSON of the admin API: programs of other versions read and write it.

use serde::Serialize;
use serde::de::DeserializeOwned;
use stator_admin::api::{
    Addresses, Cancel, CatalogRole, Command, Counts, DeclareTable, Failure, Fate, Id, Index, Lead,
    Move, Node, NodeState, Nodes, Owner, Partition, Partitions, Policy, Prefer, RaiseLevel, Reason,
    Refused, ReleaseTable, Remove, ReplicaChange, ScaleUnits, Scaled, SetState, Split, Status,
    Table, TableStatus, Tables, Target, Throughput, Units, Usage,
};
use stator_model::{NodeId, PartitionId};

#[track_caller]
fn is<T: Serialize + DeserializeOwned + PartialEq + std::fmt::Debug>(value: &T, json: &str) {
    assert_eq!(serde_json::to_string(value).expect("is written"), json);
    assert_eq!(&serde_json::from_str::<T>(json).expect("is read"), value);
}

const fn node(raw: u64) -> Id<NodeId> {
    Id(NodeId::new(raw))
}

const fn partition(raw: u64) -> Id<PartitionId> {
    Id(PartitionId::new(raw))
}

#[test]
fn answers_are_this_json() {
    let status = Status {
        cluster: "00112233445566778899aabbccddeeff".to_owned(),
        node: node(1),
        feature_level: 2,
        possible_level: 3,
        unchecked_tables: Vec::new(),
        paused_expiry: Vec::new(),
        differences: Vec::new(),
        clocks: Default::default(),
        throughput: Throughput::Enforce,
        catalog_leader: None,
        partitions: Counts { total: 4, under_replicated: 3, without_leader: 2, changing: 1 },
    };
    is(
        &status,
        r#"{"cluster":"00112233445566778899aabbccddeeff","node":"n1","featureLevel":2,"possibleLevel":3,"throughput":"Enforce","catalogLeader":null,"partitions":{"total":4,"underReplicated":3,"withoutLeader":2,"changing":1}}"#,
    );
    let described = Node {
        id: node(u64::MAX - 1),
        name: "node-0".to_owned(),
        zone: "zone-a".to_owned(),
        pool: "default".to_owned(),
        state: NodeState::Draining,
        role: CatalogRole::Learner,
        addresses: Addresses { client: "a:1".to_owned(), peer: "a:2".to_owned() },
        reached: true,
        disk_full: true,
        troubles: Vec::new(),
        unable: false,
        catalog_index: None,
        away_since: Some(7),
        replicas: 5,
        generation: 6,
    };
    is(
        &Nodes { nodes: vec![described] },
        r#"{"nodes":[{"id":"n18446744073709551614","name":"node-0","zone":"zone-a","pool":"default","state":"DRAINING","role":"LEARNER","addresses":{"client":"a:1","peer":"a:2"},"reached":true,"diskFull":true,"awaySince":7,"replicas":5,"generation":6}]}"#,
    );
    let described = Partition {
        id: partition(7),
        table: "tab".to_owned(),
        start: String::new(),
        end: Some("80".to_owned()),
        epoch: 8,
        replicas: vec![node(1), node(2)],
        change: Some(ReplicaChange { add: Some(node(3)), remove: None }),
        split: Some(partition(9)),
        usage: Some(Usage { bytes: 4, read_units: 5, write_units: 6 }),
        leader: Some(node(2)),
        max_bytes: Some(7),
        is_pinned: false,
    };
    is(
        &Partitions { partitions: vec![described], more: false },
        r#"{"partitions":[{"id":"p7","table":"tab","start":"","end":"80","epoch":8,"replicas":["n1","n2"],"change":{"add":"n3","remove":null},"split":"p9","leader":"n2","usage":{"bytes":4,"readUnits":5,"writeUnits":6},"maxBytes":7}],"more":false}"#,
    );
}

#[test]
fn commands_are_this_json() {
    let (one, two, three) = (node(1), node(2), partition(3));
    let state = |state| Command::SetState(SetState { node: one, generation: 4, state });
    is(&state(NodeState::Active), r#"{"setState":{"node":"n1","generation":4,"state":"ACTIVE"}}"#);
    is(&state(NodeState::Lost), r#"{"setState":{"node":"n1","generation":4,"state":"LOST"}}"#);
    is(
        &Command::Remove(Remove { node: one, generation: 4 }),
        r#"{"remove":{"node":"n1","generation":4}}"#,
    );
    is(
        &Command::Move(Move { partition: three, epoch: 5, from: one, to: two }),
        r#"{"move":{"partition":"p3","epoch":5,"from":"n1","to":"n2"}}"#,
    );
    is(
        &Command::Cancel(Cancel { partition: three, epoch: 5 }),
        r#"{"cancel":{"partition":"p3","epoch":5}}"#,
    );
    is(
        &Command::Lead(Lead { partition: three, to: two }),
        r#"{"lead":{"partition":"p3","to":"n2"}}"#,
    );
    is(
        &Command::Prefer(Prefer { partition: three, epoch: 5, node: two }),
        r#"{"prefer":{"partition":"p3","epoch":5,"node":"n2"}}"#,
    );
    is(
        &Command::Split(Split { partition: three, epoch: 5 }),
        r#"{"split":{"partition":"p3","epoch":5}}"#,
    );
    is(&Command::SetThroughput(Throughput::Strict), r#"{"setThroughput":"Strict"}"#);
    is(&Command::RaiseLevel(RaiseLevel { from: 2, to: 3 }), r#"{"raiseLevel":{"from":2,"to":3}}"#);
}

#[test]
fn tables_are_this_json() {
    let table = |owner, item_count| Table {
        paused_expiry: None,
        difference: None,
        policy_warnings: Vec::new(),
        manifest: None,
        name: "orders".to_owned(),
        arn: "arn:x".to_owned(),
        status: TableStatus::Active,
        owner,
        partitions: 3,
        without_leader: 1,
        indexes: Vec::new(),
        scaled: Vec::new(),
        created: 7,
        item_count,
        size_bytes: None,
        recovery: None,
        restore: None,
        restored: None,
        spec: None,
    };
    let tables = vec![
        table(Owner::Object("shop/orders".to_owned()), Some(2)),
        table(Owner::Api, None),
        table(Owner::Retained, None),
    ];
    let one = |owner, count| {
        format!(
            r#"{{"name":"orders","arn":"arn:x","status":"ACTIVE","owner":{owner},"partitions":3,"withoutLeader":1,"created":7,"itemCount":{count},"sizeBytes":null}}"#
        )
    };
    let [object, api, retained] =
        [(r#"{"object":"shop/orders"}"#, "2"), (r#""api""#, "null"), (r#""retained""#, "null")]
            .map(|(owner, count)| one(owner, count));
    let index = Index { name: "by-day".to_owned(), partitions_left: 2, is_vector: false };
    is(&index, r#"{"name":"by-day","partitionsLeft":2}"#);
    let json = format!(r#"{{"tables":[{object},{api},{retained}],"more":true}}"#);
    is(&Tables { tables, more: true }, &json);
    is(
        &ReleaseTable { object: "shop/orders".to_owned(), fate: Fate::Delete },
        r#"{"object":"shop/orders","fate":"Delete"}"#,
    );
    let declared = r#"{"object":"shop/orders","spec":{"attributeDefinitions":[],"keySchema":[]}}"#;
    let declared: DeclareTable = serde_json::from_str(declared).expect("is read");
    assert!(!declared.adopt, "unless it says so");
}

#[test]
fn a_command_that_says_more_or_less_is_refused_by_name() {
    for (json, name) in [
        (r#"{"remove":{"node":"n1","generation":4,"force":true}}"#, "force"),
        (r#"{"remove":{"node":"n1"}}"#, "generation"),
        (r#"{"explode":{}}"#, "explode"),
        (r#"{"remove":{"node":"node-0","generation":4}}"#, "an id is 'n' and a number"),
        (r#"{"setState":{"node":"n1","generation":4,"state":"GONE"}}"#, "GONE"),
    ] {
        let error = serde_json::from_str::<Command>(json).expect_err(json).to_string();
        assert!(error.contains(name), "{json}: {error}");
    }
}

#[test]
fn refusals_are_this_json_and_new_reasons_are_read() {
    let error = Failure::new(Reason::StaleGeneration, "look again");
    is(&Refused { error }, r#"{"error":{"reason":"StaleGeneration","message":"look again"}}"#);
    let newer = r#"{"error":{"reason":"Newer","message":"x"}}"#;
    let newer: Refused = serde_json::from_str(newer).expect("is read");
    assert_eq!(newer.error.reason, Reason::Other);
}

#[test]
fn scaled_units_are_this_json() {
    let (units, index) = (Units { read: 1, write: 2 }, Some("keys".to_owned()));
    let policy = Policy {
        utilization: 7_000,
        scale_in_cooldown: 3,
        scale_out_cooldown: 4,
        disable_scale_in: true,
    };
    let target = Target {
        min: 5,
        max: 6,
        scale_in_suspended: true,
        scale_out_suspended: false,
        policy: Some(policy),
    };
    let scaled = Scaled {
        index: None,
        units,
        read: None,
        write: Some(target),
        last_increase: Some(7),
        last_decrease: None,
        decreases_today: 0,
        may_decrease: true,
    };
    is(
        &scaled,
        r#"{"index":null,"units":{"read":1,"write":2},"read":null,"write":{"min":5,"max":6,"scaleInSuspended":true,"scaleOutSuspended":false,"policy":{"utilization":7000,"scaleInCooldown":3,"scaleOutCooldown":4,"disableScaleIn":true}},"lastIncrease":7,"lastDecrease":null,"decreasesToday":0,"mayDecrease":true}"#,
    );
    is(
        &ScaleUnits { index, from: units, to: Units { read: 1, write: 9 } },
        r#"{"index":"keys","from":{"read":1,"write":2},"to":{"read":1,"write":9}}"#,
    );
}
