//! A recorded run, opened for a replay.

use std::path::{Path, PathBuf};

use results::document::{EnvironmentDocument, FileRole, TimeMode};
use results::run_dir::{PLAN, RunDirError, SCENARIO};
use results::{Exit, RunDir, VerdictDocument};
use workloads::toml_file::FileErrors;

use crate::plan::{Plan, PlanError};
use crate::supervisor::Program;

/// A recorded run.
#[derive(Debug, Clone)]
pub struct Recorded {
    /// Its directory.
    pub directory: RunDir,
    /// Its plan.
    pub plan: Plan,
    /// Its verdict; `None` if the run was killed before its end.
    pub verdict: Option<VerdictDocument>,
    /// Fingerprint of its environment; `None` if an earlier version recorded the run.
    pub environment: Option<EnvironmentDocument>,
}

/// Why a run cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum RecordedError {
    /// There is no run at this path.
    #[error("{}: no such run. Use `splitbrain list runs` to see the recorded runs", path.display())]
    Missing {
        /// The requested path.
        path: PathBuf,
    },
    /// Its files cannot be read.
    #[error(transparent)]
    Directory(#[from] RunDirError),
    /// The file of its workload is broken, for instance after it was edited.
    #[error("invalid workload file:\n\n{0}")]
    Workload(#[from] FileErrors),
    /// A run of a cluster is in real time and cannot be replayed.
    #[error(
        "cannot replay {}: cluster runs use real time and are not deterministic. To start a new \
         run, use `{again}`",
        path.display()
    )]
    Cluster {
        /// Its directory.
        path: PathBuf,
        /// The command that runs the same again.
        again: String,
    },
    /// Its plan contradicts itself, for instance after it was edited.
    #[error("invalid plan {}: {source}", path.display())]
    Impossible {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        source: PlanError,
    },
    /// Its plan does not have the format of this version.
    #[error(
        "cannot parse the plan {}: {source}. The file may have been edited or created by another \
         version of Splitbrain",
        path.display()
    )]
    Plan {
        /// The file.
        path: PathBuf,
        /// Error of the parser.
        source: serde_json::Error,
    },
}

impl RecordedError {
    /// The exit code for this error.
    #[must_use]
    pub fn exit(&self) -> Exit {
        match self {
            Self::Missing { .. } => Exit::NoInput,
            Self::Directory(error) => error.exit(),
            Self::Cluster { .. } => Exit::Usage,
            Self::Plan { .. } | Self::Impossible { .. } | Self::Workload(_) => Exit::BadData,
        }
    }
}

impl Recorded {
    /// Opens a run by its directory, or by a file in it (`verdict.json`).
    ///
    /// # Errors
    /// If there is no such run, or its plan cannot be read.
    pub fn open(path: &Path) -> Result<Self, RecordedError> {
        // A link like `latest` may point elsewhere by the time the run is compared.
        let Ok(real) = path.canonicalize() else {
            let path = path.to_owned();
            return Err(RecordedError::Missing { path });
        };
        let directory = match real.parent() {
            Some(parent) if real.is_file() => RunDir::open(&shown(parent))?,
            _ => RunDir::open(&shown(&real))?,
        };
        let verdict = match directory.has_verdict() {
            true => Some(directory.read_verdict()?),
            false => None,
        };
        if directory.path().join(SCENARIO).exists() {
            return Err(RecordedError::Cluster {
                path: directory.path().to_owned(),
                again: verdict.map_or("splitbrain cluster".to_owned(), |verdict| verdict.replay),
            });
        }
        let mut plan = plan_in(&directory)?;
        if let Some(text) = directory.read_workload()? {
            workloads::load_workload(&plan.options.workload, &text)?;
            plan.options.workload_text = Some(text.into());
        }
        Ok(Self {
            plan,
            verdict,
            environment: directory.read_environment()?,
            directory,
        })
    }

    /// Checks the journal against the hash in the verdict. Without a verdict any journal passes.
    ///
    /// # Errors
    /// If it was changed or truncated, or cannot be read.
    pub fn check_journal(&self) -> Result<(), RunDirError> {
        match &self.verdict {
            Some(verdict) => self.directory.check_journal(verdict),
            None => Ok(()),
        }
    }

    /// The program with its arguments. Relative paths are resolved in the directory where the run
    /// was started if the program is still there, or else in the current one.
    #[must_use]
    pub fn program(&self) -> Program {
        let mut words = self.plan.bin.iter().cloned();
        let mut program = Program {
            bin: words.next().unwrap_or_default().into(),
            args: words.collect(),
            ..Default::default()
        };
        // `PATH` may have changed since the run.
        let mut files = self.environment.iter().flat_map(|there| &there.program);
        if let Some(found) = files.find(|file| file.role == FileRole::Program)
            && program.is_bare_name()
            && Path::new(&found.path).is_file()
        {
            program.bin = found.path.clone().into();
        }
        let there = self.environment.as_ref().map(|e| Path::new(&e.directory));
        match there.map(|directory| program.anchored(directory)) {
            Some(anchored) if anchored.bin.is_file() => anchored,
            _ => program,
        }
    }

    /// Whether this user recorded it, with the program and the variables that it names.
    #[must_use]
    pub fn is_own(&self) -> bool {
        self.environment.as_ref().is_some_and(|there| {
            there.seal.is_some() && there.seal == super::seal(&self.program(), &there.variables)
        })
    }

    /// Whether the run was in real time, so that it does not repeat exactly.
    #[must_use]
    pub fn was_in_real_time(&self) -> bool {
        match (&self.verdict, &self.environment) {
            (Some(verdict), _) => verdict.time_mode == TimeMode::Real,
            (None, Some(environment)) => environment.time == "real",
            (None, None) => true,
        }
    }

    /// An unused directory beside this run, named by time and seed.
    #[must_use]
    pub fn place_beside(&self, now: &jiff::Zoned) -> PathBuf {
        let parent = self.directory.path().parent().unwrap_or(Path::new("."));
        let name = format!(
            "{}-{}",
            now.strftime("%Y%m%dT%H%M%S"),
            results::seed::display(&self.plan.seed)
        );
        let names = std::iter::once(name.clone()).chain((2..).map(|n| format!("{name}-{n}")));
        let mut free = names.map(|n| parent.join(n)).filter(|p| !p.exists());
        free.next().unwrap_or_else(|| parent.join(name))
    }
}

/// Reads the plan of a run and validates it, because the file may have been edited.
fn plan_in(directory: &RunDir) -> Result<Plan, RecordedError> {
    let path = || directory.path().join(PLAN);
    let plan = serde_json::from_str::<Plan>(&directory.read_plan()?);
    let plan = plan.map_err(|source| RecordedError::Plan {
        path: path(),
        source,
    })?;
    match plan.check() {
        Ok(()) => Ok(plan),
        Err(source) => Err(RecordedError::Impossible {
            path: path(),
            source,
        }),
    }
}

/// The path relative to the current directory, if it is below.
fn shown(path: &Path) -> PathBuf {
    let here = std::env::current_dir().unwrap_or_default();
    match path.strip_prefix(&here) {
        Ok(below) if !below.as_os_str().is_empty() => below.to_owned(),
        _ => path.to_owned(),
    }
}
