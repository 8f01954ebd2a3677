//! The progress of a command that is still writing its result.

use std::fmt;

use checker::formatting::pluralize;
use serde::{Deserialize, Serialize};

use crate::campaign::{Records, TimeBudget};
use crate::document::ClassDocument;

/// The finished part of a class or a campaign.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub enum Progress {
    /// The command has not said what it plans.
    #[default]
    Unknown,
    /// The numbers of graded submissions and of all of them.
    Submissions(usize, usize),
    /// The numbers of finished and of planned runs.
    Runs(u64, u64),
    /// The number of finished runs in a campaign that lasts for this time.
    Timed(u64, TimeBudget),
}

impl Progress {
    pub(crate) fn of_class(class: &ClassDocument) -> Self {
        let submissions = &class.submissions;
        let finished = submissions.iter().filter(|row| row.is_finished());
        Self::Submissions(finished.count(), submissions.len())
    }

    pub(crate) fn of_campaign(records: &Records) -> Self {
        let finished = records.non_control_runs().count() as u64;
        match records.manifest.budget {
            Some(budget) => Self::Timed(finished, budget),
            None => Self::Runs(finished, records.manifest.planned_runs()),
        }
    }
}

impl fmt::Display for Progress {
    #[expect(clippy::disallowed_methods, reason = "a budget is in real time")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Unknown => Ok(()),
            Self::Submissions(finished, all) => {
                write!(f, "{finished} of {} graded", pluralize(all, "submission"))
            }
            Self::Runs(finished, all) => write!(f, "{finished} of {}", pluralize(all, "run")),
            Self::Timed(finished, TimeBudget { start_ms, length_s }) => {
                let elapsed_ms = jiff::Timestamp::now()
                    .as_millisecond()
                    .saturating_sub(start_ms);
                let elapsed_s = (elapsed_ms.max(0).cast_unsigned() / 1000).min(length_s);
                write!(
                    f,
                    "{elapsed_s} of {length_s} s, {}",
                    pluralize(finished, "run")
                )
            }
        }
    }
}
