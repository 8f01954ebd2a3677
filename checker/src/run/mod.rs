//! The operations of a test run, and the serializable results of checking them.
//!
//! An [`Operation`] pairs an [`Invocation`] with its [`Completion`]. Each check of a run produces a
//! [`CheckResult`], which lists every reported violation as an [`Anomaly`].
//!
//! ```
//! use checker::run::test_history::TestHistory;
//! use checker::{Level, ModelKind, Verdict};
//!
//! let mut history = TestHistory::new();
//! history.ok("n0", "add", 7, 7);
//! history.finally();
//! history.ok("n0", "read", (), vec![]);
//! let result = history.judge(ModelKind::GSet, Level::Eventual);
//! assert_eq!(result.verdict, Verdict::Invalid);
//! assert_eq!(result.anomalies[0].kind, "lost-element");
//! ```

mod check;
mod findings;
mod history;
pub mod lww_register;
pub mod mv_register;
mod stats;
pub mod test_history;
mod wording;

pub(crate) use check::not_tested_summary;
pub use check::{Anomaly, CheckResult};
pub use findings::AnomalyCollector;
pub use history::{Completion, HistoryLine, Invocation, OpError, Operation};
pub use stats::{LatencyMs, MessageCounts, OpCounts};
pub use wording::display_text;
