//! Refreshes the index in the background, so that a large store never delays a page for long.

#![expect(
    clippy::disallowed_methods,
    reason = "the age of the index is measured in real time"
)]

use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use results::store::{Index, IndexError};

use crate::program::cache::guarded_cache_dir;

/// The time for which a request waits for a refresh. A small store is refreshed well within it.
const MAX_WAIT: Duration = Duration::from_millis(300);
/// The age up to which the index counts as current.
const MAX_AGE: Duration = Duration::from_secs(10);

/// The index of a store, and the state of its refresh.
pub(super) struct LiveIndex {
    /// The canonical path of the store.
    pub(super) root: PathBuf,
    pub(super) index: Index,
    state: Mutex<RefreshState>,
    finished: Condvar,
}

#[derive(Default)]
struct RefreshState {
    is_running: bool,
    last_finished: Option<Instant>,
}

impl LiveIndex {
    /// Opens the index and starts its first refresh.
    pub(super) fn start(root: PathBuf) -> Result<Arc<Self>, IndexError> {
        let live = Arc::new(Self {
            index: Index::open(
                &root,
                guarded_cache_dir(&[results::store::INDEX_CACHE]).as_deref(),
            )?,
            root,
            state: Mutex::default(),
            finished: Condvar::new(),
        });
        live.spawn_refresh();
        Ok(live)
    }

    fn state(&self) -> MutexGuard<'_, RefreshState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn spawn_refresh(self: &Arc<Self>) {
        let was_running = std::mem::replace(&mut self.state().is_running, true);
        if was_running {
            return;
        }

        let live = Arc::clone(self);
        std::thread::spawn(move || {
            // If SQLite fails, so does the next query, which reports the error.
            let _ = live.index.refresh();
            *live.state() = RefreshState {
                is_running: false,
                last_finished: Some(Instant::now()),
            };
            live.finished.notify_all();
        });
    }

    /// Starts a refresh unless one is running, and waits for it briefly. Returns whether the index
    /// is current.
    pub(super) fn refresh(self: &Arc<Self>) -> bool {
        self.spawn_refresh();
        let (state, _) = self
            .finished
            .wait_timeout_while(self.state(), MAX_WAIT, |state| state.is_running)
            .unwrap_or_else(PoisonError::into_inner);
        state
            .last_finished
            .is_some_and(|time| time.elapsed() < MAX_AGE)
    }
}
