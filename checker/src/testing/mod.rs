//! Support for tests of the checker and of code that uses it.
//!
//! [`TestHistory`] builds a small history by hand. The crate's own tests also use `random_history`,
//! which generates histories, and `oracle`, a brute-force linearizability checker.
//!
//! ```
//! use splitbrain_checker::report::AnomalyKind;
//! use splitbrain_checker::testing::TestHistory;
//! use splitbrain_checker::{Level, ModelKind, Verdict};
//!
//! let mut history = TestHistory::new();
//! history.ok("n0", "add", 7, 7);
//! history.start_final_phase();
//! history.ok("n0", "read", (), vec![]);
//! let result = history.check(ModelKind::GSet, Level::Eventual);
//! assert_eq!(result.verdict(), Verdict::Invalid);
//! assert_eq!(result.anomalies[0].kind, AnomalyKind::LostElement);
//! ```

#[cfg(test)]
pub(crate) mod oracle;
#[cfg(test)]
pub(crate) mod random_history;
mod test_history;

pub use test_history::{IntoValue, OpHandle, TestEvent, TestHistory};

use crate::report::{CheckResult, Evidence};

/// Returns the result of a check that has passed after examining one event.
#[must_use]
pub fn passed_check(name: &str, summary: &str) -> CheckResult {
    let evidence = Evidence::new(1, "event").expect("the count is positive");
    CheckResult::valid(name, summary, evidence)
}
