//! The outcome of replaying a run with a changed program.

use std::collections::BTreeSet;

use checker::Verdict;
use checker::formatting::{format_truncated_list, pluralize};
use results::VerdictDocument;
use results::document::FindingKey;
use results::quote::escape_and_truncate_end;
use serde::{Deserialize, Serialize};

const MAX_LISTED_FAILURES: usize = 3;
const MAX_NAME_CHARS: usize = 200;

/// The verdict of a changed program, compared with the recorded one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetestOutcome {
    /// The run failed, and the replay passes.
    Fixed,
    /// Both the run and the replay fail, and they have a failure in common.
    SameFailure,
    /// Both the run and the replay fail, with different types of anomaly or in different tests.
    OtherFailure,
    /// Only the replay fails.
    NewFailure,
    /// The replay passes, and the run did not fail.
    Passes,
    /// The verdict of the replay is unknown.
    Unknown,
}

impl RetestOutcome {
    /// Classifies the replay's verdict against the recorded one. `recorded` is `None` if the run
    /// was killed before it had a verdict.
    #[must_use]
    pub fn from_verdicts(recorded: Option<&VerdictDocument>, replayed: &VerdictDocument) -> Self {
        let failed = recorded.filter(|run| run.verdict == Verdict::Invalid);
        match (failed, replayed.verdict) {
            (_, Verdict::Unknown) => Self::Unknown,
            (Some(_), Verdict::Valid) => Self::Fixed,
            (None, Verdict::Valid) => Self::Passes,
            (None, Verdict::Invalid) => Self::NewFailure,
            (Some(run), _) if failures(run).is_disjoint(&failures(replayed)) => Self::OtherFailure,
            (Some(_), _) => Self::SameFailure,
        }
    }

    /// Returns the first lines of the report.
    #[must_use]
    pub fn headline(self, is_program_changed: bool, nearby: NearbySchedules) -> String {
        let outcome = match self {
            Self::Fixed if is_program_changed && nearby.tried > nearby.undecided => {
                "the failure is gone: the replay passes"
            }
            Self::SameFailure => "the failure is still there",
            Self::OtherFailure => "the replay fails in a different way",
            Self::NewFailure => "the replay now fails",
            Self::Fixed | Self::Passes => "the replay passes",
            Self::Unknown => "the result of the replay is UNKNOWN",
        };
        let cause = if is_program_changed {
            "The program changed since the run"
        } else {
            "The replay diverged"
        };
        match nearby.describe() {
            Some(search) => format!("{cause}, and {outcome}.\n{search}\n"),
            None => format!("{cause}, and {outcome}.\n"),
        }
    }
}

/// The result of trying other schedules with the same faults, after a plan has passed.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct NearbySchedules {
    /// The number of schedules, without the plan's own.
    pub tried: u32,
    /// The number of those whose verdict was unknown.
    pub undecided: u32,
    /// Whether the last one failed.
    pub has_failed: bool,
}

impl NearbySchedules {
    /// Returns a sentence about the search, if there was one.
    #[must_use]
    pub fn describe(self) -> Option<String> {
        if self.tried == 0 {
            return None;
        }

        let outcome = if self.has_failed {
            "the last one fails, although the recorded one passes".to_owned()
        } else if self.undecided == 0 {
            "none fails".to_owned()
        } else {
            format!("none fails, but {} had the result UNKNOWN", self.undecided)
        };
        let schedules = pluralize(self.tried, "nearby schedule");
        Some(format!(
            "Tried {schedules} with the same faults: {outcome}."
        ))
    }
}

/// If both runs failed, returns lines that name their common failures, or else those of each.
pub(super) fn describe_failures(recorded: &VerdictDocument, replayed: &VerdictDocument) -> String {
    if recorded.verdict != Verdict::Invalid || replayed.verdict != Verdict::Invalid {
        return String::new();
    }

    let old = failures(recorded);
    let new = failures(replayed);
    let common = &old & &new;
    if common.is_empty() {
        format!(
            "Recorded failure: {}.\nNew failure: {}.\n",
            list_names(&old),
            list_names(&new)
        )
    } else {
        format!("Both runs FAIL: {}.\n", list_names(&common))
    }
}

fn list_names(failures: &BTreeSet<FindingKey>) -> String {
    let names = failures
        .iter()
        .map(|key| escape_and_truncate_end(&key.to_string(), MAX_NAME_CHARS));
    format_truncated_list(names, MAX_LISTED_FAILURES)
}

fn failures(run: &VerdictDocument) -> BTreeSet<FindingKey> {
    run.findings()
        .keys()
        .map(FindingKey::without_location)
        .collect()
}
