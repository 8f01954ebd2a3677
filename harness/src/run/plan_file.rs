//! `plan.json`, which is enough to replay a run and can be committed as a regression test.

use std::path::{Path, PathBuf};

use engine::plan::{Plan, PlanError, Trust};
use results::Exit;
use results::campaign::{CampaignDir, MANIFEST_FILE};
use results::outcome::{CLASS_FILE, GRADE_FILE};
use results::run_dir::{
    ENVIRONMENT_FILE, NODES_DIR, PLAN_FILE, PROGRAMS_DIR, ResultKind, RunDirError, read_schema,
    read_text,
};
use serde::Deserialize;
use workloads::event::RUN_FORMAT;
use workloads::loader::is_toml_name;
use workloads::syntax::FileErrors;
use workloads::{RunOptions, resolve_scenario};

use super::auth_tag::TaggedJson;
use crate::program::sandbox_policy::is_shared;
use crate::program::{Program, Settings, split_entry};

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

/// Returns the file of the scenario in `options`, whose name is relative to `base`. A workload and
/// a built-in scenario have none.
pub(crate) fn scenario_file(options: &RunOptions, base: &Path) -> Option<PathBuf> {
    let is_scenario = resolve_scenario(options).is_ok_and(|scenario| scenario.text.is_some());
    (is_scenario && is_toml_name(&options.workload)).then(|| base.join(&options.workload))
}

/// Returns the plan as it is stored: with its tag, and without the path of the checkout.
pub(super) fn to_portable(plan: &Plan, settings: &Settings) -> Plan {
    let mut plan = plan.clone();
    if let Ok(cwd) = std::env::current_dir()
        && !is_shared(&cwd)
    {
        for word in &mut plan.bin {
            if let Some(path) = to_relative(word.as_ref(), &cwd) {
                *word = path.display().to_string();
            }
        }

        for path in plan.dir.iter_mut().chain(&mut plan.scenario_file) {
            if let Some(relative) = to_relative(path, &cwd) {
                *path = relative;
            }
        }
    }

    plan.trust = settings.trust();
    plan.course_paths.clone_from(&settings.course_paths);
    plan.auth_tag = TaggedJson::from_document(&plan).plan_tag(settings);
    plan
}

/// Returns `path` in the form `./NAME`, if it names something that exists in `cwd`.
fn to_relative(path: &Path, cwd: &Path) -> Option<PathBuf> {
    let relative = path.strip_prefix(cwd).ok()?;
    let (file, _) = split_entry(path);
    if !file.exists() {
        return None;
    }
    Some(Path::new(".").join(relative).components().collect())
}

/// A plan from a file.
#[derive(Debug, Clone)]
pub(crate) struct StoredPlan {
    pub(crate) plan: Plan,
    /// The contents of the file, which show who has recorded it.
    pub(crate) json: TaggedJson,
}

/// The field in which commit 0dda7570 recorded the trust.
#[derive(Deserialize)]
struct FormerTrust {
    is_graded: bool,
}

/// Reads a plan and validates it, because it may have been edited. `workload_text` replaces its
/// workload or scenario.
pub(crate) fn load(path: &Path, workload_text: Option<String>) -> Result<StoredPlan, OpenRunError> {
    let format = read_schema(path)?;
    let path = path.to_owned();
    if format.as_deref() != Some(RUN_FORMAT) {
        return Err(RunDirError::UnsupportedFormat {
            path,
            expected: RUN_FORMAT,
            format,
        }
        .into());
    }

    let text = read_text(&path)?;
    let mut plan: Plan = match serde_json::from_slice(text.as_bytes()) {
        Ok(plan) => plan,
        Err(source) => return Err(OpenRunError::MalformedPlan { path, source }),
    };
    if let Ok(FormerTrust { is_graded: true }) = serde_json::from_slice(text.as_bytes()) {
        plan.trust = plan.trust.max(Trust::Graded);
    }

    let mut json = TaggedJson::parse(&text);
    if let Some(text) = workload_text
        && plan.options.workload_text.as_deref() != Some(&text)
    {
        plan.options.workload_text = Some(text.into());
        // The user has edited the copy in order to run it.
        plan.scenario_file = None;
        json = json.without_tag();
    }

    if let Some(text) = &plan.options.workload_text {
        let scenario = workloads::load_scenario(&plan.options.workload, text)?;
        // Keep the parsed scenario with the text, so that no later step parses it again.
        if let Some(parsed) = scenario.run_options().workload_text {
            plan.options.workload_text = Some(parsed);
        }
    }

    match plan.validate() {
        Ok(()) => Ok(StoredPlan { plan, json }),
        Err(source) => Err(OpenRunError::InvalidPlan { path, source }),
    }
}

