//! Runs the `build` and `[[prepare]]` commands of one root directory.
//!
//! They run in the cache of built programs, so the items of a suite and the runs of a campaign
//! share the result, and a replay runs the same executables. `[[prepare]]` runs in virtual time if
//! the run does, so that its result is the same in every cache.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use results::document::StopReason;
use results::quote::escape_and_truncate_middle;
use results::run_dir::{PROGRAMS_DIR, remove_tree};
use workloads::event::{OutputTail, Symptom};

use super::inputs::cache_key;
use super::programs::Programs;
use super::steps::{Step, StepKind, assign_seeds, find_steps, plan_step};
use super::{NOMINAL_DURATION_S, Root, staging};
use crate::os::terminal;
use crate::prepare::build::{self, Builder, CacheEntry, CommandFailure, Finding, Plan};
use crate::prepare::copy_project;
use crate::program::diagnose::find_known_error;
use crate::program::sandbox_policy::builds_offline;
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::Cancellation;

/// The directory of the logs in a cache entry.
const LOGS_DIR: &str = "logs";
/// Maximum length of the reason why the machine may have made a build fail.
const MAX_EXCUSE_CHARS: usize = 600;

/// A step that did not succeed.
pub(super) struct FailedStep {
    pub(super) process: usize,
    pub(super) error: BuildError,
}

/// The reason why a step did not succeed.
pub(super) enum BuildError {
    /// The step failed.
    Failed(Box<Symptom>),
    /// The run was stopped during the step.
    Stopped(StopReason),
}

/// The cache entry of a root directory. That of a project can be read while this value exists.
pub(super) struct BuiltTree {
    pub(super) output: staging::BuildOutput,
    pub(super) logs_dir: PathBuf,
    /// A line for each source of nondeterminism in a `[[prepare]]` command.
    pub(super) determinism_reasons: String,
    /// The lock of a project's entry that is incomplete, and that the next build would clear. The
    /// directories of several nodes may share an entry, so theirs are released at once.
    _lock: Option<CacheEntry>,
    pub(super) failed_step: Option<FailedStep>,
    /// Whether the entry is in the cache for later runs.
    pub(super) is_complete: bool,
}

/// Runs the steps of `root`, unless their result is in the cache. Returns `None` if it has none.
///
/// The roots of a run share `project_hash`.
pub(super) async fn build(
    programs: &Programs<'_>,
    root: Root,
    clock: ClockMode,
    project_hash: &OnceCell<String>,
    stop: &mut Cancellation,
) -> io::Result<Option<BuiltTree>> {
    let mut steps = find_steps(programs, root);
    if steps.is_empty() {
        return Ok(None);
    }
    let source = programs.source_of(root);
    let files = input_files(programs, root, &steps);
    if clock.is_virtual() {
        assign_seeds(&mut steps, &files, programs.project());
    }

    let key = cache_key(programs, root, &steps, &files, project_hash);
    let entry = CacheEntry::lock(&key, programs.settings)?;
    let dir = entry.dir.join(PROGRAMS_DIR);
    let logs_dir = entry.dir.join(LOGS_DIR);
    let mut determinism_reasons = String::new();
    let mut failed_step = None;
    let mut is_complete = true;
    if let Some(cached_reasons) = entry.load_or_clear()? {
        determinism_reasons = cached_reasons;
    } else {
        // Each edit would otherwise leave another copy of the project.
        if programs.checkout.is_some() {
            let commands = Vec::from_iter(steps.iter().map(|step| &step.program));
            entry.replace_predecessor(&(source, commands, &files, programs.has_layers));
        }
        fs::create_dir_all(&logs_dir)?;
        fs::create_dir_all(&dir)?;
        let copy_result = match (&programs.checkout, source) {
            (Some(checkout), _) => checkout.copy_to(&dir),
            (None, Some(source)) => copy_project(source, &dir, |_| false).map(drop),
            (None, None) => Ok(()),
        };
        if let Err(error) = copy_result {
            // An unreadable project gets a new entry each time.
            let _ = remove_tree(&entry.dir);
            return Err(error);
        }
        staging::write_files(programs, root, &files, &dir)?;

        let result = run_steps(programs, &steps, &entry.dir, &mut determinism_reasons, stop).await;
        failed_step = result.err();

        // After an edit in the meantime, the entry may not have the files that its key stands for.
        is_complete = failed_step.is_none()
            && cache_key(programs, root, &steps, &files, &OnceCell::new()) == key;
        if let Some(checkout) = &programs.checkout
            && programs.has_layers
        {
            checkout.keep_build_output(&dir)?;
        }
        if is_complete {
            entry.save(&determinism_reasons)?;
        }
    }

    Ok(Some(BuiltTree {
        output: staging::BuildOutput {
            dir,
            files: files.into_keys().collect(),
        },
        logs_dir,
        determinism_reasons,
        _lock: (source.is_some() && !is_complete).then_some(entry),
        failed_step,
        is_complete,
    }))
}

