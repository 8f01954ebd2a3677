//! `splitbrain/blame/1`: the point at which a failure became likely.

use serde::{Deserialize, Serialize};

/// The result of `splitbrain blame`, as stored in `blame.json` and printed by `--format json`. All
/// times are in nanoseconds since the start of the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlameDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The kind of result.
    pub finding: BlameFinding,
    /// The result in a few sentences.
    pub summary: String,
    /// The failure that continuations were tested for.
    pub failure: String,
    /// The time of the violation, unless it showed only at the end of the run.
    pub violation_ns: Option<u64>,
    /// The time at which continuations were stopped, unless they ran to the end.
    pub deadline_ns: Option<u64>,
    /// If set, a failure counts only if it occurs at most this long before or after the violation.
    pub tolerance_ns: Option<u64>,
    /// The points before and after the rise of the failure rate, if there is one.
    pub rise: Option<BlameRise>,
    /// All sampled points, in order.
    pub points: Vec<BlamePoint>,
    /// Number of continuations that failed in another way. They do not count as failures.
    pub other_failures: u32,
    /// Number of continuations that hit a limit or diverged early. They do not count at all.
    pub discarded: u32,
    /// Whether the search finished, without being stopped by a limit or a signal.
    pub complete: bool,
    /// The path of the run directory.
    pub run_dir: String,
}

impl BlameDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/blame/1";
}

/// The kind of result of `splitbrain blame`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BlameFinding {
    /// The failure rate rises within a short part of the run.
    TurningPoint,
    /// The failure rate rises over a long part of the run.
    Gradual,
    /// Failure is likely at every sampled point, including the first message.
    LikelyFromStart,
    /// The samples support none of the other findings.
    Inconclusive,
}

/// A part of the run in which the failure rate rises.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlameRise {
    /// The point at which failure is still unlikely.
    pub before: BlamePoint,
    /// The point at which failure is likely.
    pub after: BlamePoint,
}

/// The outcomes of the continuations that branch off at one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlamePoint {
    /// The ID of the last message that is sent as in the run, or `None` for the end of the run.
    pub message: Option<u64>,
    /// The time at which that message is sent.
    pub time_ns: u64,
    /// Number of continuations.
    pub runs: u32,
    /// Number of continuations that failed like the run.
    pub failures: u32,
}

impl BlamePoint {
    /// Returns the share of continuations that failed, from 0 to 100.
    #[must_use]
    pub fn percent(&self) -> f64 {
        100.0 * f64::from(self.failures) / f64::from(self.runs.max(1))
    }
}
