//! Compares two results case by case, for `report --compare`.

use std::collections::BTreeMap;

use checker::Verdict;
use checker::formatting::pluralize;
use serde::Serialize;

use super::export::{ReportCase, TestReport};
use super::terminal::render_list;
use super::terminal::style::Style;
use crate::document::Points;

/// The cases whose verdict, points or failure differ between two reports.
#[derive(Debug, Serialize)]
pub struct ReportComparison<'a> {
    schema: &'static str,
    changes: Vec<Change<'a>>,
    /// The number of cases in either report.
    #[serde(skip)]
    case_count: usize,
}

#[derive(Debug, Serialize)]
struct Change<'a> {
    name: &'a str,
    change: ChangeKind,
    before: Option<&'a ReportCase>,
    after: Option<&'a ReportCase>,
}

/// The way in which a case differs between two reports.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
enum ChangeKind {
    Gone,
    New,
    Worse,
    Better,
    /// The case loses the same points for another reason.
    Other,
}

/// The extent to which a case has failed. The default is a pass with full points.
#[derive(Default, PartialEq, PartialOrd)]
struct Severity {
    lost_points: Points,
    verdict: Verdict,
}

impl Severity {
    fn new(case: &ReportCase) -> Self {
        Self {
            lost_points: Points::from(case.max_points).saturating_sub(case.points),
            verdict: case.verdict,
        }
    }
}

/// The cases of two reports that have the same name.
#[derive(Default)]
struct CasePair<'a> {
    before: Option<&'a ReportCase>,
    after: Option<&'a ReportCase>,
}

impl CasePair<'_> {
    /// Classifies the difference, if there is one. A new case that fails counts as worse.
    fn change(&self) -> Option<ChangeKind> {
        let Some(after) = self.after else {
            return Some(ChangeKind::Gone);
        };
        let old = self.before.map(Severity::new).unwrap_or_default();
        let new = Severity::new(after);
        if new > old {
            return Some(ChangeKind::Worse);
        }

        let Some(before) = self.before else {
            return Some(ChangeKind::New);
        };
        if new < old {
            Some(ChangeKind::Better)
        } else if new.lost_points > Points::default() && before.finding != after.finding {
            Some(ChangeKind::Other)
        } else {
            None
        }
    }
}

/// Formats the points of a case, or its verdict if it has only one point.
fn format_result(case: Option<&ReportCase>) -> String {
    match case {
        None => String::new(),
        Some(case) if case.max_points == 1 => case.verdict.label().to_owned(),
        Some(case) => format!("{} / {}", case.points, case.max_points),
    }
}

impl<'a> ReportComparison<'a> {
    /// Matches the cases of two reports by name.
    #[must_use]
    pub fn new(before: &'a TestReport, after: &'a TestReport) -> Self {
        let mut pairs: BTreeMap<&str, CasePair<'_>> = BTreeMap::new();
        for case in &before.cases {
            pairs.entry(&case.name).or_default().before = Some(case);
        }
        for case in &after.cases {
            pairs.entry(&case.name).or_default().after = Some(case);
        }

        let mut changes = Vec::new();
        for (name, pair) in &pairs {
            if let Some(change) = pair.change() {
                changes.push(Change {
                    name,
                    change,
                    before: pair.before,
                    after: pair.after,
                });
            }
        }

        Self {
            schema: "splitbrain/comparison/1",
            changes,
            case_count: pairs.len(),
        }
    }

    /// Returns the number of cases that got worse.
    #[must_use]
    pub fn regression_count(&self) -> usize {
        self.changes
            .iter()
            .filter(|case| case.change == ChangeKind::Worse)
            .count()
    }

    /// Renders the changes and their number for the terminal.
    #[must_use]
    pub fn to_table(&self, style: Style) -> String {
        if self.changes.is_empty() {
            return self.summary() + "\n";
        }
        let table = render_list(&Self::HEAD, &self.rows(), style);
        format!("{table}\n{}\n", self.summary())
    }

    /// The titles of the columns of [`Self::rows`].
    pub(super) const HEAD: [&'static str; 5] = ["name", "change", "before", "after", "note"];

    pub(super) fn summary(&self) -> String {
        let total = pluralize(self.case_count, "result");
        if self.changes.is_empty() {
            return format!("No differences in {total}.");
        }
        let changed = self.changes.len();
        let worse = self.regression_count();
        format!("{changed} of {total} changed ({worse} worse).")
    }

    pub(super) fn rows(&self) -> Vec<Vec<String>> {
        let mut rows = Vec::new();
        for case in &self.changes {
            let note = case.after.map_or("", |after| &after.note);
            rows.push(vec![
                case.name.to_owned(),
                case.change.to_string(),
                format_result(case.before),
                format_result(case.after),
                note.to_owned(),
            ]);
        }
        rows
    }
}
