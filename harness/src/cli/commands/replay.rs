//! `splitbrain replay`: re-runs a recorded test and compares the result with the original.

use std::collections::BTreeSet;
use std::path::PathBuf;

use checker::Verdict;
use checker::report::CheckResult;
use clap::Args;
use results::document::{EnvironmentDocument, TimeMode};
use results::run_dir::remove_tree;
use results::{Exit, RunDir, VerdictDocument};

use crate::cli::flags::clock_choice::ClockChoice;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::trial_runner::TrialRunner;
use crate::cli::{CliError, store};
use crate::explore::replay;
use crate::explore::replay::{ReplayContext, RetestOutcome};
use crate::run::recorded_run::{OpenRunError, RecordedRun};
use crate::run::{Comparison, depends_on_other_runs};

/// Arguments for `splitbrain replay`.
#[derive(Debug, Args)]
pub(crate) struct ReplayArgs {
    /// The run to replay [default: runs/latest]
    ///
    /// RUN can be a run directory, its verdict.json, or a bundle from `report --bundle`.
    pub(crate) run: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) program: RerunProgram,

    /// Write the replay to DIR and keep it.
    ///
    /// By default, the replay is written next to the original run and deleted if the two match.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Clock to use. An exact replay requires virtual time.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockChoice::Auto)]
    pub(crate) time: ClockChoice,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

/// Runs `splitbrain replay`.
pub(crate) fn run(args: &ReplayArgs, output: &Output) -> Result<Exit, CliError> {
    let run = store::run_or_latest(args.run.as_deref(), "replay", output)?;
    let recorded = RecordedRun::open(&store::unpack_if_bundle(&run)?)?;
    let program = args.program.resolve(&recorded, "replay", &run)?;
    recorded.verify_journal()?;
    let dir = output_dir(args, &recorded);
    let (clock, budget) = (args.time.to_clock_mode(), args.limits.to_run_limits());
    let mut runner = TrialRunner::new(program, clock, budget, output)?;
    let verdict = runner.run(&recorded.plan, &dir, "replay", &mut |_| {})?;
    if let Some(signal_exit) = runner.signal_exit_code() {
        return Ok(signal_exit);
    }
    if let Some(reason) = incomparable_reason(&recorded, &verdict) {
        output.info(&format!("{reason}\n"));
        output.print(&output.render_run_report(&verdict))?;
        return Ok(Exit::from_verdict(verdict.verdict));
    }
    let replayed = RunDir::open(&dir)?;
    let comparison = compare_journals(&recorded, &replayed)?;
    let context = replay_context(&recorded, &replayed, &verdict);
    output.print(&replay::format_report(&comparison, &context))?;
    let is_same = replay::is_reproduced(&comparison, &context);
    if !is_same {
        output.info(&format!("\nThe replay was saved to {}", dir.display()));
    } else if args.out.is_none() {
        // The replay is identical to the recorded run, so there is no need to keep it.
        remove_tree(&dir)?;
    }
    Ok(match (context.retest, is_same) {
        (Some(_), _) => Exit::from_verdict(verdict.verdict),
        (None, true) => Exit::Valid,
        (None, false) => Exit::Invalid,
    })
}

/// Returns a message if the runs cannot be compared because one of them used real time.
fn incomparable_reason(recorded: &RecordedRun, replayed: &VerdictDocument) -> Option<String> {
    let run = recorded.directory.path().display();
    let (was_real, is_real) = (
        recorded.is_real_time(),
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

fn output_dir(args: &ReplayArgs, recorded: &RecordedRun) -> PathBuf {
    args.out
        .clone()
        .unwrap_or_else(|| recorded.create_sibling_dir(&crate::cli::now()))
}

/// Compares the journals of the recorded run and the replay.
pub(crate) fn compare_journals(
    recorded: &RecordedRun,
    replayed: &RunDir,
) -> Result<Comparison, CliError> {
    let mut first = recorded.directory.read_journal()?;
    let mut second = replayed.read_journal()?;
    Ok(crate::run::compare_journals(&mut first, &mut second)?)
}

fn replay_context(
    recorded: &RecordedRun,
    replayed: &RunDir,
    verdict: &VerdictDocument,
) -> ReplayContext {
    let now = replayed.read_environment().ok().flatten();
    let changes = |(then, now): (&EnvironmentDocument, &EnvironmentDocument)| then.diff(now);
    let both = recorded.environment.as_ref().zip(now.as_ref());
    let is_changed = both.is_some_and(|(then, now)| then.has_program_changed(now));
    ReplayContext {
        retest: is_changed
            .then(|| RetestOutcome::from_verdicts(recorded.verdict.as_ref(), verdict)),
        changes: both.map(changes),
        warnings: collect_warnings(recorded.verdict.as_ref(), verdict),
        // An interrupted run was checked on a partial history, so its verdict is not comparable.
        verdicts: recorded
            .verdict
            .as_ref()
            .filter(|v| !v.interrupted)
            .map(|v| (summarize_verdict(v), summarize_verdict(verdict))),
    }
}

/// Summarizes a verdict by its checks and anomaly types, excluding those about other runs.
/// Explanations are omitted, so that old runs still replay after the wording changes.
fn summarize_verdict(verdict: &VerdictDocument) -> String {
    let checks = verdict.checks.iter().filter(|c| !depends_on_other_runs(c));
    let merged = Verdict::merge(checks.clone().map(|check| check.verdict));
    let describe = |check: &CheckResult| {
        let kinds: BTreeSet<&str> = check
            .anomalies
            .iter()
            .map(|found| found.kind.as_str())
            .collect();
        match kinds.is_empty() {
            true => format!(", {} (undecided)", check.name),
            false => format!(", {} ({})", check.name, Vec::from_iter(kinds).join(", ")),
        }
    };
    let not_passed = checks.filter(|check| check.verdict != Verdict::Valid);
    merged.label().to_owned() + &not_passed.map(describe).collect::<String>()
}

/// Collects the nondeterminism warnings of both runs, without duplicates.
fn collect_warnings(recorded: Option<&VerdictDocument>, replayed: &VerdictDocument) -> Vec<String> {
    let mut warnings: Vec<String> = Vec::new();
    for verdict in recorded.into_iter().chain([replayed]) {
        for warning in verdict.level_why.iter().chain(&verdict.remarks) {
            if !warnings.contains(warning) {
                warnings.push(warning.clone());
            }
        }
    }
    warnings
}

impl From<OpenRunError> for CliError {
    fn from(error: OpenRunError) -> Self {
        Self::new(error.exit_code(), error.to_string())
    }
}
