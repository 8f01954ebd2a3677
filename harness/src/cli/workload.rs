//! Workloads by their names, or by the files that describe them.

use std::path::Path;

use results::Exit;
use workloads::{Requirement, Workload, load_workload, workload_by_name};

use super::output::Output;
use super::{Failure, names};

/// The workload of this name, or in this file, whose path begins at `base`.
pub(super) fn find(base: &Path, name: &str) -> Result<&'static Workload, Failure> {
    if !name.ends_with(".toml") {
        return workload_by_name(name).map_err(Failure::usage);
    }
    let text = std::fs::read_to_string(base.join(name));
    let text = text.map_err(|e| Failure::new(Exit::NoInput, format!("{name}: {e}")))?;
    let broken = |errors| Failure::invalid_file("workload", name, &errors);
    load_workload(name, &text).map_err(broken)
}

/// Finds a workload that is named on the command line, where a suite's name may stand for it.
pub(super) fn from_argument(name: &str) -> Result<&'static Workload, Failure> {
    find(Path::new(""), names::workload(name))
        .map_err(|failure| names::wrong_kind(name, "workload").unwrap_or(failure))
}

/// Every request and its answers, by example.
pub(super) fn messages(workload: &Workload, output: &Output) -> String {
    let mut text = String::new();
    for rpc in workload.rpcs() {
        if !rpc.doc.is_empty() {
            text += &output.paragraph(&rpc.doc);
        }
        text += &format!("  request  {}\n", rpc.request);
        for (meaning, reply) in &rpc.replies {
            text += &format!("  {meaning:7}  {reply}\n");
        }
        text.push('\n');
    }
    text
}

/// Lists the requirements, each with the name of its check. Empty if the workload has none.
fn requirements(workload: &Workload, output: &Output) -> String {
    if workload.requirements.is_empty() {
        return String::new();
    }
    let mut text = "Requirements (these must also hold under injected faults):\n\n".to_owned();
    for Requirement {
        text: promise,
        check,
        ..
    } in &workload.requirements
    {
        text += &output.paragraph(&format!("- {promise} (check: {check})"));
    }
    if workload.availability.threshold > 0.0 && !workload.availability.under_faults {
        let rule = "- Without faults, every node must complete nearly all requests of each type.";
        text += &output.paragraph(&format!("{rule} (check: availability)"));
    }
    text + "\n"
}

/// The whole task: what it is, its messages, and what is judged.
pub(super) fn task(workload: &Workload, output: &Output) -> String {
    let mut text = format!("{}\n\n", workload.title);
    if !workload.doc.is_empty() {
        text += &format!("{}\n", output.paragraph(workload.doc));
    }
    text += &requirements(workload, output);
    text += &messages(workload, output);
    if workload.rpcs().iter().any(|rpc| rpc.replies.len() > 1) {
        text += "If a response matches several patterns, the most specific one applies.\n\n";
    }
    text += "Every node must follow the protocol, keep responding, and not crash.\n";
    for check in &workload.checks {
        text += &format!(
            "\n{}",
            output.paragraph(&format!("{}: {}", check.name, check.doc))
        );
        text.extend(
            check
                .messages()
                .iter()
                .map(|message| format!("  {message}\n")),
        );
    }
    text
}

/// Prints the task, and the command that tries a program.
pub(super) fn show(workload: &Workload, output: &Output) -> Result<Exit, Failure> {
    let command = if workload.is_http() {
        "cluster"
    } else {
        "test -w"
    };
    let (task, name) = (task(workload, output), &workload.options.workload);
    output.print(&format!(
        "{task}\nTo test a program:\n\n  splitbrain {command} {name} --bin PROGRAM\n"
    ))?;
    Ok(Exit::Valid)
}
