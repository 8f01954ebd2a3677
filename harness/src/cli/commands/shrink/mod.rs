//! `splitbrain shrink`: searches for a smaller run that fails in the same way as a recorded run.

mod runner;

use std::path::{Path, PathBuf};

use checker::formatting::pluralize;
use clap::Args;
use results::outcome::CommandOutcome;
use results::{Exit, VerdictDocument};
use serde_json::{Value, json};

use crate::cli::CliError;
use crate::cli::flags::format::Format;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::trial_runner::TrialRunner;
use crate::explore::shrink::{FailureSignature, PlanSize, Shrinker, StepSummary, TrialOutcome};
use crate::plan::{Plan, PlannedFault, Trigger, Until};
use crate::run::ClockMode;
use crate::run::recorded_run::RecordedRun;
use crate::supervisor::Program;
use runner::{CandidateRunner, OutputDirs};

/// Arguments for `splitbrain shrink`.
#[derive(Debug, Args)]
pub(crate) struct ShrinkArgs {
    /// The failed run to shrink [default: runs/latest]
    ///
    /// RUN can be a run directory or its verdict.json.
    pub(crate) run: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) program: RerunProgram,

    /// Write the shrunk run to DIR [default: RUN-shrunk]
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Maximum number of runs to try.
    #[arg(long, value_name = "N", default_value_t = 500)]
    pub(crate) max_runs: u32,

    /// Maximum search time in seconds.
    #[arg(long, value_name = "S", default_value_t = 300)]
    pub(crate) timeout: u64,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

/// Runs `splitbrain shrink`.
pub(crate) fn run(args: &ShrinkArgs, output: &Output) -> Result<Exit, CliError> {
    shrink(args, None, output, Some(args.format))
}

/// Shrinks a campaign run with the default limits, without writing to stdout.
pub(crate) fn run_quietly(
    run: &Path,
    program: &Program,
    limits: &LimitFlags,
    output: &Output,
) -> Result<Exit, CliError> {
    let args = ShrinkArgs {
        run: Some(run.to_owned()),
        program: RerunProgram::default(),
        out: None,
        max_runs: 200,
        timeout: 60,
        format: Format::Json,
        limits: limits.clone(),
    };
    shrink(&args, Some(program.clone()), output, None)
}

/// Shrinks a run, and prints the result in `format` if one is given.
fn shrink(
    args: &ShrinkArgs,
    program_override: Option<Program>,
    output: &Output,
    format: Option<Format>,
) -> Result<Exit, CliError> {
    let run = crate::cli::store::run_or_latest(args.run.as_deref(), "shrink", output)?;
    let recorded = RecordedRun::open(&run)?;
    let target = shrink_target(&recorded)?;
    let program = match program_override {
        Some(program) => program,
        None => args.program.resolve(&recorded, "shrink", &run)?,
    };
    output.info(&format!("Searching for a smaller run in which {target}."));
    let mut runner = CandidateRunner {
        trial_runner: TrialRunner::new(
            program,
            ClockMode::Auto,
            args.limits.to_run_limits(),
            output,
        )?,
        dirs: OutputDirs::new(output_dir(args, &recorded))?,
        target,
    };
    let operations = match runner.try_candidate(&recorded.plan, "original run")? {
        TrialOutcome::Reproduced(operations) => operations,
        TrialOutcome::NotReproduced => {
            let stopped = runner.trial_runner.signal_exit_code();
            return stopped.ok_or_else(|| not_reproduced_error(&recorded, &runner.target));
        }
    };
    let mut shrinker = Shrinker::new(recorded.plan.clone(), operations).for_failure(&runner.target);
    let complete = runner.search(&mut shrinker, args)?;
    let verdict = runner
        .dirs
        .finalize(|verdict| to_json(&shrinker, verdict))?;
    if let Some(signalled) = runner.trial_runner.signal_exit_code() {
        let best = &verdict.run_dir;
        output.info(&format!(
            "Interrupted. The smallest run so far is in {best}"
        ));
        return Ok(signalled);
    }
    let is_reproducible = runner.verify_reproducible(shrinker.best())?;
    // Best effort: the run is usable without its HTML report.
    let _ = crate::run::report::save_html(&CommandOutcome::from_run(&verdict));
    match format {
        None => {}
        Some(Format::Json) => output.print(&format!("{:#}\n", to_json(&shrinker, &verdict)))?,
        Some(Format::Human) => {
            output.print(&format_report(&shrinker, &verdict, complete, output))?;
        }
    }
    if !is_reproducible {
        output.info(
            "\nWarning: the shrunk run did not reproduce exactly, so it may fail intermittently.",
        );
    }
    Ok(Exit::Valid)
}

/// Returns the failure that a shrunk run must reproduce.
fn shrink_target(recorded: &RecordedRun) -> Result<FailureSignature, CliError> {
    let stopped = || "the run was stopped before it reached a verdict".to_owned();
    let verdict = recorded.verdict.as_ref().ok_or_else(stopped);
    verdict
        .and_then(FailureSignature::from_verdict)
        .map_err(|reason| {
            let run = recorded.directory.path().display();
            CliError::new(Exit::BadData, format!("cannot shrink {run}: {reason}."))
        })
}

fn not_reproduced_error(recorded: &RecordedRun, target: &FailureSignature) -> CliError {
    let run = recorded.directory.path().display();
    let text = if recorded.is_real_time() {
        format!(
            "cannot shrink {run}: it was recorded in real time, and a rerun did not reproduce the \
             failure ({target}). Find a seed that fails in virtual time with `splitbrain test \
             --time virtual --test-count 100 ...`, then shrink that run."
        )
    } else {
        format!(
            "cannot shrink {run}: a rerun did not reproduce the failure ({target}). Run \
             `splitbrain replay {run}` to see where it diverges and what has changed."
        )
    };
    CliError::new(Exit::Unknown, text)
}

