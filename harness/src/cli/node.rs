//! `splitbrain node`: be a reference node.

use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nodes::StdioError;
use nodes::quorum::{HttpError, QUORUM_BUGS, QUORUM_CLIENT, QUORUM_KV, run_client, run_replica};
use results::Exit;
use serde_json::{Value, json};
use workloads::options::unknown;
use workloads::{Bug, workload_by_name, workload_names};

use super::Failure;
use crate::supervisor::Program;

/// The node that acknowledges every request and does nothing. A test that it passes is weak.
pub(super) const YES_MAN: &str = "yes-man";

/// The command that is a reference node.
pub(super) fn reference(name: &str, bug: Option<&str>) -> io::Result<Program> {
    let args = ["node", name]
        .into_iter()
        .chain(bug.into_iter().flat_map(|bug| ["--bug", bug]));
    Ok(Program::new(
        std::env::current_exe()?,
        &args.map(String::from).collect::<Vec<_>>(),
    ))
}

/// Whether a bug is one of a reference node, and not of a teacher's program.
pub(super) fn is_reference(bug: &Bug) -> bool {
    bugs_of(bug.node).contains(bug)
}

fn bugs_of(name: &str) -> &'static [Bug] {
    workload_by_name(name).map_or(&[], |workload| &workload.bugs)
}

pub(super) fn run(name: &str, bug: Option<&str>) -> Result<Exit, Failure> {
    let name = super::names::workload(name);
    match name {
        QUORUM_KV => over_http(run_replica(bug), name, bug),
        QUORUM_CLIENT if bug.is_none() => over_http(run_client(), name, bug),
        YES_MAN => acknowledge(),
        _ => match nodes::exercise_program(name) {
            Some(program) => in_python(&program, name, bug),
            None => on_stdio(name, bug),
        },
    }
}

fn acknowledge() -> Result<Exit, Failure> {
    for line in io::stdin().lines() {
        let message: Value = serde_json::from_str(&line?).unwrap_or_default();
        let request = message.get("body").unwrap_or(&message);
        if let (Some(kind), Some(id)) = (request["type"].as_str(), request.get("msg_id")) {
            let body = json!({"type": format!("{kind}_ok"), "in_reply_to": id});
            let reply = json!({"src": message["dest"], "dest": message["src"], "body": body});
            writeln!(io::stdout(), "{reply}")?;
        }
    }
    Ok(Exit::Valid)
}

fn in_python(program: &str, name: &str, bug: Option<&str>) -> Result<Exit, Failure> {
    if bug.is_some_and(|bug| bugs_of(name).iter().all(|other| other.name != bug)) {
        return Err(Failure::usage(unknown_node(name, bug)));
    }
    let error = Command::new("python3")
        .args(["-S", "-c", program])
        .args(bug)
        .exec();
    Err(Failure::new(
        Exit::Config,
        format!("cannot start python3, which the {name} node requires: {error}"),
    ))
}

fn on_stdio(name: &str, bug: Option<&str>) -> Result<Exit, Failure> {
    match nodes::run_stdio(name, bug, await_stdin) {
        Ok(()) => Ok(Exit::Valid),
        Err(StdioError::Unknown(_)) => Err(Failure::usage(unknown_node(name, bug))),
        Err(error) => Err(Failure::new(Exit::Io, error.to_string())),
    }
}

/// Waits until stdin can be read, at most for this time, rounded up to milliseconds.
fn await_stdin(limit: Duration) -> io::Result<bool> {
    let limit = PollTimeout::try_from(limit.as_nanos().div_ceil(1_000_000));
    let stdin = io::stdin();
    let mut asked = [PollFd::new(stdin.as_fd(), PollFlags::POLLIN)];
    match poll(&mut asked, limit.unwrap_or(PollTimeout::MAX)) {
        Err(Errno::EINTR) => Ok(false),
        ready => Ok(ready? > 0),
    }
}

fn over_http(
    result: Result<(), HttpError>,
    name: &str,
    bug: Option<&str>,
) -> Result<Exit, Failure> {
    let Err(error) = result else {
        return Ok(Exit::Valid);
    };
    let exit = match error {
        HttpError::Unknown(_) => return Err(Failure::usage(unknown_node(name, bug))),
        HttpError::Environment(_) => Exit::Config,
        HttpError::Client(_) => Exit::Invalid,
        HttpError::Port { .. } | HttpError::InUse | HttpError::Io(_) => Exit::Io,
    };
    Err(Failure::new(exit, error.to_string()))
}

/// The sentence for a node or bug that does not exist, with the nearest names.
fn unknown_node(name: &str, bug: Option<&str>) -> String {
    let known = workload_names();
    let known = known.chain([QUORUM_KV, QUORUM_CLIENT, YES_MAN]);
    if !known.clone().any(|n| n == name) {
        return unknown("node", name, known);
    }
    let bugs = bugs_of(name).iter();
    let quorum_bugs = QUORUM_BUGS.iter().filter(|_| name == QUORUM_KV);
    let bugs = bugs.map(|b| b.name).chain(quorum_bugs.map(|b| b.name));
    match bugs.clone().next() {
        Some(_) => unknown(&format!("{name} bug"), bug.unwrap_or_default(), bugs),
        None => format!("{name} has no bugs to inject"),
    }
}
