//! `splitbrain blame`: finds the point at which the failure of a recorded run became likely.
//!
//! - `trials`: executes plans in worker processes.
//! - `report`: builds the result document and the terminal report.

mod report;
pub(super) mod trials;

use std::path::PathBuf;
use std::time::Duration;

use checker::Verdict;
use clap::Args;
use results::document::BlameFinding;
use results::outcome::{CommandOutcome, ResultDocument};
use results::quote::shell_quote;
use results::{Exit, VerdictDocument};

use crate::cli::flags::format::Format;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::output::progress::Progress;
use crate::cli::{CliError, store};
use crate::explore::blame::{
    Baseline, DEFAULT_MAX_RUNS, NarrowingSearch, Outcome, TurningPointSearch,
};
use crate::run::RunError;
use crate::run::recorded_run::RecordedRun;
use trials::TrialPool;

/// Arguments for `splitbrain blame`.
#[derive(Debug, Args)]
pub(crate) struct BlameArgs {
    /// The failed run to analyze [default: runs/latest]
    ///
    /// RUN can be a run directory or its verdict.json.
    run: Option<PathBuf>,

    #[command(flatten)]
    program: RerunProgram,

    /// Count failures up to S seconds after the original one.
    ///
    /// The default is the mean duration of the run's faults, but at least 1. It is shortened
    /// automatically for a bug that most seeds hit sooner or later. Use a longer horizon for a bug
    /// whose effect takes long to show.
    #[arg(long, value_name = "S", value_parser = parse_seconds)]
    horizon: Option<Duration>,

    /// Maximum number of runs to try.
    #[arg(long, value_name = "N", default_value_t = DEFAULT_MAX_RUNS)]
    max_runs: u32,

    /// Maximum search time in seconds.
    #[arg(long, value_name = "S", default_value_t = 300)]
    timeout: u64,

