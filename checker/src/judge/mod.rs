//! Checks a recorded history. Operations are parsed and partitioned by object. Each object is then
//! checked by a fast path if one applies, and by search otherwise.
//!
//! - `model_kind`: the built-in models by name.
//! - `object`, `objects/`: the `Object` trait and its built-in implementations.
//! - `by_key`, `parts`: partitioning of a history.
//! - `online`: incremental checking of a growing history.
//! - `engine`: runs fast paths and searches, and builds the report.
//! - `is_linearizable`: the same check without a report.
//! - `window`, `minimize`: shrink a failed search to a small witness.
//! - `evidence`, `explainer`: human-readable explanations of violations.
//! - `coverage`: statistics on how well the history could have exposed a bug.
//! - `guarantee`: checks a model at a given consistency level.
//! - `replicated/`: eventual consistency of objects with a replica on every node.
//! - `level_report`, `registers_by_session`: the consistency levels of registers.
//! - `transactions/`: histories of multi-key transactions.
//! - `outcome`: the report types.

mod by_key;
mod coverage;
#[cfg(test)]
pub(crate) mod drawn;
mod engine;
mod evidence;
mod explainer;
mod guarantee;
mod is_linearizable;
mod label;
mod level_report;
mod minimize;
mod model_kind;
mod object;
mod objects;
mod online;
mod outcome;
mod parts;
#[cfg(test)]
mod properties;
mod registers_by_session;
mod replicated;
#[cfg(test)]
mod tests;
mod transactions;
mod window;

pub use crate::rules::{AnomalyKind, FastPathResult, Witness};
pub use coverage::Coverage;
pub use engine::check_linearizability;
pub use explainer::Explainer;
pub use guarantee::Guarantee;
pub use level_report::{LevelReport, LevelResult, build_level_report};
pub use model_kind::{ModelKind, Settings};
pub use object::{FinalState, Object, ObjectOp, ObjectState};
pub use objects::{
    Containers, Counters, CountingSemaphores, Deques, FailedCas, GrowOnlySets, Locks, Logs,
    LwwRegisters, MvRegisters, Registers, Sets, Strings, WholeSets,
};
pub use online::OnlineChecker;
pub use outcome::{Report, UndecidedObject, UnsupportedOp, Violation};
pub use parts::OpSink;
