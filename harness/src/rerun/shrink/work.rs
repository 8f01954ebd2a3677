//! The cost of a run, as it follows from its events. The unit is the start of one process.

use results::VerdictDocument;

/// The messages and the virtual seconds that cost about as much as starting a small program.
const MESSAGES_PER_UNIT: f64 = 500.0;
const NODE_SECONDS_PER_UNIT: f64 = 50.0;

/// The work that a run has taken.
#[derive(Debug, Clone, Copy)]
pub(super) struct Work {
    starts: f64,
    /// The work for messages and timers, which a plan does not determine.
    pub(super) traffic: f64,
}

impl Work {
    pub(super) fn of(run: &VerdictDocument) -> Self {
        let starts: u32 = run.nodes.iter().map(|node| node.starts.max(1)).sum();
        // A run whose clients pause skips most of its time.
        let has_pauses = !run.options["max_idle"].is_null();
        let busy_s = run.stats.virtual_s.filter(|_| !has_pauses);
        let node_seconds = run.nodes.len() as f64 * busy_s.unwrap_or(0.0);

        Self {
            starts: f64::from(starts),
            traffic: run.stats.messages.all as f64 / MESSAGES_PER_UNIT
                + node_seconds / NODE_SECONDS_PER_UNIT,
        }
    }

    pub(super) fn total(self) -> f64 {
        self.starts + self.traffic
    }

    /// Returns the number of messages that amount to `units` of work.
    pub(super) fn messages_in(units: f64) -> u64 {
        (units * MESSAGES_PER_UNIT) as u64
    }
}
