//! `splitbrain replay`: re-runs a recorded test and compares the result with the original.

use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::formatting::pluralize;
use clap::Args;
use results::Exit;
use results::document::TimeMode;
use results::quote::escape_and_truncate_end;
use results::run_dir::{ENVIRONMENT_FILE, PLAN_FILE, REPORT_FILE, VERDICT_FILE};
use results::store::is_bundle;
use results::writing::Export;

use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::{DETAIL_INDENT, Output};
use crate::cli::{FatalError, store};
use crate::driver::virtual_time::capture::Capture;
use crate::program::sandbox_policy::Trust;
use crate::program::{Program, Settings};
use crate::rerun::replay::runner::{Replay, Replayer};
use crate::rerun::replay::{format_report, replay_verdict};
use crate::run::plan_file::{self, OpenRunError, StoredPlan};
use crate::run::store::claim_run_dirs;
use crate::supervisor::ClockMode;
use crate::workers::{Executor, LimitFlags};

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
        _ => replay_plans(args, output, settings),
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

impl ReplayArgs {
    fn replayer<'a>(&self, program: &'a Program, executor: &'a mut Executor) -> Replayer<'a> {
        Replayer {
            program,
            clock: self.time,
            out: self.out.clone(),
            max_runs: self.max_runs,
            capture: None,
            executor,
        }
    }
}

fn replay_run(
    run: &Path,
    args: &ReplayArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let recorded = args
        .program
        .open_run(run, Some(&args.limits), output, settings)?;
    let workload = &recorded.plan.options.workload;
    claim_run_dirs(args.out.as_deref(), &[workload], &|note| output.info(note))?;
    let (program, settings) = args.program.resolve(&recorded, "replay", run, settings)?;
    let mut executor = Executor::new(args.limits.to_run_limits(), None, *output, &settings)?;
    let mut replayer = args.replayer(&program, &mut executor);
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

    let Replay {
        verdict,
        is_kept,
        comparison,
    } = replayer.replay_run(&recorded)?;
    if let Some(pcap) = pcap {
        pcap.commit()?;
    }

    let exit = match comparison {
        Err(reason) => {
            output.info(&format!("{reason}\n"));
            output.print(&output.render_run_report(&verdict))?;
            Exit::from_verdict(verdict.verdict)
        }
        Ok((comparison, context)) => {
            output.print(&format_report(&comparison, &context))?;
            if context.is_program_changed {
                Exit::from_verdict(verdict.verdict)
            } else {
                Exit::from_verdict(replay_verdict(&comparison, &context))
            }
        }
    };

    if is_kept {
        let dir = &verdict.run_dir;
        output.info(&format!(
            "\nThe replay was saved to {dir}\nReport:   {dir}/{REPORT_FILE}"
        ));
    }
    Ok(exit)
}

/// A plan that runs as a regression test.
struct RegressionTest {
    stored: StoredPlan,
    file: PathBuf,
    /// The built program with its settings. A submission is built only when its turn comes, because
    /// it occupies a user for as long as it exists.
    built: Option<(Program, Settings)>,
}

/// Reads the plans that the arguments name, and builds their programs.
fn load_tests(args: &ReplayArgs, settings: &Settings) -> Result<Vec<RegressionTest>, FatalError> {
    let mut tests = Vec::new();
    for path in &args.runs {
        if !path.exists() {
            return Err(OpenRunError::NotFound { path: path.clone() }.into());
        }

        let files = plan_file::find(&store::unpack_if_bundle(path)?)?;
        if files.is_empty() {
            let error = FatalError::new(
                Exit::NothingToRun,
                format!("{} contains no plan", path.display()),
            );
            return Err(error.with_hint("Copy the plan.json of a failed run there."));
        }

        for file in files {
            let stored = plan_file::load(&file, None)?;
            let mut built = None;
            if stored.plan.trust != Trust::Submission {
                built = Some(
                    args.program
                        .resolve_plan(&stored, &file, &args.runs, settings)?,
                );
            }
            tests.push(RegressionTest {
                stored,
                file,
                built,
            });
        }
    }
    Ok(tests)
}

/// Runs every plan as a regression test. All of them are read and built first.
fn replay_plans(
    args: &ReplayArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let tests = load_tests(args, settings)?;
    let plans = tests.iter().map(|test| &test.stored.plan);
    let workloads = Vec::from_iter(plans.map(|plan| plan.options.workload.as_str()));
    let _lock = claim_run_dirs(args.out.as_deref(), &workloads, &|note| output.info(note))?;
    let mut executor = Executor::new(args.limits.to_run_limits(), None, *output, settings)?;

    let mut verdicts = Vec::new();
    for (number, test) in (1_u32..).zip(&tests) {
        let (program, own_settings) = match &test.built {
            Some(built) => built.clone(),
            None => args
                .program
                .resolve_plan(&test.stored, &test.file, &args.runs, settings)?,
        };
        executor.settings = own_settings;
        let mut replayer = args.replayer(&program, &mut executor);
        if tests.len() > 1
            && let Some(out) = &mut replayer.out
        {
            out.push(number.to_string());
        }
        let (run, nearby) = replayer.replay_plan(&test.stored.plan)?;

        let mut details = Vec::new();
        if let Some(description) = nearby.describe() {
            details.push(description);
        }
        if run.time_mode == TimeMode::Real {
            details.push("It ran once, in real time.".to_owned());
        }
        if run.verdict != Verdict::Valid {
            let width = output.width - DETAIL_INDENT.len();
            details.push(escape_and_truncate_end(&run.summary, width));
            details.push(format!("Report: {}/{REPORT_FILE}", run.run_dir));
        }

        let mut text = format!("{:7}  {}\n", run.verdict.label(), test.file.display());
        for detail in details {
            text += &format!("{DETAIL_INDENT}{detail}\n");
        }
        output.print(&text)?;
        verdicts.push(run.verdict);
    }

    let passed = verdicts
        .iter()
        .filter(|verdict| **verdict == Verdict::Valid)
        .count();
    output.print(&format!(
        "\n{passed} of {} passed.\n",
        pluralize(tests.len(), "plan")
    ))?;
    Ok(Exit::from_verdict(Verdict::merge(verdicts)))
}
