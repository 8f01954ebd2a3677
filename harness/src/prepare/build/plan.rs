//! The plan of a build: a list of steps, each of which says whose failure it can prove.

use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use results::quote::strip_ansi;
use results::run_dir::open_regular_file;
use sandbox::lookup;

use super::blame::{Blame, Finding, find_cause};
use super::{BuildCommand, Builder, CommandError, CommandFailure, Dependencies};
use crate::program::{Program, Settings};

/// One command of a build.
#[derive(Debug, Clone)]
pub(crate) struct Step {
    /// The command, with the grants of its sandbox.
    pub(crate) program: Program,
    /// The name of its logs, which several steps may share.
    pub(crate) log_name: String,
    /// The packages that it would download if it had a network.
    pub(crate) dependencies: Option<Dependencies>,
    pub(crate) blame: Blame,
    /// The installed programs that do its work. A failure names their versions.
    pub(crate) tools: Vec<&'static str>,
    /// The advice after a failure that is not the submission's.
    pub(crate) remedy: String,
    /// Whether the build goes on after a failure, because the program may not need this step.
    pub(crate) is_optional: bool,
    /// Whether it reads no installed files but those of its tools, so that none need a record.
    pub(crate) is_self_contained: bool,
    /// The step is left out if an earlier one has created any of these.
    pub(crate) skip_if_exists: Vec<PathBuf>,
    /// The seed with which it runs in virtual time, or `None` for real time.
    pub(crate) seed: Option<u64>,
}

impl Step {
    /// Creates a required step in real time, without dependencies.
    pub(crate) fn new(program: Program, blame: Blame) -> Self {
        Self {
            program,
            log_name: "build".to_owned(),
            dependencies: None,
            blame,
            tools: Vec::new(),
            remedy: String::new(),
            is_optional: false,
            is_self_contained: false,
            skip_if_exists: Vec::new(),
            seed: None,
        }
    }
}

/// The steps of a build, with what they have in common.
pub(crate) struct Plan<'a> {
    pub(crate) steps: Vec<Step>,
    pub(crate) settings: &'a Settings,
    pub(crate) logs_dir: &'a Path,
    /// The limit for each step.
    pub(crate) cpu_limit: Duration,
}

/// The result of a plan whose required steps have succeeded.
#[derive(Default)]
pub(crate) struct Built {
    /// The first optional step that has failed.
    pub(crate) omission: Option<FailedStep>,
    /// A description of each source of nondeterminism that a step in virtual time has used.
    pub(crate) nondeterminism: Vec<String>,
}

/// A step that did not succeed.
pub(crate) struct FailedStep {
    /// Its position in the plan.
    pub(crate) index: usize,
    pub(crate) error: CommandError,
    /// All that it has printed, with the paths in the project made relative.
    pub(crate) output: String,
    pub(crate) finding: Finding,
}

impl Builder {
    /// Runs the steps in order.
    ///
    /// # Errors
    ///
    /// Fails with the first step that has failed, even if that was optional. The later steps have
    /// then only tried to do without it.
    pub(crate) async fn run_plan(&self, plan: &Plan<'_>) -> Result<Built, Box<FailedStep>> {
        let mut built = Built::default();
        for (index, step) in plan.steps.iter().enumerate() {
            if step.skip_if_exists.iter().any(lookup::exists) {
                continue;
            }

            let command = BuildCommand {
                settings: plan.settings,
                program: step.program.clone(),
                name: &step.log_name,
                logs_dir: plan.logs_dir,
                cpu_limit: plan.cpu_limit,
            };
            let logs = ["stderr", "stdout"].map(|stream| LogStart::of(command.log_path(stream)));
            let Err(error) = self.run_step(step, command, &mut built).await else {
                continue;
            };

            let output = self.read_output(&logs, &error);
            let failed = FailedStep {
                index,
                finding: find_cause(step, &error, &output, &self.root, plan.settings),
                error,
                output,
            };
            // After a limit or a failure of the machine, the state of the copy is unknown.
            if !matches!(failed.error.failure, CommandFailure::Failed(_)) {
                return Err(Box::new(failed));
            }
            let first = built.omission.take().unwrap_or(failed);
            if !step.is_optional {
                return Err(Box::new(first));
            }
            built.omission = Some(first);
        }
        Ok(built)
    }

    async fn run_step(
        &self,
        step: &Step,
        command: BuildCommand<'_>,
        built: &mut Built,
    ) -> Result<(), CommandError> {
        match step.seed {
            Some(seed) => {
                let sources = self.run_in_virtual_time(&command, seed).await?;
                built.nondeterminism.extend(sources);
                Ok(())
            }
            None => self.run(command, Some(step)).await,
        }
    }

    fn read_output(&self, logs: &[LogStart], error: &CommandError) -> String {
        let bytes = Vec::from_iter(logs.iter().flat_map(LogStart::read_rest));
        // Earlier steps may have filled the logs.
        let text = if bytes.is_empty() {
            error.output.join("\n")
        } else {
            String::from_utf8_lossy(&bytes).into_owned()
        };
        strip_ansi(&text).replace(&format!("{}/", self.root.display()), "")
    }
}

/// The place in a log at which the output of a step starts.
struct LogStart {
    path: PathBuf,
    offset: u64,
}

impl LogStart {
    fn of(path: PathBuf) -> Self {
        let metadata = lookup::ok(&path, path.metadata());
        Self {
            offset: metadata.map_or(0, |metadata| metadata.len()),
            path,
        }
    }

    fn read_rest(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let result = open_regular_file(&self.path, u64::MAX).and_then(|mut file| {
            file.seek(SeekFrom::Start(self.offset))?;
            file.read_to_end(&mut bytes)
        });
        lookup::ok(&self.path, result);
        bytes
    }
}
