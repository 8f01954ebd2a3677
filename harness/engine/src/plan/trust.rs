//! The origin of a run's programs.

use serde::{Deserialize, Serialize};

/// The trust in the programs under test. Each level has the restrictions of those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trust {
    /// The user's own programs, as in `test` and `campaign`.
    Own,
    /// The user's own programs under `grade`, which must get the score that a submission would.
    Graded,
    /// The submissions of a class or of an autograder, which may be hostile.
    Submission,
}

impl Trust {
    /// Returns whether the restrictions of `grade` apply.
    #[must_use]
    pub fn is_graded(self) -> bool {
        self != Self::Own
    }

    pub(super) fn own() -> Self {
        Self::Own
    }
}
