//! Builds HTML reports, adding information that only the harness has: workload guarantees and
//! linearizations.

mod linearization;
pub(crate) mod missing_pages;
pub(crate) mod own_command;

use std::path::Path;

use checker::History;
use checker::history::Val;
use checker::report::{Anomaly, Verdict};
use results::campaign::CampaignDir;
use results::document::{CheckDocument, GradeDocument};
use results::outcome::{
    CommandOutcome, GRADE_FILE, ResultDocument, STAFF_REPORT_FILE, read_grade_file,
};
use results::render::{self, HtmlPage, LinkBase, SmallestRun};
use results::run_dir::{PLAN_FILE, REPORT_FILE, RunDirError, has_recording, write_atomically};
use results::trace::{Op, Trace};
use results::{RunDir, VerdictDocument};

use crate::program::Settings;
pub use linearization::Linearizer;

/// Number of operations that a history report shows on each side of the first violation.
const CONTEXT_OPS: usize = 500;
/// Maximum number of violations in a history report.
const MAX_ANOMALIES: usize = 20;
/// Maximum number of operations of one violation in a history report. The last ones are kept.
const MAX_OPS_PER_ANOMALY: usize = CONTEXT_OPS / 10;

/// Returns the HTML report for an outcome.
///
/// # Errors
///
/// Fails if a run's journal exists but cannot be read.
pub fn report_page(
    outcome: &CommandOutcome,
    links: &LinkBase,
    settings: &Settings,
) -> Result<HtmlPage, RunDirError> {
    Ok(match &outcome.document {
        ResultDocument::Run(run) => {
            let grade = find_grade(&outcome.dir).filter(|_| run.verdict == Verdict::Invalid);
            run_page(&outcome.dir, run, grade.as_ref(), links, settings)?
        }
        ResultDocument::Grade(grade) => render::student_grade_page(grade, links),
        ResultDocument::Class(class) => render::class_page(class, links),
        ResultDocument::Campaign(campaign, records) => {
            let changes = CampaignDir(&outcome.dir).read_changes();
            render::campaign_page(campaign, records, changes.as_ref(), links)
        }
    })
}

/// Renders the run in `dir`, which belongs to `grade` if there is one.
fn run_page(
    dir: &Path,
    run: &VerdictDocument,
    grade: Option<&GradeDocument>,
    links: &LinkBase,
    settings: &Settings,
) -> Result<HtmlPage, RunDirError> {
    let trace = load_trace(dir, run, settings)?;
    let smallest = SmallestRun::find(run, grade);
    Ok(render::run_page(run, &trace, smallest.as_ref(), links))
}

/// Reads the grade whose item has the run in `dir`. That may be the directory of one seed.
fn find_grade(dir: &Path) -> Option<GradeDocument> {
    let mut parents = dir.ancestors().skip(1).take(2);
    parents.find_map(|parent| read_grade_file(parent).ok()?)
}

/// Writes the HTML report for an outcome to its directory. The report of a grade is for the
/// student. If it omits anything, a complete report for the staff is written next to it.
///
/// # Errors
///
/// Fails if the journal cannot be read or the report cannot be written.
pub fn save_html(outcome: &CommandOutcome, settings: &Settings) -> Result<(), RunDirError> {
    if let ResultDocument::Grade(grade) = &outcome.document
        && grade.has_staff_page()
    {
        save_staff_page(&outcome.dir, grade)?;
    }

    if let ResultDocument::Run(run) = &outcome.document {
        save_smallest_page(run, settings)?;
    }

    let links = LinkBase::default().with_saved_files(&outcome.dir);
    let page = report_page(outcome, &links, settings)?.render();
    write_atomically(&outcome.dir.join(REPORT_FILE), page.as_bytes())
}

/// Writes the page of the run to which `run` was shrunk, if that still has its files.
fn save_smallest_page(run: &VerdictDocument, settings: &Settings) -> Result<(), RunDirError> {
    let smallest = run.reported();
    if smallest.run_dir == run.run_dir || !has_recording(smallest.run_dir.as_ref()) {
        return Ok(());
    }
    save_html(&CommandOutcome::from_run(smallest), settings)
}

/// Writes the complete report of a grade, with links to the reports of runs that exist.
pub(crate) fn save_staff_page(dir: &Path, grade: &GradeDocument) -> Result<(), RunDirError> {
    let page = render::staff_grade_page(grade, &LinkBase::default().with_saved_files(dir));
    write_atomically(&dir.join(STAFF_REPORT_FILE), page.render().as_bytes())
}

/// Writes a grade document, its HTML report, and the HTML reports of its failed runs.
///
/// # Errors
///
/// Fails if a file cannot be read or written.
pub fn save_grade(
    dir: &Path,
    grade: &GradeDocument,
    settings: &Settings,
) -> Result<(), RunDirError> {
    own_command::write(&dir.join(GRADE_FILE), grade, &grade.replay, settings)?;
    let result = save_failure_reports(grade, settings);
    save_grade_page(dir, grade, settings).and(result)
}

