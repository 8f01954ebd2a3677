//! Checks transactions over lists (`append`, `r`) and registers (`w`, `r`).
//!
//! Each operation is a list of micro-operations of the form `[function, key, value]`. Written
//! values are unique per key, so each read identifies the transactions it depends on (Kingsbury and
//! Alvaro, "Elle", 2020). A transaction can span several keys, so the history is not partitioned by
//! key.
//!
//! - `micro_ops` parses the transactions and indexes the writer of each value.
//! - `direct` finds the anomalies that need no dependency graph.
//! - `kinds` lists those anomalies and the isolation levels that forbid them.
//!
//! The checker does not search for dependency cycles, so the verdict is either invalid or unknown,
//! never valid.

mod direct;
mod kinds;
mod micro_ops;

use crate::budget::Budget;
use crate::formatting::pluralize;
use crate::history::{EventKind, History};
use crate::level::Level;
use crate::linearizability::online::IncrementalCheck;
use crate::models::ModelKind;
use crate::report::{Anomaly, Report, UnsupportedOp};
use micro_ops::Transactions;

/// Checks a history for the anomalies that `level` forbids and that can be found without a
/// dependency graph.
///
/// Runs in time linear in the size of the history, including the lists that reads returned.
///
/// # Errors
///
/// Fails if a transaction is malformed or a written value is not unique for its key.
pub(super) fn check(
    model: ModelKind,
    level: Level,
    history: &History,
) -> Result<Report, UnsupportedOp> {
    let transactions = Transactions::parse(model, history)?;
    let committed = history.ops.iter().filter(|op| op.outcome == EventKind::Ok);
    let checked = committed.count();
    let unknown_reason = format!(
        "No anomalies were found in {}. Verifying {} also requires a search for dependency cycles, \
         which Splitbrain does not support yet.",
        pluralize(checked, "transaction"),
        level.as_str()
    );
    Ok(Report {
        noun: "store",
        object_count: 1,
        checked_ops: checked,
        level,
        unknown_reason: (checked > 0).then_some(unknown_reason),
        methods: [("direct anomalies", 1)].into(),
        ..Report::from_violations(direct::find_anomalies(&transactions, level))
    })
}

/// An online checker that rechecks the whole history each time it doubles in length.
///
/// This is sound because the checker reports only anomalies that later operations cannot undo.
pub(super) struct OnlineTransactionChecker {
    model: ModelKind,
    /// The length of the history at the last check, in operations.
    checked_len: usize,
}

impl OnlineTransactionChecker {
    pub(super) fn new(model: ModelKind) -> Self {
        Self {
            model,
            checked_len: 0,
        }
    }

    fn check(&mut self, history: &History) -> Result<Option<Anomaly<u32>>, UnsupportedOp> {
        self.checked_len = history.ops.len();
        let report = check(self.model, Level::StrictSerializable, history)?;
        Ok(report.violations.into_iter().next())
    }
}

impl IncrementalCheck for OnlineTransactionChecker {
    fn advance(
        &mut self,
        history: &History,
        _: &Budget<'_>,
    ) -> Result<Option<Anomaly<u32>>, UnsupportedOp> {
        match history.ops.len() > 2 * self.checked_len {
            true => self.check(history),
            false => Ok(None),
        }
    }

    fn flush(&mut self, history: &History, _: &Budget<'_>) -> Option<Anomaly<u32>> {
        self.check(history).ok().flatten()
    }

    fn retained_ops(&self) -> usize {
        self.checked_len
    }
}
