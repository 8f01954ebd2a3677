//! Compares what the checks of a scenario found with what they expect.

use std::io;

use workloads::event::{CheckFailure, ExitStatus, TaskOutcome};
use workloads::scenario::{Check, CheckTarget};

use crate::engine::connections::{HttpFailure, HttpResult};
use crate::engine::node_state::{Node, NodeState};

/// The time in which a `get` check must have a complete response.
pub(super) const PROBE_TIMEOUT_S: u64 = 5;

/// The outcome of a check.
pub(super) type Outcome = Result<(), CheckFailure>;

/// Applies a check's negation to the outcome of its condition.
pub(super) fn conclude(check: &Check, condition: Outcome) -> Outcome {
    if !check.is_negated {
        return condition;
    }

    // A missing page is a proper way to hide data, but says nothing about server errors.
    let forbids_error = matches!(check.target, CheckTarget::Http { status: 500.., .. });
    match condition {
        Ok(()) => Err(CheckFailure::Forbidden),
        Err(CheckFailure::NoFile) if !check.may_be_missing => condition,
        Err(CheckFailure::WrongStatus(404)) if forbids_error => condition,
        Err(_) => Ok(()),
    }
}

/// Checks the contents of a file. A missing file is attributed to a crash of its owner.
pub(super) fn check_file(check: &Check, owner: &Node, contents: &io::Result<Vec<u8>>) -> Outcome {
    let CheckTarget::File { expected, .. } = &check.target else {
        return Ok(());
    };
    let error = match contents {
        Ok(bytes) => {
            let text = String::from_utf8_lossy(bytes);
            return expected.check(&text).map_err(CheckFailure::WrongFile);
        }
        Err(error) => error,
    };

    if let Some(TaskOutcome::Exited(exit)) = &owner.outcome
        && exit.status != ExitStatus::Code(0)
    {
        Err(CheckFailure::OwnerCrashed {
            process: owner.id.to_string(),
            exit: Box::new(exit.clone()),
        })
    } else if error.kind() == io::ErrorKind::NotFound {
        Err(CheckFailure::NoFile)
    } else {
        Err(CheckFailure::UnreadableFile(error.to_string()))
    }
}

/// Checks the exit code of a task.
pub(super) fn check_exit(node: &Node, expected: i32) -> Outcome {
    if node.has_exited_with(expected) {
        return Ok(());
    }

    let outcome = match &node.outcome {
        Some(outcome) => outcome.clone(),
        None if node.state == NodeState::Queued => TaskOutcome::NotRun,
        None if node.has_stopped() => TaskOutcome::Killed,
        None => TaskOutcome::Running,
    };
    Err(CheckFailure::WrongExit(outcome))
}

/// Checks the response to a `get` check.
pub(super) fn check_response(check: &Check, result: &HttpResult) -> Outcome {
    let CheckTarget::Http {
        status, expected, ..
    } = &check.target
    else {
        return Ok(());
    };

    match result {
        Err(error) if error.failure == HttpFailure::Refused => Err(CheckFailure::Refused),
        Err(error) => Err(CheckFailure::NoResponse {
            timeout_s: (error.failure == HttpFailure::TimedOut).then_some(PROBE_TIMEOUT_S),
            partial: error.partial.clone(),
        }),
        Ok(http) if http.status != *status => Err(CheckFailure::WrongStatus(http.status)),
        Ok(http) => {
            let Some(expected) = expected else {
                return Ok(());
            };
            let body = String::from_utf8_lossy(&http.body);
            expected.check(&body).map_err(CheckFailure::WrongBody)
        }
    }
}
