//! Online checking for the models that are checked as a whole.

use crate::budget::Budget;
use crate::history::History;
use crate::linearizability::online::IncrementalCheck;
use crate::models::{ModelKind, Settings};
use crate::report::{Anomaly, UnsupportedOp};

/// An online checker that rechecks the whole history each time it doubles in length.
///
/// This is sound because later operations cannot undo the anomalies of these models.
pub(super) struct Recheck {
    pub(super) model: ModelKind,
    pub(super) settings: Settings,
    /// The length of the history at the last check, in operations.
    pub(super) checked_len: usize,
}

impl Recheck {
    fn check(
        &mut self,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Option<Anomaly<u32>>, UnsupportedOp> {
        self.checked_len = history.ops.len();
        let report = self.model.check(&self.settings, history, budget)?;
        Ok(report.violations.into_iter().next())
    }
}

impl IncrementalCheck for Recheck {
    fn advance(
        &mut self,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Option<Anomaly<u32>>, UnsupportedOp> {
        if history.ops.len() > 2 * self.checked_len {
            self.check(history, budget)
        } else {
            Ok(None)
        }
    }

    fn flush(&mut self, history: &History, budget: &Budget<'_>) -> Option<Anomaly<u32>> {
        self.check(history, budget).ok().flatten()
    }

    fn retained_ops(&self) -> usize {
        self.checked_len
    }
}
