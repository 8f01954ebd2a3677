//! A recorded run, opened for a replay.

use std::path::{Path, PathBuf};

use results::document::{EnvironmentDocument, FileRole, TimeMode};
use results::run_dir::{NODES_DIR, PLAN_FILE, RunDirError, read_text};
use results::{RunDir, VerdictDocument};
use workloads::{ModelLaunchError, ModelLauncher};

use super::auth_tag::environment_tag;
use super::plan_file;
pub use super::plan_file::OpenRunError;
use crate::custom_model;
use crate::plan::Plan;
use crate::program::environment::RecordedVariables;
use crate::program::{Program, split_entry};
use crate::sandbox_policy::SandboxFactory;

/// A run that was loaded from its run directory.
#[derive(Debug, Clone)]
pub struct RecordedRun {
    /// The run directory.
    pub directory: RunDir,
    /// The validated plan.
    pub plan: Plan,
    /// The verdict, or `None` if the run was killed before it finished.
    pub verdict: Option<VerdictDocument>,
    /// The contents of `environment.json`.
    pub environment: EnvironmentDocument,
}

impl RecordedRun {
    /// Opens a run, given its directory or a file in it, such as `verdict.json`.
    ///
    /// # Errors
    ///
    /// Fails if the run does not exist, is in another format, or has unreadable or invalid files.
    pub fn open(path: &Path) -> Result<Self, OpenRunError> {
        // Resolve symlinks now: `latest` may point to another run by the time of the comparison.
        let Ok(real) = path.canonicalize() else {
            let path = path.to_owned();
            return Err(OpenRunError::NotFound { path });
        };
        let directory = match real.parent() {
            Some(parent) if real.is_file() => RunDir::open(&relative_to_cwd(parent))?,
            _ => RunDir::open(&relative_to_cwd(&real))?,
        };
        let verdict = match directory.has_verdict() {
            true => Some(directory.read_verdict()?),
            false => None,
        };
        let definition = directory
            .definition_file()
            .as_deref()
            .map(read_text)
            .transpose()?;
        Ok(Self {
            plan: plan_file::load(&directory.path().join(PLAN_FILE), definition)?,
            verdict,
            environment: directory.read_environment()?,
            directory,
        })
    }

    /// Verifies the journal against the hash in the verdict. Always succeeds if there is no
    /// verdict.
    ///
    /// # Errors
    ///
    /// Fails if the journal was modified or truncated, or cannot be read.
    pub fn verify_journal(&self) -> Result<(), RunDirError> {
        match &self.verdict {
            Some(verdict) => self.directory.verify_journal(verdict),
            None => Ok(()),
        }
    }

    /// Returns the directory to which the plan's paths are relative: the original one, unless it
    /// lacks the program or the run has moved with its checkout. Then it is the current one.
    fn project_dir(&self) -> PathBuf {
        let (original, cwd) = (
            Path::new(&self.environment.directory),
            std::env::current_dir().unwrap_or_default(),
        );
        let paths = || {
            self.plan
                .bin
                .iter()
                .map(Path::new)
                .chain(self.plan.dir.as_deref())
        };
        let count = |dir: &Path| {
            paths()
                .filter(|it| split_entry(&dir.join(it)).0.exists())
                .count()
        };
        let has_moved = self.directory.path().is_relative()
            && self.directory.parent_dir() != self.environment.parent_dir;
        match (count(&cwd), has_moved) > (count(original), false) {
            true => cwd,
            false => original.to_owned(),
        }
    }

    /// Returns the recorded program and its arguments, with absolute paths.
    #[must_use]
    pub fn program(&self) -> Program {
        let (mut program, dir) = (plan_file::program(&self.plan), self.project_dir());
        // For a bare program name, use the path that it resolved to in the run, because `PATH` may
        // have changed since.
        let mut files = self.environment.program.iter();
        if let Some(found) = files.find(|file| file.role == FileRole::Program)
            && let found = Path::new(&found.path)
            && let found = dir.join(
                found
                    .strip_prefix(&self.environment.directory)
                    .unwrap_or(found),
            )
            && program.is_bare_name()
            && found.ends_with(&program.bin)
            && found.is_file()
        {
            program.bin = found;
        }
        program.to_absolute(&dir)
    }

    /// Returns the environment variables for a replay. Those of another user apply only if programs
    /// here can read the runtimes that they selected.
    pub(crate) fn variables(&self) -> Option<RecordedVariables> {
        let EnvironmentDocument {
            directory,
            variables,
            libraries,
            program,
            ..
        } = &self.environment;
        let is_own = self.is_recorded_by_current_user();
        if !is_own {
            let sandbox =
                SandboxFactory::new(&self.program(), &self.directory.path().join(NODES_DIR));
            let interpreters = program
                .iter()
                .filter(|it| it.role == FileRole::Interpreter)
                .map(|it| &it.path);
            let mut installed = libraries
                .keys()
                .chain(interpreters)
                .map(Path::new)
                .filter(|it| {
                    it.is_absolute() && !it.starts_with(directory) && !it.starts_with("/etc")
                });
            installed
                .all(|it| it.canonicalize().is_ok_and(|it| sandbox.can_read(&it)))
                .then_some(())?;
        }
        let project = self.project_dir();
        let rebase = |path: &str| match Path::new(path)
            .strip_prefix(directory)
            .map(|it| project.join(it))
        {
            Ok(moved) if project != *directory && moved.exists() => {
                moved.components().as_path().display().to_string()
            }
            _ => path.to_owned(),
        };
        let values = variables.iter().map(|(name, list)| {
            (
                name.clone(),
                Vec::from_iter(list.split(':').map(rebase)).join(":"),
            )
        });
        Some(RecordedVariables {
            values: values.collect(),
            is_own,
            project_dir: project,
        })
    }

    /// Returns true if the run's MACs show that the current user recorded it with exactly this
    /// plan, workload, scenario and environment.
    #[must_use]
    pub fn is_recorded_by_current_user(&self) -> bool {
        let expected = environment_tag(self.plan.auth_tag.as_deref(), &self.environment);
        plan_file::is_own(&self.plan) && expected.is_some() && self.environment.auth_tag == expected
    }

    /// Returns the launcher for commands that only read the run. A foreign run starts no model.
    pub(crate) fn model_launcher(&self) -> ModelLauncher {
        if self.is_recorded_by_current_user() {
            return custom_model::launch;
        }
        |path| Err(ModelLaunchError::ForeignRun(path.to_owned()))
    }

    /// Returns true if the run used real time, and is therefore not exactly reproducible.
    #[must_use]
    pub fn is_real_time(&self) -> bool {
        match &self.verdict {
            Some(verdict) => verdict.time_mode == TimeMode::Real,
            None => self.environment.time == "real",
        }
    }
}

/// Returns `path` relative to the current directory if it is inside that directory, and unchanged
/// otherwise.
fn relative_to_cwd(path: &Path) -> PathBuf {
    let cwd = std::env::current_dir().unwrap_or_default();
    match path.strip_prefix(&cwd) {
        Ok(relative) if !relative.as_os_str().is_empty() => relative.to_owned(),
        _ => path.to_owned(),
    }
}
