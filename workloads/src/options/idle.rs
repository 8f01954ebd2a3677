//! The length of a run whose clients pause.

use super::{MAX_DURATION_S, RunOptions};

/// The default `time_limit` as a multiple of `max_idle`. It leaves room for about 80 pauses.
const TIME_LIMIT_FACTOR: f64 = 40.0;

impl RunOptions {
    /// Raises `time_limit` to its default for `max_idle`, if that is set.
    pub fn make_room_for_idling(&mut self) {
        if let Some(idle_s) = self.max_idle {
            let wanted_s = (TIME_LIMIT_FACTOR * idle_s).min(MAX_DURATION_S);
            self.time_limit = self.time_limit.max(wanted_s);
        }
    }
}
