//! `splitbrain explain`: anomalies, workloads, models, consistency levels and faults.

use results::Exit;
use workloads::options::nearest;
use workloads::problem::Problem;
use workloads::{anomaly, workload_names};

use super::output::{Output, Row};
use super::{Failure, concepts, names, workload};

pub(super) fn run(name: &str, as_file: bool, output: &Output) -> Result<Exit, Failure> {
    // Some names, such as `g-set`, are both a workload and a model.
    let concept = concepts::explain(name, output);
    let is_workload = workload_names().any(|other| other == names::workload(name));
    if as_file {
        output.print(workload::from_argument(name)?.text)?;
    } else if is_workload || name.ends_with(".toml") {
        workload::show(workload::from_argument(name)?, output)?;
        if let Some(concept) = concept {
            output.print(&format!(
                "\nThere is also a model with this name:\n\n{concept}"
            ))?;
        }
    } else {
        let text = finding(name, output).or(concept).or_else(|| usage(name));
        output.print(&text.ok_or_else(|| unknown(name))?)?;
    }
    Ok(Exit::Valid)
}

/// Explains an anomaly or a protocol problem.
fn finding(name: &str, output: &Output) -> Option<String> {
    if let Some(anomaly) = anomaly::all().find(|a| a.name == name) {
        let (meaning, example) = (
            output.paragraph(anomaly.meaning),
            anomaly.example.trim_end(),
        );
        return Some(format!("{name}\n\n{meaning}\nExample:\n\n{example}\n"));
    }
    let mut problems = Problem::ALL.iter().map(|p| p.def());
    let problem = problems.find(|p| p.name == name)?;
    let hint = match &*checker::run::display_text(problem.hint) {
        "" => String::new(),
        hint => format!("\n{}", output.paragraph(&format!("How to fix it: {hint}"))),
    };
    Some(format!("{name}\n\n{}{hint}", output.paragraph(problem.doc)))
}

/// Shows how to run a suite or a scenario.
fn usage(name: &str) -> Option<String> {
    let (kind, command) = names::kind_and_command(name)?;
    Some(format!(
        "{name} is a {kind} (see `splitbrain list {kind}s`). To run it:\n\n  {command}\n"
    ))
}

fn unknown(name: &str) -> Failure {
    let findings = all();
    let mut known: Vec<&str> = concepts::names().chain(workload_names()).collect();
    known.extend(findings.iter().map(|(name, _)| name.as_str()));
    known.sort_unstable();
    known.dedup();
    let suggestion = match nearest(name, &known).join(" or ") {
        near if near.is_empty() => near,
        near => format!(": did you mean {near}?"),
    };
    Failure::usage(format!("unknown name `{name}`{suggestion}")).and(
        "To see all names, run one of:\n  splitbrain list anomalies\n  \
         splitbrain list workloads\n  \
         splitbrain list models\n  splitbrain list faults",
    )
}

/// All anomalies and protocol problems.
pub(super) fn all() -> Vec<Row> {
    let anomalies = anomaly::all().map(|a| (a.name.to_owned(), a.meaning.to_owned()));
    let problems = Problem::ALL.iter().map(|p| p.def());
    anomalies
        .chain(problems.map(|p| (p.name.to_owned(), p.doc.to_owned())))
        .collect()
}
