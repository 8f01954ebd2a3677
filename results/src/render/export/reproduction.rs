//! Says in Markdown how to reproduce a failed run, for a maintainer who does not have Splitbrain.

use std::collections::BTreeSet;

use workloads::fault::Fault;

use super::markdown::{code_block, escape_markdown};
use crate::document::{Setup, VerdictDocument};
use crate::run_dir::RunDir;

/// Returns the sections that precede the account of a failure, unless the run was graded.
pub(super) fn reproduction_section(run: &VerdictDocument) -> Option<String> {
    let setup = run.evidence.setup.as_ref()?;
    Some(setup_section(setup, run) + &steps_section(run.reported()))
}

fn setup_section(setup: &Setup, run: &VerdictDocument) -> String {
    let mut facts = setup.versions.clone();
    let dir = RunDir::open(run.run_dir.as_ref());
    if let Ok(environment) = dir.and_then(|dir| dir.read_environment()) {
        for file in &environment.program {
            facts.push(format!(
                "{} with the BLAKE3 hash {}",
                file.path,
                file.describe()
            ));
        }
        facts.push(format!(
            "Found with Splitbrain {}, a fault injection tool.",
            environment.harness.version
        ));
    }
    facts.extend(setup.assumptions.clone());

    let mut text = "\n### Setup\n\n".to_owned();
    for fact in facts {
        text += &format!("- {}\n", escape_markdown(&fact));
    }
    let commands = code_block(setup.commands.iter().flat_map(|command| command.lines()));
    text += &format!("\nThe processes and their commands:\n\n{commands}");
    for (path, contents) in &setup.files {
        text += &format!(
            "\n{} on the first node:\n\n{}",
            escape_markdown(path),
            code_block(contents.lines())
        );
    }
    text
}

fn steps_section(run: &VerdictDocument) -> String {
    let counts = run.stats.by_f.iter();
    let requests = Vec::from_iter(counts.map(|(f, counts)| format!("{} {f}", counts.invoked)));
    let mut text = "\n### Steps to reproduce\n\n1. Start the processes.".to_owned();
    if !requests.is_empty() {
        let requests = escape_markdown(&requests.join(", "));
        text += &format!(" Clients send requests throughout ({requests}).");
    }
    text += "\n2. Follow the events below. `>` marks those that prove the failure.\n";

    let mut kinds = BTreeSet::from_iter(workloads::checks::effective_faults(&run.checks));
    let listed = run.evidence.faults.iter().flat_map(|faults| &faults.listed);
    kinds.extend(listed.map(|fault| fault.kind.as_str()));
    for fault in Fault::ALL
        .iter()
        .filter(|kind| kinds.contains(kind.as_str()))
    {
        let by_hand = fault.definition().by_hand;
        text += &format!("\nTo cause the fault `{fault}` by hand, {by_hand}.\n");
    }
    text
}
