//! An advisory lock that keeps two runs from writing to the same directory.

use std::fs::{self, File, TryLockError};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::RunDirError;

/// Maximum number of retries when locking fails only because `DirLock::is_locked` briefly holds a
/// shared lock.
const MAX_RETRIES: u32 = 500;
/// The delay before each retry.
const RETRY_DELAY: Duration = Duration::from_millis(10);

/// An advisory lock (`flock`) on a directory. The lock is released when the last clone is
/// dropped.
#[derive(Debug, Clone)]
pub struct DirLock {
    _directory: Option<Arc<File>>,
}

impl DirLock {
    /// Returns `true` if the directory at `path` is currently locked.
    #[must_use]
    pub fn is_locked(path: &Path) -> bool {
        // The dot makes this fail for a pipe, which would block.
        File::open(path.join(".")).is_ok_and(|directory| {
            matches!(directory.try_lock_shared(), Err(TryLockError::WouldBlock))
        })
    }

    /// Takes a shared lock on a directory, unless it has an exclusive one.
    #[must_use]
    pub fn share(path: &Path) -> Option<Self> {
        let directory = File::open(path.join(".")).ok()?;
        directory.try_lock_shared().ok()?;
        Some(Self {
            _directory: Some(Arc::new(directory)),
        })
    }

    /// Returns `true` if the directory at `path` has a lock of either kind.
    #[must_use]
    pub fn is_in_use(path: &Path) -> bool {
        File::open(path.join("."))
            .is_ok_and(|directory| matches!(directory.try_lock(), Err(TryLockError::WouldBlock)))
    }

    /// Creates the directory if necessary, and locks it. Does not wait for another run.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created or opened, or if another run holds the lock.
    pub fn acquire(path: &Path) -> Result<Self, RunDirError> {
        fs::create_dir_all(path).map_err(RunDirError::create(path))?;
        let directory = File::open(path).map_err(RunDirError::read(path))?;

        let mut result = directory.try_lock();
        for _ in 0..MAX_RETRIES {
            // `is_locked` briefly takes a shared lock, which must not be mistaken for a run.
            if !matches!(result, Err(TryLockError::WouldBlock)) || Self::is_locked(path) {
                break;
            }
            #[expect(clippy::disallowed_methods, reason = "flock has no timeout")]
            std::thread::sleep(RETRY_DELAY);
            result = directory.try_lock();
        }

        match result {
            Ok(()) => Ok(Self {
                _directory: Some(Arc::new(directory)),
            }),
            Err(TryLockError::WouldBlock) => Err(RunDirError::InUse {
                path: path.to_owned(),
            }),
            // Some file systems do not support locking. Continue without a lock.
            Err(TryLockError::Error(_)) => Ok(Self { _directory: None }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunDir;

    #[test]
    fn rejects_concurrent_runs_in_same_directory() {
        let temp = tempfile::tempdir().expect("create temp dir");
        let path = temp.path().join("run");
        let first = RunDir::create_at(&path).expect("the directory is not locked");
        fs::write(path.join("plan.json"), r#"{"schema":"splitbrain/run/1"}"#).expect("write plan");
        let error = RunDir::create_at(&path).expect_err("in use");
        assert!(matches!(error, RunDirError::InUse { .. }), "{error}");
        assert!(path.join("plan.json").exists(), "nothing was changed");
        drop(first);
        RunDir::create_at(&path).expect("the lock was released");
    }

    #[test]
    fn waits_for_concurrent_probe() {
        let temp = tempfile::tempdir().expect("create temp dir");
        let probe = File::open(temp.path()).expect("open directory");
        probe.lock_shared().expect("take shared lock");
        let (sender, receiver) = std::sync::mpsc::channel();
        let path = temp.path().to_owned();
        std::thread::spawn(move || sender.send(DirLock::acquire(&path).is_ok()));
        assert_eq!(receiver.recv_timeout(10 * RETRY_DELAY).ok(), None);
        drop(probe);
        assert_eq!(receiver.recv(), Ok(true));
    }
}
