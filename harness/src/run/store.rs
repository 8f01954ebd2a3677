//! The default run store, which gets every result that has no `--out` directory.

use std::path::{Path, PathBuf};

use results::RunDir;
use results::run_dir::RunDirError;
use workloads::random::Seed;

pub(crate) use crate::program::files::DEFAULT_STORE_DIR;

/// Returns the current date and time.
#[expect(clippy::disallowed_methods, reason = "results are named by date")]
pub(crate) fn now() -> jiff::Zoned {
    jiff::Zoned::now()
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

/// Returns the directories of the stored results, newest first.
pub(crate) fn stored_results() -> impl Iterator<Item = PathBuf> {
    let entries = results::store::list_entries(Path::new(DEFAULT_STORE_DIR));
    entries.into_iter().map(|entry| entry.path)
}
