//! Published documents: the verdict of a run, its environment, and the grade of a suite.
//!
//! Field names are stable. `schemas/` holds the JSON Schemas generated from these types.

pub mod check;
mod class;
mod confinement;
mod environment;
mod evidence;
mod grade;
pub mod schema;
mod several;
mod stats;
mod suite_check;
mod verdict;

pub use check::{CheckDocument, CheckedOp};
pub use checker::run::{LatencyMs, MessageCounts, OpCounts};
pub use class::{ClassDocument, SharedMistake, Submission};
pub use confinement::{Confinement, SandboxLevel};
pub use environment::{EnvironmentDocument, FileRole, Harness, Processor, ProgramFile};
pub use evidence::{Evidence, QuotedEnd, QuotedMessage, QuotedOp, QuotedStep, StderrExcerpt};
pub use grade::{GradeDocument, ItemResult, Mismatch};
pub use several::TestsDocument;
pub use stats::{LinkCounts, Stats};
pub use suite_check::{CheckedItem, CheckedVariant, SuiteCheckDocument, VariantOutcome};
pub use verdict::{Level, NodeExit, NodeReport, TimeMode, VerdictDocument};

#[cfg(test)]
pub(crate) mod sample;
