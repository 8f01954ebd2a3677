//! A format-independent list of test cases. A case is a check of a run, an item of a suite, a
//! submission of a class or a cell of a campaign.

use std::path::PathBuf;

use checker::Verdict;
use checker::formatting::pluralize;
use checker::report::CheckResult;
use serde::Serialize;

use crate::campaign::{CampaignDir, CampaignDocument, CellResult, Records};
use crate::document::{
    ClassDocument, FindingKey, GradeDocument, ItemResult, Points, Submission, VerdictDocument,
};
use crate::outcome::{CommandOutcome, ResultDocument};
use crate::render::blocks::account::output::stack_trace;
use crate::render::blocks::account::{self, Account, Detail};
use crate::render::blocks::grade::{Reader, group_by_cause, note_or_title};
use crate::render::blocks::{self, Block, Column, Span, Table};
use crate::render::messages::explanation_steps;
use crate::run_dir::replay_command;

/// The maximum number of failed campaign runs whose verdict files are read for evidence.
const MAX_LOADED_RUNS: usize = 20;
/// The maximum number of mistakes of a class, and of submissions in each list.
const MAX_LISTED: usize = 20;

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
    /// The findings and tables, for Markdown.
    pub(super) blocks: Vec<Block>,
    /// The directory of the result.
    pub(super) dir: PathBuf,
    /// The run, if the report is about a single one.
    pub(super) run: Option<Box<VerdictDocument>>,
}

/// One test case of a report.
#[derive(Debug, Clone, Default, Serialize)]
pub struct ReportCase {
    /// The name of the case, unique within the report.
    pub name: String,
    /// The verdict for this case.
    pub verdict: Verdict,
    /// The points earned. Outside a suite, this is 1 for a pass and 0 otherwise.
    pub points: Points,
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
    /// The failure, without its location. A transcript or a build has only a kind.
    #[serde(skip)]
    pub(crate) finding: Option<FindingKey>,
    /// The account of the failure.
    #[serde(skip)]
    pub(super) account: Vec<Block>,
    /// Whether the account of another case explains this failure too.
    #[serde(skip)]
    pub(super) is_consequence: bool,
    /// The steps that explain the first anomaly.
    #[serde(skip)]
    pub(super) steps: Vec<String>,
    /// The Gradescope visibility, if the suite sets one.
    #[serde(skip)]
    pub(super) visibility: Option<String>,
    /// Whether this is a submission without a score. `points` is then only a lower bound.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) not_graded: bool,
    /// The points earned for each item, or `None` if it is undecided. Set only for a submission.
    #[serde(skip)]
    pub(super) parts: Vec<Option<Points>>,
}

impl ReportCase {
    /// Creates a case without evidence.
    #[must_use]
    pub fn new(name: &str, verdict: Verdict, note: &str) -> Self {
        Self {
            name: name.to_owned(),
            verdict,
            note: note.to_owned(),
            points: u32::from(verdict == Verdict::Valid).into(),
            max_points: 1,
            ..Self::default()
        }
    }

    /// Creates the case for a plan that has been replayed as `run`.
    #[must_use]
    pub fn from_replay(name: &str, run: &VerdictDocument) -> Self {
        Self {
            time_s: run.stats.wall_s,
            ..Self::new(name, run.verdict, &run.summary).with_evidence(Some(run))
        }
    }

    /// Attaches the evidence and replay command from `run` if this case did not pass. Uses the
    /// check with the same name as the case, or else the run's primary failure.
    fn with_evidence(self, run: Option<&VerdictDocument>) -> Self {
        self.with_evidence_of(run, None)
    }

    /// Like `with_evidence`, but prefers the check that found the anomaly with this key.
    fn with_evidence_of(mut self, run: Option<&VerdictDocument>, key: Option<&FindingKey>) -> Self {
        let Some(run) = run else {
            return self;
        };
        if self.verdict == Verdict::Valid {
            return self;
        }

        self.replay = run.replay.clone();
        let Some(check) = find_explaining_check(run, &self.name, key) else {
            return self;
        };

        self.finding = Some(FindingKey::from_check(check).without_location());
        if let Some(anomaly) = check.anomalies.first() {
            self.steps = explanation_steps(&anomaly.steps);
        }

        self.is_consequence = check.name == self.name && run.cause_of(check).is_some();
        let account = Account::of_smallest(run).with_summaries();
        self.account = if VerdictDocument::primary_failure(&run.checks) == Some(check) {
            self.replay.clone_from(&run.reported().replay);
            let trace = run.evidence.uncaught.as_ref().and_then(stack_trace);
            trace
                .into_iter()
                .chain(account.blocks(Detail::Short))
                .collect()
        } else {
            Account::of_run(run).with_summaries().check_blocks(check)
        };
        self
    }

