//! A recorded run, opened for a replay.

use std::path::{Path, PathBuf};

use results::document::{EnvironmentDocument, FileRole, TimeMode};
use results::run_dir::{PLAN_FILE, RunDirError, SCENARIO_FILE};
use results::{Exit, RunDir, VerdictDocument};
use workloads::syntax::FileErrors;

use crate::plan::{Plan, PlanError};
use crate::supervisor::Program;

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

/// An error from opening a recorded run.
#[derive(Debug, thiserror::Error)]
pub enum OpenRunError {
    /// There is no run at this path.
    #[error("{}: no such run. Use `splitbrain list runs` to see the recorded runs", path.display())]
    NotFound {
        /// The requested path.
        path: PathBuf,
    },
    /// The run directory cannot be read.
    #[error(transparent)]
    Directory(#[from] RunDirError),
    /// The workload file is invalid, for example because it was edited.
    #[error("invalid workload file:\n\n{0}")]
    Workload(#[from] FileErrors),
    /// The plan is inconsistent, for example because it was edited.
    #[error("invalid plan {}: {source}", path.display())]
    InvalidPlan {
        /// The plan file.
        path: PathBuf,
        /// The validation error.
        source: PlanError,
    },
    /// The plan file cannot be parsed.
    #[error("cannot parse the plan {}: {source}", path.display())]
    MalformedPlan {
        /// The plan file.
        path: PathBuf,
        /// The parse error.
        source: serde_json::Error,
    },
}

impl OpenRunError {
    /// Returns the exit code for this error.
    #[must_use]
    pub fn exit_code(&self) -> Exit {
        match self {
            Self::NotFound { .. } => Exit::NoInput,
            Self::Directory(error) => error.exit_code(),
            Self::MalformedPlan { .. } | Self::InvalidPlan { .. } | Self::Workload(_) => {
                Exit::BadData
            }
        }
    }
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
        let scenario = std::fs::read_to_string(directory.path().join(SCENARIO_FILE)).ok();
        Ok(Self {
            plan: load_plan(&directory, scenario.as_deref())?,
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

    /// Returns the recorded program and its arguments.
    ///
    /// Relative paths are resolved against the run's original working directory if the program
    /// still exists there, and against the current directory otherwise.
    #[must_use]
    pub fn program(&self) -> Program {
        let mut words = self.plan.bin.iter().cloned();
        let mut program = Program {
            bin: words.next().unwrap_or_default().into(),
            args: words.collect(),
            cluster_dir: self.plan.dir.clone(),
            ..Default::default()
        };
        // For a bare program name, use the path that it resolved to in the run, because `PATH` may
        // have changed since.
        let mut files = self.environment.program.iter();
        if let Some(found) = files.find(|file| file.role == FileRole::Program)
            && program.is_bare_name()
            && Path::new(&found.path).is_file()
        {
            program.bin = found.path.clone().into();
        }
        let is_present = |program: &Program| {
            (!program.has_bin() || crate::supervisor::split_entry(&program.bin).0.exists())
                && program.cluster_dir.iter().all(|dir| dir.exists())
        };
        let anchored = program.to_absolute(Path::new(&self.environment.directory));
        if is_present(&anchored) {
            anchored
        } else {
            program
        }
    }

    /// Returns true if the run's MAC shows that the current user recorded it with this program and
    /// these environment variables.
    #[must_use]
    pub fn is_recorded_by_current_user(&self) -> bool {
        let scenario = self.plan.options.workload_text.as_deref();
        let scenario = scenario.filter(|text| workloads::loader::is_scenario_file(text));
        let EnvironmentDocument {
            auth_tag,
            variables,
            ..
        } = &self.environment;
        auth_tag.is_some()
            && *auth_tag == super::auth_tag::program_mac(&self.program(), variables, scenario)
    }

    /// Returns true if the run used real time, and is therefore not exactly reproducible.
    #[must_use]
    pub fn is_real_time(&self) -> bool {
        match &self.verdict {
            Some(verdict) => verdict.time_mode == TimeMode::Real,
            None => self.environment.time == "real",
        }
    }

    /// Creates an empty directory next to this run's, named after the time `now` and the seed. If
    /// that fails, the run that writes to the returned path reports the error.
    #[must_use]
    pub fn create_sibling_dir(&self, now: &jiff::Zoned) -> PathBuf {
        let parent = self.directory.path().parent().unwrap_or(Path::new("."));
        let name = format!(
            "{}-{}",
            now.strftime("%Y%m%dT%H%M%S"),
            results::seed::display(&self.plan.seed)
        );
        let names = std::iter::once(name.clone()).chain((2..).map(|n| format!("{name}-{n}")));
        // Creating the directory reserves it against a concurrent replay.
        let is_taken = |path: &Path| {
            std::fs::create_dir(path)
                .is_err_and(|error| error.kind() == std::io::ErrorKind::AlreadyExists)
        };
        let mut free = names.map(|n| parent.join(n)).filter(|path| !is_taken(path));
        free.next().unwrap_or_else(|| parent.join(name))
    }
}

/// Reads the plan of a run with its workload or scenario, and validates it, because the files may
/// have been edited.
fn load_plan(directory: &RunDir, scenario: Option<&str>) -> Result<Plan, OpenRunError> {
    let path = || directory.path().join(PLAN_FILE);
    let plan = serde_json::from_str::<Plan>(&directory.read_plan()?);
    let mut plan = plan.map_err(|source| OpenRunError::MalformedPlan {
        path: path(),
        source,
    })?;
    plan.options.workload_text = scenario.map(str::to_owned).or(directory.read_workload()?);
    if let Some(text) = &plan.options.workload_text {
        workloads::load_scenario(&plan.options.workload, text)?;
    }
    match plan.validate() {
        Ok(()) => Ok(plan),
        Err(source) => Err(OpenRunError::InvalidPlan {
            path: path(),
            source,
        }),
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
