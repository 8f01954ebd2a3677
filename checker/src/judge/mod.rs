//! Judges a recorded history: parses the operations, partitions them by object, and uses a rule
//! where one applies and the search where none does.
//!
//! - `model_kind`: the models by name.
//! - `object`, `objects/`: what defines a kind of object; the known kinds.
//! - `by_key`, `parts`: the partition of a history.
//! - `online`: online checking of a history that grows.
//! - `engine`: rule, search, verdict; `is_linearizable`: the verdict alone.
//! - `window`, `minimize`: the minimized result of a search.
//! - `evidence`, `explainer`: sentences about lines of the history.
//! - `coverage`: whether the history could have revealed an error.
//! - `guarantee`: a model at a level of consistency, and the judgement by it.
//! - `replicated/`: eventual consistency of objects with a copy on every node.
//! - `level_report`, `registers_by_session`: the consistency levels of registers.
//! - `transactions/`: histories whose operations have several keys.
//! - `outcome`: the judgement.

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

pub use crate::rules::{Kind, Ruling, Witness};
pub use coverage::Coverage;
pub use engine::judge;
pub use explainer::Explainer;
pub use guarantee::Guarantee;
pub use level_report::{LevelReport, LevelResult, level_report};
pub use model_kind::{ModelKind, Settings};
pub use object::{FinalState, Object, OpOf, StateOf};
pub use objects::{
    Containers, Counters, CountingSemaphores, Deques, FailedCas, GrowingSets, LastWriters, Locks,
    Logs, MultiValues, Registers, Sets, Texts, WholeSets,
};
pub use online::Online;
pub use outcome::{Judgement, Undecided, UnsupportedOp, Violation};
pub use parts::Intake;
