//! The reference nodes that are built into this binary, as programs.

use std::io;

use workloads::{Bug, workload_by_name};

use crate::program::Program;

/// The name of the node that acknowledges every request without acting on it. Any useful test must
/// reject it.
pub(crate) const ACK_ONLY_NODE: &str = "yes-man";

/// Returns the program that runs the named reference node, optionally with an injected bug.
pub(crate) fn reference_program(name: &str, bug: Option<&str>) -> io::Result<Program> {
    let mut args = vec!["node".to_owned(), name.to_owned()];
    if let Some(bug) = bug {
        args.extend(["--bug".to_owned(), bug.to_owned()]);
    }
    Ok(Program::new(std::env::current_exe()?, &args))
}

/// Returns whether `bug` belongs to a built-in reference node rather than a user-supplied program.
pub(crate) fn is_reference_bug(bug: &Bug) -> bool {
    workload_by_name(&bug.node).is_ok_and(|workload| workload.bugs.contains(bug))
}
