//! `splitbrain shrink`: searches for a smaller run that fails in the same way as a recorded run.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use results::Exit;
use workloads::options::duration::Seconds;

use crate::cli::flags::format::Format;
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::program::Settings;
use crate::rerun::SearchLimits;
use crate::rerun::shrink::report;
use crate::rerun::shrink::runner::{shrink, shrink_target};
use crate::run::store::claim_run_dirs;
use crate::workers::{Executor, LimitFlags};

/// Arguments for `splitbrain shrink`.
#[derive(Debug, Args)]
pub(crate) struct ShrinkArgs {
    /// The failed run to shrink [default: runs/latest]
    ///
    /// RUN can be a run directory, its verdict.json, or a bundle.
    pub(crate) run: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) program: RerunProgram,

    /// Write the shrunk run to DIR [default: RUN-shrunk]
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Maximum number of runs to try.
    #[arg(long, value_name = "N", default_value_t = 500)]
    pub(crate) max_runs: u32,

    /// Maximum search time (bare number: s).
    ///
    /// A run that is then in progress is stopped.
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<Duration>::parse)]
    #[arg(default_value = "5m")]
    pub(crate) timeout: Duration,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

/// Runs `splitbrain shrink`.
pub(crate) fn run(
    args: &ShrinkArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let run = store::run_or_latest(args.run.as_deref(), "shrink", output)?;
    let recorded = args
        .program
        .open_run(&run, Some(&args.limits), output, settings)?;
    // Refuse a run without a failure before building its program.
    shrink_target(&recorded)?;
    let workload = &recorded.plan.options.workload;
    claim_run_dirs(args.out.as_deref(), &[workload], &|note| output.info(note))?;
    let (program, settings) = args.program.resolve(&recorded, "shrink", &run, settings)?;
    let limits = SearchLimits {
        max_runs: args.max_runs,
        timeout: args.timeout,
    };
    let mut executor = Executor::new(args.limits.to_run_limits(), None, *output, &settings)?;
    let shrunk = shrink(&recorded, &program, args.out.clone(), limits, &mut executor)?;

    let text = match args.format {
        Format::Json => format!("{:#}\n", report::to_json(&shrunk.shrinker, &shrunk.verdict)),
        Format::Human => format!(
            "{}\n{}",
            report::format_report(&shrunk, output.style()),
            output.render_run_report(&shrunk.verdict)
        ),
    };

    output.print(&text)?;
    if !shrunk.is_reproducible {
        output.info(
            "\nWarning: the shrunk run did not reproduce exactly, so it may fail intermittently.",
        );
    }
    Ok(Exit::Valid)
}
