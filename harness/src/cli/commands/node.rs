//! `splitbrain node`: runs a built-in reference node.

use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nodes::StdioError;
use nodes::quorum::{HttpError, QUORUM_CLIENT, QUORUM_KV, run_client, run_replica};
use results::Exit;
use serde_json::{Value, json};
use workloads::options::unknown_name_message;
use workloads::{built_in_bug_names, workload_names};

use crate::cli::FatalError;
use crate::grade::mutation::reference::ACK_ONLY_NODE;

/// Returns the name of the workload that the reference node `name` implements.
fn workload_of(name: &str) -> &str {
    let is_raft = nodes::RAFT_VARIANTS.iter().any(|node| node.name == name);
    if is_raft { "raft" } else { name }
}

/// Returns whether `bug` can be injected into the reference node `name`.
fn has_bug(name: &str, bug: &str) -> bool {
    built_in_bug_names(workload_of(name)).any(|known_bug| known_bug == bug)
}

/// Runs `splitbrain node`.
pub(crate) fn run(name: &str, bug: Option<&str>) -> Result<Exit, FatalError> {
    if crate::program::sandbox_policy::is_started_by_grader() {
        let message = "the reference nodes are not available to submissions";
        return Err(FatalError::new(Exit::Config, message));
    }

    let name = workloads::canonical_workload_name(name);
    match name {
        QUORUM_KV => map_http_result(run_replica(bug), name, bug),
        QUORUM_CLIENT if bug.is_none() => map_http_result(run_client(), name, bug),
        _ if bug.is_some_and(|bug| !has_bug(name, bug)) => {
            Err(FatalError::usage(unknown_node_message(name, bug)))
        }
        ACK_ONLY_NODE => run_ack_only_node(),
        _ => match nodes::exercise_program(name) {
            Some(program) => exec_python_node(&program, name, bug),
            None => run_stdio_node(name, bug),
        },
    }
}

fn run_ack_only_node() -> Result<Exit, FatalError> {
    for line in io::stdin().lines() {
        let message: Value = serde_json::from_slice(line?.as_bytes()).unwrap_or_default();
        let request = message.get("body").unwrap_or(&message);
        if let Some(kind) = request["type"].as_str()
            && let Some(id) = request.get("msg_id")
        {
            let body = json!({"type": format!("{kind}_ok"), "in_reply_to": id});
            let reply = json!({"src": message["dest"], "dest": message["src"], "body": body});
            writeln!(io::stdout(), "{reply}")?;
        }
    }
    Ok(Exit::Valid)
}

fn exec_python_node(program: &str, name: &str, bug: Option<&str>) -> Result<Exit, FatalError> {
    let error = Command::new("python3")
        .args(["-S", "-c", program])
        .args(bug)
        .exec();
    Err(FatalError::new(
        Exit::Config,
        format!("cannot start python3, which the {name} node requires: {error}"),
    ))
}

fn run_stdio_node(name: &str, bug: Option<&str>) -> Result<Exit, FatalError> {
    match nodes::run_stdio(name, bug, poll_stdin) {
        Ok(()) => Ok(Exit::Valid),
        Err(StdioError::Build(_)) => Err(FatalError::usage(unknown_node_message(name, bug))),
        Err(error) => Err(FatalError::new(Exit::Io, error.to_string())),
    }
}

/// Waits up to `timeout`, rounded up to milliseconds, and returns whether stdin is readable.
fn poll_stdin(timeout: Duration) -> io::Result<bool> {
    let timeout_ms = timeout.as_nanos().div_ceil(1_000_000);
    let timeout = PollTimeout::try_from(timeout_ms).unwrap_or(PollTimeout::MAX);

    let stdin = io::stdin();
    let mut fds = [PollFd::new(stdin.as_fd(), PollFlags::POLLIN)];
    match poll(&mut fds, timeout) {
        Ok(ready_count) => Ok(ready_count > 0),
        Err(Errno::EINTR) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

fn map_http_result(
    result: Result<(), HttpError>,
    name: &str,
    bug: Option<&str>,
) -> Result<Exit, FatalError> {
    let Err(error) = result else {
        return Ok(Exit::Valid);
    };

    let exit = match error {
        HttpError::UnknownBug(_) => return Err(FatalError::usage(unknown_node_message(name, bug))),
        HttpError::Environment(_) => Exit::Config,
        HttpError::Client(_) => Exit::Invalid,
        HttpError::Listen { .. } | HttpError::StorageInUse | HttpError::Io(_) => Exit::Io,
    };
    Err(FatalError::new(exit, error.to_string()))
}

/// Returns the error message for an unknown node or bug, with suggestions of similar names.
fn unknown_node_message(name: &str, bug: Option<&str>) -> String {
    let name = workload_of(name);
    let nodes: Vec<&str> = workload_names()
        .chain([QUORUM_CLIENT, ACK_ONLY_NODE])
        .collect();
    if !nodes.contains(&name) {
        return unknown_name_message("node", name, nodes.into_iter());
    }

    let bugs: Vec<&str> = built_in_bug_names(name).collect();
    if bugs.is_empty() {
        return format!("{name} has no bugs to inject");
    }

    let kind = format!("{name} bug");
    unknown_name_message(&kind, bug.unwrap_or_default(), bugs.into_iter())
}