/// Returns the plans at `path`, in alphabetical order. In a directory, those are the plans of all
/// runs except a campaign's self-check, and all other JSON files except Splitbrain's results.
pub(crate) fn find(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut plans = Vec::new();
    let mut self_checks = Vec::new();
    let mut entries = results::run_dir::walk_tree(path)
        .sort_by_file_name()
        .into_iter();
    while let Some(entry) = entries.next() {
        let entry = entry?;
        let path = entry.path();
        let is_root = entry.depth() == 0;
        let is_subdirectory = !is_root && entry.file_type().is_dir();

        if (is_root || is_subdirectory) && path.join(MANIFEST_FILE).exists() {
            self_checks.extend(self_check_runs(CampaignDir(path)));
        }
        let is_self_check = self_checks.iter().any(|run| run == path);
        if is_subdirectory && (is_self_check || is_skipped_in_grade(path)) {
            entries.skip_current_dir();
        } else if (is_root || is_subdirectory) && path.join(ENVIRONMENT_FILE).exists() {
            plans.push(path.join(PLAN_FILE));
            entries.skip_current_dir();
        } else if !path.is_dir() && (is_root || may_be_plan(path)) {
            plans.push(entry.into_path());
        }
    }
    Ok(plans)
}

/// Returns the directories of the runs of reference nodes. Some of those are meant to fail.
fn self_check_runs(campaign: CampaignDir<'_>) -> Vec<PathBuf> {
    // Another tool may have a file of the same name.
    let Ok(records) = campaign.read() else {
        return Vec::new();
    };
    let cells = &records.manifest.cells;
    let is_control = |cell: usize| cells.get(cell).is_some_and(|cell| cell.control.is_some());
    let runs = records.runs.values().filter(|run| is_control(run.cell));
    runs.map(|run| campaign.run_path(&run.id)).collect()
}

/// Returns whether `path` is a JSON file other than one of Splitbrain's results.
fn may_be_plan(path: &Path) -> bool {
    if path.extension().is_none_or(|extension| extension != "json") {
        return false;
    }
    let Ok(Some(schema)) = read_schema(path) else {
        return !is_part_of_result(path);
    };
    schema.starts_with("splitbrain/run/") || !schema.starts_with("splitbrain/")
}

/// Returns whether the result that contains `file` has written it. Not every such file has a
/// `schema`.
fn is_part_of_result(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default();
    let kind = ResultKind::find(&file.with_file_name("."));
    name != PLAN_FILE && kind.is_ok_and(|kind| kind.is_some_and(|kind| kind.uses_name(name)))
}

/// Returns whether `dir` is a part of a grade that the graded program has filled, or is hidden
/// there, as replaced grades are.
fn is_skipped_in_grade(dir: &Path) -> bool {
    let is_grade = |dir: &Path| dir.join(GRADE_FILE).exists() || dir.join(CLASS_FILE).exists();
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let is_skipped = name.starts_with('.') || [PROGRAMS_DIR, NODES_DIR].contains(&&*name);
    is_skipped && dir.ancestors().skip(1).any(is_grade)
}

/// Returns the program that a plan names.
pub(crate) fn program(plan: &Plan) -> Program {
    let program = match plan.bin.split_first() {
        Some((bin, args)) => Program::new(bin, args),
        None => Program::default(),
    };
    program.with_cluster_dir(plan.dir.clone())
}
