//! Runs kept plans as a regression suite.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;

use checker::Verdict;
use results::Exit;
use results::document::TimeMode;
use results::quote::escape_and_truncate_end;
use results::render::{ReportCase, TestReport};
use results::run_dir::REPORT_FILE;

use super::ReplayArgs;
use super::revision::ScenarioState;
use crate::cli::output::{DETAIL_INDENT, Output};
use crate::cli::{FatalError, store};
use crate::program::sandbox_policy::{ScratchDir, Trust};
use crate::program::{Program, Settings};
use crate::rerun::replay::regression::RegressionTask;
use crate::run::plan_file::{self, OpenRunError, StoredPlan};
use crate::run::store::claim_run_dirs;
use crate::workers::{Batch, Executor, Task, TaskResult, WorkerError};

/// A plan that runs as a regression test.
struct RegressionTest {
    stored: StoredPlan,
    file: PathBuf,
    /// The built program with its settings. A submission is built only when its turn comes, because
    /// it occupies a user for as long as it exists.
    built: Option<(Program, Settings)>,
    /// A sentence about its scenario file.
    note: Option<String>,
    is_runnable: bool,
}

impl RegressionTest {
    fn load(file: PathBuf, args: &ReplayArgs, settings: &Settings) -> Result<Self, FatalError> {
        let mut stored = plan_file::load(&file, None)?;
        let mut built = None;
        let mut state = ScenarioState::Unchanged;
        if stored.plan.trust != Trust::Submission {
            let (_, settings) = built.insert(
                args.program
                    .resolve_plan(&stored, &file, &args.runs, settings)?,
            );
            let scenario_file = args.program.scenario_file(&stored.plan, "".as_ref());
            state = ScenarioState::read(&stored.plan, scenario_file.as_deref(), settings)?;
        }

        let is_runnable = !matches!(state, ScenarioState::Incompatible(_));
        let note = match state {
            ScenarioState::Unchanged => None,
            ScenarioState::Missing(sentence) => Some(sentence),
            ScenarioState::Incompatible(reason) => {
                Some(format!("{reason} Replace it with the plan of a new run."))
            }
            ScenarioState::Revised(revised) => {
                stored.plan = revised.plan;
                Some(format!("{}.", revised.change))
            }
        };
        Ok(Self {
            stored,
            file,
            built,
            note,
            is_runnable,
        })
    }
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
            tests.push(RegressionTest::load(file, args, settings)?);
        }
    }
    Ok(tests)
}

/// Runs every plan as a regression test. All of them are read and built first.
pub(super) fn run(
    args: &ReplayArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let tests = load_tests(args, settings)?;
    let plans = tests.iter().map(|test| &test.stored.plan);
    let workloads = Vec::from_iter(plans.clone().map(|plan| plan.options.workload.as_str()));
    let _lock = claim_run_dirs(args.out.as_deref(), &workloads, &|note| output.info(note))?;
    let mut executor = Executor::new(args.limits.to_run_limits(), args.jobs, *output, settings)?;

    let mut suite = RegressionSuite {
        args,
        output,
        tests: &tests,
        waiting: (0..tests.len()).collect(),
        finished: BTreeMap::new(),
        cases: Vec::new(),
    };
    // All workers have the same settings, and those of a graded program are its own.
    let are_own = plans.into_iter().all(|plan| plan.trust == Trust::Own);
    if are_own && executor.max_workers.min(tests.len()) > 1 {
        executor.run_batch(ScratchDir::create(settings)?.path(), &mut suite)?;
        executor.check_signal()?;
    } else {
        suite.run_in_process(&mut executor, settings)?;
    }

    let report = TestReport::from_replays(suite.cases, "plan");
    output.print(&format!("\n{}\n", report.summary))?;
    args.reports.write(&report, output)?;
    Ok(Exit::from_verdict(report.verdict))
}

