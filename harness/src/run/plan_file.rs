//! `plan.json`, which is enough to replay a run and can be committed as a regression test.

use std::path::{Path, PathBuf};

use results::Exit;
use results::outcome::{CLASS_FILE, EXPORT_DIR, GRADE_FILE};
use results::run_dir::{
    ENVIRONMENT_FILE, FORMAT, NODES_DIR, PLAN_FILE, PROGRAMS_DIR, RunDirError, read_schema,
    read_text,
};
use workloads::syntax::FileErrors;

use super::auth_tag::{plan_tag, stored_plan_tag};
use crate::plan::{Plan, PlanError};
use crate::program::{Program, split_entry};
use crate::sandbox_policy::{Trust, is_shared};

/// An error from opening a recorded run or a plan.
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

/// Returns the plan as it is stored: with its tag, and without the path of the checkout.
pub(super) fn to_portable(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    let cwd = std::env::current_dir().ok().filter(|it| !is_shared(it));
    let relative = |path: &Path| {
        let rest = path.strip_prefix(cwd.as_ref()?).ok()?;
        split_entry(path)
            .0
            .exists()
            .then(|| Path::new(".").join(rest).components().collect::<PathBuf>())
    };
    for word in &mut plan.bin {
        if let Some(path) = relative(word.as_ref()) {
            *word = path.display().to_string();
        }
    }
    plan.dir = plan.dir.map(|dir| relative(&dir).unwrap_or(dir));
    plan.is_graded = Trust::current().is_graded();
    plan.auth_tag = stored_plan_tag(&plan);
    plan
}

/// Reads a plan and validates it, because it may have been edited. `workload_text` replaces its
/// workload or scenario.
pub(crate) fn load(path: &Path, workload_text: Option<String>) -> Result<Plan, OpenRunError> {
    let (format, path) = (read_schema(path)?, path.to_owned());
    if format.as_deref() != Some(FORMAT) {
        return Err(RunDirError::UnsupportedFormat { path, format }.into());
    }
    let mut plan: Plan = match serde_json::from_str(&read_text(&path)?) {
        Ok(plan) => plan,
        Err(source) => return Err(OpenRunError::MalformedPlan { path, source }),
    };
    if let Some(text) = workload_text {
        plan.options.workload_text = Some(text.into());
    }
    if let Some(text) = &plan.options.workload_text {
        let scenario = workloads::load_scenario(&plan.options.workload, text)?;
        // Keep the parsed scenario with the text, so that no later step parses it again.
        if let Some(parsed) = scenario.run_options().workload_text {
            plan.options.workload_text = Some(parsed);
        }
    }

    match plan.validate() {
        Ok(()) => Ok(plan),
        Err(source) => Err(OpenRunError::InvalidPlan { path, source }),
    }
}

/// Returns the plans at `path`, in alphabetical order. In a directory, those are the plans of all
/// runs, and all other JSON files except Splitbrain's results.
pub(crate) fn find(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    let is_result = |path: &Path| {
        read_schema(path)
            .ok()
            .flatten()
            .is_some_and(|it| it.starts_with("splitbrain/") && !it.starts_with("splitbrain/run/"))
    };
    let (mut entries, mut all) = (
        walkdir::WalkDir::new(path).sort_by_file_name().into_iter(),
        Vec::new(),
    );
    while let Some(entry) = entries.next().transpose()? {
        let (path, is_root) = (entry.path(), entry.depth() == 0);
        if !is_root && entry.file_type().is_dir() && holds_program_files(path) {
            entries.skip_current_dir();
        } else if (is_root || entry.file_type().is_dir()) && path.join(ENVIRONMENT_FILE).exists() {
            all.push(path.join(PLAN_FILE));
            entries.skip_current_dir();
        } else if !path.is_dir()
            && (is_root || path.extension().is_some_and(|it| it == "json") && !is_result(path))
        {
            all.push(entry.into_path());
        }
    }
    Ok(all)
}

/// Returns whether `dir` is a part of a grade that the graded program has filled.
fn holds_program_files(dir: &Path) -> bool {
    let is_grade = |dir: &Path| dir.join(GRADE_FILE).exists() || dir.join(CLASS_FILE).exists();
    let names = [PROGRAMS_DIR, NODES_DIR, EXPORT_DIR];
    names.iter().any(|name| dir.ends_with(name)) && dir.ancestors().skip(1).any(is_grade)
}

/// Returns whether the plan's tag shows that the current user has run exactly this plan.
pub(crate) fn is_own(plan: &Plan) -> bool {
    plan.auth_tag.is_some() && plan.auth_tag == plan_tag(plan)
}

/// Returns the program that a plan names.
pub(crate) fn program(plan: &Plan) -> Program {
    let named = plan
        .bin
        .split_first()
        .map(|(bin, args)| Program::new(bin, args));
    named.unwrap_or_default().with_cluster_dir(plan.dir.clone())
}
