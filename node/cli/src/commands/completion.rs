//! Completion of commands and options, for shells and for kubectl.

use std::path::Path;

use clap_complete::Shell;
use stator_commands::output::println;

use crate::options::Cli;

pub(crate) fn print_script(shell: Shell) {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::definition(), "stator", &mut script);
    println(&String::from_utf8_lossy(&script));
}

/// kubectl completes a plugin by running `kubectl_complete-stator` with the words so far. Returns whether this is such a run.
pub(crate) fn answer_kubectl() -> bool {
    let words: Vec<_> =
        std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    let Some((_, words)) = words
        .split_first()
        .filter(|(program, _)| Path::new(program).ends_with("kubectl_complete-stator"))
    else {
        return false;
    };
    let found = candidates(words);
    found.iter().for_each(|word| println(word));
    // Whether the shell may offer files.
    println(if found.is_empty() { ":0" } else { ":4" });
    true
}

fn candidates(words: &[String]) -> Vec<String> {
    let (begun, before) = words.split_last().map_or(("", words), |(last, before)| (last, before));
    let mut root = Cli::definition();
    root.build();
    let command =
        before.iter().fold(&root, |command, word| command.find_subcommand(word).unwrap_or(command));
    let all: Vec<_> = match begun.starts_with('-') {
        true => {
            command.get_arguments().filter_map(|it| Some(format!("--{}", it.get_long()?))).collect()
        }
        false => command.get_subcommands().map(|it| it.get_name().to_owned()).collect(),
    };
    all.into_iter().filter(|word| word.starts_with(begun)).collect()
}
