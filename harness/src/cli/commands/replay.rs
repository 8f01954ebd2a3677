//! `splitbrain replay`: re-runs a recorded test and compares the result with the original.

use std::path::PathBuf;

use clap::Args;
use results::Exit;

use crate::batch::executor::{Executor, LimitFlags};
use crate::batch::rerun::replay::{Replay, replay};
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::explore::replay::{format_report, is_reproduced};
use crate::run::ClockMode;
use crate::run::recorded_run::RecordedRun;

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
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockMode::Auto)]
    pub(crate) time: ClockMode,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

/// Runs `splitbrain replay`.
pub(crate) fn run(args: &ReplayArgs, output: &Output) -> Result<Exit, FatalError> {
    let run = store::run_or_latest(args.run.as_deref(), "replay", output)?;
    let recorded = RecordedRun::open(&store::unpack_if_bundle(&run)?)?;
    let program = args.program.resolve(&recorded, "replay", &run)?;
    let mut executor = Executor::new(&args.limits, None, *output)?;
    let (clock, out) = (args.time, args.out.clone());
    let Replay {
        verdict,
        comparison,
    } = replay(&recorded, &program, clock, out, &mut executor)?;
    let (comparison, context) = match comparison {
        Ok(compared) => compared,
        Err(reason) => {
            output.info(&format!("{reason}\n"));
            output.print(&output.render_run_report(&verdict))?;
            return Ok(Exit::from_verdict(verdict.verdict));
        }
    };
    output.print(&format_report(&comparison, &context))?;
    let is_same = is_reproduced(&comparison, &context);
    if !is_same {
        output.info(&format!("\nThe replay was saved to {}", verdict.run_dir));
    }
    Ok(match (context.retest, is_same) {
        (Some(_), _) => Exit::from_verdict(verdict.verdict),
        (None, true) => Exit::Valid,
        (None, false) => Exit::Invalid,
    })
}
