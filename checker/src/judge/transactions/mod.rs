//! Transactions over lists (`append`, `r`) and over registers (`w`, `r`).
//!
//! An operation is a list of micro-operations `[function, key, value]`, and no value is written
//! twice to a key, so each read names the transactions that it depends on (Kingsbury and Alvaro,
//! "Elle", 2020). A transaction ties keys together: the history is not taken apart.
//!
//! - `micro_ops`: the transactions of a history, and the writer of each value.
//! - `direct`: the anomalies that need no dependency graph; `kinds`: the levels that forbid each.
//!
//! Cycles of dependencies are not looked for, so no history is valid: it is invalid or unknown.

mod direct;
mod kinds;
mod micro_ops;

use super::ModelKind;
use super::online::Feed;
use super::outcome::{Judgement, UnsupportedOp, Violation};
use crate::recorded::History;
use crate::search::Budget;
use crate::words::counted;
use crate::{EventKind, Isolation, Level};
use micro_ops::Transactions;

/// Judges a history in time linear in its size, lists that were read included.
pub(super) fn judge(
    model: ModelKind,
    level: Isolation,
    history: &History,
) -> Result<Judgement, UnsupportedOp> {
    let transactions = Transactions::of(model, history)?;
    let committed = history.ops.iter().filter(|op| op.end == EventKind::Ok);
    let judged = committed.count();
    let doubt = format!(
        "No anomalies were found in {}. Verifying {} also requires a search for dependency cycles, \
         which Splitbrain does not support yet.",
        counted(judged, "transaction"),
        level.word()
    );
    Ok(Judgement {
        noun: "store",
        objects: 1,
        judged,
        level: Level::Isolation(level),
        doubt: (judged > 0).then_some(doubt),
        methods: [("direct anomalies", 1)].into(),
        ..Judgement::of(direct::find(&transactions, level))
    })
}

/// Judges a growing history anew whenever it has doubled. A direct anomaly of a prefix is one of
/// the whole history.
pub(super) struct Growing {
    model: ModelKind,
    /// Number of operations at the last judgement.
    judged: usize,
}

impl Growing {
    pub(super) fn new(model: ModelKind) -> Self {
        Self { model, judged: 0 }
    }

    fn judge(&mut self, history: &History) -> Result<Option<Violation>, UnsupportedOp> {
        self.judged = history.ops.len();
        let judgement = judge(self.model, Isolation::StrictSerializable, history)?;
        Ok(judgement.violations.into_iter().next())
    }
}

impl Feed for Growing {
    fn advance(
        &mut self,
        history: &History,
        _: &Budget<'_>,
    ) -> Result<Option<Violation>, UnsupportedOp> {
        match history.ops.len() > 2 * self.judged {
            true => self.judge(history),
            false => Ok(None),
        }
    }

    fn settle(&mut self, history: &History, _: &Budget<'_>) -> Option<Violation> {
        self.judge(history).ok().flatten()
    }

    fn kept(&self) -> usize {
        self.judged
    }
}