/// The tests, whose results are printed in their own order.
struct RegressionSuite<'a> {
    args: &'a ReplayArgs,
    output: &'a Output,
    tests: &'a [RegressionTest],
    waiting: VecDeque<usize>,
    /// The cases that wait for an earlier one, each with its lines of details.
    finished: BTreeMap<usize, (ReportCase, Vec<String>)>,
    /// The cases that have been printed.
    cases: Vec<ReportCase>,
}

impl RegressionSuite<'_> {
    fn run_in_process(
        &mut self,
        executor: &mut Executor,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        while let Some(index) = self.next_runnable()? {
            let RegressionTest {
                stored,
                file,
                built,
                ..
            } = &self.tests[index];
            let (program, own_settings) = match built {
                Some(built) => built.clone(),
                None => self
                    .args
                    .program
                    .resolve_plan(stored, file, &self.args.runs, settings)?,
            };
            executor.settings = own_settings;
            let result = self
                .to_task(index, program)
                .execute("".as_ref(), executor)?;
            self.on_finish(index, Ok(result))?;
        }
        Ok(())
    }

    /// Returns the index of the next test to run, and reports those before it that cannot run.
    fn next_runnable(&mut self) -> Result<Option<usize>, FatalError> {
        while let Some(index) = self.waiting.pop_front() {
            let test = &self.tests[index];
            if test.is_runnable {
                return Ok(Some(index));
            }
            self.record_unknown(index, test.note.clone().unwrap_or_default())?;
        }
        Ok(None)
    }

    fn to_task(&self, index: usize, program: Program) -> RegressionTask {
        let mut out = self.args.out.clone();
        if self.tests.len() > 1
            && let Some(out) = &mut out
        {
            out.push((index + 1).to_string());
        }
        RegressionTask {
            plan: self.tests[index].stored.plan.clone(),
            program,
            clock: self.args.time,
            out,
            max_runs: self.args.max_runs,
        }
    }

    fn record_unknown(&mut self, index: usize, reason: String) -> Result<(), FatalError> {
        let name = self.tests[index].file.display().to_string();
        self.record(
            index,
            ReportCase::new(&name, Verdict::Unknown, &reason),
            vec![reason],
        )
    }

    fn record(
        &mut self,
        index: usize,
        case: ReportCase,
        details: Vec<String>,
    ) -> Result<(), FatalError> {
        self.finished.insert(index, (case, details));
        while let Some((case, details)) = self.finished.remove(&self.cases.len()) {
            let mut text = format!("{:7}  {}\n", case.verdict.label(), case.name);
            for detail in details {
                text += &format!("{DETAIL_INDENT}{detail}\n");
            }
            self.output.print(&text)?;
            self.cases.push(case);
        }
        Ok(())
    }
}

impl Batch for RegressionSuite<'_> {
    type Task = RegressionTask;
    type Tag = usize;

    fn next_task(&mut self, _: bool) -> Result<Option<(usize, RegressionTask)>, FatalError> {
        Ok(self.next_runnable()?.map(|index| {
            let built = self.tests[index].built.clone();
            let (program, _) = built.expect("only a submission is built later");
            (index, self.to_task(index, program))
        }))
    }

    fn on_finish(
        &mut self,
        index: usize,
        result: TaskResult<RegressionTask>,
    ) -> Result<(), FatalError> {
        let (run, nearby) = match result {
            Ok(result) => result,
            Err(WorkerError::Io(error)) => return Err(error.into()),
            Err(error) => return self.record_unknown(index, format!("It could not run: {error}")),
        };

        let test = &self.tests[index];
        let mut details = Vec::from_iter(test.note.clone());
        details.extend(nearby.describe());
        if run.time_mode == TimeMode::Real {
            details.push("It ran once, in real time.".to_owned());
        }
        if run.verdict != Verdict::Valid {
            let width = self.output.width - DETAIL_INDENT.len();
            details.push(escape_and_truncate_end(&run.summary, width));
            details.push(format!("Report: {}/{REPORT_FILE}", run.run_dir));
        }
        let case = ReportCase::from_replay(&test.file.display().to_string(), &run);
        self.record(index, case, details)
    }
}
