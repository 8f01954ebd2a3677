//! Decides whether the condition of a check is true, false or unobserved.

use std::io;

use workloads::event::{CheckFailure, ExitStatus, Obstacle, TaskOutcome};
use workloads::scenario::{Check, CheckTarget, ExitPolicy, Layout, Role};

use crate::connections::{HttpFailure, HttpResult};
use crate::node_state::{Node, NodeState};

/// The time in which a `get` check must have a complete response.
pub(super) const PROBE_TIMEOUT_S: u64 = 5;

/// The state of a check's condition at one time, before any negation.
#[derive(Debug)]
pub(super) enum Observation {
    True,
    False(CheckFailure),
    Unobserved(Obstacle),
}

impl Observation {
    fn from_comparison(result: Result<(), CheckFailure>) -> Self {
        match result {
            Ok(()) => Self::True,
            Err(failure) => Self::False(failure),
        }
    }

    /// Returns the observation of a program that has produced nothing to compare. That fails a
    /// check that demands some output, but says nothing about one that forbids it.
    fn from_absence(check: &Check, failure: CheckFailure) -> Self {
        if check.is_negated && !check.may_be_missing {
            Self::Unobserved(Obstacle::NoOutput(failure))
        } else {
            Self::False(failure)
        }
    }
}

/// Observes the contents of a file in the directory of the process `owner`.
pub(super) fn file(
    check: &Check,
    layout: &Layout,
    nodes: &[Node],
    owner: usize,
    contents: &io::Result<Vec<u8>>,
) -> Observation {
    let CheckTarget::File { expected, .. } = &check.target else {
        unreachable!("only a file check reads a file");
    };

    let observation = match contents {
        Ok(bytes) => {
            let text = String::from_utf8_lossy(bytes);
            Observation::from_comparison(expected.check(&text).map_err(CheckFailure::WrongFile))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            Observation::from_absence(check, missing_file(&nodes[owner]))
        }
        Err(error) => Observation::Unobserved(Obstacle::UnreadableFile(error.to_string())),
    };

    if check.is_negated
        && matches!(observation, Observation::False(_))
        && let Some(writer) = nodes
            .iter()
            .find(|node| is_failed_writer(layout, node, owner))
    {
        return Observation::Unobserved(Obstacle::FailedWriter {
            process: writer.id.to_string(),
            outcome: task_outcome(writer),
        });
    }
    observation
}

/// Attributes a missing file to the crash of its owner, if there was one.
fn missing_file(owner: &Node) -> CheckFailure {
    match &owner.outcome {
        Some(TaskOutcome::Exited(exit)) if exit.status != ExitStatus::Code(0) => {
            CheckFailure::OwnerCrashed {
                process: owner.id.to_string(),
                exit: Box::new(exit.clone()),
            }
        }
        _ => CheckFailure::NoFile,
    }
}

/// Returns whether `node` shares the directory of `owner`, and has failed although it should not.
fn is_failed_writer(layout: &Layout, node: &Node, owner: usize) -> bool {
    let spec = &layout.processes[node.index];
    let owner_host = layout.processes[owner].host;
    let shares_project = layout.is_in_project(spec.host) && layout.is_in_project(owner_host);
    let shares_directory = spec.host == owner_host || shares_project;
    if !shares_directory || !node.has_stopped() || node.has_exited_with(0) {
        return false;
    }

    match node.role {
        // A task with a phase has a check of its own.
        Role::Task if spec.phase.is_some() => node.index == owner,
        Role::Task => spec.on_exit == ExitPolicy::Fail,
        Role::Server | Role::Node => node.outcome.is_some(),
        Role::Adapter(_) => false,
    }
}

fn task_outcome(node: &Node) -> TaskOutcome {
    match &node.outcome {
        Some(outcome) => outcome.clone(),
        None if node.state == NodeState::Queued => TaskOutcome::NotRun,
        None if node.has_stopped() => TaskOutcome::Killed,
        None => TaskOutcome::Running,
    }
}

/// Observes the exit code of a task.
pub(super) fn exit(check: &Check, node: &Node, expected: i32) -> Observation {
    if node.has_exited_with(expected) {
        return Observation::True;
    }

    let outcome = task_outcome(node);
    let has_code =
        matches!(&outcome, TaskOutcome::Exited(exit) if matches!(exit.status, ExitStatus::Code(_)));
    let failure = CheckFailure::WrongExit(outcome);
    if has_code {
        Observation::False(failure)
    } else {
        Observation::from_absence(check, failure)
    }
}

/// Observes the response to a `get` check.
pub(super) fn response(check: &Check, result: &HttpResult) -> Observation {
    let CheckTarget::Http {
        status, expected, ..
    } = &check.target
    else {
        unreachable!("only a `get` check sends a request");
    };

    let http = match result {
        Ok(http) => http,
        Err(error) if error.failure == HttpFailure::Refused => {
            return Observation::from_absence(check, CheckFailure::Refused);
        }
        Err(error) => {
            let failure = CheckFailure::NoResponse {
                timeout_s: (error.failure == HttpFailure::TimedOut).then_some(PROBE_TIMEOUT_S),
                partial: error.partial.clone(),
            };
            return Observation::from_absence(check, failure);
        }
    };

    if http.status != *status {
        // A missing page is a proper way to hide data, but says nothing about server errors. A
        // server error says nothing about the text of the page.
        let is_uninformative = if *status >= 500 {
            http.status == 404
        } else {
            http.status >= 500 && expected.is_some()
        };
        let failure = CheckFailure::WrongStatus(http.status);
        return if is_uninformative {
            Observation::from_absence(check, failure)
        } else {
            Observation::False(failure)
        };
    }

    match expected {
        None => Observation::True,
        Some(_) if !http.is_readable => Observation::Unobserved(Obstacle::UnreadableBody),
        Some(expected) => {
            let body = String::from_utf8_lossy(&http.body);
            Observation::from_comparison(expected.check(&body).map_err(CheckFailure::WrongBody))
        }
    }
}