    /// Returns the points earned, or `None` for a submission without a score.
    pub(in crate::render) fn score(&self) -> Option<Points> {
        if self.not_graded {
            None
        } else {
            Some(self.points)
        }
    }

    /// Creates the case for a submission of a class.
    fn from_submission(submission: &Submission) -> Self {
        let grade = &submission.grade;
        let case = Self {
            points: grade.points,
            max_points: grade.max_points,
            time_s: grade.items.iter().map(|item| item.time_s).sum(),
            parts: Vec::from_iter(grade.items.iter().map(|item| grade.item_points(item))),
            not_graded: grade.score().is_none(),
            ..Self::new(
                &submission.label(),
                submission.verdict(),
                &submission.note(),
            )
        };
        case.with_evidence(grade.items.iter().find_map(ItemResult::failed_run))
    }

    /// Creates the case for a cell of `campaign`, with only its name, verdict and note.
    fn from_cell(result: &CellResult, campaign: &CampaignDocument) -> Self {
        let name = format!("{}: {}", result.cell.program, result.cell.label());
        if campaign.void {
            return Self::new(&name, Verdict::Unknown, &campaign.summary);
        }

        let mut note = format!("{} of {} runs failed", result.invalid, result.runs);
        let details = blocks::campaign::cell_note(result).flatten().text;
        if !details.is_empty() {
            note += &format!(": {details}");
        }
        Self::new(&name, result.verdict, &note)
    }

    fn from_item(item: &ItemResult) -> Self {
        let note = note_or_title(item);
        let finding = match item.failed_run().and_then(VerdictDocument::primary_finding) {
            Some(key) => key.without_location(),
            None => FindingKey::from_kind(item.failure_kind()),
        };
        let run = item.failed_run().map(VerdictDocument::reported);
        Self {
            points: item.points,
            max_points: item.max_points,
            time_s: item.time_s,
            visibility: item.visibility.clone(),
            account: account::item::blocks(item, item.failed_run()),
            finding: (item.verdict != Verdict::Valid).then_some(finding),
            ..Self::new(&item.id, item.verdict, note).with_evidence(run)
        }
    }
}

/// Returns a row for each check of a run.
pub(super) fn check_table(cases: &[ReportCase]) -> Table {
    let columns = [
        ("check", Column::Name),
        ("result", Column::Verdict),
        ("note", Column::Sentences),
    ];
    let mut table = Table::new("", &columns);
    for case in cases {
        table.rows.push(vec![
            case.name.as_str().into(),
            Span::verdict(case.verdict).into(),
            case.note.as_str().into(),
        ]);
    }
    table
}

