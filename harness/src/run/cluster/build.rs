//! Builds the programs of a cluster before they start.
//!
//! Builds run in the cache of built programs, so the items of a suite and the runs of a campaign
//! share them, and a replay runs the same executables.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use results::run_dir::PROGRAMS_DIR;
use workloads::event::{OutputTail, Symptom};
use workloads::scenario::{Process, Scenario};

use super::{NOMINAL_DURATION_S, staging, to_program};
use crate::driver::cancellation::Cancellation;
use crate::supervisor::prepare::{CacheEntry, Upload, hash_uploads};
use crate::supervisor::{
    CommandError, CommandFailure, GoCacheAccess, Program, StopReason, copy_tree, run_to_completion,
};

/// The file that marks a cache entry as complete. It is recreated on each use.
pub(super) const COMPLETE_FILE: &str = "complete";
/// The directory of the build logs in a cache entry.
const LOGS_DIR: &str = "logs";
/// The flags of `go run` whose value may be a separate argument.
const GO_VALUE_FLAGS: [&str; 7] = [
    "-asmflags",
    "-gcflags",
    "-ldflags",
    "-mod",
    "-modfile",
    "-p",
    "-tags",
];

/// The reason why a build did not succeed.
pub(super) enum BuildError {
    /// The build failed.
    Failed(Box<Symptom>),
    /// The run was stopped during the build.
    Stopped(StopReason),
}

/// A copy of the programs in which the build steps have run.
pub(super) struct BuiltTree {
    entry: CacheEntry,
    /// The builds that did not succeed, each with the index of its process.
    pub(super) errors: Vec<(usize, BuildError)>,
}

/// The commands that build one process.
#[derive(Debug, PartialEq, Eq)]
struct Job<'a> {
    /// The directory, relative to the programs.
    dir: &'a Path,
    steps: Vec<Vec<String>>,
    env: Vec<(String, String)>,
}

impl BuiltTree {
    pub(super) fn programs_dir(&self) -> PathBuf {
        self.entry.dir.join(PROGRAMS_DIR)
    }

    /// Copies the output of the builds to the logs of a run.
    pub(super) fn copy_logs(&self, nodes_dir: &Path) -> io::Result<()> {
        copy_tree(&self.entry.dir.join(LOGS_DIR), nodes_dir)
    }
}

