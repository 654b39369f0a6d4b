//! Event source mappings of Lambda.

use std::sync::LazyLock;

use stator_admin::api::trigger::TriggerSpec;
use stator_trigger::Settings;

use crate::intrinsics::{TABLES, Template};
use crate::shape::schema;
use crate::tree::{Node, Value};
use crate::{Conversion, Spec};

static SCHEMA: LazyLock<serde_json::Value> = LazyLock::new(schema::<TriggerSpec>);
/// The Secret with the key that calls functions.
const SECRET: &str = "lambda";
const SECRET_ENTRIES: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];

impl Conversion {
    pub(crate) fn trigger(
        &mut self,
        template: &Template<'_>,
        root: &Node,
        name: &str,
        mut mapping: Node,
    ) {
        let Some(table) =
            mapping.take("EventSourceArn").and_then(|source| table_of(template, root, source))
        else {
            return self.note(
                mapping.line,
                format!("{name} is left out: it does not read the stream of a table"),
            );
        };
        mapping.fill("TableName", table);
        self.leave_out(
            &mut mapping,
            "DestinationConfig",
            "name an object store or a target in destinationConfig",
        );
        self.leave_out(
            &mut mapping,
            "Tags KmsKeyArn MetricsConfig",
            "a Trigger has no such setting",
        );
        if let Some(function) = mapping.take("FunctionName") {
            let target = self.target(template, &function);
            mapping.fill("Target", target);
        }
        let Some(spec) = self.spec::<TriggerSpec>(&mapping, &SCHEMA) else { return };
        // Only the spec is checked. Nodes check the Secret.
        let secrets = [(
            SECRET.to_owned(),
            SECRET_ENTRIES.map(|it| (it.to_owned(), "any".to_owned())).into(),
        )]
        .into();
        match Settings::of(&spec, &secrets, "us-east-1") {
            Ok(_) => self.add(mapping.line, name, Spec::Trigger(Box::new(spec))),
            Err(violation) => self.problem(mapping.line_of(&violation.path), violation.to_string()),
        }
    }

    fn target(&mut self, template: &Template<'_>, function: &Node) -> Node {
        let name = match (&function.value, function.text()) {
            (Value::Unknown(name), _) => name.trim_end_matches(".Arn"),
            (_, Some(name)) => name,
            (_, None) => return function.clone(),
        };
        let (address, mut target) = (
            template.parameters.get(name).map_or(name, String::as_str),
            function.with(Value::Null),
        );
        if address.contains("://") {
            target.fill_text("Http.Url", address);
        } else if address.starts_with("arn:") {
            target.fill_text("Lambda.FunctionName", address);
            target.fill_text("SecretName", SECRET);
            self.note(
                function.line,
                format!(
                    "the Trigger needs the Secret {SECRET}, with {}",
                    SECRET_ENTRIES.join(" and ")
                ),
            );
        } else {
            target.value = Value::Invalid(format!(
                "the trigger needs a target: give the ARN of the function, or the URL of a service, with --parameter {name}=VALUE"
            ));
        }
        target
    }
}

/// The name of the table that a source is the stream of. `None` for queues and other streams.
fn table_of(template: &Template<'_>, root: &Node, source: Node) -> Option<Node> {
    if let Some(arn) = source.text() {
        return Some(source.with_text(arn.split_once(":table/")?.1.split('/').next()?));
    }
    let Value::Unknown(attribute) = &source.value else { return Some(source) };
    let id = attribute.split('.').next()?;
    match root.field("Resources")?.field(id).and_then(|it| it.text_at("Type")) {
        Some(kind) => TABLES
            .contains(&kind)
            .then(|| template.reference(id, &source).unwrap_or_else(|unresolved| unresolved)),
        None => Some(source),
    }
}
