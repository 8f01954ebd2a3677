//! An outcome as a list of cases: the checks of a run, the items of a suite, the submissions of a
//! class, the cells of a campaign.

use checker::Verdict;
use serde::Serialize;

use crate::campaign::{CampaignDir, CampaignDocument, CellResult, Records};
use crate::document::{ClassDocument, GradeDocument, ItemResult, QuotedMessage, VerdictDocument};
use crate::outcome::{Document, Outcome};
use crate::render::style::Style;
use crate::render::table::{evidence_of, item_details};
use crate::run_dir::{VERDICT, read_json};

const STYLE: Style = Style {
    colour: false,
    width: 100,
};
/// Maximum number of failing runs of a campaign that are opened for their evidence.
const MAX_OPENED: usize = 20;

/// See the module.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// The workload, suite or campaign.
    pub name: String,
    /// The verdict.
    pub verdict: Verdict,
    /// Why, in a sentence.
    pub summary: String,
    /// Its cases.
    pub cases: Vec<Case>,
    /// For a class: the ids of the items.
    pub(super) parts: Option<Vec<String>>,
}

/// A row of a report.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Case {
    /// Its name, unique in the report.
    pub name: String,
    /// Its verdict.
    pub verdict: Verdict,
    /// Its points; 1 or 0 where there is no suite.
    pub points: u32,
    /// What it is worth.
    pub max_points: u32,
    /// How long it took.
    pub time_s: f64,
    /// One sentence.
    pub note: String,
    /// The command that repeats its failure.
    pub replay: String,
    /// Whether it failed, and passed when it was run again.
    pub flaky: bool,
    /// The evidence, as lines of text.
    #[serde(skip)]
    pub(crate) details: String,
    #[serde(skip)]
    pub(super) witness: Vec<QuotedMessage>,
    #[serde(skip)]
    pub(super) visibility: Option<String>,
    /// For a submission: the points of each item.
    #[serde(skip)]
    pub(super) parts: Vec<u32>,
}

impl Case {
    fn new(name: &str, verdict: Verdict, note: &str) -> Self {
        let (name, note, points) = (
            name.to_owned(),
            note.to_owned(),
            u32::from(verdict == Verdict::Valid),
        );
        Self {
            name,
            verdict,
            note,
            points,
            max_points: 1,
            ..Self::default()
        }
    }

    /// With the evidence of its own check in a run, or else of the check at fault.
    fn shown_by(mut self, run: Option<&VerdictDocument>) -> Self {
        let Some(run) = run.filter(|_| self.verdict != Verdict::Valid) else {
            return self;
        };
        let own = run
            .failed_checks()
            .into_iter()
            .find(|check| check.name == self.name);
        if let Some(check) = own.or(VerdictDocument::at_fault(&run.checks)) {
            let ids = check
                .anomalies
                .first()
                .map_or(&[][..], |anomaly| &anomaly.messages);
            self.witness = run
                .evidence
                .messages
                .iter()
                .filter(|one| ids.contains(&one.id))
                .cloned()
                .collect();
            self.details = evidence_of(check, &run.evidence, STYLE);
        }
        Self {
            replay: run.replay.clone(),
            ..self
        }
    }

    fn of_item(item: &ItemResult) -> Self {
        let note = if item.note.is_empty() {
            &item.title
        } else {
            &item.note
        };
        Self {
            points: item.points,
            max_points: item.max_points,
            time_s: item.time_s,
            visibility: item.visibility.clone(),
            details: item_details(item, STYLE),
            ..Self::new(&item.id, item.verdict, note).shown_by(item.failed_run())
        }
    }
}

impl Report {
    /// The report of an outcome. For a campaign it reads the verdicts of some failing runs.
    #[must_use]
    pub fn of(outcome: &Outcome) -> Self {
        let mut report = match &outcome.document {
            Document::Run(run) => Self::of_run(run),
            Document::Grade(grade) => Self::of_grade(grade),
            Document::Class(class) => Self::of_class(class),
            Document::Campaign(campaign, records) => {
                Self::of_campaign(campaign, records, CampaignDir(&outcome.dir))
            }
        };
        // Consumers look at cases, so what was stopped or is void must not seem to have passed.
        if Verdict::merge(report.cases.iter().map(|case| case.verdict)) != report.verdict {
            report
                .cases
                .push(Case::new("complete", report.verdict, &report.summary));
        }
        report
    }

