//! `splitbrain/tests/1`: several runs of one test, each with its own seed.

use checker::Verdict;
use schemars::JsonSchema;
use serde::Serialize;

use super::VerdictDocument;

/// The results of several runs, as printed by `test --test-count N --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct MultiRunDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The combined verdict of all runs.
    pub verdict: Verdict,
    /// The seeds of the runs that did not pass, in the format that `--seed` accepts.
    pub failed: Vec<String>,
    /// The number of requested runs that were not started.
    pub not_run: usize,
    /// The runs, in order of execution.
    pub runs: Vec<VerdictDocument>,
}

impl MultiRunDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/tests/1";

    /// Creates a document that combines the verdicts of `runs`. It passes only if all `planned`
    /// runs did.
    #[must_use]
    pub fn new(runs: Vec<VerdictDocument>, planned: usize) -> Self {
        let not_run = planned - runs.len();
        let mut verdict = Verdict::merge(runs.iter().map(|run| run.verdict));
        if not_run > 0 {
            verdict = verdict.max(Verdict::Unknown);
        }

        let failed = runs.iter().filter(|run| run.verdict != Verdict::Valid);
        Self {
            schema: Self::SCHEMA.to_owned(),
            verdict,
            not_run,
            failed: failed.map(|run| run.seed.clone()).collect(),
            runs,
        }
    }
}
