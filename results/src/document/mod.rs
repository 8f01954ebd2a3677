//! Published documents: the verdict of a run, its environment, and the grade of a suite.
//!
//! Field names are stable. `schemas/` holds the JSON Schemas generated from these types.

mod adjustment;
mod bounds;
pub mod check;
mod circumstances;
mod class;
mod class_findings;
mod conclusion;
mod environment;
mod evidence;
mod fault_history;
mod finding;
mod grade;
mod item;
mod item_cause;
mod multi_run;
mod points;
mod record;
mod reduction;
mod sandbox_info;
mod stats;
mod suite_check;
mod switches;
mod uncaught;
mod variables;
mod verdict;
mod workspace;

pub use checker::report::{LatencyMs, MessageCounts, OpCounts};

pub use adjustment::Adjustment;
pub use bounds::with_bounded_texts;
pub use check::{CheckDocument, WitnessOp};
pub use circumstances::{Circumstances, StopReason};
pub use class::{ClassDocument, Student, Submission};
pub use class_findings::FailureGroup;
pub use conclusion::{Conclusion, SIMULATION_CHECK_NAME, conclude};
pub use environment::{BuildInfo, CpuInfo, EnvironmentDocument, FileRole, ProgramFile};
pub use evidence::{
    Evidence, EvidenceCompletion, EvidenceEvent, EvidenceMessage, EvidenceOp, NodeStacks,
    SequenceRow, Setup, StderrExcerpt, ThreadStack, TrafficSummary,
};
pub use fault_history::{FaultHistory, FileOperations, PastFault};
pub use finding::FindingKey;
pub(crate) use finding::as_pairs;
pub use grade::GradeDocument;
pub use item::{ItemResult, Mismatch};
pub use item_cause::ItemCause;
pub use multi_run::{FailingTest, MultiRunDocument};
pub use points::{Points, PointsError};
pub use record::{Override, Record, SubmittedFile};
pub use reduction::{FaultFreeOutcome, Reduction};
pub use sandbox_info::{SandboxInfo, SandboxLevel};
pub use stats::Stats;
pub use suite_check::{
    ItemCoverage, SuiteCheckDocument, UnstableItem, VariantOutcome, VariantResult,
};
pub use switches::{SwitchEvidence, ThreadKind, ThreadSwitch};
pub use uncaught::UncaughtError;
pub use variables::{ValueFingerprint, WithheldValue};
pub use verdict::{DeterminismLevel, NodeExit, NodeReport, TimeMode, VerdictDocument};
pub use workspace::WORKSPACE_NAME;
pub(crate) use workspace::strip_workspace;

#[cfg(test)]
pub(crate) mod fixtures;
