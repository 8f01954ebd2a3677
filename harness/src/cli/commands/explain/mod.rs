//! `splitbrain explain`: describes anomalies, workloads, models, consistency levels and faults.

pub(crate) mod concepts;

use results::Exit;
use workloads::event::Problem;
use workloads::options::similar_names;
use workloads::{anomaly, workload_names};

use crate::cli::output::{Output, Row};
use crate::cli::{CliError, names, workload};

/// Runs `splitbrain explain`. With `as_file`, prints the workload's TOML file instead of a
/// description.
pub(crate) fn run(name: &str, as_file: bool, output: &Output) -> Result<Exit, CliError> {
    // Some names, such as `g-set`, are both a workload and a model.
    let concept = concepts::explain(name, output);
    let is_workload = workloads::workload_by_name(name).is_ok();
    if as_file {
        output.print(workload::from_argument(name)?.text)?;
    } else if is_workload || name.ends_with(".toml") {
        workload::print_spec(workload::from_argument(name)?, output)?;
        if let Some(concept) = concept {
            output.print(&format!(
                "\nThere is also a model with this name:\n\n{concept}"
            ))?;
        }
    } else {
        let text = explain_anomaly(name, output)
            .or(concept)
            .or_else(|| usage_hint(name));
        output.print(&text.ok_or_else(|| unknown_name_error(name))?)?;
    }
    Ok(Exit::Valid)
}

/// Explains an anomaly or a protocol problem.
fn explain_anomaly(name: &str, output: &Output) -> Option<String> {
    if let Some(anomaly) = anomaly::all().find(|a| a.name == name) {
        let (meaning, example) = (output.wrap(anomaly.meaning), anomaly.example.trim_end());
        return Some(format!("{name}\n\n{meaning}\nExample:\n\n{example}\n"));
    }
    let mut problems = Problem::ALL.iter().map(|p| p.def());
    let problem = problems.find(|p| p.name == name)?;
    let hint = match &*checker::report::display_text(problem.hint) {
        "" => String::new(),
        hint => format!("\n{}", output.wrap(&format!("How to fix it: {hint}"))),
    };
    Some(format!("{name}\n\n{}{hint}", output.wrap(problem.doc)))
}

/// Returns instructions for running the built-in suite or scenario with this name.
fn usage_hint(name: &str) -> Option<String> {
    let (kind, command) = names::kind_and_command(name)?;
    Some(format!(
        "{name} is a {kind} (see `splitbrain list {kind}s`). To run it:\n\n  {command}\n"
    ))
}

fn unknown_name_error(name: &str) -> CliError {
    let anomalies = anomaly_rows();
    let mut known: Vec<&str> = concepts::names().chain(workload_names()).collect();
    known.extend(anomalies.iter().map(|(name, _)| name.as_str()));
    known.sort_unstable();
    known.dedup();
    let suggestion = match similar_names(name, &known).join(" or ") {
        near if near.is_empty() => near,
        near => format!(": did you mean {near}?"),
    };
    CliError::usage(format!("unknown name `{name}`{suggestion}")).with_hint(
        "To see all names, run one of:\n  splitbrain list anomalies\n  \
         splitbrain list workloads\n  \
         splitbrain list models\n  splitbrain list faults",
    )
}

/// Returns the name and description of every anomaly and protocol problem.
pub(crate) fn anomaly_rows() -> Vec<Row> {
    let anomalies = anomaly::all().map(|a| (a.name.to_owned(), a.meaning.to_owned()));
    let problems = Problem::ALL.iter().map(|p| p.def());
    anomalies
        .chain(problems.map(|p| (p.name.to_owned(), p.doc.to_owned())))
        .collect()
}
