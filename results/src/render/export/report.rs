//! A format-independent list of test cases. A case is a check of a run, an item of a suite, a
//! submission of a class or a cell of a campaign.

use checker::Verdict;
use checker::report::CheckResult;
use serde::Serialize;

use crate::campaign::{CampaignDir, CampaignDocument, CellResult, Records};
use crate::document::{ClassDocument, EvidenceMessage, GradeDocument, ItemResult, VerdictDocument};
use crate::outcome::{CommandOutcome, ResultDocument};
use crate::render::messages::explanation_steps;
use crate::render::terminal::style::Style;
use crate::render::terminal::{item_details, render_evidence};
use crate::run_dir::replay_command;

const STYLE: Style = Style {
    colour: false,
    width: 100,
};
/// The maximum number of failed campaign runs whose verdict files are read for evidence.
const MAX_LOADED_RUNS: usize = 20;

/// A command's outcome as a flat list of test cases, from which the export formats are rendered.
#[derive(Debug, Clone, Default)]
pub struct TestReport {
    /// The name of the workload, suite or campaign.
    pub name: String,
    /// The overall verdict.
    pub verdict: Verdict,
    /// A one-sentence explanation of the verdict.
    pub summary: String,
    /// The test cases.
    pub cases: Vec<ReportCase>,
    /// The IDs of the suite's items. Set only for a class.
    pub(super) item_ids: Option<Vec<String>>,
}

/// One test case of a report.
#[derive(Debug, Clone, Default, Serialize)]
pub struct ReportCase {
    /// The name of the case, unique within the report.
    pub name: String,
    /// The verdict for this case.
    pub verdict: Verdict,
    /// The points earned. Outside a suite, this is 1 for a pass and 0 otherwise.
    pub points: u32,
    /// The maximum number of points.
    pub max_points: u32,
    /// The time taken, in seconds.
    pub time_s: f64,
    /// A one-sentence description of the result.
    pub note: String,
    /// The command that reproduces the failure.
    pub replay: String,
    /// Whether a run failed but passed when it was retried.
    pub flaky: bool,
    /// The evidence, as lines of text.
    #[serde(skip)]
    pub(crate) details: String,
    /// The steps that explain the first anomaly.
    #[serde(skip)]
    pub(super) steps: Vec<String>,
    /// The messages that the first anomaly refers to.
    #[serde(skip)]
    pub(super) witness: Vec<EvidenceMessage>,
    /// The Gradescope visibility, if the suite sets one.
    #[serde(skip)]
    pub(super) visibility: Option<String>,
    /// Whether this is a submission without a score. `points` is then only a lower bound.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) not_graded: bool,
    /// The points earned for each item, or `None` if it is undecided. Set only for a submission.
    #[serde(skip)]
    pub(super) parts: Vec<Option<u32>>,
}

impl ReportCase {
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

    /// Attaches the evidence and replay command from `run` if this case did not pass. Uses the
    /// check with the same name as the case, or else the run's primary failure.
    fn with_evidence(self, run: Option<&VerdictDocument>) -> Self {
        self.with_evidence_of(run, None)
    }

    /// Like `with_evidence`, but prefers the check that found an anomaly of the given kind.
    fn with_evidence_of(mut self, run: Option<&VerdictDocument>, kind: Option<&str>) -> Self {
        let Some(run) = run.filter(|_| self.verdict != Verdict::Valid) else {
            return self;
        };
        let same_name = run
            .failed_checks()
            .into_iter()
            .find(|check| check.name == self.name);
        let has_kind = |check: &&CheckResult| {
            check
                .anomalies
                .iter()
                .any(|it| Some(it.kind.as_str()) == kind)
        };
        let same_name = same_name.or_else(|| run.checks.iter().find(has_kind));
        if let Some(check) = same_name.or(VerdictDocument::primary_failure(&run.checks)) {
            let first = check.anomalies.first();
            self.steps = first.map_or_else(Vec::new, |anomaly| explanation_steps(&anomaly.steps));
            let ids = first.map_or(&[][..], |anomaly| &anomaly.messages);
            self.witness = run
                .evidence
                .messages
                .iter()
                .filter(|message| ids.contains(&message.id))
                .cloned()
                .collect();
            self.details = render_evidence(check, &run.evidence, STYLE);
        }
        Self {
            replay: run.replay.clone(),
            ..self
        }
    }

    fn from_item(item: &ItemResult) -> Self {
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
            ..Self::new(&item.id, item.verdict, note).with_evidence(item.failed_run())
        }
    }
}

