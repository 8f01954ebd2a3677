//! The behavior of a scenario's programs in one run, from which a campaign learns where to aim.

use std::collections::BTreeMap;
use std::fmt;

use checker::formatting::{format_truncated_list, pluralize};
use serde::{Deserialize, Serialize};

use crate::fault::Fault;
use crate::options::RunOptions;

/// The work that the longest outage may cause. This takes a few seconds of CPU time.
const OUTAGE_TIME_SLICES: f64 = 30_000.0;

/// The range of the longest outage. Even a busy program gets one that outlasts common leases.
const MAX_OUTAGE_S: (f64, f64) = (30.0, 240.0);

const MAX_LISTED_TIMEOUTS: usize = 6;

/// The observations of one run. They do not depend on the speed of the machine, so all shards of
/// a campaign plan the same runs.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Profile {
    /// The number of events with each name, such as `redis: rename dump.rdb`.
    pub event_counts: BTreeMap<String, u64>,
    /// The timeouts that the programs have set, in seconds and in ascending order.
    pub timeouts_s: Vec<u64>,
    /// The number of times that a thread runs per second of virtual time.
    pub time_slices_per_s: f64,
    /// Whether an adapter has named a leader. Adapters need not support that request.
    pub has_named_leader: bool,
}

impl Profile {
    /// Returns the options of the run that profiles a cell. Its faults show how nodes recover.
    #[must_use]
    pub fn run_options(options: &RunOptions) -> RunOptions {
        let mut nemesis = options.nemesis.clone();
        nemesis.retain(|&fault| fault == Fault::Kill);
        RunOptions {
            nemesis,
            nemesis_target: Vec::new(),
            nemesis_after: None,
            nemesis_interval: options.time_limit / 4.0,
            nemesis_duration: Some(0.5),
            explore: None,
            recovery: 0.0,
            ..options.clone()
        }
    }

    /// Returns the longest mean duration of faults that is worth its CPU time.
    pub(super) fn max_outage_s(&self) -> f64 {
        let (lowest_s, highest_s) = MAX_OUTAGE_S;
        (OUTAGE_TIME_SLICES / self.time_slices_per_s)
            .clamp(lowest_s, highest_s)
            .round()
    }
}

impl fmt::Display for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of event", pluralize(self.event_counts.len(), "kind"))?;
        if !self.timeouts_s.is_empty() {
            let timeouts = self.timeouts_s.iter().map(|seconds| format!("{seconds} s"));
            write!(
                f,
                ", and timeouts of {}",
                format_truncated_list(timeouts, MAX_LISTED_TIMEOUTS)
            )?;
        }
        Ok(())
    }
}
