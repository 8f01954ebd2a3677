//! `splitbrain test`: runs one workload or scenario, once or with several seeds.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use checker::Verdict;
use checker::report::Score;
use clap::Args;
use results::document::MultiRunDocument;
use results::outcome::CommandOutcome;
use results::{Exit, RunDir, VerdictDocument, render};
use workloads::event::{MessageEvent, MessageEventKind};
use workloads::loader::FileLoader;
use workloads::{Event, Scenario};

use crate::cli::flags::format::Format;
use crate::cli::flags::program_args::{ProgramArgs, random_seed};
use crate::cli::flags::report_flags::{ReportFlags, hide_score_flag};
use crate::cli::flags::run_flags::RunFlags;
use crate::cli::output::Output;
use crate::cli::output::progress::Progress;
use crate::cli::{FatalError, scenario};
use crate::program::{Program, Settings};
use crate::rerun::shrink::quick::{Budget, shrink_failure};
use crate::rerun::{crash_points, seeds};
use crate::run::store::{DEFAULT_STORE_DIR, claim_run_dirs};
use crate::run::{RunLocation, RunRequest};
use crate::workers::{Executor, ProgressLine};

/// The workload when `-w` is omitted, as in Maelstrom.
pub(super) const DEFAULT_WORKLOAD: &str = "lin-kv";

/// Arguments for `splitbrain test`.
#[derive(Debug, Args)]
#[command(mut_args = hide_score_flag)]
pub(crate) struct TestArgs {
    /// A scenario name or file.
    ///
    /// Run `splitbrain list scenarios` to see the built-in scenarios.
    pub(crate) scenario: Option<String>,

    /// Further words. See [`Self::adopt_words`].
    #[arg(hide = true)]
    words: Vec<String>,

    /// The project directory, with the scenario's programs [default: that of the scenario file]
    ///
    /// Programs run in a copy of DIR or in a directory of their own, so the original is never
    /// modified. --bin replaces every background process.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,

    /// Workload, network and fault options.
    #[command(flatten)]
    pub(crate) run: RunFlags,

    /// Run up to N times with different seeds, stopping at the first run that does not pass. A
    /// test command runs with all seeds, in parallel. The JSON output includes every run.
    #[arg(long, alias = "test-count", value_name = "N", default_value_t = 1)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(crate) seeds: u32,

    /// Number of parallel runs of a test command or of --crash-points [default: one per CPU]
    #[arg(short, long, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: Option<u16>,

    /// Rerun the seed once per sync, and cut the power to all nodes during that sync (virtual time
    /// only). With N, test at most N syncs, spread evenly.
    #[arg(long, value_name = "N", require_equals = true)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) crash_points: Option<Option<u64>>,

    /// Print the last lines of each node's stderr after the run.
    #[arg(long)]
    pub(crate) log_stderr: bool,

    /// Log every message when it is sent.
    #[arg(long)]
    pub(crate) log_net_send: bool,

    /// Log every message when it is delivered.
    #[arg(long)]
    pub(crate) log_net_recv: bool,

    /// Program and output options.
    #[command(flatten)]
    pub(crate) program: ProgramArgs,
}

impl TestArgs {
    /// Returns whether the arguments after `--` are a test command.
    pub(crate) fn is_command(&self) -> bool {
        !self.names_workload_or_scenario()
            && self.program.bin.is_none()
            && !self.program.args.is_empty()
    }

    /// Passes the words that are not flags to the program if `-w` is given, as Maelstrom does.
    pub(crate) fn adopt_words(&mut self) -> Result<(), FatalError> {
        const DASHES: [char; 3] = ['\u{2013}', '\u{2014}', '-'];

        // Web pages change the dashes of a flag. Maelstrom then runs without it.
        let mut words = self.scenario.iter().chain(&self.words);
        if let Some(word) = words.find(|word| word.starts_with(DASHES)) {
            let flag = word.trim_start_matches(DASHES);
            let message =
                format!("`{word}` starts with a typographic dash. Write --{flag} instead.");
            return Err(FatalError::usage(message));
        }

        if self.run.workload().is_some() && self.program.args.is_empty() {
            self.program.args = self
                .scenario
                .take()
                .into_iter()
                .chain(self.words.drain(..))
                .collect();
        }
        let scenario = self
            .scenario
            .iter()
            .filter(|_| self.run.workload().is_some());
        match scenario.chain(&self.words).next() {
            Some(word) => Err(FatalError::usage(format!(
                "unexpected argument `{word}`. Put all arguments for the program after `--`."
            ))),
            None => Ok(()),
        }
    }

    fn names_workload_or_scenario(&self) -> bool {
        self.run.workload().is_some() || self.scenario.is_some()
    }
}