impl TestReport {
    /// Converts an outcome to a report. For a campaign, reads the verdict files of some failed runs
    /// from disk.
    #[must_use]
    pub fn from_outcome(outcome: &CommandOutcome) -> Self {
        let mut report = match &outcome.document {
            ResultDocument::Run(run) => Self::from_run(run),
            ResultDocument::Grade(grade) => Self::from_grade(grade),
            ResultDocument::Class(class) => Self::from_class(class),
            ResultDocument::Campaign(campaign, records) => {
                Self::from_campaign(campaign, records, CampaignDir(&outcome.dir))
            }
        };
        // Consumers look only at the cases. If their combined verdict differs from the overall one,
        // as after an interruption or a failed self-check, add a case that carries the overall
        // verdict.
        if Verdict::merge(report.cases.iter().map(|case| case.verdict)) != report.verdict {
            report
                .cases
                .push(ReportCase::new("complete", report.verdict, &report.summary));
        }
        report
    }

    /// Returns the total points earned and the total maximum, in that order.
    #[must_use]
    pub fn points(&self) -> [u64; 2] {
        let sum = |field: fn(&ReportCase) -> u32| {
            self.cases.iter().map(|case| u64::from(field(case))).sum()
        };
        [sum(|case| case.points), sum(|case| case.max_points)]
    }

    fn new(
        name: &str,
        verdict: Verdict,
        summary: &str,
        cases: impl Iterator<Item = ReportCase>,
    ) -> Self {
        Self {
            name: name.to_owned(),
            verdict,
            summary: summary.to_owned(),
            cases: cases.collect(),
            item_ids: None,
        }
    }

    fn from_run(run: &VerdictDocument) -> Self {
        let cases = run.checks.iter().map(|check| ReportCase {
            time_s: run.stats.wall_s / run.checks.len() as f64,
            ..ReportCase::new(&check.name, check.verdict, &check.summary).with_evidence(Some(run))
        });
        Self::new(&run.workload, run.verdict, &run.summary, cases)
    }

    /// Converts a grade to a report with one case per item.
    #[must_use]
    pub fn from_grade(grade: &GradeDocument) -> Self {
        let summary = format!("{} of {} points.", grade.points, grade.max_points);
        Self::new(
            &grade.suite,
            grade.verdict,
            &summary,
            grade.items.iter().map(ReportCase::from_item),
        )
    }

    fn from_class(class: &ClassDocument) -> Self {
        let cases = class.submissions.iter().map(|submission| ReportCase {
            points: submission.grade.points,
            max_points: submission.grade.max_points,
            time_s: submission.grade.items.iter().map(|item| item.time_s).sum(),
            parts: submission
                .grade
                .items
                .iter()
                .map(|item| (item.verdict != Verdict::Unknown).then_some(item.points))
                .collect(),
            not_graded: submission.grade.score().is_none(),
            ..ReportCase::new(
                &submission.name,
                submission.grade.verdict,
                &submission.first_failure(),
            )
            .with_evidence(
                submission
                    .grade
                    .items
                    .iter()
                    .find_map(ItemResult::failed_run),
            )
        });
        let ids = Some(class.item_ids().map(str::to_owned).collect());
        Self {
            item_ids: ids,
            ..Self::new(&class.suite, class.verdict(), &class.summary(), cases)
        }
    }

    fn from_campaign(campaign: &CampaignDocument, records: &Records, dir: CampaignDir<'_>) -> Self {
        let (mut opened, mut numbered) = (0, records.manifest.cells.iter().enumerate());
        let case = |result: &CellResult| {
            let first = result.failures.first();
            opened += usize::from(first.is_some());
            let path = first.map(|first| dir.run_path(&first.id));
            let run = first
                .filter(|_| opened <= MAX_LOADED_RUNS)
                .and_then(|first| dir.read_verdict(&first.id).ok());
            let runs = numbered
                .find(|(_, cell)| **cell == result.cell)
                .map(|(number, _)| records.cell_runs(number));
            let mut note = format!("{} of {} runs failed", result.invalid, result.runs);
            let details = result.note();
            if !details.is_empty() {
                note = format!("{note}: {details}");
            }
            let verdict = if campaign.void {
                Verdict::Unknown
            } else {
                result.verdict
            };
            let note = if campaign.void {
                &campaign.summary
            } else {
                &note
            };
            ReportCase {
                flaky: result.flaky > 0,
                time_s: runs
                    .into_iter()
                    .flatten()
                    .map(|run| run.wall_ms as f64)
                    .fold(0.0, |total, ms| total + ms)
                    / 1e3,
                replay: path.as_deref().map(replay_command).unwrap_or_default(),
                ..ReportCase::new(
                    &format!("{}: {}", result.cell.program, result.cell.label()),
                    verdict,
                    note,
                )
                .with_evidence_of(run.as_ref(), first.map(|it| &*it.cause))
            }
        };
        let changes = dir.read_changes().map(|it| format!(" {}", it.summary()));
        Self::new(
            &campaign.name,
            campaign.verdict,
            &(campaign.summary.clone() + &changes.unwrap_or_default()),
            campaign.cells.iter().map(case),
        )
    }
}
