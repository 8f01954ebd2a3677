//! Evaluates the checks of a scenario.

use std::io::{self, Read};
use std::path::Path;

use checker::formatting::format_list;
use checker::report::{Anomaly, AnomalyKind, CheckResult, display_text};
use workloads::scenario::{Check, CheckTarget, ExpectedText, TrafficCondition};

use super::document::REQUIRED_KEY;
use super::members::{Member, MemberState};
use super::probe::http_get;
use crate::supervisor::{ExitStatus, ExitSummary};

/// Maximum size of a file that a check reads.
const MAX_FILE_BYTES: u64 = 256 << 20;

/// A snapshot of the state of a program, for evaluating checks.
pub(super) struct MemberSnapshot<'a> {
    name: &'a str,
    directory: &'a str,
    state: MemberState,
    port: u16,
    /// The exit details, if the program crashed.
    crash: Option<ExitSummary>,
}

impl<'a> MemberSnapshot<'a> {
    /// Captures the current state of `member`.
    pub(super) fn new(member: &Member<'a>) -> Self {
        Self {
            name: &member.process.name,
            directory: &member.process.dir,
            state: member.state.clone(),
            port: member.ports.first().copied().unwrap_or_default(),
            crash: match &member.state {
                MemberState::Exited(exit)
                    if exit.status.is_failure() && !exit.killed_by_harness =>
                {
                    Some(ExitSummary::new(exit.status, &member.stderr_tail().0))
                }
                _ => None,
            },
        }
    }
}

