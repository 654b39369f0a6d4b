//! `stator sql`: PartiQL from an argument, from standard input, or at a prompt.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};

use clap::Args;
use rustyline::DefaultEditor;
use rustyline::error::ReadlineError;
use serde_json::json;
use stator_client::{Client, Page};
use stator_commands::output::{printable, report};
use stator_commands::show;
use stator_model::Item;
use stator_transfer::text;

use crate::error::Result;
use crate::options::Global;
use crate::output::Output;

/// Characters of a cell, at most.
const CELL_CHARS: usize = 60;
/// A page with more names of attributes is printed as JSON.
const COLUMNS: usize = 40;

#[derive(Args)]
pub(crate) struct Options {
    /// Statements, with semicolons between them [default: those of standard input, or a prompt]
    statements: Option<String>,
}

pub(crate) async fn run(global: &Global, options: Options) -> Result {
    let client = global.client().await?;
    let script = match options.statements {
        Some(script) => script,
        None if io::stdin().is_terminal() => return prompt(&client, global.output).await,
        None => io::read_to_string(io::stdin())?,
    };
    execute_all(&client, script.trim_start_matches('\u{feff}'), global.output).await
}

async fn prompt(client: &Client, output: Output) -> Result {
    report("A semicolon ends a statement, Ctrl-C cancels it, and Ctrl-D leaves.");
    let (mut editor, mut script) = (DefaultEditor::new()?, String::new());
    loop {
        match editor.readline(if script.is_empty() { "partiql> " } else { "      -> " }) {
            Ok(line) => script += &(line + "\n"),
            Err(ReadlineError::Interrupted) => script.clear(),
            Err(ReadlineError::Eof) => return Ok(()),
            Err(error) => return Err(error.into()),
        }
        if split(&script).1.is_none() {
            editor.add_history_entry(script.trim_end())?;
            tokio::select! {
                done = execute_all(client, &script, output) => done.unwrap_or_else(|error| report(&printable(&error.to_string()))),
                _ = tokio::signal::ctrl_c() => {}
            }
            script.clear();
        }
    }
}

/// The statements that semicolons end, and the one behind them.
fn split(script: &str) -> (Vec<&str>, Option<&str>) {
    let (mut ended, mut begun, mut rest) = (Vec::new(), None, script);
    while let Some(first) = rest.chars().next() {
        let behind = |skipped, end| {
            rest.get(skipped..).and_then(|it: &str| it.split_once::<&str>(end)).map(|it| it.1)
        };
        let (next, is_code) = match first {
            '-' if rest.starts_with("--") => (behind(2, "\n"), false),
            '/' if rest.starts_with("/*") => (behind(2, "*/"), behind(2, "*/").is_none()),
            '\'' => (behind(1, "'"), true),
            '"' => (behind(1, "\""), true),
            ';' => {
                ended.extend(begun.take().and_then(|it: &str| it.get(..it.len() - rest.len())));
                (rest.get(1..), false)
            }
            _ => (rest.get(first.len_utf8()..), !first.is_whitespace()),
        };
        begun = begun.or(is_code.then_some(rest));
        rest = next.unwrap_or_default();
    }
    (ended, begun)
}

/// Stops at the first that fails.
async fn execute_all(client: &Client, script: &str, output: Output) -> Result {
    let (ended, last) = split(script);
    for statement in ended.into_iter().chain(last) {
        execute(client, statement, output).await?;
    }
    Ok(())
}

async fn execute(client: &Client, statement: &str, output: Output) -> Result {
    let (mut token, mut count, mut units) = (None, 0, 0.0);
    loop {
        let request =
            json!({"Statement": statement, "ReturnConsumedCapacity": "TOTAL", "NextToken": token});
        let page: Page = client.call("ExecuteStatement", request.to_string()).await?;
        let items = page.items().collect::<std::result::Result<Vec<_>, _>>()?;
        match io::stdout().write_all(show_page(&items, output).as_bytes()) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
            written => written?,
        }
        (count, units, token) = (count + items.len(), units + page.units(), page.next_token);
        if token.is_none() {
            report(&format!("items: {count}, units: {units}"));
            return Ok(());
        }
    }
}

fn show_page(items: &[Item], output: Output) -> String {
    let names: BTreeSet<_> =
        items.iter().flat_map(|item| item.iter().map(|(name, _)| name)).collect();
    // JSON is YAML, and keeps all digits of a number.
    if output == Output::Yaml {
        return items.iter().map(|item| format!("--- {}\n", text::plain_json(item))).collect();
    }
    if output == Output::Json || !(1..=COLUMNS).contains(&names.len()) {
        return items.iter().map(|item| text::plain_json(item) + "\n").collect();
    }
    let cell = |text: &str| match text.char_indices().nth(CELL_CHARS) {
        Some((end, _)) => printable(text.split_at(end).0) + "…",
        None => printable(text),
    };
    let row = |item: &Item| {
        names.iter().map(|name| cell(&item.get(name).map(text::cell).unwrap_or_default())).collect()
    };
    let head = names.iter().map(|name| cell(name)).collect();
    show::table(std::iter::once(head).chain(items.iter().map(row)).collect()) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn semicolons_in_quotes_and_comments_end_nothing() {
        let script = "-- it's;\r\nA ';'';' \"é;\"; ; /* ; */ B; -- end";
        assert_eq!(split(script), (vec!["A ';'';' \"é;\"", "B"], None));
        assert_eq!(split("A; B ';"), (vec!["A"], Some("B ';")));
    }
}
