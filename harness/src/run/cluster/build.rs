//! Runs the `build` and `[[prepare]]` commands of one root directory.
//!
//! They run in the cache of built programs, so the items of a suite and the runs of a campaign
//! share the result, and a replay runs the same executables. `[[prepare]]` runs in virtual time if
//! the run does, so that its result is the same in every cache.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use results::quote::escape_and_truncate_end;
use results::run_dir::PROGRAMS_DIR;
use vtime::{Impact, Settings, World};
use workloads::event::{OutputTail, Symptom};
use workloads::random::Seed;

use super::programs::Programs;
use super::steps::{Step, find_steps};
use super::{NOMINAL_DURATION_S, Root, staging};
use crate::diagnose::StopReason;
use crate::driver::cancellation::Cancellation;
use crate::prepare::build::{
    Builder, CacheEntry, CommandError, CommandFailure, Dependencies, find_excuse, virtual_time,
};
use crate::prepare::{Upload, copy_tree, hash_uploads};
use crate::program::{Program, program_argv};
use crate::run::ClockMode;
use crate::run::environment::VIRTUAL_CLOCK;
use crate::sandbox_policy::{builds_offline, path_aliases};

/// The file that marks a cache entry as complete. It is recreated on each use, and contains
/// [`BuiltTree::level_reasons`].
const COMPLETE_FILE: &str = "complete";

/// The directory of the logs in a cache entry.
const LOGS_DIR: &str = "logs";
/// The CPU time after which a `[[prepare]]` command that makes no system call is preempted.
const COMPUTE_ALLOWANCE: Duration = Duration::from_secs(60);

/// The reason why a step did not succeed.
pub(super) enum BuildError {
    /// The step failed.
    Failed(Box<Symptom>),
    /// The run was stopped during the step.
    Stopped(StopReason),
}

/// The cache entry of a root directory.
pub(super) struct BuiltTree {
    pub(super) output: staging::BuildOutput,
    pub(super) logs_dir: PathBuf,
    /// A line for each source of nondeterminism in a `[[prepare]]` command.
    pub(super) level_reasons: String,
    /// The lock of a project's entry. The directories of several nodes may share an entry, so
    /// theirs are released at once.
    _lock: Option<CacheEntry>,
    /// The step that did not succeed, with its process.
    pub(super) error: Option<(usize, BuildError)>,
}

/// Runs the steps of `root`, unless their result is in the cache. Returns `None` if it has none.
pub(super) async fn build(
    programs: &Programs<'_>,
    root: Root,
    clock: ClockMode,
    stop: &mut Cancellation,
) -> io::Result<Option<BuiltTree>> {
    let source = programs.project().filter(|_| root == Root::Project);
    let mut steps = find_steps(programs, root);
    steps.retain(|step| {
        source
            .zip(step.program.dir.as_ref())
            .is_none_or(|(a, b)| a.join(b).is_dir())
    });
    if steps.is_empty() {
        return Ok(None);
    }
    let mut files = programs.files(root);
    // Go reads no input files except sources, so scenarios with different ones share its builds.
    let is_go = steps.iter().all(|step| step.is_go_build);
    files.retain(|path, _| !is_go || path.ends_with(".go") || path.ends_with("go.mod"));
    files.retain(|path, _| !staging::is_in_copy(programs.scenario, path));
    for (index, step) in steps
        .iter_mut()
        .enumerate()
        .filter(|(_, it)| it.is_prepare && clock.is_virtual())
    {
        // Nodes that run different commands must not generate the same keys.
        let label = format!("{:?}", (index, step.program.all_args(), &files));
        let label = programs
            .project()
            .iter()
            .fold(label, |text, dir| text.replace(&*dir.to_string_lossy(), ""));
        step.seed = Some(Seed(0).stream(&label).next_u64());
    }
    let entry = CacheEntry::lock(&cache_key(source, &steps, &files))?;
    let (dir, marker) = (entry.dir.clone(), entry.dir.join(COMPLETE_FILE));
    let (mut error, mut level_reasons) = (None, fs::read_to_string(&marker).unwrap_or_default());
    if fs::remove_file(&marker).is_err() {
        entry.clear()?;
        fs::create_dir_all(dir.join(LOGS_DIR))?;
        fs::create_dir_all(dir.join(PROGRAMS_DIR))?;
        source.map_or(Ok(()), |source| copy_tree(source, &dir.join(PROGRAMS_DIR)))?;
        staging::write_files(programs, root, &files, &dir.join(PROGRAMS_DIR))?;
        error = run_steps(programs, &steps, &dir, &mut level_reasons, stop)
            .await
            .err();
    }
    if error.is_none() {
        fs::write(marker, &level_reasons)?;
    }
    let (files, _lock) = (files.into_keys().collect(), source.map(|_| entry));
    Ok(Some(BuiltTree {
        output: staging::BuildOutput {
            dir: dir.join(PROGRAMS_DIR),
            files,
        },
        logs_dir: dir.join(LOGS_DIR),
        level_reasons,
        _lock,
        error,
    }))
}