/// Returns the failed check called `name`, or else the check that found the anomaly with `key`, or
/// else the primary failure.
fn find_explaining_check<'a>(
    run: &'a VerdictDocument,
    name: &str,
    key: Option<&FindingKey>,
) -> Option<&'a CheckResult> {
    for check in run.failed_checks() {
        if check.name == name {
            return Some(check);
        }
    }
    for check in &run.checks {
        let has_key = check
            .anomalies
            .iter()
            .any(|anomaly| Some(&anomaly.into()) == key);
        if has_key {
            return Some(check);
        }
    }
    VerdictDocument::primary_failure(&run.checks)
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
        // verdict. In a class, it would look like a student.
        let is_class = report.item_ids.is_some();
        let combined = Verdict::merge(report.cases.iter().map(|case| case.verdict));
        if combined != report.verdict && !is_class {
            report
                .cases
                .push(ReportCase::new("complete", report.verdict, &report.summary));
        }
        report
    }

    /// Creates the report of `replay`, whose `cases` are each a `noun` such as "plan".
    #[must_use]
    pub fn from_replays(cases: Vec<ReportCase>, noun: &str) -> Self {
        let passed = cases.iter().filter(|case| case.verdict == Verdict::Valid);
        let summary = format!(
            "{} of {} passed.",
            passed.count(),
            pluralize(cases.len(), noun)
        );
        let verdict = Verdict::merge(cases.iter().map(|case| case.verdict));

        let mut table = check_table(&cases);
        noun.clone_into(&mut table.columns[0].0);
        Self {
            blocks: vec![Block::Table(table)],
            ..Self::new("replay", verdict, &summary, cases)
        }
    }

    /// Returns the total points earned.
    #[must_use]
    pub fn points(&self) -> Points {
        self.cases.iter().map(|case| case.points).sum()
    }

    fn new(name: &str, verdict: Verdict, summary: &str, cases: Vec<ReportCase>) -> Self {
        Self {
            name: name.to_owned(),
            verdict,
            summary: summary.to_owned(),
            cases,
            item_ids: None,
            blocks: Vec::new(),
            dir: PathBuf::new(),
            run: None,
        }
    }

    fn from_run(run: &VerdictDocument) -> Self {
        // A violation does not count if the machine may have caused it.
        let cases = run.checks.iter().map(|check| ReportCase {
            time_s: run.stats.wall_s / run.checks.len() as f64,
            ..ReportCase::new(
                &check.name,
                check.verdict().min(run.verdict),
                &check.full_summary(),
            )
            .with_evidence(Some(run))
        });
        let cases: Vec<ReportCase> = cases.collect();
        Self {
            blocks: vec![Block::Table(check_table(&cases))],
            run: Some(Box::new(run.clone())),
            ..Self::new(&run.workload, run.verdict, &run.headline(), cases)
        }
    }

    /// Converts a grade to a report with one case per item.
    #[must_use]
    pub fn from_grade(grade: &GradeDocument) -> Self {
        let summary = format!("{} of {} points.", grade.points, grade.max_points);
        let mut cases = Vec::from_iter(grade.items.iter().map(ReportCase::from_item));
        let leaders = Vec::from_iter(group_by_cause(grade).iter().map(|items| &items[0].id));
        for case in &mut cases {
            case.is_consequence = !leaders.contains(&&case.name);
        }
        Self {
            blocks: blocks::grade::blocks(grade, &[], Reader::Command),
            ..Self::new(&grade.suite, grade.verdict, &summary, cases)
        }
    }

    pub(crate) fn from_class(class: &ClassDocument) -> Self {
        let cases = class
            .submissions
            .iter()
            .map(ReportCase::from_submission)
            .collect();
        let ids: Vec<&str> = class.item_ids().collect();
        let mut blocks = vec![Block::Table(blocks::class::submission_table(class, &ids))];
        blocks.extend(blocks::class::remarks(class, MAX_LISTED));
        Self {
            blocks,
            item_ids: Some(class.item_ids().map(str::to_owned).collect()),
            ..Self::new(&class.suite, class.verdict(), &class.summary(), cases)
        }
    }

    fn from_campaign(campaign: &CampaignDocument, records: &Records, dir: CampaignDir<'_>) -> Self {
        let mut summary = campaign.summary.clone();
        let changes = dir.read_changes();
        if let Some(changes) = &changes {
            summary += &format!(" {}", changes.summary());
        }

        // The results are in the order of the manifest, so each search continues the previous one.
        let mut planned_cells = records.manifest.cells.iter().enumerate();
        let mut loaded_runs = 0;
        let mut cases = Vec::new();
        for result in &campaign.cells {
            let mut case = ReportCase::from_cell(result, campaign);
            case.flaky = result.flaky > 0;

            if let Some(failure) = result.failures.first() {
                if loaded_runs < MAX_LOADED_RUNS {
                    loaded_runs += 1;
                    let run = dir.read_verdict(&failure.id).ok();
                    case = case.with_evidence_of(run.as_ref(), Some(&failure.finding.key));
                }
                case.replay = replay_command(&dir.run_path(&failure.id));
            }

            let planned = planned_cells.find(|(_, cell)| **cell == result.cell);
            if let Some((index, _)) = planned {
                let mut wall_ms = 0.0;
                for run in records.cell_runs(index) {
                    wall_ms += run.wall_ms as f64;
                }
                case.time_s = wall_ms / 1e3;
            }
            cases.push(case);
        }

        let mut blocks = blocks::campaign::blocks(campaign, &records.manifest, changes.as_ref());
        blocks.push(Block::Paragraph(campaign.coverage.describe().join(" ")));
        Self {
            blocks,
            dir: dir.0.to_owned(),
            ..Self::new(&campaign.name, campaign.verdict, &summary, cases)
        }
    }
}