/// Returns the files of the scenario that `steps` may read, by path.
fn input_files(programs: &Programs<'_>, root: Root, steps: &[Step]) -> BTreeMap<String, String> {
    let mut files = programs.files(root);
    // Go reads no input files except sources, so scenarios with different ones share its builds.
    if steps
        .iter()
        .all(|step| matches!(step.kind, StepKind::GoSetup | StepKind::GoBuild))
    {
        files.retain(|path, _| path.ends_with(".go") || path.ends_with("go.mod"));
    }
    files.retain(|path, _| !staging::is_in_copy(programs.scenario, path));
    files
}

/// Runs `steps` in the cache entry `entry`, until one does not succeed.
async fn run_steps(
    programs: &Programs<'_>,
    steps: &[Step],
    entry: &Path,
    determinism_reasons: &mut String,
    stop: &mut Cancellation,
) -> Result<(), FailedStep> {
    let root = entry.join(PROGRAMS_DIR);
    let logs_dir = entry.join(LOGS_DIR);
    let builder = Builder::new(
        &root,
        entry,
        programs
            .project()
            .is_some_and(|dir| builds_offline(dir, programs.settings)),
    );

    let builds_tests = steps
        .iter()
        .any(|step| matches!(step.kind, StepKind::Tests(_)));
    if programs.settings.announces_builds && builds_tests {
        terminal::eprintln("Building the tests. With an empty cache, this can take minutes.");
    }

    let plan = Plan {
        steps: Vec::from_iter(steps.iter().map(|step| plan_step(programs, step, &root))),
        settings: programs.settings,
        logs_dir: &logs_dir,
        cpu_limit: stop.limits.cpu_limit(NOMINAL_DURATION_S),
    };
    let result = tokio::select! {
        result = builder.run_plan(&plan) => result,
        reason = stop.cancelled() => {
            let error = BuildError::Stopped(reason);
            return Err(FailedStep { process: 0, error });
        }
    };

    let built = result.map_err(|failed| FailedStep {
        process: steps[failed.index].process,
        error: BuildError::new(&steps[failed.index], *failed),
    })?;
    for reason in built.nondeterminism {
        *determinism_reasons += &format!("a [[prepare]] command {reason}\n");
    }
    Ok(())
}

impl BuildError {
    /// Classifies the failure of `step`.
    fn new(step: &Step, failed: build::FailedStep) -> Self {
        let error = failed.error;
        let command = step.text.clone();
        let is_preparation = step.kind == StepKind::Prepare;

        let reason = match error.failure {
            CommandFailure::Host(reason) => reason,
            CommandFailure::Limit(limit) => {
                StopReason::Limit(limit.describe_for(&format!("`{command}`")))
            }
            CommandFailure::TimedOut(limit) => StopReason::WallLimit(format!(
                "`{command}` did not finish within {} s",
                limit.as_secs()
            )),
            CommandFailure::Stalled(period) => StopReason::WallLimit(format!(
                "`{command}` was stopped because it made no progress for {} s",
                period.as_secs()
            )),
            CommandFailure::Failed(_)
                if !is_preparation && let Finding::Undecided(reason) = &failed.finding =>
            {
                let reason = escape_and_truncate_middle(reason.trim_end(), MAX_EXCUSE_CHARS);
                StopReason::HostOrProgram(reason)
            }
            CommandFailure::Failed(failure) => {
                let tools = match failed.finding {
                    Finding::Fault { tools, .. } => tools,
                    Finding::Undecided(_) => String::new(),
                };
                return Self::Failed(Box::new(Symptom::BuildFailed {
                    is_preparation,
                    lacks_dir: step.kind == StepKind::Build && step.program.dir.is_none(),
                    command,
                    tools,
                    failure,
                    output: OutputTail::of_build(&error.output, find_known_error(&error.output)),
                }));
            }
        };
        Self::Stopped(reason)
    }
}
