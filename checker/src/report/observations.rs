//! The observations on which the verdict for a history rests.

use super::Evidence;
use crate::history::{EventKind, History};

/// A summary of the results that a checker has examined. Only checkers can create one, and a
/// [`Report`](super::Report) cannot be valid without it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Observations {
    /// The number of results that could have shown a violation.
    count: u64,
    /// Whether the state may have changed. If not, a system that stores nothing would pass.
    has_update: bool,
    /// Whether any operation succeeded.
    has_success: bool,
    /// The reason to give if `count` is 0.
    reason_if_none: &'static str,
}

impl Observations {
    /// Records that `count` results of `history` were compared with a model. `has_update` is
    /// whether any operation may have changed the state.
    pub(crate) fn new(history: &History, count: u64, has_update: bool) -> Self {
        Self {
            count,
            has_update,
            has_success: history.ops.iter().any(|op| op.outcome == EventKind::Ok),
            reason_if_none: "no read succeeded",
        }
    }

    /// Combines the observations of two objects.
    pub(crate) fn merge(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            has_update: self.has_update || other.has_update,
            has_success: self.has_success || other.has_success,
            ..self
        }
    }

    /// Returns these observations without their results, which show nothing for `reason`.
    pub(crate) fn without_results(self, reason: &'static str) -> Self {
        Self {
            count: 0,
            reason_if_none: reason,
            ..self
        }
    }

    /// Returns the evidence for a pass.
    ///
    /// # Errors
    ///
    /// Fails if the history tests nothing.
    pub(crate) fn evidence(self) -> Result<Evidence, Missing> {
        if !self.has_success {
            return Err(Missing::Success);
        }
        if !self.has_update {
            return Err(Missing::Update);
        }
        Evidence::new(self.count, "result").ok_or(Missing::Observation(self.reason_if_none))
    }
}

/// The thing that a history lacks in order to test anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Missing {
    Success,
    Update,
    Observation(&'static str),
}

impl Missing {
    /// Returns a clause for messages.
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::Success => "no operation succeeded",
            Self::Update => "no update succeeded in changing the state",
            Self::Observation(reason) => reason,
        }
    }
}