/// Evaluates a check now, given the `traffic` conditions that are met. The error is the kind of
/// anomaly and its message.
pub(super) async fn evaluate(
    check: &Check,
    programs: &Path,
    members: &[MemberSnapshot<'_>],
    traffic: &[&TrafficCondition],
) -> Result<(), (AnomalyKind, String)> {
    let (kind, message) = match (
        evaluate_target(check, programs, members, traffic).await,
        check.is_negated,
    ) {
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

/// Returns the failure message for a negated check whose target condition holds.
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

/// Evaluates a check, ignoring negation. The error is the kind of anomaly and its message.
async fn evaluate_target(
    check: &Check,
    programs: &Path,
    members: &[MemberSnapshot<'_>],
    traffic: &[&TrafficCondition],
) -> Result<(), (AnomalyKind, String)> {
    let member = |name: &str| members.iter().find(|member| member.name == name);
    match &check.target {
        CheckTarget::File { path, expected } => {
            let result = check_file(programs, path, expected);
            result.map_err(|(kind, message)| {
                (kind, explain_missing_file(kind, message, path, members))
            })
        }
        CheckTarget::Exit { process, code } => {
            let state = member(process).map(|member| &member.state);
            check_exit(process, state, *code).map_err(|message| (AnomalyKind::WrongExit, message))
        }
        CheckTarget::Http {
            process,
            path,
            status,
            expected,
        } => {
            let port = member(process).map(|member| member.port);
            let to_failure = |message| {
                (
                    AnomalyKind::WrongAnswer,
                    format!("GET {path} on {process}: {message}"),
                )
            };
            let response = http_get(port.unwrap_or_default(), path)
                .await
                .map_err(to_failure)?;
            check_response(&response, *status, expected.as_ref()).map_err(to_failure)
        }
        CheckTarget::Traffic(all) => match all.iter().find(|wanted| !traffic.contains(wanted)) {
            Some(missing) => Err((
                AnomalyKind::NoTraffic,
                format!("No {missing} crossed a link."),
            )),
            None => Ok(()),
        },
    }
}

fn check_file(
    programs: &Path,
    name: &str,
    expected: &ExpectedText,
) -> Result<(), (AnomalyKind, String)> {
    match read_output_file(programs, name) {
        Ok(bytes) => expected
            .check(&String::from_utf8_lossy(&bytes))
            .map_err(|mismatch| (AnomalyKind::WrongFile, format!("{name}: {mismatch}."))),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Err((AnomalyKind::NoFile, format!("{name} was not created.")))
        }
        Err(error) => Err((AnomalyKind::NoFile, format!("Cannot read {name}: {error}."))),
    }
}

/// Reads a file that a program wrote. Rejects symlinks that point outside `programs`.
fn read_output_file(programs: &Path, name: &str) -> io::Result<Vec<u8>> {
    let (path, mut bytes) = (programs.join(name), Vec::new());
    if !crate::supervisor::sandbox_policy::is_within(&path, programs) {
        return Err(io::Error::other(
            "a symbolic link points outside the directory",
        ));
    }
    results::run_dir::open_regular_file(&path, MAX_FILE_BYTES)?
        .take(MAX_FILE_BYTES)
        .read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Attributes a missing file to a crash of the program in whose directory it should be. Returns
/// `message` unchanged in all other cases.
fn explain_missing_file(
    kind: AnomalyKind,
    message: String,
    path: &str,
    members: &[MemberSnapshot<'_>],
) -> String {
    let owns_path = |member: &&MemberSnapshot<'_>| Path::new(path).starts_with(member.directory);
    let crashed = members.iter().find(|m| m.crash.is_some() && owns_path(m));
    let end = crashed.and_then(|member| Some((member.name, member.crash.as_ref()?)));
    match end {
        Some((
            name,
            ExitSummary {
                description: how,
                error,
            },
        )) if kind == AnomalyKind::NoFile => {
            let error = error
                .as_ref()
                .map_or(String::new(), |error| format!("{}. ", display_text(error)));
            let how = display_text(how);
            format!("{error}{name} exited with {how} before writing {path}.")
        }
        _ => message,
    }
}

fn check_exit(process: &str, state: Option<&MemberState>, expected: i32) -> Result<(), String> {
    match state {
        Some(MemberState::Exited(exit)) => match exit.status {
            ExitStatus::Code(code) if code == expected => Ok(()),
            ExitStatus::Code(code) => Err(format!(
                "{process} exited with code {code}, expected {expected}."
            )),
            _ if exit.killed_by_harness => {
                Err(format!("{process} did not exit before its timeout."))
            }
            ExitStatus::Signal(signal) => Err(format!("{process} was killed by signal {signal}.")),
            ExitStatus::Unknown | ExitStatus::LimitExceeded(_) => {
                Err(format!("The exit status of {process} is unknown."))
            }
        },
        Some(MemberState::StartFailed(reason)) => Err(format!(
            "{process} could not be started: {}.",
            display_text(reason)
        )),
        Some(MemberState::Waiting) | None => Err(format!("{process} was not run.")),
        Some(_) => Err(format!("{process} is still running.")),
    }
}

fn check_response(
    (status, body): &(u16, String),
    expected_status: u16,
    expected: Option<&ExpectedText>,
) -> Result<(), String> {
    if *status != expected_status {
        return Err(format!(
            "returned status {status}, expected {expected_status}."
        ));
    }
    let result = expected.map_or(Ok(()), |expected| expected.check(body));
    result.map_err(|mismatch| format!("{mismatch}."))
}

/// Converts the outcome of a check to a result with its points. `None` means that the check never
/// ran.
pub(super) fn to_check_result(
    check: &Check,
    outcome: Option<Result<(), (AnomalyKind, String)>>,
) -> CheckResult {
    let (points, result) = match outcome {
        None => {
            let message = "The run was stopped before this check ran.";
            (0, CheckResult::unknown(&check.name, message))
        }
        Some(Ok(())) => (check.points, CheckResult::valid(&check.name, "Passed.")),
        Some(Err((kind, message))) => {
            let anomaly = Anomaly::new(kind, message.clone());
            (0, CheckResult::invalid(&check.name, message, vec![anomaly]))
        }
    };
    let result = result
        .with_stat("points", points)
        .with_stat("max_points", check.points);
    match check.is_required {
        true => result.with_stat(REQUIRED_KEY, true),
        false => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_device_files() {
        let contains = ExpectedText::Contains("x".to_owned());
        let (kind, message) =
            check_file(Path::new("/dev"), "zero", &contains).expect_err("not a file");
        assert_eq!(kind, AnomalyKind::NoFile);
        insta::assert_snapshot!(message, @"Cannot read zero: it is not a regular file.");
    }
}