/// Writes the HTML reports of a grade.
pub(crate) fn save_grade_page(
    dir: &Path,
    grade: &GradeDocument,
    settings: &Settings,
) -> Result<(), RunDirError> {
    save_html(
        &CommandOutcome {
            dir: dir.to_owned(),
            document: ResultDocument::Grade(grade.clone()),
        },
        settings,
    )
}

/// Writes the HTML reports of the runs that did not pass. The others are rendered on demand.
pub(crate) fn save_failure_reports(
    grade: &GradeDocument,
    settings: &Settings,
) -> Result<(), RunDirError> {
    let mut runs = Vec::from_iter(grade.runs().filter(|run| run.verdict != Verdict::Valid));
    // A page alone does not show a later command that its directory is that of a run.
    // The runs that a regrade keeps have their pages, and may have lost their recordings.
    runs.retain(|run| {
        let dir = Path::new(&run.run_dir);
        dir.join(PLAN_FILE).exists() && !dir.join(REPORT_FILE).exists()
    });
    // The others link to the pages of the runs that were shrunk.
    runs.sort_by_key(|run| run.reduction.is_none());
    for run in runs {
        save_smallest_page(run, settings)?;
        let dir = Path::new(&run.run_dir);
        let links = LinkBase::default().with_saved_files(dir);
        let page = run_page(dir, run, Some(grade), &links, settings)?.render();
        write_atomically(&dir.join(REPORT_FILE), page.as_bytes())?;
    }
    Ok(())
}

/// Loads the trace of a run. The trace is empty if there is no journal, because a campaign keeps
/// only the verdict of a passing run.
fn load_trace(
    dir: &Path,
    run: &VerdictDocument,
    settings: &Settings,
) -> Result<Trace, RunDirError> {
    if !has_recording(dir) {
        return Ok(Trace::default());
    }
    let mut trace = Trace::read(&RunDir::open(dir)?, run)?;
    linearization::annotate_run(dir, &mut trace, settings);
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
    for anomaly in &mut anomalies {
        anomaly.ops.sort_unstable();
        let excess = anomaly.ops.len().saturating_sub(MAX_OPS_PER_ANOMALY);
        anomaly.ops.drain(..excess);
    }

    let mut trace = Trace::default();
    add_ops(&mut trace, history, &anomalies);
    let line_index = |op: u32| u64::from(history.ops()[op as usize].call_line).saturating_sub(1);
    for anomaly in anomalies {
        trace.anomalies.push(anomaly.map_ops(line_index));
    }

    for op in history.ops() {
        let function = &history.functions[usize::from(op.function)];
        let end = (op.ret_line > 0).then_some((op.ret_ns, op.outcome));
        trace.timings.push(function, op.call_ns, end);
    }

    for (kind, start_ns, end_ns) in history.faults.timed_spans() {
        trace.add_fault(kind, start_ns, end_ns);
    }
    if let Some(model) = model {
        linearization::annotate(&mut trace, history, model);
    }
    render::history_page(check, Some(&trace)).render()
}

/// Adds the operations of `anomalies` to the trace, and those near the first anomaly.
fn add_ops(trace: &mut Trace, history: &History, anomalies: &[Anomaly<u32>]) {
    let mut involved_ops = Vec::new();
    let mut keys = Vec::new();
    for anomaly in anomalies {
        involved_ops.extend_from_slice(&anomaly.ops);
        keys.extend_from_slice(&anomaly.txn_keys);
    }

    let center = anomalies
        .first()
        .and_then(|anomaly| anomaly.ops.last().copied())
        .unwrap_or(0);

    for (index, op) in (0_u32..).zip(history.ops()) {
        let is_near = index.abs_diff(center) as usize <= CONTEXT_OPS;
        if is_near || involved_ops.contains(&index) {
            trace.ops.push(to_trace_op(history, op, &keys));
        }
    }
}

/// Converts an operation for display. `keys` are the keys of interest in a transaction.
fn to_trace_op(history: &History, op: &checker::history::Op, keys: &[Val]) -> Op {
    let show = |value| history.values.display_payload(value, keys);
    Op {
        line: op.call_line.into(),
        position: op.call.into(),
        end: (op.ret_line > 0).then_some((op.ret.into(), op.outcome)),
        start_ns: op.call_ns,
        end_ns: op.ret_ns,
        process: show(history.processes[op.process as usize]),
        key: show(op.key),
        f: history.functions[usize::from(op.function)].to_string(),
        argument: show(op.argument),
        result: show(op.response),
        ..Op::default()
    }
}
