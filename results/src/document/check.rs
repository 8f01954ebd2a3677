//! `splitbrain/check/1`: the result of checking a recorded history.

use checker::Verdict;
use checker::report::{AnomalyKind, Edge, Evidence};
use schemars::JsonSchema;
use serde::Serialize;

/// The result of checking a recorded history, as printed by `check --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct CheckDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The verdict for the whole history.
    pub verdict: Verdict,
    /// A one-sentence summary of the result.
    pub summary: String,
    /// The path of the history file, or `-` for stdin.
    pub file: String,
    /// The data type that the history was checked against, such as `register`, or the path of a
    /// custom model.
    pub model: String,
    /// The consistency level that was requested.
    pub level: String,
    /// The number of operations in the history.
    pub operations: u64,
    /// The number of operations that were checked.
    pub judged: u64,
    /// The examined results that could have shown a violation. Present if the verdict is valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evidence: Option<Evidence>,
    /// The number of independent objects, such as keys, in the history.
    pub objects: u64,
    /// The number of objects decided by each checking method.
    pub methods: std::collections::BTreeMap<String, u64>,
    /// Statistics that show how thoroughly the history exercised the system.
    pub coverage: Coverage,
    /// The violations found, one for each object that failed the check.
    pub violations: Vec<AnomalyView>,
    /// The objects for which the checker reached no verdict.
    pub undecided: Vec<UndecidedObject>,
    /// The results for each consistency level. Present if a weaker level was requested or the
    /// history is not linearizable.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub levels: Vec<LevelVerdict>,
    /// The consistency levels that hold and are not implied by another level that holds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub strongest: Vec<String>,
    /// The violated levels that imply no other violated level.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub weakest_violated: Vec<String>,
    /// Sentences about how the history was read and checked, such as the conventions that were
    /// detected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Statistics on stale reads, if they were measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staleness: Option<StalenessStats>,
    /// The error that stopped the history from being read to the end, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken_off: Option<String>,
    /// The time spent reading the history, in seconds.
    pub read_s: f64,
    /// The time spent checking the history, in seconds.
    pub check_s: f64,
}

impl CheckDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/check/1";
}

/// An anomaly in the published form of this document, which quotes its operations in full.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "Violation")]
pub struct AnomalyView {
    /// The anomaly id, as accepted by `splitbrain explain`.
    #[serde(rename = "type")]
    #[schemars(with = "String")]
    pub kind: AnomalyKind,
    /// The key of the affected object as JSON, if the history has several objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// A short description of the violation.
    pub summary: String,
    /// A step-by-step explanation of why the operations violate the model.
    pub steps: Vec<String>,
    /// For each step, the ordering of two operations that it states, or null. Operations are
    /// identified by their `line`.
    pub edges: Vec<Option<Edge>>,
    /// The operations that form the counterexample, in order of invocation.
    pub ops: Vec<WitnessOp>,
}

/// An operation in a counterexample.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct WitnessOp {
    /// The 1-based line of the invocation in the history file. Reports call the operation `op N`
    /// with this number.
    pub line: u32,
    /// The line of the completion. Absent if the operation is indeterminate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_line: Option<u32>,
    /// The positions of the invocation and the completion in real-time order, which can differ from
    /// the order of the lines. Empty if the history does not reveal that order.
    #[serde(skip)]
    pub positions: std::ops::Range<u32>,
    /// The `index` fields of the invocation and of the completion, if the file has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub indices: Vec<i64>,
    /// The process that invoked the operation.
    pub process: String,
    /// The function name, such as `write` (Jepsen's `:f`).
    pub f: String,
    /// The function and its value, such as `write 3` or `read 4`.
    pub op: String,
    /// Whether the operation definitely did not take effect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed: bool,
    /// Whether the explanation refers to this operation. The other operations provide context.
    pub is_told: bool,
}

/// An object for which the checker reached no verdict.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct UndecidedObject {
    /// The key of the object as JSON, if the history has several objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The limit that stopped the search.
    pub lacking: String,
    /// The object's history is consistent up to this line of the file.
    pub fits_to_line: u32,
    /// The last line of the file that concerns this object.
    pub last_line: u32,
    /// The number of events, counted from the first, that the search explored exhaustively.
    pub explored_events: u64,
    /// The total number of events for this object.
    pub events: u64,
    /// Properties that were verified for the object's whole history, one sentence each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub proved: Vec<String>,
    /// Advice on the time or memory needed to reach a verdict, if available.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needed: Option<String>,
}

/// The result for one consistency level.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct LevelVerdict {
    /// The name of the consistency level.
    pub level: String,
    /// Whether the level holds: `valid`, `invalid` or `unknown`.
    pub verdict: Verdict,
    /// The reason why the level is violated or undecided.
    pub reason: String,
    /// A step-by-step explanation of the violation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
}

/// Statistics on stale reads.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct StalenessStats {
    /// The number of completed reads.
    pub reads: u64,
    /// The number of reads that returned the latest acknowledged write or a concurrent one, as
    /// overlapping read and write quorums guarantee.
    pub quorum_visible_reads: u64,
    /// The number of reads that returned a value that had definitely been overwritten.
    pub stale_reads: u64,
    /// The number of reads that returned an older version than a previously completed read.
    pub inversions: u64,
    /// The 99th percentile of the number of versions by which a read was out of date.
    pub versions_p99: u64,
    /// The maximum number of versions by which a read was out of date.
    pub versions_max: u64,
    /// The 99th percentile of the time since the returned value was overwritten, in milliseconds.
    pub behind_p99_ms: f64,
    /// The maximum time since a returned value was overwritten, in milliseconds.
    pub behind_max_ms: f64,
}

/// Statistics that show how thoroughly a history exercised the system.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Coverage {
    /// The number of operations that were concurrent with another operation on the same object.
    pub overlapping: u64,
    /// The maximum number of concurrent operations.
    pub most_open: u64,
    /// The number of reads that could have revealed a stale value.
    pub exposed_reads: u64,
    /// The number of operations whose outcome is unknown.
    pub indeterminate: u64,
    /// The number of operations that overlapped a fault. Absent if the history records no faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub during_faults: Option<u64>,
}
