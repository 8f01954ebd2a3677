//! Checks a key-value store of registers against consistency levels and builds witnesses for
//! violations.
//!
//! ```text
//! linearizable ─┬─► sequential ─┬─► causal convergence ─┬─► causal
//!               │               │                       └─► monotonic reads
//!               │               └─► causal memory ──┬─► causal
//!               │                                   └─► PRAM
//!               ├─► regular
//!               └─► eventual
//!
//! causal ─► read your writes, monotonic writes, writes follow reads
//! PRAM ───► read your writes, monotonic writes, monotonic reads
//! ```
//!
//! [`Level::implies`](crate::Level::implies) defines the exact relation.
//!
//! Written values must be unique per key, so that each read identifies the write it reads from.
//! With unique values, every level except sequential consistency has an exact decision procedure.
//! Most take about `O(nk)` time for n operations and k concurrent sessions, and produce witnesses
//! of a few operations. A level is unknown if its check exhausts the budget.
//!
//! An indeterminate write is included only if another included operation read its value. It does
//! not precede any other operation in session order. Indeterminate reads are ignored.
//!
//! Every level forbids thin-air reads (of values that were never written) and aborted reads.
//!
//! [`build_level_report`] checks a recorded [`History`](crate::History). [`check_all`] checks
//! operations that are already parsed:
//!
//! ```
//! use splitbrain_checker::consistency::{Access, LevelStatus, SessionOp, check_all};
//! use splitbrain_checker::{Budget, Level, TimedOp};
//!
//! let op = |session, key, call, ret, op| {
//!     let timed = TimedOp { call, ret, op };
//!     SessionOp { session, key, timed }
//! };
//! // Store buffering: each of two sessions writes a key, and does not see the write of the other.
//! // No total order of all operations explains that.
//! let history = [
//!     op(0, 0, 0, 2, Access::Write(1)),
//!     op(1, 1, 1, 3, Access::Write(2)),
//!     op(0, 1, 4, 6, Access::Read(0)),
//!     op(1, 0, 5, 7, Access::Read(0)),
//! ];
//! let report = check_all(0, &history, &Budget::DEFAULT).expect("written values are unique");
//! assert!(matches!(report.status(Level::Sequential), LevelStatus::Violated(_)));
//! assert!(matches!(report.status(Level::CausalMemory), LevelStatus::Holds));
//! assert_eq!(report.strongest(), [Level::CausalConvergence, Level::CausalMemory]);
//! ```

mod causal;
mod dependency_graph;
mod eventual;
mod input;
mod level_report;
mod linearizable;
mod minimize;
mod order;
mod register_sessions;
mod regular;
mod report;
mod sequential;
mod sessions;
mod staleness;
#[cfg(test)]
mod tests;
mod views;
mod witness;

pub use input::{Access, DuplicateWriteError, SessionOp};
pub use level_report::build_level_report;
pub(crate) use report::check_selected;
pub use report::{ConsistencyReport, LevelStatus, UnknownReason, check_all};
pub use staleness::measure_staleness;
pub use witness::{Witness, WitnessStep};
