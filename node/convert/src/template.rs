//! Templates of CloudFormation, which SAM extends and CDK writes.

use crate::intrinsics::{TABLES, Template};
use crate::table::with_indexes;
use crate::tree::{Node, Value};
use crate::{Conversion, Parameters};

const MAPPING: &str = "AWS::Lambda::EventSourceMapping";

impl Conversion {
    pub(crate) fn template(&mut self, root: &Node, parameters: &Parameters) {
        let template = Template::new(root, parameters);
        let mut resources: Vec<_> =
            root.get("Resources").into_iter().flat_map(Node::fields).collect();
        resources.sort_by_key(|(_, resource)| resource.line);
        for (id, resource) in resources {
            let kind = resource.text_at("Type").unwrap_or_default();
            let properties =
                |of: &Node| template.resolve(of.get("Properties").unwrap_or(&of.with_fields([])));
            if TABLES.contains(&kind) && self.is_created(&template, id, resource) {
                self.table_resource(&template, id, kind, properties(resource));
            } else if kind == MAPPING && self.is_created(&template, id, resource) {
                self.trigger(&template, root, id, properties(resource));
            } else if id.starts_with("Fn::") {
                self.problem(
                    resource.line,
                    format!("{id} cannot be evaluated: convert the processed template"),
                );
            } else if let Some(advice) = advice(kind, resource) {
                self.note(resource.line, format!("{id} is not converted: {advice}"));
            }
            for (name, event) in
                resource.get("Properties.Events").into_iter().flat_map(Node::fields)
            {
                if event.text_at("Type") == Some("DynamoDB")
                    && self.is_created(&template, id, resource)
                {
                    let mut mapping = properties(event);
                    mapping.relocate("Stream", "EventSourceArn");
                    mapping.fill("FunctionName", event.with(Value::Unknown(id.clone())));
                    self.trigger(&template, root, &format!("{id}-{name}"), mapping);
                }
            }
        }
    }

    fn is_created(&mut self, template: &Template<'_>, id: &str, resource: &Node) -> bool {
        match resource.get("Condition").map(|name| template.holds(name)) {
            None | Some(Ok(true)) => return true,
            Some(Ok(false)) => {
                self.note(resource.line, format!("{id} is left out: its condition is false"))
            }
            Some(Err(unresolved)) => self.unresolved(&unresolved),
        }
        false
    }

    fn table_resource(&mut self, template: &Template<'_>, id: &str, kind: &str, mut table: Node) {
        if table.take("TableName").is_none() && !template.parameters.contains_key(id) {
            self.note(table.line, format!("the table has no name, and is called {id}: choose another with --parameter {id}=NAME"));
        }
        table.fill(
            "TableName",
            template.reference(id, &table).unwrap_or_else(|unresolved| unresolved),
        );
        if kind.ends_with("SimpleTable") {
            expand_simple_table(&mut table);
        } else if kind.ends_with("GlobalTable") {
            if let Some(replicas) = table.get("Replicas").filter(|it| it.is_unresolved()) {
                return self.unresolved(replicas);
            }
            take_replica(&mut table, template.parameters.get("AWS::Region"));
            with_indexes(&mut table, take_capacity);
        }
        self.table(table, None);
    }
}

/// For a resource that may bear on tables.
fn advice(kind: &str, resource: &Node) -> Option<&'static str> {
    match kind {
        "AWS::CloudFormation::Stack" | "AWS::Serverless::Application" => {
            Some("convert the template of this nested stack too")
        }
        "Custom::DynamoDBReplica" => Some("regions are joined by a GlobalTable object"),
        _ if resource.text_at("Properties.ServiceNamespace") == Some("dynamodb") => {
            Some("set autoScaling in the Table")
        }
        _ if kind.to_ascii_lowercase().contains("dynamo") && !TABLES.contains(&kind) => {
            Some("its type is not known")
        }
        _ => None,
    }
}

fn expand_simple_table(table: &mut Node) {
    let name = table.take("PrimaryKey.Name").unwrap_or_else(|| table.with_text("id"));
    let kind = table.take("PrimaryKey.Type").unwrap_or_else(|| table.with_text("String"));
    let kind = match kind.text() {
        Some("String") => kind.with_text("S"),
        Some("Number") => kind.with_text("N"),
        Some("Binary") => kind.with_text("B"),
        Some(_) | None => kind,
    };
    let list = |field| {
        name.with(Value::List(vec![name.with_fields([("AttributeName", name.clone()), field])]))
    };
    table.fill("AttributeDefinitions", list(("AttributeType", kind)));
    table.fill("KeySchema", list(("KeyType", name.with_text("HASH"))));
    if table.get("ProvisionedThroughput").is_none() {
        table.fill_text("BillingMode", "PAY_PER_REQUEST");
    }
    if let Some(tags) = table.take("Tags") {
        let list = tags
            .fields()
            .map(|(key, it)| it.with_fields([("Key", it.with_text(key)), ("Value", it.clone())]));
        table.fill(
            "Tags",
            if tags.map().is_some() {
                tags.with(Value::List(list.collect()))
            } else {
                tags.clone()
            },
        );
    }
}

/// Moves the settings of the replica in this region, or else of the first, into the table.
fn take_replica(table: &mut Node, region: Option<&String>) {
    let is_elsewhere =
        |it: &Node| region.is_some_and(|region| it.text_at("Region") != Some(region));
    let Some(chosen) = table.list_at("Replicas").iter_mut().min_by_key(|it| is_elsewhere(it))
    else {
        return;
    };
    let mut replica = std::mem::replace(chosen, chosen.with(Value::Null));
    replica.take("Region");
    let merge = |into: &mut Node, from: &Node| {
        from.fields().for_each(|(name, it)| into.fill(name, it.clone()))
    };
    for settings in replica.take("GlobalSecondaryIndexes").iter().flat_map(Node::list) {
        let mut indexes = table.list_at("GlobalSecondaryIndexes").iter_mut();
        if let Some(index) =
            indexes.find(|it| it.text_at("IndexName") == settings.text_at("IndexName"))
        {
            merge(index, settings);
        }
    }
    if replica.is_unresolved() {
        table.fill("Replica", replica.clone());
    }
    merge(table, &replica);
}

/// Of a global table or one of its indexes.
fn take_capacity(part: &mut Node) {
    for units in ["Read", "Write"] {
        let (settings, provisioned) = (
            format!("{units}ProvisionedThroughputSettings"),
            format!("ProvisionedThroughput.{units}CapacityUnits"),
        );
        part.relocate(&format!("{settings}.{units}CapacityUnits"), &provisioned);
        let Some(mut scaling) =
            part.take(&format!("{settings}.{units}CapacityAutoScalingSettings"))
        else {
            continue;
        };
        if let Some(first) =
            scaling.take("SeedCapacity").or_else(|| scaling.get("MinCapacity").cloned())
        {
            part.fill(&provisioned, first);
        }
        let policy = |name| format!("TargetTrackingScalingPolicyConfiguration.{name}");
        scaling.relocate(&policy("TargetValue"), "TargetUtilization");
        scaling.relocate(&policy("DisableScaleIn"), "DisableScaleIn");
        for name in ["ScaleInCooldown", "ScaleOutCooldown"] {
            if let Some(seconds) = scaling.take(&policy(name)) {
                scaling.fill(
                    name,
                    seconds.text().map_or_else(
                        || seconds.clone(),
                        |it| seconds.with_text(format!("{}s", it.trim_end_matches(".0"))),
                    ),
                );
            }
        }
        part.fill(&format!("AutoScaling.{units}"), scaling);
    }
}
