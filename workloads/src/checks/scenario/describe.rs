//! Describes the outcome of a `[[check]]`, from its definition and the recorded event.

use checker::formatting::{format_list, format_seconds};
use checker::report::TestResult;

use super::decision::Decision;
use crate::event::{CheckFailure, ExitStatus, Obstacle, PartialResponse, TaskOutcome};
use crate::workload::scenario::{Check, CheckTarget, Scenario};

/// Describes the failure of a check on `process`, followed by the check's own explanation.
pub(super) fn describe_failure(
    scenario: &Scenario,
    check: &Check,
    process: &str,
    failure: &CheckFailure,
) -> String {
    let target = &check.target;
    let message = match failure {
        CheckFailure::Forbidden => Some(format!(
            "Forbidden outcome: {}.",
            describe_condition(target, process)
        )),
        CheckFailure::NoTraffic(index) if let CheckTarget::Traffic(conditions) = target => {
            conditions
                .get(*index)
                .map(|condition| condition.describe_absence(scenario))
        }
        _ => describe_unmet_condition(target, process, failure),
    };

    // A failure fits its check, unless the files of a recorded run were edited.
    let message = message.unwrap_or_else(|| format!("Failed with {}.", failure.kind()));
    with_explanation(check, message)
}

/// Describes one of the tests that have made the task `process` fail. `failure` is `None` if the
/// task has exited with code 0.
pub(super) fn describe_failed_test(
    check: &Check,
    process: &str,
    test: &TestResult,
    failure: Option<&CheckFailure>,
) -> String {
    let ending = match failure {
        Some(CheckFailure::WrongExit(outcome)) => describe_task(outcome, 0),
        _ => "exited with code 0 nevertheless".to_owned(),
    };
    with_explanation(check, format!("{test}. {process} {ending}."))
}

pub(super) fn describe_unfinished_test(test: &TestResult) -> String {
    format!("It was running {}.", test.id())
}

/// Says why the task `process` has not passed, although it has exited with code 0.
pub(super) fn describe_decision(check: &Check, process: &str, decision: &Decision<'_>) -> String {
    let message = match decision {
        Decision::Failed { .. } | Decision::CutShort => {
            format!("{process} exited with code 0 before its test runner had finished.")
        }
        Decision::UnnamedFailure => {
            format!("{process} exited with code 0, but its test runner reported a failure.")
        }
        Decision::Skipped(test) => format!("{test}."),
        Decision::NoTestPassed => format!(
            "{process} ran no tests. Check the filter in its command, and why tests are skipped."
        ),
        Decision::AnonymousSkip => format!(
            "{process} skipped a test, and its runner does not tell whether the submission did \
             that. List the tests that count in the item's `tests`."
        ),
        Decision::Passed => return describe_pass(check, process),
    };
    with_explanation(check, message)
}

fn with_explanation(check: &Check, message: String) -> String {
    match &check.explanation {
        Some(explanation) => format!("{message} {}", explanation.trim()),
        None => message,
    }
}

/// States what a check on `process` has seen in order to pass.
pub(super) fn describe_pass(check: &Check, process: &str) -> String {
    let condition = describe_condition(&check.target, process);
    if check.is_negated {
        format!("Ruled out: {condition}.")
    } else {
        format!("Confirmed: {condition}.")
    }
}

/// Says why a check on `process` could not observe its condition, and what to do.
pub(super) fn describe_obstacle(check: &Check, process: &str, obstacle: &Obstacle) -> String {
    match obstacle {
        Obstacle::NoOutput(CheckFailure::NoFile) => {
            "the file of this check does not exist. Correct its path, or set \
             `may_be_missing = true`."
                .to_owned()
        }
        Obstacle::NoOutput(CheckFailure::WrongStatus(status)) => {
            format!("the server responded with {status}. Check the path and the server's log.")
        }
        Obstacle::NoOutput(failure) => {
            let cause =
                describe_unmet_condition(&check.target, process, failure).unwrap_or_default();
            format!("{cause} A check with `not` needs a result to examine.")
        }
        Obstacle::FailedWriter { process, outcome } => {
            let ending = describe_task(outcome, 0);
            format!("{process} {ending}. The file of this check may be incomplete.")
        }
        Obstacle::SilentSenders => "the programs in `from` sent no data to anyone.".to_owned(),
        Obstacle::UnreadableFile(error) => format!("cannot read the file of this check: {error}."),
        Obstacle::UnreadableBody => {
            "a message that this check needs is compressed, too long or malformed.".to_owned()
        }
        Obstacle::Late { elapsed_ns } => format!(
            "{process} responded after {}, but `within` is {} s.",
            format_seconds(*elapsed_ns),
            check.within_s
        ),
    }
}