    /// The points of all cases, and what they are worth.
    #[must_use]
    pub fn points(&self) -> [u64; 2] {
        let sum = |of: fn(&Case) -> u32| self.cases.iter().map(|case| u64::from(of(case))).sum();
        [sum(|case| case.points), sum(|case| case.max_points)]
    }

    fn new(name: &str, verdict: Verdict, summary: &str, cases: impl Iterator<Item = Case>) -> Self {
        Self {
            name: name.to_owned(),
            verdict,
            summary: summary.to_owned(),
            cases: cases.collect(),
            parts: None,
        }
    }

    fn of_run(run: &VerdictDocument) -> Self {
        let cases = run.checks.iter().map(|check| Case {
            time_s: run.stats.wall_s / run.checks.len() as f64,
            ..Case::new(&check.name, check.verdict, &check.summary).shown_by(Some(run))
        });
        Self::new(&run.workload, run.verdict, &run.summary, cases)
    }

    /// The report of a grading.
    #[must_use]
    pub fn of_grade(grade: &GradeDocument) -> Self {
        let summary = format!("{} of {} points.", grade.points, grade.max_points);
        Self::new(
            &grade.suite,
            grade.verdict,
            &summary,
            grade.items.iter().map(Case::of_item),
        )
    }

    fn of_class(class: &ClassDocument) -> Self {
        let cases = class.submissions.iter().map(|one| Case {
            points: one.grade.points,
            max_points: one.grade.max_points,
            time_s: one.grade.items.iter().map(|item| item.time_s).sum(),
            parts: one.grade.items.iter().map(|item| item.points).collect(),
            ..Case::new(&one.name, one.grade.verdict, &one.first_failure())
                .shown_by(one.grade.items.iter().find_map(ItemResult::failed_run))
        });
        let parts = Some(class.item_ids().map(str::to_owned).collect());
        Self {
            parts,
            ..Self::new(&class.suite, class.verdict(), &class.summary(), cases)
        }
    }

    fn of_campaign(campaign: &CampaignDocument, records: &Records, dir: CampaignDir<'_>) -> Self {
        let (mut opened, mut numbered) = (0, records.manifest.cells.iter().enumerate());
        let case = |one: &CellResult| {
            let first = one.failures.first();
            opened += usize::from(first.is_some());
            let path = first.map(|first| dir.run(&first.id));
            let run = path
                .as_ref()
                .filter(|_| opened <= MAX_OPENED)
                .and_then(|path| read_json(&path.join(VERDICT)).ok());
            let runs = numbered
                .find(|(_, cell)| **cell == one.cell)
                .map(|(number, _)| records.of_cell(number));
            let note = format!(
                "{} of {} runs failed: {}",
                one.invalid,
                one.runs,
                one.note()
            );
            let verdict = if campaign.void {
                Verdict::Unknown
            } else {
                one.verdict
            };
            let note = if campaign.void {
                &campaign.summary
            } else {
                note.trim_end_matches(": ")
            };
            Case {
                flaky: one.flaky > 0,
                time_s: runs
                    .into_iter()
                    .flatten()
                    .map(|run| run.wall_ms)
                    .sum::<u64>() as f64
                    / 1e3,
                replay: path
                    .map(|path| format!("splitbrain replay {}", path.display()))
                    .unwrap_or_default(),
                ..Case::new(
                    &format!("{}: {}", one.cell.program, one.cell.label()),
                    verdict,
                    note,
                )
                .shown_by(run.as_ref())
            }
        };
        Self::new(
            &campaign.name,
            campaign.verdict,
            &campaign.summary,
            campaign.cells.iter().map(case),
        )
    }
}
