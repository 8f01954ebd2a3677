//! Consistency levels of a store of registers by key, and witnesses of their violations.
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
//! [`Level::implies`] is the exact relation. Values have to be unique, so that a read identifies
//! the write it reads from. Then all but the sequential level are decided exactly, most of them in
//! near `O(nk)` for n operations of k concurrent sessions, with witnesses of a few operations. All
//! work draws from the budget, and what exceeds it is unknown. Indeterminate operations are treated
//! exactly: an indeterminate write counts if an operation that counts read it, and then precedes no
//! other of its session; an indeterminate read is ignored.
//!
//! No level allows thin-air reads (of values that were never written) or aborted reads.
//!
//! ```
//! use checker::levels::{Access, Level, SessionOp, Standing, judge};
//! use checker::{Budget, Timed};
//!
//! let op = |session, key, call, ret, op| {
//!     let timed = Timed { call, ret, op };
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
//! let report = judge(0, &history, &Budget::AMPLE).expect("different values");
//! assert!(matches!(report.standing(Level::Sequential), Standing::Broken(_)));
//! assert!(matches!(report.standing(Level::CausalMemory), Standing::Holds));
//! assert_eq!(report.strongest(), [Level::CausalConvergence, Level::CausalMemory]);
//! ```

mod causal;
mod dependency_graph;
mod eventual;
mod input;
mod isolation;
mod level;
mod linearizable;
mod minimize;
mod order;
mod regular;
mod report;
mod sequential;
mod sessions;
mod staleness;
#[cfg(test)]
mod tests;
mod views;
mod witness;

pub use input::{Access, NotUnique, SessionOp};
pub use isolation::Isolation;
pub use level::Level;
pub(crate) use report::judge_some;
pub use report::{Report, Standing, Why, judge};
pub use staleness::{Quantiles, Staleness, staleness};
pub use witness::{LevelAnomaly, Step, Witness};
