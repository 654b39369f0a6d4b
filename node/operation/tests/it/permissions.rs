//! The table of actions and resources in docs/guides/permissions.md, against what the requests of all sessions demand.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use stator_catalog::Catalog;
use stator_operation::permission::{Demand, Guard, Judge, Resource};
use stator_operation::{OPERATIONS, Request, ServiceInfo, TableKeys};
use stator_policy::{DEFAULT_ACCOUNT, Holder, Kind, Policy};
use stator_protocol::ApiError;

use crate::session;

const PAGE: &str = include_str!("../../../../docs/guides/permissions.md");

/// What no session has: they are of one region.
const MORE: [(&str, &str); 2] = [
    (
        "UpdateTable",
        r#"{"TableName": "music", "ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]}"#,
    ),
    (
        "UpdateTable",
        r#"{"TableName": "music", "ReplicaUpdates": [{"Delete": {"RegionName": "eu-west-1"}}]}"#,
    ),
];

/// The actions of an operation, and the kinds of its resources.
type Needs = (BTreeSet<String>, BTreeSet<String>);

#[derive(Debug, Default)]
struct Recorder(Mutex<Needs>);

impl Guard for Recorder {
    fn watches_items(&self) -> bool {
        true
    }

    fn check(&self, demand: &Demand<'_>) -> Result<(), ApiError> {
        let (actions, resources) = &mut *self.0.lock().expect("nothing has panicked");
        actions.insert(demand.action.trim_start_matches("dynamodb:").to_owned());
        let kind = match demand.resource {
            Resource::None => "none",
            Resource::Foreign(arn) => arn,
            Resource::Table(_) => "table",
            Resource::Index(..) => "index",
            Resource::Stream(..) => "stream",
            Resource::Other(_, rest) => rest.split('/').next().unwrap_or_default(),
        };
        resources.insert(kind.to_owned());
        Ok(())
    }
}

fn documented() -> BTreeMap<String, Needs> {
    let quoted =
        |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect::<BTreeSet<_>>();
    let rows = PAGE.lines().skip_while(|line| !line.starts_with("| operation |")).skip(2);
    let mut all = BTreeMap::new();
    for row in rows.take_while(|line| line.starts_with('|')) {
        let [_, operations, actions, resources, _] = row.split('|').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        let service =
            if operations.contains("Auto Scaling") { "application-autoscaling:" } else { "" };
        for operation in quoted(operations) {
            let operation = format!("{service}{operation}");
            let own = actions.contains("its name").then(|| operation.clone());
            let resources = resources.split(',').map(|kind| kind.trim().to_owned()).collect();
            let needs = (quoted(actions).into_iter().chain(own).collect(), resources);
            assert_eq!(all.insert(operation, needs), None, "{row}");
        }
    }
    all
}

#[test]
fn the_review_of_policies_knows_each_action_of_the_page() {
    for action in documented().into_values().flat_map(|(actions, _)| actions) {
        let action = if action.contains(':') { action } else { format!("dynamodb:{action}") };
        let text = format!(
            r#"{{"Statement": {{"Effect": "Deny", "Action": "{action}", "Resource": "*"}}}}"#
        );
        let policy = Policy::parse(&text, Kind::Identity).unwrap();
        assert_eq!(
            policy.warnings(Holder::Identity { issuer: None }, "r", DEFAULT_ACCOUNT),
            [""; 0]
        );
    }
}

#[test]
fn each_operation_demands_what_the_page_says() {
    let (region, account) = ("test-region-1".to_owned(), "000000000000".to_owned());
    let (service, catalog) =
        (ServiceInfo { region, account, keys: TableKeys::Any }, Catalog::default());
    let mut requests = session::requests();
    requests.extend(MORE.map(|(name, body)| (name.to_owned(), body.to_owned())));
    let (mut documented, mut wrong) = (documented(), Vec::new());
    for spec in OPERATIONS {
        let recorder = Recorder::default();
        let judge = Judge { catalog: &catalog, service: &service, guard: &recorder };
        let bodies = requests.iter().filter(|(of, _)| of == spec.label());
        for request in
            bodies.filter_map(|(_, body)| Request::parse(spec.operation, body.as_bytes()).ok())
        {
            judge.control(spec.operation, &request).expect("all is allowed");
        }
        let (demanded, written) = (recorder.0.into_inner().ok(), documented.remove(spec.label()));
        if demanded != written {
            wrong.push(format!("{} demands {demanded:?}, not {written:?}", spec.label()));
        }
    }
    assert!(wrong.is_empty() && documented.is_empty(), "{wrong:#?} {documented:?}");
}
