//! Compares two results case by case, for `report --compare`.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::pluralize;
use serde::Serialize;

use super::export::{ReportCase, TestReport};
use super::terminal::render_list;
use super::terminal::style::Style;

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
    /// One of `gone`, `new`, `worse`, `better` and `other`.
    change: &'static str,
    before: Option<&'a ReportCase>,
    after: Option<&'a ReportCase>,
}

impl<'a> ReportComparison<'a> {
    /// Matches the cases of two reports by name.
    #[must_use]
    pub fn new(before: &'a TestReport, after: &'a TestReport) -> Self {
        let [before, after] = [before, after]
            .map(|report| BTreeMap::from_iter(report.cases.iter().map(|it| (&*it.name, it))));
        let names: BTreeSet<&str> = before.keys().chain(after.keys()).copied().collect();
        let rank = |case: &ReportCase| (case.max_points.saturating_sub(case.points), case.verdict);
        let changes = names.iter().filter_map(|name| {
            let (before, after) = (before.get(name).copied(), after.get(name).copied());
            let change = match (before, after) {
                (_, None) => "gone",
                (_, Some(new)) if rank(new) > before.map(rank).unwrap_or_default() => "worse",
                (None, _) => "new",
                (Some(old), Some(new)) if rank(new) < rank(old) => "better",
                (Some(old), Some(new)) if rank(new).0 > 0 && old.note != new.note => "other",
                _ => return None,
            };
            Some(Change {
                name,
                change,
                before,
                after,
            })
        });
        Self {
            schema: "splitbrain/comparison/1",
            changes: changes.collect(),
            case_count: names.len(),
        }
    }

    /// Returns the number of cases that got worse.
    #[must_use]
    pub fn regression_count(&self) -> usize {
        self.changes
            .iter()
            .filter(|it| it.change == "worse")
            .count()
    }

    /// Renders the changes and their number for the terminal.
    #[must_use]
    pub fn to_table(&self, style: Style) -> String {
        let total = pluralize(self.case_count, "result");
        if self.changes.is_empty() {
            return format!("No differences in {total}.\n");
        }
        let result = |case: &ReportCase| match case.max_points {
            1 => case.verdict.label().to_owned(),
            max_points => format!("{} / {max_points}", case.points),
        };
        let row = |change: &Change<'_>| {
            vec![
                change.name.to_owned(),
                change.change.to_owned(),
                change.before.map_or_else(String::new, result),
                change.after.map_or_else(String::new, result),
                change.after.map_or_else(String::new, |it| it.note.clone()),
            ]
        };
        let rows: Vec<_> = self.changes.iter().map(row).collect();
        let table = render_list(&["name", "change", "before", "after", "note"], &rows, style);
        let (changed, worse) = (self.changes.len(), self.regression_count());
        format!("{table}\n{changed} of {total} changed ({worse} worse).\n")
    }
}
