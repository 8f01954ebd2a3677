//! What a scenario demands, looked at.

use std::io::{self, Read};
use std::path::Path;

use checker::run::display_text;
use checker::run::{Anomaly, CheckResult};
use workloads::scenario::{Check, Expected, Subject, Traffic};

use super::document::REQUIRED;
use super::members::{Member, State};
use super::probe::get;
use crate::supervisor::{End, ExitStatus};

/// Files that are longer are not compared.
const MOST_BYTES: u64 = 256 << 20;

/// What can be seen of a program.
pub(super) struct Seen<'a> {
    name: &'a str,
    directory: &'a str,
    state: State,
    port: u16,
    /// How it ended, if not well.
    crash: Option<End>,
}

impl<'a> Seen<'a> {
    /// A program as it is now.
    pub(super) fn of(member: &Member<'a>) -> Self {
        Self {
            name: &member.process.name,
            directory: &member.process.dir,
            state: member.state.clone(),
            port: member.ports.first().copied().unwrap_or_default(),
            crash: match &member.state {
                State::Ended(exit) if exit.status.is_bad() && !exit.by_harness => {
                    Some(End::of(exit.status, &member.stderr().0))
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
    seen: &[Seen<'_>],
    traffic: &[&Traffic],
) -> Result<(), (&'static str, String)> {
    let (kind, message) = match (look(check, programs, seen, traffic).await, check.is_negated) {
        (Ok(()), false) | (Err(_), true) => return Ok(()),
        (Ok(()), true) => ("forbidden-outcome", forbidden(&check.subject)),
        (Err(failure), false) => failure,
    };
    match &check.explanation {
        Some(explanation) => Err((kind, format!("{message} {}", explanation.trim()))),
        None => Err((kind, message)),
    }
}

/// Describes the subject of a negated check that holds.
fn forbidden(subject: &Subject) -> String {
    let outcome = match subject {
        Subject::File { path, expected } => format!("{path} has {}", expected.describe()),
        Subject::Exit { process, code } => format!("{process} exited with code {code}"),
        Subject::Http {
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
        Subject::Traffic(all) => {
            checker::listed(&all.iter().map(ToString::to_string).collect::<Vec<_>>())
        }
    };
    format!("Forbidden outcome: {outcome}.")
}

/// Whether a check holds now; if not, the kind of anomaly and what is wrong.
async fn look(
    check: &Check,
    programs: &Path,
    seen: &[Seen<'_>],
    traffic: &[&Traffic],
) -> Result<(), (&'static str, String)> {
    let member = |name: &str| seen.iter().find(|member| member.name == name);
    match &check.subject {
        Subject::File { path, expected } => {
            let found = file(programs, path, expected);
            found.map_err(|(kind, what)| (kind, why(kind, what, path, seen)))
        }
        Subject::Exit { process, code } => {
            let state = member(process).map(|member| &member.state);
            exit(process, state, *code).map_err(|what| ("wrong-exit", what))
        }
        Subject::Http {
            process,
            path,
            status,
            expected,
        } => {
            let port = member(process).map(|member| member.port);
            let wrong = |what| ("wrong-answer", format!("GET {path} on {process}: {what}"));
            let answer = get(port.unwrap_or_default(), path).await.map_err(wrong)?;
            answered(&answer, *status, expected.as_ref()).map_err(wrong)
        }
        Subject::Traffic(all) => match all.iter().find(|wanted| !traffic.contains(wanted)) {
            Some(missing) => Err(("no-traffic", format!("No {missing} crossed a link."))),
            None => Ok(()),
        },
    }
}

fn file(programs: &Path, name: &str, expected: &Expected) -> Result<(), (&'static str, String)> {
    match read_whole(programs, name) {
        Ok(bytes) => expected
            .judge(&String::from_utf8_lossy(&bytes))
            .map_err(|mismatch| ("wrong-file", format!("{name}: {mismatch}."))),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Err(("no-file", format!("{name} was not created.")))
        }
        Err(error) => Err(("no-file", format!("Cannot read {name}: {error}."))),
    }
}

/// Reads a file that a program wrote.
fn read_whole(programs: &Path, name: &str) -> io::Result<Vec<u8>> {
    let (path, mut bytes) = (programs.join(name), Vec::new());
    if !crate::confine::is_within(&path, programs) {
        return Err(io::Error::other(
            "a symbolic link points outside the directory",
        ));
    }
    results::run_dir::open_regular(&path, MOST_BYTES)?
        .take(MOST_BYTES)
        .read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Why there is no file: the program that should have written it crashed before.
fn why(kind: &str, what: String, path: &str, seen: &[Seen<'_>]) -> String {
    let is_below = |member: &&Seen<'_>| Path::new(path).starts_with(member.directory);
    let crashed = seen.iter().find(|m| m.crash.is_some() && is_below(m));
    let end = crashed.and_then(|member| Some((member.name, member.crash.as_ref()?)));
    match end {
        Some((name, End { how, error })) if kind == "no-file" => {
            let error = error
                .as_ref()
                .map_or(String::new(), |error| format!("{}. ", display_text(error)));
            let how = display_text(how);
            format!("{error}{name} exited with {how} before writing {path}.")
        }
        _ => what,
    }
}

fn exit(process: &str, state: Option<&State>, wanted: i32) -> Result<(), String> {
    match state {
        Some(State::Ended(exit)) => match exit.status {
            ExitStatus::Code(code) if code == wanted => Ok(()),
            ExitStatus::Code(code) => Err(format!(
                "{process} exited with code {code}, expected {wanted}."
            )),
            _ if exit.by_harness => Err(format!("{process} did not exit before its timeout.")),
            ExitStatus::Signal(signal) => Err(format!("{process} was killed by signal {signal}.")),
            ExitStatus::Unknown | ExitStatus::Spent(_) => {
                Err(format!("The exit status of {process} is unknown."))
            }
        },
        Some(State::NotStarted(why)) => Err(format!(
            "{process} could not be started: {}.",
            display_text(why)
        )),
        Some(State::Waiting) | None => Err(format!("{process} was not run.")),
        Some(_) => Err(format!("{process} is still running.")),
    }
}

fn answered(
    (status, body): &(u16, String),
    wanted: u16,
    expected: Option<&Expected>,
) -> Result<(), String> {
    if *status != wanted {
        return Err(format!("returned status {status}, expected {wanted}."));
    }
    let judged = expected.map_or(Ok(()), |expected| expected.judge(body));
    judged.map_err(|mismatch| format!("{mismatch}."))
}

/// The result of a check, with its points.
pub(super) fn result(
    check: &Check,
    held: Option<Result<(), (&'static str, String)>>,
) -> CheckResult {
    let (points, result) = match held {
        None => {
            let what = "The run was stopped before this check ran.";
            (0, CheckResult::unknown(&check.name, what))
        }
        Some(Ok(())) => (check.points, CheckResult::valid(&check.name, "Passed.")),
        Some(Err((kind, what))) => {
            let anomaly = Anomaly::new(kind, what.clone());
            (0, CheckResult::invalid(&check.name, what, vec![anomaly]))
        }
    };
    let result = result
        .with_figure("points", points)
        .with_figure("max_points", check.points);
    match check.is_required {
        true => result.with_figure(REQUIRED, true),
        false => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_never_ends_is_not_read() {
        let contains = Expected::Contains("x".to_owned());
        let (kind, what) = file(Path::new("/dev"), "zero", &contains).expect_err("no file");
        assert_eq!(kind, "no-file");
        assert_eq!(what, "Cannot read zero: it is not a regular file.");
    }
}
