//! `splitbrain blame`: finds the point at which the failure of a recorded run became likely.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use results::Exit;
use results::document::BlameFinding;
use results::run_dir::REPORT_FILE;
use workloads::options::duration::Seconds;

use crate::cli::flags::format::Format;
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::program::Settings;
use crate::rerun::SearchLimits;
use crate::rerun::blame::{DEFAULT_MAX_RUNS, report, runner};
use crate::workers::{Executor, LimitFlags};

/// Arguments for `splitbrain blame`.
#[derive(Debug, Args)]
pub(crate) struct BlameArgs {
    /// The failed run to analyze [default: runs/latest]
    ///
    /// RUN can be a run directory, its verdict.json, or a bundle.
    run: Option<PathBuf>,

    #[command(flatten)]
    program: RerunProgram,

    /// Count failures up to this long after the original one (bare number: s).
    ///
    /// The default is the mean duration of the run's faults, but at least 1s. It is shortened
    /// automatically for a bug that most seeds hit sooner or later. Use a longer horizon for a bug
    /// whose effect takes long to show. With this flag, the search goes on even if the failure is
    /// likely from the start.
    #[arg(long, value_name = "DURATION", value_parser = super::log::parse_time_ns)]
    horizon: Option<u64>,

    /// Maximum number of runs to try.
    #[arg(long, value_name = "N", default_value_t = DEFAULT_MAX_RUNS)]
    max_runs: u32,

    /// Maximum search time (bare number: s).
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<Duration>::parse)]
    #[arg(default_value = "5m")]
    timeout: Duration,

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

/// Runs `splitbrain blame`.
pub(crate) fn run(
    args: &BlameArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let run = store::run_or_latest(args.run.as_deref(), "blame", output)?;
    let recorded = args
        .program
        .open_run(&run, Some(&args.limits), output, settings)?;
    let verdict = runner::failed_verdict(&recorded)?;
    recorded.verify_journal()?;
    let (program, settings) = args.program.resolve(&recorded, "blame", &run, settings)?;
    let limits = SearchLimits {
        max_runs: args.max_runs,
        timeout: args.timeout,
    };

    let mut executor = Executor::new(args.limits.to_run_limits(), args.jobs, *output, &settings)?;
    let document = runner::blame(
        &recorded,
        &program,
        args.horizon.map(Duration::from_nanos),
        limits,
        &mut executor,
    )?;

    // The result is still printed if the run directory is read-only.
    let save_result = runner::save(&recorded, verdict, &document, &settings);
    let text = match args.format {
        Format::Json => results::render::to_json(&document)?,
        Format::Human => report::format(&document, &recorded.directory, output.style())?,
    };
    output.print(&text)?;
    if let Err(error) = save_result {
        output.info(&format!("Warning: the result was not saved: {error}"));
    } else if args.format == Format::Human {
        let plot = recorded.directory.path().join(REPORT_FILE);
        output.print(&format!("Plot: {}\n", plot.display()))?;
    }

    let exit = match document.finding {
        BlameFinding::TurningPoint => Exit::Valid,
        _ => Exit::Unknown,
    };
    Ok(executor.signal_exit().unwrap_or(exit))
}
