//! Compares two results case by case, for `report --compare` and the dashboard.

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::{format_list, pluralize};
use serde::Serialize;

use super::blocks::{Block, Column, Span, Table};
use super::export::{ReportCase, TestReport};
use super::terminal::render_account;
use super::terminal::style::Style;
use crate::campaign::MANIFEST_FILE;
use crate::document::{Points, VerdictDocument};
use crate::exit::Exit;
use crate::outcome::{CLASS_FILE, CommandOutcome, GRADE_FILE, ResultDocument};
use crate::run_dir::VERDICT_FILE;
use crate::store::{TIME_FORMAT, format_time};

/// The cases whose verdict, points or failure differ between two results.
#[derive(Debug, Serialize)]
pub struct ReportComparison {
    schema: &'static str,
    before: Side,
    after: Side,
    /// The settings in which the two differ, so that neither can be better or worse.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    differences: Vec<String>,
    changes: Vec<Change>,
    /// The number of cases in both results.
    #[serde(skip)]
    common_count: usize,
}

/// One of the two results.
#[derive(Debug, Serialize)]
pub(super) struct Side {
    pub(super) dir: String,
    pub(super) time: String,
    /// The workload or the suite, the program and the seed.
    pub(super) subject: String,
    /// The settings that must be equal for two results to be comparable.
    #[serde(skip)]
    settings: BTreeMap<String, String>,
}

#[derive(Debug, Serialize)]
struct Change {
    name: String,
    change: ChangeKind,
    before: Option<ReportCase>,
    after: Option<ReportCase>,
}

/// The way in which a case differs between two results.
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
    /// The case was decided only before.
    Undecided,
    /// The case was decided only after.
    Decided,
    /// The results are not from the same test.
    Differs,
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

impl Side {
    fn new(outcome: &CommandOutcome) -> Self {
        let mut settings = BTreeMap::new();
        let (file, test, facts) = match &outcome.document {
            ResultDocument::Run(run) => {
                settings = run_settings(run);
                let seed = format!("seed {}", crate::seed::display(&run.seed));
                let test = format!("run of {}", run.workload);
                (VERDICT_FILE, test, vec![run.program(), seed])
            }
            ResultDocument::Grade(grade) => {
                let test = format!("grade for {}", grade.suite);
                (GRADE_FILE, test, vec![grade.bin.join(" ")])
            }
            ResultDocument::Class(class) => {
                let count = pluralize(class.submissions.len(), "submission");
                (
                    CLASS_FILE,
                    format!("class for {}", class.suite),
                    vec![count],
                )
            }
            ResultDocument::Campaign(campaign, _) => (
                MANIFEST_FILE,
                "campaign".to_owned(),
                vec![campaign.name.clone()],
            ),
        };
        settings.insert("the test".to_owned(), test.clone());

        let modified = outcome
            .dir
            .join(file)
            .metadata()
            .and_then(|file| file.modified());
        let time = modified
            .ok()
            .and_then(|time| jiff::Timestamp::try_from(time).ok());
        let mut subject = [vec![test], facts].concat();
        subject.retain(|fact| !fact.is_empty());
        Self {
            dir: outcome.dir.to_string_lossy().into_owned(),
            time: time.map_or_else(String::new, |time| {
                format_time(time.as_millisecond(), TIME_FORMAT)
            }),
            subject: subject.join(", "),
            settings,
        }
    }
}

/// Returns the options of a run. Its scenario may have been edited to fix the failure.
fn run_settings(run: &VerdictDocument) -> BTreeMap<String, String> {
    let options = run.options.as_object().into_iter().flatten();
    options
        .filter(|(key, value)| !key.starts_with("workload") && !value.is_null())
        .map(|(key, value)| (key.clone(), value.to_string()))
        .collect()
}

fn find_differences(before: &Side, after: &Side) -> Vec<String> {
    let keys = BTreeSet::from_iter(before.settings.keys().chain(after.settings.keys()));
    let mut differences = Vec::new();
    for key in keys {
        let [old, new] =
            [before, after].map(|side| side.settings.get(key).map_or("unset", String::as_str));
        if old != new {
            differences.push(format!("{key} ({old}, then {new})"));
        }
    }
    differences
}

/// Classifies the difference between the results of one case, if there is one.
fn classify(before: &ReportCase, after: &ReportCase) -> Option<ChangeKind> {
    let is_decided = |case: &ReportCase| case.verdict != Verdict::Unknown && case.score().is_some();
    let old = Severity::new(before);
    let new = Severity::new(after);
    match (is_decided(before), is_decided(after)) {
        (false, false) => None,
        (true, false) => Some(ChangeKind::Undecided),
        (false, true) => Some(ChangeKind::Decided),
        _ if new > old => Some(ChangeKind::Worse),
        _ if new < old => Some(ChangeKind::Better),
        _ => (new.lost_points > Points::default() && before.finding != after.finding)
            .then_some(ChangeKind::Other),
    }
}