/// Builds `processes`, given with their indices, from the sources in `dir`. Returns `None` if none
/// of them needs a build.
pub(super) async fn build_all<'a>(
    scenario: &Scenario,
    processes: impl Iterator<Item = (usize, &'a Process)>,
    dir: &Path,
    stop: &mut Cancellation,
) -> io::Result<Option<BuiltTree>> {
    let mut jobs: Vec<(usize, Job<'_>)> = Vec::new();
    for (node, process) in processes {
        let job = Job::new(process);
        if !job.steps.is_empty()
            && dir.join(job.dir).is_dir()
            && jobs.iter().all(|(_, it)| *it != job)
        {
            jobs.push((node, job));
        }
    }
    if jobs.is_empty() {
        return Ok(None);
    }
    // Go reads no input files except sources, so scenarios with different ones share its builds.
    let is_go = jobs.iter().all(|(_, job)| job.is_go());
    let mut inputs = scenario.files.clone();
    inputs.retain(|file| !is_go || file.path.ends_with(".go") || file.path.ends_with("go.mod"));
    let key: Vec<&Job<'_>> = jobs.iter().map(|(_, job)| job).collect();
    let entry = CacheEntry::lock(&(hash_uploads(&[Upload::new(dir)]), key, &inputs))?;
    let mut built = BuiltTree {
        entry,
        errors: Vec::new(),
    };
    let (programs, logs) = (built.programs_dir(), built.entry.dir.join(LOGS_DIR));
    if fs::remove_file(built.entry.dir.join(COMPLETE_FILE)).is_err() {
        built.entry.clear()?;
        fs::create_dir_all(&logs)?;
        copy_tree(dir, &programs)?;
        inputs
            .iter()
            .try_for_each(|file| staging::write_input_file(file, &programs, scenario))?;
        let cpu_limit = stop.limits.cpu_limit(NOMINAL_DURATION_S);
        for (node, job) in &jobs {
            let result = tokio::select! {
                result = job.run(&scenario.processes[*node], &programs, &logs, cpu_limit) => result,
                reason = stop.cancelled() => Err(BuildError::Stopped(reason)),
            };
            built
                .errors
                .extend(result.err().map(|error| (*node, error)));
            if matches!(built.errors.last(), Some((_, BuildError::Stopped(_)))) {
                break;
            }
        }
    }
    if built.errors.is_empty() {
        fs::write(built.entry.dir.join(COMPLETE_FILE), "")?;
    }
    Ok(Some(built))
}

impl<'a> Job<'a> {
    fn new(process: &'a Process) -> Self {
        let mut steps = vec![process.build.clone()];
        if let Some((build, _)) = split_go_run(&process.command) {
            // A build that discards its output only serves to report compile errors.
            steps.retain(|step| {
                !is_go_command(step, "build") || step.iter().all(|arg| arg != "/dev/null")
            });
            steps.push(build);
        }
        steps.retain(|step| !step.is_empty());
        // Copies are made after the build.
        let dir = Path::new(&process.dir);
        let original = process
            .copy
            .as_ref()
            .and_then(|copy| dir.strip_prefix(copy).ok());
        let mut job = Self {
            dir: original.unwrap_or(dir),
            steps,
            env: process.environment(&[], &[]),
        };
        if job.is_go() {
            job.env
                .retain(|(name, _)| name.starts_with("GO") || name.starts_with("CGO"));
        }
        job
    }

    fn is_go(&self) -> bool {
        self.steps.iter().all(|step| is_go_command(step, "build"))
    }

    /// Runs the steps, each with the given CPU time limit.
    async fn run(
        &self,
        process: &Process,
        programs: &Path,
        logs: &Path,
        cpu_limit: Duration,
    ) -> Result<(), BuildError> {
        for step in &self.steps {
            let program = Program {
                env: self.env.clone(),
                dir: Some(programs.join(self.dir)),
                folder: Some(programs.to_owned()),
                go_cache: if is_go_command(step, "build") {
                    GoCacheAccess::Fills
                } else {
                    GoCacheAccess::Own
                },
                ..to_program(step)
            };
            let name = format!("{}.build", process.name);
            let result = run_to_completion(&program, &name, logs, cpu_limit).await;
            let command = if process.build.is_empty() {
                &process.command
            } else {
                &process.build
            };
            result.map_err(|error| BuildError::new(command.join(" "), false, error))?;
        }
        Ok(())
    }
}

impl BuildError {
    /// Classifies the failure of `command`, which either builds a program or prepares a directory.
    pub(super) fn new(command: String, is_preparation: bool, error: CommandError) -> Self {
        let stopped = |text| Self::Stopped(StopReason::Limit(text));
        match error.failure {
            CommandFailure::Host(cause) => Self::Stopped(cause),
            CommandFailure::Limit(limit) => stopped(limit.describe_for(&format!("`{command}`"))),
            CommandFailure::Stalled(period) => stopped(format!(
                "`{command}` was stopped because it made no progress for {} s",
                period.as_secs()
            )),
            CommandFailure::Failed(failure) => Self::Failed(Box::new(Symptom::BuildFailed {
                is_preparation,
                command,
                failure,
                output: OutputTail::new(&error.output),
            })),
        }
    }
}

/// Returns the command that starts a process after its build.
pub(super) fn run_command(process: &Process) -> Vec<String> {
    split_go_run(&process.command).map_or_else(|| process.command.clone(), |(_, run)| run)
}

/// Splits `go run` into a build command and the command that runs its result. Otherwise the
/// compiler would run under the tracer at every start.
fn split_go_run(command: &[String]) -> Option<(Vec<String>, Vec<String>)> {
    let words = command.get(2..).filter(|_| is_go_command(command, "run"))?;
    let mut end = 0;
    while words.get(end)?.starts_with('-') {
        end += 1 + usize::from(GO_VALUE_FLAGS.contains(&words[end].as_str()));
    }
    end += words[end..]
        .iter()
        .take_while(|word| word.ends_with(".go"))
        .count()
        .max(1);
    let (sources, args) = words.split_at(end);
    let bin = format!(
        "./.go-run-{}",
        &blake3::hash(sources.join(" ").as_bytes()).to_hex()[..8]
    );
    let build = [
        "go",
        "build",
        "-buildvcs=false",
        "-ldflags=-s -w",
        "-o",
        &bin,
    ]
    .map(str::to_owned);
    Some(([&build, sources].concat(), [&[bin], args].concat()))
}

/// Returns whether `command` starts with `go <subcommand>`.
fn is_go_command(command: &[String], subcommand: &str) -> bool {
    command.iter().take(2).eq(["go", subcommand])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn go_run_is_split_between_sources_and_arguments() {
        let split = |command: &str| {
            let words: Vec<String> = command.split(' ').map(str::to_owned).collect();
            split_go_run(&words).map(|(build, run)| (build[6..].join(" "), run[1..].join(" ")))
        };
        let parts = |sources: &str, args: &str| Some((sources.to_owned(), args.to_owned()));
        assert_eq!(split("go run ."), parts(".", ""));
        assert_eq!(
            split("go run -tags x -race ./cmd -v"),
            parts("-tags x -race ./cmd", "-v")
        );
        assert_eq!(split("go run a.go b.go 7"), parts("a.go b.go", "7"));
        assert_eq!(split("go run -tags"), None);
        assert_eq!(split("python3 main.py"), None);
    }
}
