//! Builds HTML reports, adding information that only the harness has: workload guarantees and
//! linearizations.

mod linearization;

use std::path::Path;

use checker::History;
use checker::report::Anomaly;
use results::campaign::CampaignDir;
use results::document::{CheckDocument, GradeDocument, ItemResult};
use results::outcome::{CommandOutcome, ResultDocument, STAFF_REPORT_FILE, write_grade_file};
use results::render::{self, LinkBase};
use results::run_dir::{JOURNAL_FILE, REPORT_FILE, RunDirError, write_atomically};
use results::trace::{Op, Trace};
use results::{RunDir, VerdictDocument};

pub use linearization::Linearizer;

/// Number of operations that a history report shows on each side of the first violation.
const CONTEXT_OPS: usize = 500;
/// Maximum number of violations in a history report.
const MAX_ANOMALIES: usize = 20;

/// Renders the HTML report for an outcome.
///
/// # Errors
///
/// Fails if a run's journal exists but cannot be read.
pub fn render_html(outcome: &CommandOutcome, links: &LinkBase) -> Result<String, RunDirError> {
    Ok(match &outcome.document {
        ResultDocument::Run(run) => render::run_page(run, &load_trace(&outcome.dir, run)?),
        ResultDocument::Grade(grade) => render::student_grade_page(grade, links),
        ResultDocument::Class(class) => render::class_page(class, links),
        ResultDocument::Campaign(campaign, records) => {
            let changes = CampaignDir(&outcome.dir).read_changes();
            render::campaign_page(campaign, records, changes.as_ref(), links)
        }
    })
}

/// Writes the HTML report for an outcome to its directory. The report of a grade omits hidden
/// items. If there are any, a complete report for the staff is written next to it.
///
/// # Errors
///
/// Fails if the journal cannot be read or the report cannot be written.
pub fn save_html(outcome: &CommandOutcome) -> Result<(), RunDirError> {
    if let ResultDocument::Grade(grade) = &outcome.document
        && grade.has_hidden_items()
    {
        let page = render::staff_grade_page(grade, &LinkBase::default());
        write_atomically(&outcome.dir.join(STAFF_REPORT_FILE), page.as_bytes())?;
    }
    write_atomically(
        &outcome.dir.join(REPORT_FILE),
        render_html(outcome, &LinkBase::default())?.as_bytes(),
    )
}

/// Writes a grade document, its HTML report, and the HTML reports of its runs.
///
/// # Errors
///
/// Fails if a file cannot be read or written.
pub fn save_grade(dir: &Path, grade: &GradeDocument) -> Result<(), RunDirError> {
    write_grade_file(dir, grade)?;
    save_grade_reports(dir, grade)
}

/// Writes the HTML reports of a grade and of its runs.
///
/// # Errors
///
/// Fails if a file cannot be read or written.
pub fn save_grade_reports(dir: &Path, grade: &GradeDocument) -> Result<(), RunDirError> {
    save_html(&CommandOutcome {
        dir: dir.to_owned(),
        document: ResultDocument::Grade(grade.clone()),
    })?;
    let runs = grade
        .items
        .iter()
        .flat_map(ItemResult::leaves)
        .flat_map(|item| &item.runs);
    runs.chain(grade.start.as_deref())
        .try_for_each(|run| save_html(&CommandOutcome::from_run(run)))
}

/// Loads the trace of a run. The trace is empty if there is no journal, because a campaign keeps
/// only the verdict of a passing run.
fn load_trace(dir: &Path, run: &VerdictDocument) -> Result<Trace, RunDirError> {
    if !dir.join(JOURNAL_FILE).is_file() {
        return Ok(Trace::default());
    }
    let mut trace = Trace::read(&RunDir::open(dir)?, run)?;
    linearization::annotate_run(dir, &mut trace);
    Ok(trace)
}

/// Renders the HTML report for a checked history. If `model` is given, the report includes a
/// linearization.
#[must_use]
pub fn render_history_html(
    check: &CheckDocument,
    anomalies: &[Anomaly<u32>],
    history: &History,
    model: Option<&Linearizer>,
) -> String {
    let mut anomalies: Vec<_> = anomalies.iter().take(MAX_ANOMALIES).cloned().collect();
    for Anomaly { ops, .. } in &mut anomalies {
        ops.sort_unstable();
        ops.drain(..ops.len().saturating_sub(CONTEXT_OPS / 10));
    }
    let involved: Vec<u32> = anomalies
        .iter()
        .flat_map(|anomaly| anomaly.ops.clone())
        .collect();
    let last = anomalies.first().and_then(|anomaly| anomaly.ops.last());
    let centre = last.copied().unwrap_or(0);
    let near = (0_u32..)
        .zip(history.ops())
        .filter(|(at, _)| at.abs_diff(centre) as usize <= CONTEXT_OPS || involved.contains(at));
    let line_index = |op: u32| u64::from(history.ops()[op as usize].call_line).saturating_sub(1);
    let keys = Vec::from_iter(anomalies.iter().flat_map(|it| it.txn_keys.clone()));
    let mut trace = Trace::default();
    trace.anomalies.extend(
        anomalies
            .into_iter()
            .map(|anomaly| anomaly.map_ops(line_index)),
    );
    let show = |value| history.values.display_payload(value, &keys);
    trace.ops.extend(near.map(|(_, op)| Op {
        line: op.call_line.into(),
        end: (op.ret_line > 0).then_some((op.ret_line.into(), op.outcome)),
        start_ns: op.call_ns,
        end_ns: op.ret_ns,
        process: show(history.processes[op.process as usize]),
        key: show(op.key),
        f: history.functions[usize::from(op.function)].to_string(),
        argument: show(op.argument),
        result: show(op.response),
        ..Op::default()
    }));
    for op in history.ops() {
        let end = (op.ret_line > 0).then_some((op.ret_ns, op.outcome));
        trace.timings.push(
            &history.functions[usize::from(op.function)],
            op.call_ns,
            end,
        );
    }
    for (kind, start_ns, end_ns) in history.faults.timed_spans() {
        trace.add_fault(kind, start_ns, end_ns);
    }
    if let Some(model) = model {
        linearization::annotate(&mut trace, history, model);
    }
    render::history_page(check, Some(&trace))
}