/// Runs `splitbrain test`.
pub(crate) fn run(
    args: &TestArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    args.program.reports.refuse_scores()?;
    let name = args.run.workload().unwrap_or(DEFAULT_WORKLOAD);
    let base = Path::new("");
    let is_command = args.is_command();
    args.program
        .validate(args.program.bin.is_some() || is_command)?;
    let program = args.program.to_program();
    let mut dir = args.dir.clone();
    let scenario = match &args.scenario {
        Some(name) => scenario::load(&FileLoader::default(), base, name, settings)?,
        None if is_command => {
            let (scenario, top) = scenario::for_command(&args.program.args, dir.as_deref())?;
            dir = Some(top);
            scenario
        }
        None => scenario::load_workload(base, name, settings)?,
    };

    if let Some(given) = program.as_ref().filter(|_| dir.is_none()) {
        crate::cli::program::require_file(given, settings)?;
    }
    let program = scenario::select_programs(&scenario, base, program, dir, settings)?;
    if !args.names_workload_or_scenario() && !is_command {
        output.info(&format!(
            "Note: testing the default workload, {name}. Use -w to choose another."
        ));
    }
    run_seeds(args, &scenario, program, output, settings)
}

/// Runs the test with each seed.
fn run_seeds(
    args: &TestArgs,
    scenario: &Arc<Scenario>,
    program: Program,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let mut options = args.run.to_options(&scenario.run_options())?;
    if args.crash_points.is_some() {
        if options.power_at_sync.is_some() {
            let error = "--crash-points cannot be combined with the option `power_at_sync`";
            return Err(FatalError::usage(error));
        }
        options.power_at_sync = Some(0);
    }

    let uses_workers = scenario.test_command().is_some() || args.crash_points.is_some();
    if !uses_workers && args.jobs.is_some_and(|jobs| jobs > 1) {
        let reason = "these seeds run one at a time. For parallel runs, use `splitbrain campaign`";
        return Err(FatalError::ignored_flag("--jobs", reason));
    }

    args.run.validate(scenario, &options)?;
    let workloads = vec![options.workload.as_str(); args.seeds as usize];
    let out = args.program.out.as_deref();
    let _lock = claim_run_dirs(out, &workloads, &|note| output.info(note))?;
    let program = crate::cli::program::prepare(program, &scenario.name, settings)?;
    let first_seed = args.program.seed.unwrap_or_else(random_seed);

    let mut executor = Executor::new(
        args.program.limits.to_run_limits(),
        args.jobs,
        *output,
        settings,
    )?;
    let requests = (0..args.seeds).map(|number| RunRequest {
        program: program.clone(),
        seed: first_seed.nth(u64::from(number)),
        options: options.clone(),
        location: run_location(&args.program, number, args.seeds),
        verify: args.program.verify,
        scenario_file: crate::run::plan_file::scenario_file(&options, "".as_ref()),
        harmless_refusals: Vec::new(),
        clock: args.program.time,
    });

    if scenario.test_command().is_some() && args.seeds > 1 && args.crash_points.is_none() {
        let runs = seeds::run_all(requests, &mut executor)?;
        let tests = MultiRunDocument::new(runs, args.seeds as usize);
        print_table(&tests, args, output, settings)?;
        return Ok(executor
            .signal_exit()
            .unwrap_or(Exit::from_verdict(tests.verdict)));
    }
    run_until_failure(requests, args, &mut executor, output)
}

/// Executes and prints one run after the other. Stops at the first one that does not pass.
fn run_until_failure(
    requests: impl Iterator<Item = RunRequest>,
    args: &TestArgs,
    executor: &mut Executor,
    output: &Output,
) -> Result<Exit, FatalError> {
    let mut exit = Exit::Valid;
    let mut verdicts = Vec::new();
    for (number, request) in (0..).zip(requests) {
        let label = progress_label(&request, number, args.seeds);
        let mut progress = Progress::new(output, &label);
        let mut watcher = |event: &Event| {
            log_message(args, &progress, event);
            progress.on_event(event);
        };
        let mut verdict = seeds::run_one(&request, &mut watcher, executor)?;
        drop(progress);

        if let Some(max_points) = args.crash_points {
            let max_points = max_points.unwrap_or(u64::MAX);
            verdict = crash_points::runner::sweep(&request, verdict, max_points, executor)?;
        } else if !args.program.no_shrink {
            shrink(&mut verdict, &request.program, executor, output);
        }
        print_run(&verdict, args, output)?;

        // No report may pass while runs are outstanding.
        let is_decisive = verdict.verdict != Verdict::Valid || number + 1 == args.seeds;
        let reports = if is_decisive {
            &args.program.reports
        } else {
            &args.program.reports.only_events()
        };
        publish_run(&verdict, reports, args, output, &executor.settings)?;
        exit = match executor.signal_exit() {
            Some(signal_exit) => signal_exit,
            None if verdict.circumstances.error.is_some()
                && verdict.verdict != Verdict::Invalid =>
            {
                Exit::Io
            }
            None => Exit::from_verdict(verdict.verdict),
        };
        verdicts.push(verdict);
        if exit != Exit::Valid {
            break;
        }
    }

    if args.seeds > 1 {
        let tests = MultiRunDocument::new(verdicts, args.seeds as usize);
        print_summary(&tests, args, output)?;
    }
    Ok(exit)
}

