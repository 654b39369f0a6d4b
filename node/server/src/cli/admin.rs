//! The command line of `stator-node admin`.

use std::path::PathBuf;

use clap::Args;
use stator_commands::options::AdminCommand;

pub(super) const EXAMPLES: &str = "\
Nodes are named as their configuration has it, or by id (n...).

Examples:
  stator-node admin status
  stator-node admin drain node-2              # before it is taken away; returns once it is empty
  stator-node admin lost node-2 --yes         # its disk is gone; then start a new node-2 on an empty one
  stator-node admin reset                     # `dev`: between two tests
  stator-node admin nodes --json --address 127.0.0.1:9001
  stator-node admin --config /etc/stator/node.yaml status     # beside a node that has certificates

For a shell with an AWS client:
  export $(stator-node admin access-key put)";

/// Options of `stator-node admin`.
#[derive(Clone, Debug, Args)]
pub struct Admin {
    /// The admin port of a node of the cluster [default: that of --config, or 127.0.0.1:9000]
    #[arg(long, global = true, value_name = "HOST:PORT")]
    pub address: Option<String>,

    /// The configuration of a node: gives the address of its admin port, and certificates
    #[arg(long, global = true, value_name = "FILE")]
    pub config: Option<PathBuf>,

    /// Answer in JSON, as the admin API does
    #[arg(long, global = true)]
    pub json: bool,

    /// The command.
    #[command(subcommand)]
    pub command: AdminCommand,
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use clap::error::ErrorKind;
    use stator_admin::api::Id;
    use stator_commands::options::{AccessKeyCommand, GrantOptions};
    use stator_model::PartitionId;

    use super::*;
    use crate::cli::{Cli, Command};

    fn admin(line: &str) -> Result<Admin, ErrorKind> {
        let line = ["stator-node", "admin"].into_iter().chain(line.split_whitespace());
        match Cli::try_parse_from(line).map_err(|error| error.kind())?.command {
            Command::Admin(admin) => Ok(admin),
            Command::Dev(_)
            | Command::Serve(_)
            | Command::Sidecar(_)
            | Command::Runner(_)
            | Command::Recover(_)
            | Command::Version => {
                panic!("not admin")
            }
        }
    }

    #[test]
    fn options_may_stand_before_and_after_the_command() {
        let plain = admin("status").expect("needs nothing more");
        assert_eq!((plain.address, plain.json), (None, false));
        for line in
            ["--address a:1 --json drain x --no-wait", "drain x --no-wait --json --address a:1"]
        {
            let options = admin(line).expect("is valid");
            assert_eq!((options.address.as_deref(), options.json), (Some("a:1"), true));
            assert_eq!(
                options.command,
                AdminCommand::Drain { node: "x".to_owned(), no_wait: true }
            );
        }
    }

    #[test]
    fn no_secret_is_an_argument() {
        let put = |id: Option<&str>, secret_from_stdin| {
            AdminCommand::AccessKey(AccessKeyCommand::Put {
                grant: GrantOptions::default(),
                id: id.map(str::to_owned),
                secret_from_stdin,
            })
        };
        assert_eq!(admin("access-key put").expect("is valid").command, put(None, false));
        let given = admin("access-key put shop --secret-from-stdin").expect("is valid").command;
        assert_eq!(given, put(Some("shop"), true));
        assert_eq!(admin("access-key put shop secret").err(), Some(ErrorKind::UnknownArgument));
        let nameless = admin("access-key put --secret-from-stdin");
        assert_eq!(nameless.err(), Some(ErrorKind::MissingRequiredArgument));
    }

    #[test]
    fn partitions_are_ids() {
        let moved = admin("move p7 a b").expect("is valid").command;
        let (from, to) = ("a".to_owned(), "b".to_owned());
        assert_eq!(moved, AdminCommand::Move { partition: Id(PartitionId::new(7)), from, to });
        assert_eq!(admin("cancel 7").err(), Some(ErrorKind::ValueValidation));
        assert_eq!(admin("move p7 a").err(), Some(ErrorKind::MissingRequiredArgument));
        assert_eq!(admin("").err(), Some(ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand));
    }
}
