//! Consistency checkers for histories of concurrent operations.
//!
#![doc = include_str!("../README.md")]

// Each module imports only from those before it in this list. The public modules are hidden,
// because only the other crates of Splitbrain may depend on them.
//
// - `formatting`, `budget`, `delta_debug`: text helpers, resource limits and minimization.
// - `level`: consistency and isolation levels.
// - `interface`: the functions of the built-in models.
// - `history`: histories and their file formats.
// - `report`: verdicts, anomalies, the catalogue of their kinds, and statistics.
// - `linearizability`: the search, and the parts of a check that all models share.
// - `custom`: models that users write, in Rust or as programs.
// - `eventual`: the parts of an eventual consistency check that all models share.
// - `models`: the built-in data types.
// - `consistency`: weaker consistency levels for registers.
// - `txn`: isolation levels for transactions.
// - `guarantee`: selects the checker for a model and a level.
// - `testing`: hand-written histories for tests.

mod budget;
#[doc(hidden)]
pub mod consistency;
mod custom;
mod delta_debug;
mod eventual;
#[doc(hidden)]
pub mod formatting;
mod guarantee;
#[doc(hidden)]
pub mod history;
#[doc(hidden)]
pub mod interface;
mod level;
#[doc(hidden)]
pub mod linearizability;
#[doc(hidden)]
pub mod models;
#[doc(hidden)]
pub mod report;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;
pub mod text;
mod txn;

pub use budget::{Budget, Exhausted};
pub use custom::{
    Call, ChannelError, ModelChannel, ModelError, ProgramModel, Recorder, check, check_partitioned,
};
pub use guarantee::{Guarantee, Request, UnsupportedLevel};
#[doc(inline)]
pub use history::{
    EventKind, History, HistoryError, NEVER, NotAPairError, Op, ReadError, TimedOp, Val,
    ValueTable, read_history as read,
};
pub use level::Level;
#[doc(inline)]
pub use linearizability::{Model, Role};
#[doc(inline)]
pub use models::{FailedCas, ModelKind, Settings};
#[doc(inline)]
pub use report::{
    Anomaly, AnomalyKind, Coverage, Edge, Evidence, Hotspot, LevelReport, LevelResult,
    Observations, Quantiles, Relation, Report, Staleness, Step, UndecidedObject, UnsupportedOp,
    Verdict,
};
#[doc(hidden)]
pub use {
    delta_debug::delta_debug,
    history::{assign_positions, canonical_json, json_integer},
    report::FailureSite,
};
