//! Chooses and claims the directory of a result. Without `--out`, it is in the default store.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use results::run_dir::{DirLock, PLAN_FILE, ResultKind, RunDirError, read_json};
use results::writing::keep_previous;
use results::{Exit, RunDir};
use serde_json::Value;
use workloads::random::Seed;

pub(crate) use crate::program::files::DEFAULT_STORE_DIR;
use crate::program::fingerprint::is_recorded_output;

/// Returns the current date and time.
#[expect(clippy::disallowed_methods, reason = "results are named by date")]
pub(crate) fn now() -> jiff::ZonedDateTime {
    jiff::ZonedDateTime::now()
}

/// Returns `given`, or else creates a result directory in the store.
pub(crate) fn result_dir(
    given: Option<PathBuf>,
    name: &str,
    seed: Seed,
) -> Result<PathBuf, RunDirError> {
    if let Some(dir) = given {
        return Ok(dir);
    }
    let store = Path::new(DEFAULT_STORE_DIR);
    let seed = results::seed::display(&seed);
    let dir = RunDir::create(store, name, &now(), &seed)?;
    Ok(dir.path().to_owned())
}

/// Locks `dir` for a result of this `kind`, unless it holds something else. Exports and redirected
/// output may be in it.
pub(crate) fn claim_dir(dir: &Path, kind: ResultKind) -> Result<DirLock, RunDirError> {
    results::writing::claim_dir(dir, kind, &is_recorded_output)
}

/// Checks that `out` may get a run of each of the `workloads`. Several go into its subdirectories
/// `1` to `N`, and need the lock that this returns. A single run locks its own directory.
///
/// An earlier run of another workload stays available, and `report` is told where.
pub(crate) fn claim_run_dirs(
    out: Option<&Path>,
    workloads: &[&str],
    report: &dyn Fn(&str),
) -> Result<Option<DirLock>, RunDirError> {
    let Some(out) = out else {
        return Ok(None);
    };
    let mut dirs = vec![out.to_owned()];
    let mut lock = None;
    if workloads.len() > 1 {
        dirs = Vec::from_iter((1..=workloads.len()).map(|number| out.join(number.to_string())));
        lock = Some(DirLock::acquire(out)?);
    }

    let mut earlier_runs = Vec::from_iter(dirs.iter().zip(workloads));
    earlier_runs.retain(|(dir, _)| dir.exists());
    for (dir, _) in &earlier_runs {
        claim_dir(dir, ResultKind::Run)?;
    }
    for (dir, workload) in earlier_runs {
        if let Some(earlier) = read_workload(dir)?.filter(|earlier| earlier != workload) {
            let previous = keep_previous(dir)?;
            report(&format!(
                "The earlier run is of the workload {earlier:?}. It stays in {}.",
                previous.display()
            ));
        }
    }
    Ok(lock)
}

/// Returns the workload of the run in `dir`, unless its plan is missing or damaged.
fn read_workload(dir: &Path) -> Result<Option<String>, RunDirError> {
    match read_json::<Value>(&dir.join(PLAN_FILE)) {
        Ok(plan) => Ok(plan["options"]["workload"].as_str().map(str::to_owned)),
        Err(error) if error.exit_code() == Exit::Io => Err(error),
        Err(_) => Ok(None),
    }
}

/// Keeps `prune` away from the stored result that contains `path` until this process exits. That
/// includes the results of the same name, because replays and shrunk runs are written next to it.
pub(crate) fn keep_from_pruning(path: &Path) {
    static LOCKS: Mutex<BTreeMap<PathBuf, DirLock>> = Mutex::new(BTreeMap::new());

    let real_path = path.canonicalize().unwrap_or_default();
    let mut locks = LOCKS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(group) = results::store::find_group(&real_path)
        && !locks.contains_key(group)
        && let Some(lock) = DirLock::share(group)
    {
        locks.insert(group.to_owned(), lock);
    }
}

/// Returns the directories of the stored results, newest first.
pub(crate) fn stored_results() -> impl Iterator<Item = PathBuf> {
    let entries = results::store::list_entries(Path::new(DEFAULT_STORE_DIR));
    entries.into_iter().map(|entry| entry.path)
}
