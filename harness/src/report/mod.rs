//! Pages of results, with what only the harness knows: the meanings of anomalies, and the
//! guarantees of workloads.

mod linearization;

use std::path::Path;

use checker::{History, ModelKind, Settings};
use results::campaign::CampaignDir;
use results::document::{CheckDocument, GradeDocument, ItemResult};
use results::outcome::{Document, GRADE, Outcome};
use results::render::{self, Links};
use results::run_dir::{JOURNAL, REPORT, RunDirError, write_atomically, write_json};
use results::trace::{Extent, Finding, Op, Trace};
use results::{RunDir, VerdictDocument};
use workloads::anomaly;
use workloads::problem::Problem;

/// Number of operations of a history that its page has before and after the first violation.
const NEAR_OPS: usize = 500;
/// Maximum number of violations of a history on its page.
const MAX_FINDINGS: usize = 20;

/// The page of an outcome.
///
/// # Errors
/// When the journal of a run is there and cannot be read.
pub fn page(outcome: &Outcome, links: &Links) -> Result<String, RunDirError> {
    Ok(match &outcome.document {
        Document::Run(run) => render::run_page(run, &trace(&outcome.dir, run)?),
        Document::Grade(grade) => render::grade_page(grade, links),
        Document::Class(class) => render::class_page(class, links),
        Document::Campaign(campaign, records) => {
            let previous = CampaignDir(&outcome.dir).previous(&records.manifest);
            render::campaign_page(campaign, records, previous.as_ref(), links)
        }
    })
}

/// Writes the page of an outcome into its directory.
///
/// # Errors
/// Those of the files.
pub fn save_page(outcome: &Outcome) -> Result<(), RunDirError> {
    write_atomically(
        &outcome.dir.join(REPORT),
        page(outcome, &Links::default())?.as_bytes(),
    )
}

/// Writes the document of a grading, its page, and those of its runs.
///
/// # Errors
/// Those of the files.
pub fn save_grade(dir: &Path, grade: &GradeDocument) -> Result<(), RunDirError> {
    write_json(&dir.join(GRADE), grade)?;
    save_page(&Outcome {
        dir: dir.to_owned(),
        document: Document::Grade(grade.clone()),
    })?;
    let runs = grade
        .items
        .iter()
        .flat_map(ItemResult::leaves)
        .flat_map(|item| &item.runs);
    runs.chain(grade.start.as_deref())
        .try_for_each(|run| save_page(&Outcome::of_run(run)))
}

/// A campaign keeps only the verdict of a run that passed; its trace is empty.
fn trace(dir: &Path, run: &VerdictDocument) -> Result<Trace, RunDirError> {
    if !dir.join(JOURNAL).is_file() {
        return Ok(Trace::default());
    }
    let mut trace = Trace::read(&RunDir::open(dir)?, run, Extent::Page)?;
    linearization::of_run(dir, &mut trace);
    Ok(with_meanings(trace))
}

fn with_meanings(mut trace: Trace) -> Trace {
    for finding in &mut trace.findings {
        let problems = Problem::ALL
            .iter()
            .map(|one| (one.def().name, one.def().doc));
        let mut all = anomaly::all()
            .map(|one| (one.name, one.meaning))
            .chain(problems);
        finding.meaning = all
            .find(|(name, _)| *name == finding.kind)
            .unwrap_or_default()
            .1
            .to_owned();
    }
    trace
}

/// The page of a recorded history; with its linearization if it was judged by one.
#[must_use]
pub fn history_page(
    check: &CheckDocument,
    history: &History,
    model: Option<(ModelKind, &Settings)>,
) -> String {
    let mut trace = Trace::default();
    trace
        .findings
        .extend(check.violations.iter().take(MAX_FINDINGS).map(|violation| {
            Finding {
                kind: violation.kind.clone(),
                summary: violation.summary.clone(),
                lines: violation
                    .ops
                    .iter()
                    .rev()
                    .filter(|op| op.is_told)
                    .take(NEAR_OPS / 10)
                    .map(|op| op.line.into())
                    .collect(),
                ..Finding::default()
            }
        }));
    trace
        .findings
        .iter_mut()
        .for_each(|finding| finding.lines.sort_unstable());
    let lines: Vec<u64> = trace
        .findings
        .iter()
        .flat_map(|finding| finding.lines.clone())
        .collect();
    let last = trace
        .findings
        .first()
        .and_then(|finding| finding.lines.last().copied());
    let centre = history
        .ops()
        .partition_point(|op| Some(op.call_line.into()) < last);
    let ops = history.ops().iter().enumerate();
    let near = ops
        .filter(|(at, op)| at.abs_diff(centre) <= NEAR_OPS || lines.contains(&op.call_line.into()));
    let show = |value| history.values.show(value);
    trace.ops.extend(near.map(|(_, op)| Op {
        line: op.call_line.into(),
        end: (op.ret_line > 0).then_some((op.ret_line.into(), op.end)),
        times_ns: [op.call_ns, op.ret_ns],
        process: show(history.processes[op.process as usize]),
        key: show(op.key),
        f: history.functions[usize::from(op.function)].to_string(),
        values: [op.argument, op.answer].map(show),
        ..Op::default()
    }));
    if let Some((model, settings)) = model {
        linearization::mark(&mut trace, history, model, settings);
    }
    render::history_page(check, Some(&with_meanings(trace)))
}
