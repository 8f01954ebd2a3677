//! A recorded run, opened for a replay.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use engine::plan::Plan;
use results::document::{EnvironmentDocument, FileRole, TimeMode};
use results::run_dir::{NODES_DIR, PLAN_FILE, RunDirError, read_text};
use results::{RunDir, VerdictDocument};
use workloads::{LaunchError, Launcher};

use super::auth_tag::TaggedJson;
pub use super::plan_file::OpenRunError;
use super::plan_file::{self, StoredPlan};
use crate::program::environment::RecordedVariables;
use crate::program::sandbox_policy::SandboxFactory;
use crate::program::{Program, Settings, split_entry};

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
    /// The plan as it is stored.
    pub(crate) plan_json: TaggedJson,
    /// The environment as it is stored.
    pub(super) environment_json: TaggedJson,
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

        let verdict = if directory.has_verdict() {
            Some(directory.read_verdict()?)
        } else {
            None
        };
        let definition = match directory.definition_file() {
            Some(file) => Some(read_text(&file)?),
            None => None,
        };

        let StoredPlan { plan, json } =
            plan_file::load(&directory.path().join(PLAN_FILE), definition)?;
        let (environment, environment_text) = directory.read_environment_with_text()?;
        Ok(Self {
            directory,
            plan,
            verdict,
            environment,
            plan_json: json,
            environment_json: TaggedJson::parse(&environment_text),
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
    pub(crate) fn project_dir(&self) -> PathBuf {
        let original = Path::new(&self.environment.directory);
        let cwd = std::env::current_dir().unwrap_or_default();
        let has_moved = self.directory.path().is_relative()
            && self.directory.parent_dir() != self.environment.parent_dir;

        let paths_in_cwd = self.count_existing_paths(&cwd);
        let paths_in_original = self.count_existing_paths(original);
        if paths_in_cwd > paths_in_original || (paths_in_cwd == paths_in_original && has_moved) {
            cwd
        } else {
            original.to_owned()
        }
    }

    /// Returns the directory that has the plan's programs, if it is not the current one.
    pub(crate) fn other_project_dir(&self) -> Option<PathBuf> {
        let dir = self.project_dir();
        let mut paths = self
            .plan
            .bin
            .iter()
            .map(Path::new)
            .chain(self.plan.dir.as_deref());
        let is_used = paths.any(|path| path.is_relative() && dir.join(path).exists());
        (is_used && dir != std::env::current_dir().ok()?).then_some(dir)
    }

    /// Counts the paths of the plan that exist if they are resolved in `dir`.
    fn count_existing_paths(&self, dir: &Path) -> usize {
        let exists = |path: &Path| {
            let path = dir.join(path);
            let (file, _) = split_entry(&path);
            file.exists()
        };

        let mut count = self
            .plan
            .bin
            .iter()
            .filter(|word| exists(word.as_ref()))
            .count();
        if self.plan.dir.as_deref().is_some_and(exists) {
            count += 1;
        }
        count
    }

    /// Returns the recorded program and its arguments, with absolute paths.
    #[must_use]
    pub fn program(&self, settings: &Settings) -> Program {
        let mut program = plan_file::program(&self.plan);
        let dir = self.project_dir();

        // For a bare program name, use the path that it resolved to in the run, because `PATH` may
        // have changed since.
        if program.is_bare_name()
            && let Some(executable) = self.recorded_executable(&dir)
            && executable.ends_with(&program.bin)
            && executable.is_file()
        {
            program.bin = executable;
        }
        program.to_absolute(&dir, settings)
    }

    /// Returns the path of the executable that ran, given the current location of the project.
    fn recorded_executable(&self, project_dir: &Path) -> Option<PathBuf> {
        let files = &self.environment.program;
        let executable = files.iter().find(|file| file.role == FileRole::Program)?;
        let path = Path::new(&executable.path);
        let relative = path
            .strip_prefix(&self.environment.directory)
            .unwrap_or(path);
        Some(project_dir.join(relative))
    }

    /// Returns the environment variables for a replay. Those of another user apply only if programs
    /// here can read the runtimes that they selected.
    pub(crate) fn variables(&self, settings: &Settings) -> Option<RecordedVariables> {
        let is_own = self.is_recorded_by_current_user(settings);
        if !is_own && !self.are_runtimes_readable(settings) {
            return None;
        }

        let project_dir = self.project_dir();
        let mut values = BTreeMap::new();
        for (name, value) in &self.environment.variables {
            let paths: Vec<String> = value
                .split(':')
                .map(|path| self.rebase(path, &project_dir))
                .collect();
            values.insert(name.clone(), paths.join(":"));
        }

        Some(RecordedVariables {
            values,
            is_own,
            project_dir,
        })
    }

    /// Returns whether programs here can read the run's installed libraries and interpreters.
    fn are_runtimes_readable(&self, settings: &Settings) -> bool {
        let nodes_dir = self.directory.path().join(NODES_DIR);
        let sandbox = SandboxFactory::new(&self.program(settings), &nodes_dir, settings);
        let environment = &self.environment;
        let interpreters = environment
            .program
            .iter()
            .filter(|file| file.role == FileRole::Interpreter)
            .map(|file| &file.path);

        for name in environment.libraries.keys().chain(interpreters) {
            let path = Path::new(name);
            let is_installed = path.is_absolute()
                && !path.starts_with(&environment.directory)
                && !path.starts_with("/etc");
            if is_installed
                && !path
                    .canonicalize()
                    .is_ok_and(|file| sandbox.can_read(&file))
            {
                return false;
            }
        }
        true
    }

    /// Returns the counterpart in `project_dir` of a path in the original project, or else `path`.
    fn rebase(&self, path: &str, project_dir: &Path) -> String {
        let original_dir = &self.environment.directory;
        if *project_dir != *original_dir
            && let Ok(relative) = Path::new(path).strip_prefix(original_dir)
        {
            let new_path = project_dir.join(relative);
            if new_path.exists() {
                return new_path.components().as_path().display().to_string();
            }
        }
        path.to_owned()
    }

    /// Returns true if the run's MACs show that the current user recorded it with exactly this
    /// plan, workload, scenario and environment.
    #[must_use]
    pub fn is_recorded_by_current_user(&self, settings: &Settings) -> bool {
        self.environment_json
            .is_own_environment(&self.plan_json, settings)
    }

    /// Returns the launcher for commands that only read the run. A foreign run starts nothing.
    pub(crate) fn launcher<'a>(&self, settings: &'a Settings) -> &'a dyn Launcher {
        if self.is_recorded_by_current_user(settings) {
            return settings;
        }
        &LaunchError::ForeignRun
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
