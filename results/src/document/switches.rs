//! The thread switches that were forced in a failed run.

use std::cmp::Reverse;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::EvidenceOp;

/// The number of switches that a report keeps.
const MAX_SWITCHES: usize = 4;

/// A selection of the switches of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SwitchEvidence {
    /// The number of all switches, up to 20,000. Without exploration, only those count that were
    /// during an operation of the anomaly.
    pub total: usize,
    /// The switches that are nearest to the failure, oldest first. They need not be its cause.
    pub shown: Vec<ThreadSwitch>,
}

/// The suspension of one thread.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ThreadSwitch {
    /// The identity by which a plan selects the switch.
    #[serde(skip)]
    pub id: u64,
    /// The id of the process.
    pub node: String,
    /// The time in nanoseconds since the start of the run.
    pub time: u64,
    /// The length of the stall in nanoseconds, or 0 if the thread only yielded.
    pub duration: u64,
    /// The kind of the threads.
    pub kind: ThreadKind,
    /// The place at which the thread was suspended, such as `node.go:25`.
    pub place: String,
    /// For the first other threads that ran meanwhile, the first places that each of them passed.
    pub meanwhile: Vec<Vec<String>>,
}

/// The unit that is scheduled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ThreadKind {
    /// A thread of the operating system.
    Thread,
    /// A goroutine.
    Goroutine,
}

impl SwitchEvidence {
    /// Selects from the switches of a run, if it has any. Prefers those during the operations of
    /// the first anomaly, then stalls of milliseconds, then those that let another thread run, and
    /// then the latest.
    #[must_use]
    pub fn select(switches: &[ThreadSwitch], ops: &[&EvidenceOp]) -> Option<Self> {
        if switches.is_empty() {
            return None;
        }

        let mut indices: Vec<usize> = (0..switches.len()).collect();
        indices.sort_by_cached_key(|&index| {
            let switch = &switches[index];
            let op_count = ops.iter().filter(|op| switch.overlaps(op)).count();
            let length = switch.duration / 2_000_000;
            Reverse((op_count, length, !switch.meanwhile.is_empty(), index))
        });
        indices.truncate(MAX_SWITCHES);
        indices.sort_unstable();

        Some(Self {
            total: switches.len(),
            shown: indices
                .iter()
                .map(|&index| switches[index].clone())
                .collect(),
        })
    }
}

impl ThreadSwitch {
    /// Returns whether the thread was suspended while its node was handling `op`.
    #[must_use]
    pub fn overlaps(&self, op: &EvidenceOp) -> bool {
        op.node.as_ref() == Some(&self.node)
            && op.time <= self.time + self.duration
            && op.end.as_ref().is_none_or(|end| self.time <= end.time)
    }
}
