//! The faults that came before a failure.

use checker::formatting::format_list;
use checker::report::Anomaly;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Evidence;

/// The faults before the first anomaly, and what reruns have shown about them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FaultHistory {
    /// The faults in order of time. Of very many, only those are listed that are next to the
    /// anomaly, or changed stored data.
    pub listed: Vec<PastFault>,
    /// The number of all faults.
    pub total: usize,
    /// The kinds of fault without which a rerun did not have this failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needed: Vec<String>,
    /// The kinds of fault without which a rerun still had it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_needed: Vec<String>,
    /// The operations on the files that the most likely fault has damaged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_operations: Option<FileOperations>,
}

/// The operations of one process on some of its files, around a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileOperations {
    /// The id of the process.
    pub node: String,
    /// The operations and the fault, each with its time.
    pub lines: Vec<String>,
}

/// One fault of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PastFault {
    /// Its start, in nanoseconds since the start of the run.
    pub time: u64,
    /// Its end, unless it was still active at the failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<u64>,
    /// Its kind, such as `power`.
    pub kind: String,
    /// Its kind, nodes and parameters.
    pub text: String,
    /// Whether it has changed the files of a node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changes_data: bool,
    /// Those changes, as far as they are known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<String>,
}

impl FaultHistory {
    /// Returns the faults, the most likely cause of `anomaly` first: those that changed stored
    /// data, and then by their distance from its operations, or else from the failure.
    #[must_use]
    pub fn by_suspicion(&self, anomaly: &Anomaly, evidence: &Evidence) -> Vec<&PastFault> {
        let ops = anomaly.ops.iter().filter_map(|index| evidence.op(*index));
        // The final reads only reveal the damage.
        let times = Vec::from_iter(ops.filter(|op| !op.is_final).map(|op| op.time));
        let distance_ns = |fault: &PastFault| {
            let end = fault.end.unwrap_or(u64::MAX).max(fault.time);
            let distances = times
                .iter()
                .map(|&time| time.abs_diff(time.clamp(fault.time, end)));
            distances.min().unwrap_or(u64::MAX - fault.time)
        };

        let mut faults = Vec::from_iter(&self.listed);
        faults.sort_by_key(|fault| (!fault.changes_data, distance_ns(fault)));
        faults
    }

    /// States what reruns have shown, if there were any.
    #[must_use]
    pub fn describe_reruns(&self) -> String {
        let mut sentences = Vec::new();
        if !self.needed.is_empty() {
            let kinds = format_list(&self.needed);
            sentences.push(format!("Reruns have shown that the failure needs {kinds}."));
        }
        if !self.not_needed.is_empty() {
            let kinds = format_list(&self.not_needed);
            sentences.push(format!("It also occurs without {kinds}."));
        }
        sentences.join(" ")
    }
}