/// Formats the points of a case, or its verdict if it has only one point.
fn format_result(case: Option<&ReportCase>) -> String {
    match case {
        None => String::new(),
        Some(case) if case.score().is_none() => "not graded".to_owned(),
        Some(case) if case.max_points == 1 || case.verdict == Verdict::Unknown => {
            case.verdict.label().to_owned()
        }
        Some(case) => format!("{} / {}", case.points, case.max_points),
    }
}

impl ReportComparison {
    /// Matches the cases of two results by name.
    #[must_use]
    pub fn new(before: &CommandOutcome, after: &CommandOutcome) -> Self {
        let mut pairs: BTreeMap<String, [Option<ReportCase>; 2]> = BTreeMap::new();
        for (index, outcome) in [before, after].into_iter().enumerate() {
            for case in TestReport::from_outcome(outcome).cases {
                let name = case.name.clone();
                pairs.entry(name).or_default()[index] = Some(case);
            }
        }

        // The checks of a run are one test, and some are listed only if they fail.
        let has_passed =
            matches!(&before.document, ResultDocument::Run(run) if run.verdict == Verdict::Valid);
        let [before, after] = [before, after].map(Side::new);
        let mut comparison = Self {
            schema: "splitbrain/comparison/1",
            differences: find_differences(&before, &after),
            before,
            after,
            changes: Vec::new(),
            common_count: 0,
        };
        for (name, [mut before, after]) in pairs {
            if has_passed && after.is_some() {
                before.get_or_insert_with(|| ReportCase::new(&name, Verdict::Valid, ""));
            }
            comparison.push(name, before, after);
        }
        comparison
    }

    fn push(&mut self, name: String, before: Option<ReportCase>, after: Option<ReportCase>) {
        let change = match (&before, &after) {
            (None, _) => Some(ChangeKind::New),
            (_, None) => Some(ChangeKind::Gone),
            (Some(before), Some(after)) => {
                self.common_count += 1;
                let is_alike = self.differences.is_empty();
                classify(before, after)
                    .map(|kind| if is_alike { kind } else { ChangeKind::Differs })
            }
        };
        self.changes.extend(change.map(|change| Change {
            name,
            change,
            before,
            after,
        }));
    }

    fn count(&self, kind: ChangeKind) -> usize {
        self.changes
            .iter()
            .filter(|case| case.change == kind)
            .count()
    }

    /// Returns [`Exit::Invalid`] if a case got worse, and [`Exit::Unknown`] if one may have.
    #[must_use]
    pub fn exit(&self) -> Exit {
        let may_be_worse = |case: &Change| {
            let is_open = matches!(
                case.change,
                ChangeKind::Undecided | ChangeKind::Decided | ChangeKind::Differs | ChangeKind::New
            );
            is_open
                && case
                    .after
                    .as_ref()
                    .is_some_and(|after| after.verdict != Verdict::Valid)
        };
        if self.count(ChangeKind::Worse) > 0 {
            Exit::Invalid
        } else if self.common_count == 0 || self.changes.iter().any(may_be_worse) {
            Exit::Unknown
        } else {
            Exit::Valid
        }
    }

    /// Renders the two sides, the changes and their number for the terminal.
    #[must_use]
    pub fn to_text(&self, style: Style) -> String {
        let sides = self.sides().map(|(label, side)| {
            format!("{label}: {} ({}, {})", side.dir, side.subject, side.time)
        });
        let blocks = [
            Block::Notes(sides.into()),
            Block::Table(self.table()),
            Block::Paragraph(self.summary()),
        ];
        render_account(&blocks, style)
    }

    pub(super) fn sides(&self) -> [(&'static str, &Side); 2] {
        [("Before", &self.before), ("After", &self.after)]
    }

    pub(super) fn summary(&self) -> String {
        let new = self.count(ChangeKind::New);
        let gone = self.count(ChangeKind::Gone);
        let changed = self.changes.len() - new - gone;
        let total = pluralize(self.common_count, "result");
        let mut text = if changed == 0 {
            format!("No differences in {total}.")
        } else {
            format!(
                "{changed} of {total} changed ({} worse).",
                self.count(ChangeKind::Worse)
            )
        };

        for (count, side) in [(gone, "earlier"), (new, "later")] {
            if count > 0 {
                text += &format!(
                    " Only the {side} one has {}.",
                    pluralize(count, "further result")
                );
            }
        }
        if !self.differences.is_empty() {
            let differences = format_list(&self.differences);
            text += &format!(" Neither is better or worse, because they differ in {differences}.");
        }
        text
    }

    pub(super) fn table(&self) -> Table {
        let columns = [
            ("name", Column::Name),
            ("change", Column::Name),
            ("before", Column::Name),
            ("after", Column::Name),
            ("note", Column::Sentences),
        ];
        let mut table = Table::new("", &columns);
        for case in &self.changes {
            let note = case.after.as_ref().map_or("", |after| &after.note);
            table.rows.push(vec![
                Span::name(&case.name).into(),
                case.change.to_string().into(),
                format_result(case.before.as_ref()).into(),
                format_result(case.after.as_ref()).into(),
                note.into(),
            ]);
        }
        table
    }
}
