//! `splitbrain replay`: re-runs a recorded test and compares the result with the original.
//!
//! - `plans`: runs kept plans as a regression suite.
//! - `revision`: reads the scenario of a plan as it is today.

mod plans;
mod revision;

use std::path::{Path, PathBuf};

use clap::Args;
use results::Exit;
use results::render::{ReportCase, TestReport};
use results::run_dir::{ENVIRONMENT_FILE, PLAN_FILE, REPORT_FILE, VERDICT_FILE};
use results::store::is_bundle;
use results::writing::Export;

use crate::cli::flags::report_flags::CiFlags;
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::driver::virtual_time::capture::Capture;
use crate::program::Settings;
use crate::rerun::replay::runner::{Replay, Replayer};
use crate::rerun::replay::{format_report, replay_verdict};
use crate::run::store::claim_run_dirs;
use crate::supervisor::ClockMode;
use crate::workers::{Executor, LimitFlags};
use revision::ScenarioState;

/// Arguments for `splitbrain replay`.
#[derive(Debug, Args)]
pub(crate) struct ReplayArgs {
    /// The run or the plans to replay [default: runs/latest]
    ///
    /// One run directory, its verdict.json, or a bundle from `report --bundle` is compared with its
    /// replay. Plan files, directories of them, and several runs are regression tests: the exit
    /// code is 1 if any fails.
    #[arg(value_name = "RUN")]
    pub(crate) runs: Vec<PathBuf>,

    #[command(flatten)]
    pub(crate) program: RerunProgram,

    /// Write the replay to DIR and keep it, with all of the nodes' files.
    ///
    /// By default, the replay is written next to the original run and deleted if the two match.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Write the TCP traffic to FILE, in the pcapng format that Wireshark reads.
    #[arg(long, value_name = "FILE", conflicts_with = "time")]
    pcap: Option<PathBuf>,

    /// Maximum number of schedules to try before a failure counts as gone.
    #[arg(long, value_name = "N", default_value_t = 31)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) max_runs: u32,

    /// Number of plans that run in parallel [default: one per CPU]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: Option<u16>,

    #[command(flatten)]
    pub(crate) reports: CiFlags,

    /// Clock to use. An exact replay requires virtual time.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockMode::Auto)]
    pub(crate) time: ClockMode,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

/// Runs `splitbrain replay`.
pub(crate) fn run(
    args: &ReplayArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    match &args.runs[..] {
        [] => replay_run(
            &store::run_or_latest(None, "replay", output)?,
            args,
            output,
            settings,
        ),
        [run] if is_run(run) => replay_run(run, args, output, settings),
        _ if args.pcap.is_some() => Err(FatalError::usage("--pcap requires a single run")),
        _ => plans::run(args, output, settings),
    }
}

/// Returns whether `path` stands for a single run, as opposed to plans.
fn is_run(path: &Path) -> bool {
    let dir = match path.parent() {
        Some(parent) if path.is_file() && !path.ends_with(PLAN_FILE) => parent,
        _ => path,
    };
    !path.exists()
        || is_bundle(path)
        || dir.join(ENVIRONMENT_FILE).exists()
        || dir.join(VERDICT_FILE).exists()
}

fn replay_run(
    run: &Path,
    args: &ReplayArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    if args.jobs.is_some_and(|jobs| jobs > 1) {
        return Err(FatalError::ignored_flag("--jobs", "there is only one run"));
    }
    let recorded = args
        .program
        .open_run(run, Some(&args.limits), output, settings)?;
    let workload = &recorded.plan.options.workload;
    claim_run_dirs(args.out.as_deref(), &[workload], &|note| output.info(note))?;
    let (program, settings) = args.program.resolve(&recorded, "replay", run, settings)?;
    let file = args
        .program
        .scenario_file(&recorded.plan, &recorded.project_dir());
    let revision = match ScenarioState::read(&recorded.plan, file.as_deref(), &settings)? {
        ScenarioState::Unchanged | ScenarioState::Missing(_) => None,
        ScenarioState::Revised(revised) => Some(*revised),
        ScenarioState::Incompatible(reason) => {
            output.info(&format!("{reason} The replay uses the recorded scenario."));
            None
        }
    };

    let mut executor = Executor::new(args.limits.to_run_limits(), None, *output, &settings)?;
    let mut replayer = Replayer {
        program: &program,
        clock: args.time,
        out: args.out.clone(),
        max_runs: args.max_runs,
        capture: None,
        executor: &mut executor,
    };
    let mut pcap = None;
    if let Some(path) = &args.pcap {
        if !recorded.plan.layout.has_network {
            return Err(FatalError::ignored_flag(
                "--pcap",
                "the run has no TCP. See `splitbrain log`",
            ));
        }

        let file = pcap.insert(Export::Pcap.create(path)?).file().try_clone()?;
        replayer.capture = Some(Capture::new(file, &recorded.plan.layout));
        replayer.clock = ClockMode::Virtual;
    }

    let replay = replayer.replay_run(&recorded, revision.as_ref())?;
    if let Some(pcap) = pcap {
        pcap.commit()?;
    }

    let case = print_replay(&replay, run, output)?;
    let report = TestReport::from_replays(vec![case], "run");
    args.reports.write(&report, output)?;
    Ok(Exit::from_verdict(report.verdict))
}

/// Prints the replay of `run`, and returns its test case.
fn print_replay(replay: &Replay, run: &Path, output: &Output) -> Result<ReportCase, FatalError> {
    let new_run = &replay.verdict;
    let name = run.display().to_string();
    let mut case = ReportCase::from_replay(&name, new_run);
    match &replay.comparison {
        Err(reason) => {
            output.info(&format!("{reason}\n"));
            output.print(&output.render_run_report(new_run))?;
        }
        Ok((comparison, context)) => {
            let text = format_report(comparison, context);
            output.print(&text)?;
            if !context.is_program_changed {
                let verdict = replay_verdict(comparison, context);
                case = ReportCase::new(&name, verdict, text.lines().next().unwrap_or_default());
            }
        }
    }

    if replay.is_kept {
        let dir = &new_run.run_dir;
        output.info(&format!(
            "\nThe replay was saved to {dir}\nReport:   {dir}/{REPORT_FILE}"
        ));
    }
    Ok(case)
}
