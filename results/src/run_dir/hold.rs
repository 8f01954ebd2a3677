//! The lock of a run on its directory.

use std::fs::{self, File, TryLockError};
use std::path::Path;
use std::sync::Arc;

use super::RunDirError;

/// An exclusive lock on a directory, across processes. Released when its last clone is dropped.
#[derive(Debug, Clone)]
pub struct Hold {
    _directory: Option<Arc<File>>,
}

impl Hold {
    /// Whether a command is writing this directory.
    #[must_use]
    pub fn is_taken(path: &Path) -> bool {
        File::open(path).is_ok_and(|directory| {
            matches!(directory.try_lock_shared(), Err(TryLockError::WouldBlock))
        })
    }

    /// Creates the directory if necessary, and locks it.
    ///
    /// # Errors
    /// When it cannot be created, or another run holds the lock.
    pub fn take(path: &Path) -> Result<Self, RunDirError> {
        fs::create_dir_all(path).map_err(RunDirError::create(path))?;
        let directory = File::open(path).map_err(RunDirError::read(path))?;
        match directory.try_lock() {
            Ok(()) => Ok(Self {
                _directory: Some(Arc::new(directory)),
            }),
            Err(TryLockError::WouldBlock) => Err(RunDirError::InUse {
                path: path.to_owned(),
            }),
            // Some file systems have no locks: the run goes on without one.
            Err(TryLockError::Error(_)) => Ok(Self { _directory: None }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunDir;

    #[test]
    fn a_directory_has_one_run_at_a_time() {
        let temp = tempfile::tempdir().expect("a directory");
        let path = temp.path().join("run");
        let first = RunDir::create_at(&path).expect("free");
        fs::write(path.join("plan.json"), "{}").expect("written");
        let error = RunDir::create_at(&path).expect_err("in use").to_string();
        assert!(error.contains("another run is writing"), "{error}");
        assert!(path.join("plan.json").exists(), "nothing was changed");
        drop(first);
        RunDir::create_at(&path).expect("free again");
    }
}