    /// Number of runs to execute in parallel [default: number of CPUs]
    #[arg(long, short, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

fn parse_seconds(text: &str) -> Result<Duration, Box<dyn std::error::Error + Send + Sync>> {
    Ok(Duration::try_from_secs_f64(text.parse()?)?)
}

/// The outcomes of all continuations.
struct Samples {
    narrowing: NarrowingSearch,
    other_failures: u32,
    discarded: u32,
    /// Whether the search finished, without being stopped by a limit or a signal.
    is_complete: bool,
}

/// Runs `splitbrain blame`.
pub(crate) fn run(args: &BlameArgs, output: &Output) -> Result<Exit, CliError> {
    let run = store::run_or_latest(args.run.as_deref(), "blame", output)?;
    let recorded = RecordedRun::open(&run)?;
    let verdict = failed_verdict(&recorded)?;
    recorded.verify_journal()?;
    let program = args.program.resolve(&recorded, "blame", &run)?;
    let runtime = crate::cli::build_runtime()?;
    let mut pool = runtime.block_on(async { TrialPool::new(program, &args.limits, args.jobs) })?;
    let Some(baseline) = runtime.block_on(replay(args, &recorded, verdict, &mut pool))? else {
        return Ok(pool.interrupts.exit_code().unwrap_or(Exit::Interrupted));
    };
    output.info(&format!(
        "Searching for the point at which it becomes likely that {}.",
        baseline.failure
    ));
    let samples = runtime.block_on(sample(args, &baseline, &mut pool, output))?;
    // Do not replace an earlier result with an empty one.
    if let (Some(exit), 0) = (
        pool.interrupts.exit_code(),
        samples.narrowing.search.tallies().len(),
    ) {
        return Ok(exit);
    }
    let dir = recorded.directory.path();
    let document = report::to_document(&baseline, &samples, dir);
    // The result is still printed if the run directory is read-only.
    let saved = recorded.directory.write_blame(&document).and_then(|()| {
        crate::run::report::save_html(&CommandOutcome {
            dir: dir.to_owned(),
            document: ResultDocument::Run(verdict.clone().into()),
        })
    });
    output.print(&match args.format {
        Format::Json => results::render::to_json(&document)?,
        Format::Human => report::format(&document, &recorded.directory, saved.is_ok(), output)?,
    })?;
    if let Err(error) = saved {
        output.info(&format!("Warning: the result was not saved: {error}"));
    }
    Ok(pool
        .interrupts
        .exit_code()
        .unwrap_or(match document.finding {
            BlameFinding::TurningPoint => Exit::Valid,
            _ => Exit::Unknown,
        }))
}

/// Returns the verdict of a run that failed in virtual time, and an error for any other run.
fn failed_verdict(recorded: &RecordedRun) -> Result<&VerdictDocument, CliError> {
    let reason = match &recorded.verdict {
        Some(verdict) if verdict.verdict != Verdict::Invalid => format!(
            "its result is {}, and only a failed run has a turning point",
            verdict.verdict.label()
        ),
        Some(_) if recorded.is_real_time() => "it was recorded in real time, so it cannot be \
            replayed exactly. Find a seed that fails in virtual time with `splitbrain test --time \
            virtual --test-count 100 ...`"
            .to_owned(),
        Some(verdict) if verdict.is_complete() => return Ok(verdict),
        _ => "it was stopped by a signal or a limit, so it cannot be replayed exactly".to_owned(),
    };
    let run = recorded.directory.path().display();
    let message = format!("cannot blame {run}: {reason}.");
    Err(CliError::new(Exit::BadData, message))
}

/// Verifies that the run replays exactly, and replays it up to its first violation. Returns `None`
/// after a signal.
async fn replay(
    args: &BlameArgs,
    recorded: &RecordedRun,
    verdict: &VerdictDocument,
    pool: &mut TrialPool,
) -> Result<Option<Baseline>, CliError> {
    let mut plan = recorded.plan.clone();
    plan.options.stop_on_violation = true;
    let mut plans = vec![recorded.plan.clone(), plan.clone()];
    plans.dedup();
    let Some(mut trials) = pool.run_all(&plans).await? else {
        return Ok(None);
    };
    let is_exact = trials[0].journal_hash == verdict.journal_hash;
    let horizon_ns = (args.horizon).map(|it| u64::try_from(it.as_nanos()).unwrap_or(u64::MAX));
    let trial = trials.pop().filter(|it| is_exact && it.is_complete);
    let baseline = trial.and_then(|trial| Baseline::new(plan, trial, horizon_ns));
    baseline.map(Some).ok_or_else(|| {
        let run = shell_quote(&recorded.directory.path().to_string_lossy());
        let message = format!(
            "cannot blame {run}: a rerun did not reproduce it exactly. Run `splitbrain replay \
             {run}` to see where it diverges and what has changed."
        );
        CliError::new(Exit::BadData, message)
    })
}

/// Runs the continuations that the search asks for, until it ends or a limit or a signal stops it.
async fn sample(
    args: &BlameArgs,
    baseline: &Baseline,
    pool: &mut TrialPool,
    output: &Output,
) -> Result<Samples, CliError> {
    let search = TurningPointSearch::new(baseline.violation_point(), baseline.end());
    let can_narrow = args.horizon.is_none() && baseline.violation_ns().is_some();
    let mut samples = Samples {
        narrowing: NarrowingSearch::new(search, can_narrow.then_some(baseline.horizon_ns)),
        other_failures: 0,
        discarded: 0,
        is_complete: false,
    };
    let (progress, mut runs) = (Progress::new(output, "continuations"), 0);
    while progress.elapsed() < Duration::from_secs(args.timeout) {
        let batch = samples.narrowing.next_batch();
        let stop_ns = baseline.deadline_ns(samples.narrowing.tolerance_ns);
        samples.is_complete = batch.is_empty();
        let numbered = batch.iter().zip(runs..args.max_runs);
        let plans = numbered.map(|(point, number)| baseline.continuation(*point, number, stop_ns));
        let plans: Vec<_> = plans.collect::<Result<_, _>>().map_err(RunError::from)?;
        let Some(trials) = pool.run_all(&plans).await?.filter(|it| !it.is_empty()) else {
            break;
        };
        for (point, trial) in batch.iter().zip(&trials) {
            runs += 1;
            let outcome = baseline.outcome(*point, trial);
            samples.other_failures += u32::from(outcome == Outcome::OtherFailure);
            match outcome {
                Outcome::Discarded => samples.discarded += 1,
                Outcome::SameFailure(distance_ns) => {
                    samples.narrowing.record(*point, Some(distance_ns));
                }
                Outcome::OtherFailure | Outcome::NoFailure => {
                    samples.narrowing.record(*point, None);
                }
            }
        }
        progress.set_status(&format!("{runs} done, now at message {}", batch[0]));
    }
    Ok(samples)
}