/// Returns the value of `--out`, or `RUN-shrunk` by default.
fn output_dir(args: &ShrinkArgs, recorded: &RecordedRun) -> PathBuf {
    args.out.clone().unwrap_or_else(|| {
        let run = recorded.directory.path();
        let name = run.file_name().unwrap_or_default().to_string_lossy();
        run.with_file_name(format!("{name}-shrunk"))
    })
}

/// Formats the table of shrinking steps, the summary, the remaining faults and the report of the
/// smallest run.
fn format_report(
    shrinker: &Shrinker,
    verdict: &VerdictDocument,
    complete: bool,
    output: &Output,
) -> String {
    let cells =
        |row: StepSummary| vec![row.step.to_owned(), row.from, row.to, row.runs.to_string()];
    let rows: Vec<Vec<String>> = shrinker.step_summaries().into_iter().map(cells).collect();
    format!(
        "{}\n{}{}\n{}",
        output.render_table(&["step", "from", "to", "runs"], &rows),
        output.wrap(&format_summary(shrinker, complete)),
        format_remaining_faults(shrinker.best()),
        output.render_run_report(verdict)
    )
}

/// Formats the faults of a plan, one per line. Returns an empty string if there are none.
fn format_remaining_faults(plan: &Plan) -> String {
    let seconds = |ns: u64| format!("{:.3} s", ns as f64 / 1e9);
    let line = |f: &PlannedFault| {
        let begin = match &f.trigger {
            Trigger::After(it) => format!("after {}", pluralize(it.count, "response")),
            Trigger::Sync { number, .. } if f.begin_ns == 0 => format!("sync {number}"),
            Trigger::Sync { number, .. } => format!("sync {number} after {}", seconds(f.begin_ns)),
            Trigger::Message(_) => format!("a rare message after {}", seconds(f.begin_ns)),
            Trigger::Recovery { .. } => "the final phase".to_owned(),
            Trigger::Boot | Trigger::MainPhase => seconds(f.begin_ns),
        };
        let end = match &f.until {
            Until::After(it) => format!("after {}", pluralize(it.count, "response")),
            Until::RunEnds => "the end".to_owned(),
            Until::Elapsed if matches!(f.trigger, Trigger::After(_)) => {
                format!("{} later", seconds(f.end_ns))
            }
            Until::Recovery if matches!(f.trigger, Trigger::Sync { .. } | Trigger::Message(_)) => {
                format!("{} later", seconds(f.end_ns - f.begin_ns))
            }
            Until::Elapsed | Until::Recovery => seconds(f.end_ns),
        };
        let description = format!("{}: {}", f.fault, f.what);
        format!(
            "  {begin} to {end}  {}\n",
            checker::report::display_text(&description)
        )
    };
    let lines: String = plan.faults.iter().map(line).collect();
    match lines.is_empty() {
        true => lines,
        false => format!(
            "\nRemaining faults (times are relative to the start of the workload):\n{lines}"
        ),
    }
}

fn format_summary(shrinker: &Shrinker, complete: bool) -> String {
    let (from, to) = shrinker.sizes();
    let runs = pluralize(shrinker.run_count(), "run");
    let end = if complete {
        "."
    } else {
        ". The search reached --max-runs or --timeout, so a smaller run may exist."
    };
    if from == to {
        return format!("Found nothing smaller than the original ({from}) in {runs}{end}");
    }
    format!("Shrunk from ({from}) to ({to}) in {runs}{end}")
}

/// Builds the contents of `shrink.json`.
fn to_json(shrinker: &Shrinker, verdict: &VerdictDocument) -> Value {
    let size = |s: PlanSize| {
        json!({
            "operations": s.operations, "faults": s.faults, "nodes": s.nodes,
            "time_limit_s": s.time_limit_s,
        })
    };
    let row = |r: StepSummary| json!({"what": r.step, "from": r.from, "to": r.to, "runs": r.runs});
    let (from, to) = shrinker.sizes();
    json!({
        "schema": "splitbrain/shrink/1",
        "from": size(from),
        "to": size(to),
        "runs": shrinker.run_count(),
        "tried": shrinker.step_summaries().into_iter().map(row).collect::<Vec<_>>(),
        "replay": verdict.replay,
        "run_dir": verdict.run_dir,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::RunOptions;
    use workloads::options::Fault;
    use workloads::random::Seed;

    #[test]
    fn summary_reports_reduction_and_limits() {
        let options = RunOptions {
            nemesis: vec![Fault::Kill],
            time_limit: 4.0,
            nemesis_interval: 4.0,
            ..RunOptions::default()
        };
        let plan =
            Plan::generate(vec!["node".to_owned()], Seed(3), options).expect("valid options");
        let mut shrinker = Shrinker::new(plan, vec![(0, 0), (1, 0)]);
        insta::assert_snapshot!(format_summary(&shrinker, true));
        assert!(shrinker.shrink(|_, _| Some(TrialOutcome::NotReproduced)));
        let faults = format_remaining_faults(shrinker.best());
        assert!(faults.contains("Remaining faults"), "{faults}");
        assert_eq!(
            format_remaining_faults(&shrinker.best().with_faults(Vec::new())),
            ""
        );
        let mut shrinker = Shrinker::new(shrinker.best().clone(), vec![(0, 0), (1, 0)]);
        let once = |_: &Plan, state: &Shrinker| {
            (state.run_count() == 0).then(|| TrialOutcome::Reproduced(vec![(0, 0)]))
        };
        assert!(!shrinker.shrink(once));
        insta::assert_snapshot!(format_summary(&shrinker, false));
    }
}
