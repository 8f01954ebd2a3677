//! Compares what the checks of a scenario found with what they expect.

use std::io;
use std::path::Path;

use checker::formatting::format_list;
use checker::report::{AnomalyKind, display_text};
use workloads::scenario::{Check, CheckTarget, Process};

use crate::engine::connections::{HttpFailure, HttpMessage, PartialResponse, StartLine};
use crate::engine::node_state::{Node, NodeState, TaskOutcome};

/// The time in which a `get` check must have a complete response.
pub(super) const PROBE_TIMEOUT_S: u64 = 5;

/// The outcome of a check. A failure has the kind of anomaly and a message.
pub(super) type Outcome = Result<(), (AnomalyKind, String)>;

/// Applies a check's negation and explanation to the outcome of its condition.
pub(super) fn conclude(check: &Check, condition: Outcome) -> Outcome {
    let (kind, message) = match (condition, check.is_negated) {
        (Ok(()), false) | (Err(_), true) => return Ok(()),
        (Ok(()), true) => (
            AnomalyKind::ForbiddenOutcome,
            describe_forbidden(&check.target),
        ),
        (Err(failure), false) => failure,
    };
    match &check.explanation {
        Some(explanation) => Err((kind, format!("{message} {}", explanation.trim()))),
        None => Err((kind, message)),
    }
}

/// Returns the failure message for a negated check whose condition holds.
fn describe_forbidden(target: &CheckTarget) -> String {
    let outcome = match target {
        CheckTarget::File { path, expected } => format!("{path} has {}", expected.describe()),
        CheckTarget::Exit { process, code } => format!("{process} exited with code {code}"),
        CheckTarget::Http {
            process,
            path,
            status,
            expected,
        } => {
            let body = expected
                .as_ref()
                .map(|it| format!(" and {}", it.describe()));
            let body = body.unwrap_or_default();
            format!("GET {path} on {process} returned status {status}{body}")
        }
        CheckTarget::Traffic(all) => {
            format_list(&all.iter().map(ToString::to_string).collect::<Vec<_>>())
        }
    };
    format!("Forbidden outcome: {outcome}.")
}

/// Returns the index of the process in whose directory `path` is.
pub(super) fn find_owner(path: &str, processes: &[Process]) -> Option<usize> {
    processes
        .iter()
        .position(|process| Path::new(path).starts_with(&process.dir))
}

/// Checks the contents of a file. A missing file is attributed to a crash of its owner.
pub(super) fn check_file(
    check: &Check,
    contents: &io::Result<Vec<u8>>,
    nodes: &[Node],
    processes: &[Process],
) -> Outcome {
    let CheckTarget::File { path, expected } = &check.target else {
        return Ok(());
    };
    let owner = find_owner(path, processes).map(|index| &nodes[index]);
    let message = match (contents, owner.map(|node| (&node.id, &node.outcome))) {
        (Ok(bytes), _) => {
            let result = expected.check(&String::from_utf8_lossy(bytes));
            return result
                .map_err(|mismatch| (AnomalyKind::WrongFile, format!("{path}: {mismatch}.")));
        }
        (Err(_), Some((name, Some(TaskOutcome::Exited(exit))))) if exit.code != Some(0) => {
            let error = exit
                .error
                .as_ref()
                .map(|error| format!("{}. ", display_text(error)));
            let (error, status) = (error.unwrap_or_default(), display_text(&exit.description));
            format!("{error}{name} exited with {status} before writing {path}.")
        }
        (Err(error), _) if error.kind() == io::ErrorKind::NotFound => {
            format!("{path} was not created.")
        }
        (Err(error), _) => format!("Cannot read {path}: {error}."),
    };
    Err((AnomalyKind::NoFile, message))
}

/// Checks the exit code of a task.
pub(super) fn check_exit(node: &Node, expected: i32) -> Outcome {
    let failure = match &node.outcome {
        Some(TaskOutcome::Exited(exit)) => match exit.code {
            Some(code) if code == expected => return Ok(()),
            Some(code) => format!("exited with code {code}, expected {expected}"),
            None => format!("ended with {}", display_text(&exit.description)),
        },
        Some(TaskOutcome::TimedOut) => "did not exit before its timeout".to_owned(),
        Some(TaskOutcome::StartFailed(reason)) => {
            format!("could not be started: {}", display_text(reason))
        }
        None if node.state == NodeState::Queued => "was not run".to_owned(),
        None if node.has_stopped() => "was killed".to_owned(),
        None => "is still running".to_owned(),
    };
    Err((AnomalyKind::WrongExit, format!("{} {failure}.", node.id)))
}

/// Checks the response to a `get` check.
pub(super) fn check_response(
    check: &Check,
    response: Result<&HttpMessage, (HttpFailure, &PartialResponse)>,
) -> Outcome {
    let CheckTarget::Http {
        process,
        path,
        status,
        expected,
    } = &check.target
    else {
        return Ok(());
    };
    let failure = match response.map(|it| (&it.start_line, String::from_utf8_lossy(&it.body))) {
        Err((failure, partial)) => describe_failure(failure, partial),
        Ok((StartLine::Response { status: actual }, _)) if actual != status => {
            format!("returned status {actual}, expected {status}")
        }
        Ok((_, body)) => match expected.as_ref().map_or(Ok(()), |it| it.check(&body)) {
            Ok(()) => return Ok(()),
            Err(mismatch) => mismatch.to_string(),
        },
    };
    Err((
        AnomalyKind::WrongAnswer,
        format!("GET {path} on {process}: {failure}."),
    ))
}

fn describe_failure(failure: HttpFailure, partial: &PartialResponse) -> String {
    let when = match failure {
        HttpFailure::Refused => return "connection refused".to_owned(),
        HttpFailure::Closed => "when the connection closed".to_owned(),
        HttpFailure::TimedOut => format!("after {PROBE_TIMEOUT_S} seconds"),
    };
    match partial {
        PartialResponse::Nothing => format!("no response {when}"),
        PartialResponse::Incomplete(None) => format!("the response was incomplete {when}"),
        PartialResponse::Incomplete(Some(length)) => {
            format!("the body was still shorter than its Content-Length of {length} {when}")
        }
        PartialResponse::NotHttp(text) => {
            format!("expected an HTTP response, but received data starting with {text:?}")
        }
    }
}
