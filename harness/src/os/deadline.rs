//! Announces the time limit of each step of a worker, so that its parent can enforce the limit if
//! the worker hangs. In any other process, these functions have no effect.

use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

static LISTENER: OnceLock<fn(Duration)> = OnceLock::new();
/// The limit that was announced last.
static CURRENT_LIMIT: Mutex<Duration> = Mutex::new(Duration::ZERO);

/// Sets the function that receives the limits.
pub(crate) fn set_listener(listener: fn(Duration)) {
    LISTENER.get_or_init(|| listener);
}

/// Announces that the next step starts now, and takes at most `limit`.
pub(crate) fn start_step(limit: Duration) {
    if let Some(listener) = LISTENER.get() {
        *CURRENT_LIMIT.lock().unwrap_or_else(PoisonError::into_inner) = limit;
        listener(limit);
    }
}

/// Like [`start_step`], but the current step starts over when the result is dropped.
pub(crate) fn nested_step(limit: Duration) -> NestedStep {
    let outer_limit = *CURRENT_LIMIT.lock().unwrap_or_else(PoisonError::into_inner);
    start_step(limit);
    NestedStep { outer_limit }
}

/// The guard that [`nested_step`] returns.
pub(crate) struct NestedStep {
    outer_limit: Duration,
}

impl Drop for NestedStep {
    fn drop(&mut self) {
        start_step(self.outer_limit);
    }
}
