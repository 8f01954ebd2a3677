//! The result of shrinking a failure before it is reported.

use checker::formatting::pluralize;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::VerdictDocument;

/// The facts that reruns have established about a failure.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Reduction {
    /// The smallest run with the same failure, if one is smaller than the original. It is stored in
    /// the subdirectory `shrunk`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub smallest: Option<VerdictDocument>,
    /// The number of operations of the original run, before its final phase.
    pub original_ops: usize,
    /// The same for the smallest run.
    pub ops: usize,
    /// The outcome of the smallest run without faults. Missing if there never were any, or if that
    /// run was undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without_faults: Option<FaultFreeOutcome>,
}

/// The outcome of repeating a failed run without its faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FaultFreeOutcome {
    /// The run passes, so the failure needs a fault.
    Passes,
    /// The run has the same failure.
    SameFailure,
    /// The run has another failure.
    OtherFailure,
}

impl Reduction {
    /// States the size of the reported run, and whether its failure needs a fault.
    #[must_use]
    pub fn describe(&self) -> String {
        let mut sentences = Vec::new();
        if self.ops < self.original_ops {
            let original = pluralize(self.original_ops, "operation");
            let has_any = |run: &VerdictDocument| run.stats.ops.invoked > 0;
            sentences.push(match self.ops {
                0 if self.smallest.as_ref().is_some_and(has_any) => {
                    format!("Shrunk from {original} to only the final ones.")
                }
                count => format!("Shrunk from {original} to {count}."),
            });
        }
        if let Some(outcome) = self.without_faults {
            sentences.push(outcome.describe().to_owned());
        }
        sentences.join(" ")
    }
}

impl FaultFreeOutcome {
    /// States the outcome as a sentence.
    #[must_use]
    pub fn describe(self) -> &'static str {
        match self {
            Self::Passes => "The same run passes without faults.",
            Self::SameFailure => "The program also fails without faults.",
            Self::OtherFailure => "Without faults, it fails in another way.",
        }
    }
}

impl VerdictDocument {
    /// Returns the run that reports show: the smallest one with this failure.
    #[must_use]
    pub fn reported(&self) -> &Self {
        let reduction = self.reduction.as_ref();
        let smallest = reduction.and_then(|reduction| reduction.smallest.as_ref());
        smallest.unwrap_or(self)
    }
}
