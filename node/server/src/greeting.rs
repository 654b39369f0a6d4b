//! What the server prints once it serves: for a person, or for a program.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use serde_json::json;
use stator_admin::DeclaredTable;
use stator_model::{KeyAttribute, KeyType};
use stator_operation::OPERATIONS;

use crate::cli::{Dev, ReadyFormat, Storage};
use crate::config::Config;

/// Names of tables that are shown; a person wants to see that they are there, not all of them.
const SHOWN_TABLES: usize = 10;

/// The lines on standard output once the server serves. The first line is for programs too and does
/// not change. `nodes` are those of the process, each with its client and its admin port.
pub(crate) fn greeting(
    nodes: &[(SocketAddr, SocketAddr)],
    options: &Dev,
    authority: Option<&Path>,
    tables: &[DeclaredTable],
    console: Option<&str>,
) -> String {
    let scheme = authority.map_or("http", |_| "https");
    let Some(((client, admin), others)) = nodes.split_first() else { return String::new() };
    if options.ready_format == ReadyFormat::Json {
        let url = |scheme, address: &SocketAddr| format!("{scheme}://{}", reachable(*address));
        let node = |(client, admin): &(SocketAddr, SocketAddr)| json!({"endpoint": url(scheme, client), "admin": url("http", admin)});
        let line = json!({
            "endpoint": url(scheme, client),
            "admin": url("http", admin),
            "console": console,
            "region": options.region,
            "account": options.account,
            "caBundle": authority.map(absolute),
            "tables": tables.iter().map(|table| &table.name).collect::<Vec<_>>(),
            "nodes": nodes.iter().map(node).collect::<Vec<_>>(),
            "pid": std::process::id(),
        });
        return line.to_string();
    }
    let mut lines = ports((scheme, *client), ("http", *admin), &options.storage());
    lines.extend((1..).zip(others).map(|(at, (client, admin))| {
        format!("node-{at} {scheme}://{client} is the same database, admin http://{admin}")
    }));
    if !tables.is_empty() {
        lines.push(format!("tables {} (from manifests)", shown(tables)));
    }
    lines.extend(
        authority.map(|file| {
            format!("Clients trust it after:\n  export AWS_CA_BUNDLE={}", absolute(file))
        }),
    );
    lines.extend(next_steps((scheme, *client), &options.region, tables.first()));
    lines.extend(console.map(|link| format!("Or open the console:\n  {link}")));
    lines.join("\n")
}

/// The same for a node of several.
pub(crate) fn greeting_of_member(
    (client, secure): (SocketAddr, Option<SocketAddr>),
    admin: SocketAddr,
    config: &Config,
    file: &Path,
) -> String {
    let scheme = if config.tls.is_some() { "https" } else { "http" };
    let of_client = if secure == Some(client) { "https" } else { "http" };
    let mut lines = ports((of_client, client), (scheme, admin), &config.data);
    lines.extend(secure.filter(|it| *it != client).map(|it| format!("tls    https://{it}")));
    let cluster = u128::from_be_bytes(config.cluster.id);
    lines.push(format!("node   {} of cluster {cluster:032x}", config.node.name));
    lines.push(
        "Clients sign with an access key of the cluster. A new one, and a first request:"
            .to_owned(),
    );
    lines.push(format!("  export $(stator-node admin --config {} access-key put)", absolute(file)));
    let (reachable, region) = (reachable(client), &config.region);
    lines.push(format!(
        "  aws dynamodb list-tables --endpoint-url {of_client}://{reachable} --region {region}"
    ));
    lines.join("\n")
}

fn ports(
    (of_client, client): (&str, SocketAddr),
    (scheme, admin): (&str, SocketAddr),
    storage: &Storage,
) -> Vec<String> {
    vec![
        format!("stator-node listening on {of_client}://{client}"),
        format!("data   {}", place(storage)),
        format!("admin  {scheme}://{admin} (/healthz, /readyz, /metrics)"),
    ]
}

