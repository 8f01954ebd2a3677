//! `splitbrain explain`: describes anomalies, workloads, suites, models, levels and faults.

pub(crate) mod concepts;

use std::path::Path;

use checker::report::AnomalyKind;
use results::Exit;
use results::quote::shell_quote;
use workloads::loader::is_toml_name;
use workloads::options::similar_names;
use workloads::suite::{Suite, built_in};
use workloads::{loader, workload_names};

use crate::cli::output::{Output, Row};
use crate::cli::{FatalError, names, suite, workload};
use crate::program::Settings;

/// Runs `splitbrain explain`. With `as_file`, prints the workload's TOML file instead of a
/// description.
pub(crate) fn run(
    name: &str,
    as_file: bool,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    // Some names, such as `g-set`, are both a workload and a model.
    let concept = concepts::explain(name, output);
    let is_workload = workloads::workload_by_name(name).is_ok();
    let rules = built_in(name)
        .and_then(|suite| suite.parse().ok())
        .filter(|suite| suite.notes.is_some())
        .map(|suite| explain_suite(&suite, name, output));
    if as_file {
        output.print(&workload::from_argument(name, settings)?.text)?;
    } else if is_suite_file(name, settings) {
        output.print(&explain_suite(&suite::load(name, settings)?, name, output))?;
    } else if is_workload || is_toml_name(name) {
        let workload = workload::from_argument(name, settings)?;
        workload::print_spec(&workload, output)?;
        if let Some(rules) = rules {
            output.print(&format!("\n{rules}"))?;
        }
        if let Some(concept) = concept {
            output.print(&format!(
                "\nThere is also a model with this name:\n\n{concept}"
            ))?;
        }
    } else {
        let text = explain_anomaly(name, output)
            .or(concept)
            .or(rules)
            .or_else(|| usage_hint(name))
            .ok_or_else(|| unknown_name_error(name))?;
        output.print(&text)?;
    }
    Ok(Exit::Valid)
}

fn is_suite_file(name: &str, settings: &Settings) -> bool {
    let read = || settings.sources.read_text(Path::new(name));
    is_toml_name(name) && read().is_ok_and(|text| loader::is_suite_file(&text))
}

/// Returns the rules of the suite that the command line calls `name`.
fn explain_suite(suite: &Suite, name: &str, output: &Output) -> String {
    let notes = suite.notes.as_deref();
    let paragraphs = notes
        .unwrap_or("The suite has no `notes`.")
        .trim()
        .split("\n\n");
    let wrapped = Vec::from_iter(paragraphs.map(|text| output.wrap(&text.replace('\n', " "))));
    let rules = wrapped.join("\n");
    format!(
        "Rules of the suite {}:\n\n{rules}\nTo grade a program:\n\n  \
         splitbrain grade {} --bin PROGRAM\n",
        suite.name,
        shell_quote(name)
    )
}

/// Explains an anomaly or a protocol problem.
fn explain_anomaly(name: &str, output: &Output) -> Option<String> {
    let kind = AnomalyKind::from_id(name)?;
    let mut text = format!("{name}\n\n{}", output.wrap(kind.meaning()));
    if let Some(example) = kind.example() {
        text += &format!("\nExample:\n\n{}\n", example.trim_end());
    }
    if !kind.hint().is_empty() {
        let hint = format!("How to fix it: {}", kind.hint());
        text += &format!("\n{}", output.wrap(&hint));
    }
    Some(text)
}

/// Returns instructions for running the built-in suite or scenario with this name.
fn usage_hint(name: &str) -> Option<String> {
    let (kind, command) = names::kind_and_command(name)?;
    Some(format!(
        "{name} is a {kind} (see `splitbrain list {kind}s`). To run it:\n\n  {command}\n"
    ))
}

fn unknown_name_error(name: &str) -> FatalError {
    let anomalies = anomaly_rows();
    let mut known: Vec<&str> = concepts::names().chain(workload_names()).collect();
    known.extend(anomalies.iter().map(|(name, _)| name.as_str()));
    known.sort_unstable();
    known.dedup();

    let mut message = format!("unknown name `{name}`");
    let suggestions = similar_names(name, &known);
    if !suggestions.is_empty() {
        message += &format!(": did you mean {}?", suggestions.join(" or "));
    }

    FatalError::usage(message).with_hint(
        "To see all names, run one of:\n  splitbrain list anomalies\n  \
         splitbrain list workloads\n  \
         splitbrain list models\n  splitbrain list faults",
    )
}

/// Returns the name and description of every anomaly and protocol problem.
pub(crate) fn anomaly_rows() -> Vec<Row> {
    AnomalyKind::ALL
        .iter()
        .map(|kind| (kind.to_string(), kind.meaning().to_owned()))
        .collect()
}
