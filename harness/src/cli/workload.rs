//! Finds workloads by name or path, and formats their descriptions.

use std::path::Path;
use std::sync::Arc;

use checker::formatting::format_list;
use results::Exit;
use workloads::fault::Fault;
use workloads::loader::{FileLoader, is_toml_name};
use workloads::{Workload, workload_by_name};

use super::output::Output;
use super::{FatalError, check_programs, names};
use crate::program::Settings;

/// Finds a built-in workload by name, or loads a `.toml` workload file relative to `base`.
pub(crate) fn find(
    loader: &FileLoader,
    base: &Path,
    name: &str,
    settings: &Settings,
) -> Result<Arc<Workload>, FatalError> {
    if !is_toml_name(name) {
        return Ok(Arc::clone(workload_by_name(name)?));
    }

    let path = base.join(name);
    let text = settings
        .sources
        .read_text(&path)
        .map_err(|error| FatalError::unreadable(name, &error))?;
    let text = check_programs::resolve(text, &path, settings)?;
    let invalid_file = |errors| FatalError::invalid_file("workload", name, &errors);
    loader.load_workload(name, &text).map_err(invalid_file)
}

/// Finds a workload that is named on the command line.
pub(crate) fn from_argument(name: &str, settings: &Settings) -> Result<Arc<Workload>, FatalError> {
    find(&FileLoader::default(), Path::new(""), name, settings)
        .map_err(|failure| names::wrong_kind_error(name, "workload").unwrap_or(failure))
}

/// Formats an example of every request and its responses.
pub(crate) fn format_messages(workload: &Workload, output: &Output) -> String {
    let mut text = String::new();
    for rpc in workload.rpcs() {
        if !rpc.doc.is_empty() {
            text += &output.wrap(&rpc.doc);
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
fn format_requirements(workload: &Workload, output: &Output) -> String {
    if workload.requirements.is_empty() {
        return String::new();
    }

    let mut text = "Requirements (these must also hold under injected faults):\n\n".to_owned();
    for requirement in &workload.requirements {
        let line = format!("- {} (check: {})", requirement.text, requirement.check);
        text += &output.wrap(&line);
    }
    if workload.availability.threshold > 0.0 && !workload.availability.under_faults {
        let rule = "- Without faults, every node must complete nearly all requests of each type.";
        text += &output.wrap(&format!("{rule} (check: availability)"));
    }
    text + "\n"
}

/// Names the faults that apply to nodes on stdin and stdout, and that the workload requires.
fn describe_faults(workload: &Workload) -> String {
    let faults = workload.faults.iter();
    let on_stdio = faults.filter(|fault| !fault.is_graceful() && **fault != Fault::Command);
    let names = Vec::from_iter(on_stdio.map(Fault::to_string));
    if names.is_empty() {
        return "A solution need not survive any fault.".to_owned();
    }
    format!(
        "A solution must survive these faults: {}.",
        format_list(&names)
    )
}

/// Formats the full specification of a workload: its description, requirements, messages and
/// checks.
pub(crate) fn format_spec(workload: &Workload, output: &Output) -> String {
    let mut text = format!("{}\n\n", workload.title);
    if !workload.doc.is_empty() {
        text += &format!("{}\n", output.wrap(&workload.doc));
    }

    text += &format_requirements(workload, output);
    text += &format!("{}\n", output.wrap(&describe_faults(workload)));
    text += &format_messages(workload, output);
    if workload.rpcs().iter().any(|rpc| rpc.replies.len() > 1) {
        text += "If a response matches several patterns, the most specific one applies.\n\n";
    }

    text += "Every node must follow the protocol, keep responding, and not crash.\n";
    for check in &workload.checks {
        text.push('\n');
        text += &output.wrap(&format!("{}: {}", check.name, check.doc));
        for pattern in check.message_patterns() {
            text += &format!("  {pattern}\n");
        }
    }
    text
}

/// Prints the specification of a workload, and the command that tests a program against it.
pub(crate) fn print_spec(workload: &Workload, output: &Output) -> Result<Exit, FatalError> {
    let spec = format_spec(workload, output);
    let name = &workload.options.workload;
    output.print(&format!(
        "{spec}\nTo test a program:\n\n  splitbrain test -w {name} --bin PROGRAM\n"
    ))?;
    Ok(Exit::Valid)
}