/// Where this machine reaches a port that may listen everywhere.
pub(crate) fn reachable(mut port: SocketAddr) -> SocketAddr {
    if port.ip().is_unspecified() {
        port.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    port
}

fn next_steps(
    (scheme, client): (&str, SocketAddr),
    region: &str,
    table: Option<&DeclaredTable>,
) -> Vec<String> {
    let reachable = reachable(client);
    let example = |command| {
        format!(
            "  AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any aws dynamodb {command} \
             --endpoint-url {scheme}://{reachable} --region {region}"
        )
    };
    let first = "Any credentials are accepted. Next:".to_owned();
    std::iter::once(first).chain(commands(table).into_iter().map(example)).collect()
}

/// Where data goes, for people.
pub(crate) fn place(storage: &Storage) -> String {
    match storage {
        Storage::Directory(path) => format!("in {}", absolute(path)),
        Storage::Memory => "in memory only, gone when this process ends".to_owned(),
    }
}

fn shown(tables: &[DeclaredTable]) -> String {
    let names: Vec<&str> = tables.iter().take(SHOWN_TABLES).map(|table| &*table.name).collect();
    let more = tables.len() - names.len();
    let names = names.join(", ");
    if more == 0 { names } else { format!("{names} and {more} more") }
}

/// Commands of the AWS CLI to try, on this table if there is one.
fn commands(table: Option<&DeclaredTable>) -> Vec<String> {
    let mut commands = vec!["list-tables".to_owned()];
    let Some(table) = table else { return commands };
    let name = &table.name;
    commands.push(format!("describe-table --table-name {name}"));
    if let Some(key) = example_key(table) {
        commands.push(format!("put-item --table-name {name} --item '{key}'"));
        commands.push(if OPERATIONS.iter().any(|spec| spec.name == "Scan") {
            format!("scan --table-name {name}")
        } else {
            format!("get-item --table-name {name} --key '{key}'")
        });
    }
    commands
}

/// A key of the table, to be put between single quotes. `None` if its names need more quoting than that.
fn example_key(table: &DeclaredTable) -> Option<String> {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
    let example = |attribute: &KeyAttribute| {
        let (key_type, value) = match attribute.key_type {
            KeyType::S => ("S", "example"),
            KeyType::N => ("N", "2026"),
            KeyType::B => ("B", "ZXhhbXBsZQ=="),
        };
        let name = &attribute.name;
        let member = format!(r#""{name}": {{"{key_type}": "{value}"}}"#);
        name.bytes().all(plain).then_some(member)
    };
    let members: Option<Vec<String>> =
        table.definition.key_schema.attributes().map(example).collect();
    members.map(|members| format!("{{{}}}", members.join(", ")))
}

fn absolute(path: &Path) -> String {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string()
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use stator_model::{KeySchema, TableDefinition};

    use super::*;
    use crate::cli::{Cli, Command};

    fn table(name: &str, key: &[(&str, KeyType)]) -> DeclaredTable {
        let attribute = |(name, key_type): &(&str, KeyType)| KeyAttribute {
            name: (*name).to_owned(),
            key_type: *key_type,
        };
        let mut attributes = key.iter().map(attribute);
        let partition = attributes.next().expect("a key");
        DeclaredTable {
            name: name.to_owned(),
            definition: TableDefinition::new(KeySchema { partition, sort: attributes.next() }),
            min_partitions: None,
        }
    }

    fn greet(tables: &[DeclaredTable]) -> Vec<String> {
        let line = ["stator-node", "dev", "--in-memory", "--region", "local"];
        let Command::Dev(options) = Cli::parse_from(line).command else { panic!("not dev") };
        let address = |text: &str| -> SocketAddr { text.parse().expect("valid") };
        let nodes = [("0.0.0.0:8000", "127.0.0.1:1"), ("0.0.0.0:8001", "127.0.0.1:2")];
        let nodes = nodes.map(|(client, admin)| (address(client), address(admin)));
        let text = greeting(&nodes, &options, None, tables, None);
        text.lines().map(str::to_owned).collect()
    }

    #[test]
    fn the_first_line_is_the_address_and_commands_name_one_that_can_be_reached() {
        let lines = greet(&[]);
        assert_eq!(lines[0], "stator-node listening on http://0.0.0.0:8000");
        let other = "node-1 http://0.0.0.0:8001 is the same database, admin http://127.0.0.1:2";
        assert_eq!(lines[3], other);
        let commands: Vec<_> = lines.iter().filter(|line| line.contains("aws dynamodb")).collect();
        assert_eq!(commands.len(), 1);
        assert!(commands[0].ends_with("--endpoint-url http://127.0.0.1:8000 --region local"));
    }

    #[test]
    fn commands_are_made_for_the_first_table_of_the_manifests() {
        let films = table("films", &[("title", KeyType::S), ("year", KeyType::N)]);
        let text = greet(&[films, table("six", &[("id", KeyType::B)])]).join("\n");
        assert!(text.contains("tables films, six (from manifests)"), "{text}");
        assert!(text.contains("describe-table --table-name films --endpoint-url"), "{text}");
        let item = r#"--item '{"title": {"S": "example"}, "year": {"N": "2026"}}' --endpoint-url"#;
        assert!(text.contains(item), "{text}");
    }

    #[test]
    fn many_tables_are_counted_and_names_that_need_quoting_are_not_pasted() {
        let tables: Vec<_> =
            (0..12).map(|number| table(&format!("t-{number}"), &[("it's", KeyType::S)])).collect();
        let text = greet(&tables).join("\n");
        assert!(text.contains("t-8, t-9 and 2 more (from manifests)"), "{text}");
        assert!(!text.contains("it's") && !text.contains("put-item"), "{text}");
    }
}