/// Returns everything that the result of `steps` depends on.
fn cache_key(source: Option<&Path>, steps: &[Step], files: &BTreeMap<String, String>) -> String {
    let programs = Vec::from_iter(steps.iter().map(|step| &step.program));
    // An upgraded server or an edited script invalidates the entry.
    let words = programs
        .iter()
        .flat_map(|program| program_argv(program))
        .map(PathBuf::from);
    let version = |path: PathBuf| {
        let metadata = path.metadata().ok().filter(fs::Metadata::is_file)?;
        Some((metadata.len(), metadata.modified().ok()?))
    };
    let versions = Vec::from_iter(words.filter(|it| it.is_absolute()).map(version));
    let sources = source.map(|dir| hash_uploads(&[Upload::new(dir)]));
    let tracer = steps
        .iter()
        .any(|it| it.seed.is_some())
        .then(|| (VIRTUAL_CLOCK, vtime::probe()));
    format!("{:?}", (sources, programs, files, versions, tracer))
}

/// Runs `steps` in the cache entry `entry`, until one does not succeed.
async fn run_steps(
    programs: &Programs<'_>,
    steps: &[Step],
    entry: &Path,
    level_reasons: &mut String,
    stop: &mut Cancellation,
) -> Result<(), (usize, BuildError)> {
    let (root, logs) = (entry.join(PROGRAMS_DIR), entry.join(LOGS_DIR));
    let cpu_limit = stop.limits.cpu_limit(NOMINAL_DURATION_S);
    let builder = Builder::new(&root, entry, programs.project().is_some_and(builds_offline));
    for step in steps {
        let dir = step
            .program
            .dir
            .as_ref()
            .map_or(root.clone(), |dir| root.join(dir));
        let dependencies = if step.is_go_build {
            Dependencies::Go(dir.clone())
        } else {
            Dependencies::Declared
        };
        let program = Program {
            dir: Some(dir),
            folder: Some(root.clone()),
            ..step.program.clone()
        };
        let id = &programs.layout.ids[step.process];
        let name = match step.is_prepare {
            true => format!("{id}.prepare"),
            false => format!("{id}.build"),
        };
        let execution = async {
            let Some(seed) = step.seed else {
                return builder
                    .run(program, Some(&dependencies), &name, &logs, cpu_limit)
                    .await;
            };
            let mut world = World::new(
                Settings {
                    seed,
                    ..Settings::default()
                },
                1,
            )
            .map_err(io::Error::other)?;
            world.set_aliases(path_aliases(entry, [&program].into_iter()));
            world.set_compute_allowance(COMPUTE_ALLOWANCE);
            virtual_time::run_to_completion(&mut world, &program, &name, &logs, cpu_limit).await?;
            let reasons = world
                .diagnostics()
                .iter()
                .filter(|it| it.impact == Impact::Nondeterminism && it.node.is_some());
            level_reasons
                .extend(reasons.map(|it| format!("a [[prepare]] command {}\n", it.message)));
            Ok(())
        };
        let result = tokio::select! {
            result = execution => {
                result.map_err(|error| BuildError::new(step.text.clone(), step.is_prepare, error))
            }
            reason = stop.cancelled() => Err(BuildError::Stopped(reason)),
        };
        result.map_err(|error| (step.process, error))?;
    }
    Ok(())
}

impl BuildError {
    /// Classifies the failure of `command`, which either builds a program or prepares a directory.
    fn new(command: String, is_preparation: bool, error: CommandError) -> Self {
        let stopped = |text| Self::Stopped(StopReason::Limit(text));
        let excuse = find_excuse(&error, &error.output.join("\n"));
        match error.failure {
            CommandFailure::Host(cause) => Self::Stopped(cause),
            CommandFailure::Limit(limit) => stopped(limit.describe_for(&format!("`{command}`"))),
            CommandFailure::TimedOut(limit) => Self::Stopped(StopReason::WallLimit(format!(
                "`{command}` did not finish within {} s",
                limit.as_secs()
            ))),
            CommandFailure::Stalled(period) => Self::Stopped(StopReason::WallLimit(format!(
                "`{command}` was stopped because it made no progress for {} s",
                period.as_secs()
            ))),
            CommandFailure::Failed(_) if let Some(excuse) = excuse.filter(|_| !is_preparation) => {
                Self::Stopped(StopReason::HostOrProgram(escape_and_truncate_end(
                    &excuse, 400,
                )))
            }
            CommandFailure::Failed(failure) => Self::Failed(Box::new(Symptom::BuildFailed {
                is_preparation,
                command,
                failure,
                output: OutputTail::new(&error.output),
            })),
        }
    }
}
