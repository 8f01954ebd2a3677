//! `splitbrain replay`: a recorded run, done again and compared.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::run::CheckResult;
use results::document::{EnvironmentDocument, TimeMode};
use results::run_dir::remove_tree;
use results::{Exit, RunDir, VerdictDocument};

use super::Failure;
use super::again::Again;
use super::args::ReplayArgs;
use super::output::Output;
use super::store;
use crate::replay::{self, Circumstances, Comparison, Recorded, RecordedError, Retest};
use crate::run::{VERIFY_CHECK, program_words, quoted};
use crate::supervisor::Program;

pub(super) fn run(args: &ReplayArgs, output: &Output) -> Result<Exit, Failure> {
    let run = store::run_or_latest(args.run.as_deref(), "replay", output)?;
    let recorded = Recorded::open(&store::received(&run)?)?;
    let given = args.bin.as_ref().map(|bin| Program::new(bin, &args.args));
    let program = program(&recorded, given, "replay", &run)?;
    recorded.check_journal()?;
    let place = place(args, &recorded);
    let (clock, budget) = (args.time.clock(), args.limits.budget());
    let mut again = Again::new(program, clock, budget, output)?;
    let verdict = again.run(&recorded.plan, &place, "replay", &mut |_| {})?;
    if let Some(signalled) = again.signalled() {
        return Ok(signalled);
    }
    if let Some(why) = not_comparable(&recorded, &verdict) {
        output.say(&format!("{why}\n"));
        output.print(&output.report(&verdict))?;
        return Ok(Exit::from_verdict(verdict.verdict));
    }
    let replayed = RunDir::open(&place)?;
    let comparison = compared(&recorded, &replayed)?;
    let around = circumstances(&recorded, &replayed, &verdict);
    output.print(&replay::report(&comparison, &around))?;
    let is_same = replay::is_same(&comparison, &around);
    if !is_same {
        output.say(&format!("\nThe replay was saved to {}", place.display()));
    } else if args.out.is_none() {
        // It holds nothing that the recorded run does not.
        remove_tree(&place)?;
    }
    Ok(match (around.retest, is_same) {
        (Some(_), _) => Exit::from_verdict(verdict.verdict),
        (None, true) => Exit::Valid,
        (None, false) => Exit::Invalid,
    })
}

/// The program that was given, or else that of the run: if this user recorded it, or agrees.
/// Also restores the environment variables of a run that this user recorded.
pub(super) fn program(
    recorded: &Recorded,
    given: Option<Program>,
    command: &str,
    run: &Path,
) -> Result<Program, Failure> {
    if let Some(there) = recorded.environment.as_ref().filter(|_| recorded.is_own()) {
        // A given name is looked up in the current `PATH`.
        let here = std::env::current_dir()?;
        let given = given.map(|own| {
            if own.is_bare_name() {
                own.anchored(&here)
            } else {
                own
            }
        });
        crate::confine::restore_environment(&there.variables);
        return Ok(given.unwrap_or_else(|| recorded.program()));
    }
    if let Some(program) = given {
        return Ok(program);
    }
    let words: Vec<String> = program_words(&recorded.program())
        .iter()
        .map(|word| quoted(&results::quote::visible(word)))
        .collect();
    let (run, words) = (quoted(&run.to_string_lossy()), words.join(" "));
    let what = format!("{run} was not recorded by you on this machine. It runs:\n  {words}");
    if std::io::stdin().is_terminal() && std::io::stderr().is_terminal() {
        anstream::eprint!("{what}\nRun it? [y/N] ");
        let answer = std::io::stdin().lines().next().transpose()?;
        if matches!(answer.unwrap_or_default().trim(), "y" | "Y" | "yes") {
            return Ok(recorded.program());
        }
    }
    let args = if recorded.plan.bin.len() > 1 {
        " -- ARGS"
    } else {
        ""
    };
    Err(Failure::usage(format!(
        "{what}\nTo continue, specify the program explicitly:\n  \
         splitbrain {command} {run} --bin PATH{args}"
    )))
}

/// Why the two runs cannot be the same, if so.
fn not_comparable(recorded: &Recorded, replayed: &VerdictDocument) -> Option<String> {
    let run = recorded.directory.path().display();
    let (was_real, is_real) = (
        recorded.was_in_real_time(),
        replayed.time_mode == TimeMode::Real,
    );
    match (was_real, is_real) {
        (false, false) => None,
        (true, false) => Some(format!(
            "{run} was recorded in real time, so it cannot be reproduced exactly. This is the \
             result of the same test in virtual time:"
        )),
        (_, true) => Some(format!(
            "Runs in real time are not deterministic. This is the result of a new run with the \
             same settings as {run}:"
        )),
    }
}

fn place(args: &ReplayArgs, recorded: &Recorded) -> PathBuf {
    args.out
        .clone()
        .unwrap_or_else(|| recorded.place_beside(&super::now()))
}

/// Compares the two journals.
pub(super) fn compared(recorded: &Recorded, replayed: &RunDir) -> Result<Comparison, Failure> {
    let mut first = recorded.directory.read_journal()?;
    let mut second = replayed.read_journal()?;
    Ok(replay::compare(&mut first, &mut second)?)
}

fn circumstances(
    recorded: &Recorded,
    replayed: &RunDir,
    verdict: &VerdictDocument,
) -> Circumstances {
    let now = replayed.read_environment().ok().flatten();
    let changes = |(then, now): (&EnvironmentDocument, &EnvironmentDocument)| then.changes_to(now);
    let both = recorded.environment.as_ref().zip(now.as_ref());
    let is_changed = both.is_some_and(|(then, now)| then.has_other_program(now));
    Circumstances {
        retest: is_changed.then(|| Retest::of(recorded.verdict.as_ref(), verdict)),
        changes: both.map(changes),
        remarks: remarks(recorded.verdict.as_ref(), verdict),
        // A run that was stopped early was judged by less.
        verdicts: recorded
            .verdict
            .as_ref()
            .filter(|v| !v.interrupted)
            .map(|v| (judged(v), judged(verdict))),
    }
}

/// Describes a verdict by its checks and anomaly types, without the check of `--verify`. It omits
/// the explanations, so that a run still replays after their wording has changed.
fn judged(verdict: &VerdictDocument) -> String {
    let checks = verdict.checks.iter().filter(|c| c.name != VERIFY_CHECK);
    let merged = Verdict::merge(checks.clone().map(|check| check.verdict));
    let describe = |check: &CheckResult| {
        let kinds: BTreeSet<&str> = check.anomalies.iter().map(|found| &*found.kind).collect();
        match kinds.is_empty() {
            true => format!(", {} (undecided)", check.name),
            false => format!(", {} ({})", check.name, Vec::from_iter(kinds).join(", ")),
        }
    };
    let not_passed = checks.filter(|check| check.verdict != Verdict::Valid);
    merged.label().to_owned() + &not_passed.map(describe).collect::<String>()
}

/// What either run may owe to something that does not repeat.
fn remarks(recorded: Option<&VerdictDocument>, replayed: &VerdictDocument) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for verdict in recorded.into_iter().chain([replayed]) {
        for remark in verdict.level_why.iter().chain(&verdict.remarks) {
            if !all.contains(remark) {
                all.push(remark.clone());
            }
        }
    }
    all
}

impl From<RecordedError> for Failure {
    fn from(error: RecordedError) -> Self {
        Self::new(error.exit(), error.to_string())
    }
}