fn describe_condition(target: &CheckTarget, process: &str) -> String {
    match target {
        CheckTarget::File { path, expected } => format!("{path} has {}", expected.describe()),
        CheckTarget::Exit(code) => format!("{process} exited with code {code}"),
        CheckTarget::Http {
            path,
            status,
            expected,
        } => {
            let mut text = format!("GET {path} on {process} returned status {status}");
            if let Some(expected) = expected {
                text += &format!(" and {}", expected.describe());
            }
            text
        }
        CheckTarget::Traffic(conditions) => {
            let descriptions: Vec<String> = conditions.iter().map(ToString::to_string).collect();
            format_list(&descriptions)
        }
    }
}

fn describe_unmet_condition(
    target: &CheckTarget,
    process: &str,
    failure: &CheckFailure,
) -> Option<String> {
    match target {
        CheckTarget::File { path, expected } => match failure {
            CheckFailure::WrongFile(mismatch) => {
                Some(format!("{path}: {}.", expected.describe_mismatch(mismatch)))
            }
            _ => describe_missing_file(path, failure),
        },
        CheckTarget::Exit(code) => {
            let CheckFailure::WrongExit(outcome) = failure else {
                return None;
            };
            let quote = quote_failure(outcome);
            let ending = describe_task(outcome, *code);
            Some(format!("{quote}{process} {ending}."))
        }
        CheckTarget::Http {
            path,
            status,
            expected,
        } => {
            let detail = match failure {
                CheckFailure::WrongStatus(actual) => {
                    format!("returned status {actual}, expected {status}")
                }
                CheckFailure::WrongBody(mismatch) => expected.as_ref()?.describe_mismatch(mismatch),
                CheckFailure::Refused => "connection refused".to_owned(),
                CheckFailure::NoResponse { timeout_s, partial } => {
                    describe_partial(partial, *timeout_s)
                }
                _ => return None,
            };
            Some(format!("GET {path} on {process}: {detail}."))
        }
        CheckTarget::Traffic(_) => None,
    }
}

fn describe_missing_file(path: &str, failure: &CheckFailure) -> Option<String> {
    Some(match failure {
        CheckFailure::NoFile => format!("{path} was not created."),
        CheckFailure::OwnerCrashed { process, exit } => {
            let error = match exit.describe_error() {
                Some(error) => error + ". ",
                None => String::new(),
            };
            let status = exit.describe_status();
            format!("{error}{process} exited with {status} before writing {path}.")
        }
        _ => return None,
    })
}

/// Returns the task's own account of its failure, as sentences that end with a space.
fn quote_failure(outcome: &TaskOutcome) -> String {
    let TaskOutcome::Exited(exit) = outcome else {
        return String::new();
    };
    let sentence = |quote: &str| format!("{}. ", quote.trim_end_matches('.'));

    let mut text = String::new();
    if let Some(line) = &exit.last_output {
        text += &format!("Last output: `{line}`. ");
    }
    if let Some(error) = exit.describe_error() {
        text += &sentence(&error);
    }
    // A runner may have printed only the dots of its progress.
    if let Some(line) = &exit.last_line
        && line.contains(char::is_alphanumeric)
    {
        text += &sentence(line);
    }
    text
}

fn describe_task(outcome: &TaskOutcome, expected: i32) -> String {
    match outcome {
        TaskOutcome::Exited(exit) => match exit.status {
            ExitStatus::Code(code) => format!("exited with code {code}, expected {expected}"),
            _ => format!("ended with {}", exit.describe_status()),
        },
        TaskOutcome::TimedOut => "did not exit before its timeout".to_owned(),
        TaskOutcome::StartFailed(error) => {
            format!("could not be started: {}", error.describe_with_hint())
        }
        TaskOutcome::NotRun => "was not run".to_owned(),
        TaskOutcome::Killed => "was killed".to_owned(),
        TaskOutcome::Running => "is still running".to_owned(),
    }
}

fn describe_partial(partial: &PartialResponse, timeout_s: Option<u64>) -> String {
    let when = match timeout_s {
        Some(timeout_s) => format!("after {timeout_s} seconds"),
        None => "when the connection closed".to_owned(),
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