/// Searches briefly for a smaller run with the same failure, if `run` has one.
fn shrink(run: &mut VerdictDocument, program: &Program, executor: &mut Executor, output: &Output) {
    let mut budget = Budget {
        work: f64::INFINITY,
        deadline: None,
    };
    if budget.covers(run) && executor.signal_exit().is_none() {
        let cause = run.cause();
        output.info(&format!("FAIL: {cause}. Searching for a smaller run."));
        shrink_failure(run, program, &mut budget, executor);
    }
}

/// Prints the first of the worst runs of a test command, and then the tests that failed in any run.
fn print_table(
    tests: &MultiRunDocument,
    args: &TestArgs,
    output: &Output,
    settings: &Settings,
) -> Result<(), FatalError> {
    let reports = &args.program.reports;
    let junit_result = reports.write_multi_run_junit(tests);

    if let Some(worst) = tests.runs.iter().find(|run| run.verdict == tests.verdict) {
        RunDir::update_latest_link(DEFAULT_STORE_DIR.as_ref(), worst.run_dir.as_ref());
        let mut shown = worst.clone();
        if tests.tests.iter().any(|test| test.replay == worst.replay) {
            // The command follows the table.
            shown.replay.clear();
        }
        print_run(&shown, args, output)?;
        publish_run(worst, &reports.without_junit(), args, output, settings)?;
    }
    match args.program.format {
        Format::Json => output.print(&results::json::to_text(tests)?)?,
        Format::Human => output.print(&format!(
            "\n{}",
            render::multi_run_report(tests, output.style())
        ))?,
    }
    junit_result
}

/// Prints the summary of all runs, as a JSON document or as one line.
fn print_summary(
    tests: &MultiRunDocument,
    args: &TestArgs,
    output: &Output,
) -> Result<(), FatalError> {
    if args.program.format == Format::Json {
        return output.print(&results::json::to_text(tests)?);
    }

    let done = tests.runs.len();
    let requested = args.seeds;
    let summary = match tests.failed.first() {
        None => format!("{done} of {requested} runs passed"),
        Some(seed) => {
            let seed = results::seed::display(seed);
            let verdict = tests.verdict.label();
            format!("{verdict}: stopped at run {done} of {requested} (--seed {seed})")
        }
    };
    output.print(&format!("\n{summary}.\n"))
}

fn print_run(
    verdict: &VerdictDocument,
    args: &TestArgs,
    output: &Output,
) -> Result<(), FatalError> {
    match args.program.format {
        // With several runs, a single JSON document is printed at the end.
        Format::Json if args.seeds > 1 => {}
        Format::Json => output.print(&results::json::to_text(verdict)?)?,
        Format::Human => {
            let mut report = output.render_run_report(verdict);
            let (points, max_points) = Score::total(&verdict.checks);
            // A single point says no more than the verdict.
            if max_points > 1 {
                report += &format!("Points:   {points} of {max_points}\n");
            }
            output.print(&report)?;
        }
    }
    Ok(())
}

/// Writes the `reports` of one run, and prints the logs that were requested.
fn publish_run(
    verdict: &VerdictDocument,
    reports: &ReportFlags,
    args: &TestArgs,
    output: &Output,
    settings: &Settings,
) -> Result<(), FatalError> {
    reports.publish(
        &CommandOutcome::from_run(verdict),
        args.program.format,
        output,
        settings,
    )?;
    if args.log_stderr {
        for node in &verdict.nodes {
            for line in &node.stderr_tail {
                output.info(&format!("{} | {line}", node.id));
            }
        }
    }
    Ok(())
}

fn run_location(args: &ProgramArgs, number: u32, count: u32) -> RunLocation {
    match &args.out {
        Some(out) if count > 1 => RunLocation::Exact(out.join((number + 1).to_string())),
        Some(out) => RunLocation::Exact(out.clone()),
        None => RunLocation::UnderRoot(PathBuf::from(DEFAULT_STORE_DIR)),
    }
}

fn progress_label(request: &RunRequest, number: u32, count: u32) -> String {
    let workload = &request.options.workload;
    match count {
        1 => workload.clone(),
        _ => format!("{workload} {}/{count}", number + 1),
    }
}

fn log_message(args: &TestArgs, progress: &Progress, event: &Event) {
    let Event::Message(message) = event else {
        return;
    };
    let MessageEvent {
        id,
        src,
        dest,
        body,
        ..
    } = message;
    match message.kind {
        MessageEventKind::Send if args.log_net_send => {
            progress.println(&format!("send {id} {src} > {dest} {}", body.get()));
        }
        MessageEventKind::Deliver if args.log_net_recv => {
            progress.println(&format!("recv {id} {src} > {dest} {}", body.get()));
        }
        _ => {}
    }
}
