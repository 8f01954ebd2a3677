//! Converts the checker's report into a `CheckDocument`.

use std::collections::BTreeSet;
use std::fmt::Display;

use checker::history::{History, Op, Val};
use checker::models::ModelKind;
use checker::report::{Anomaly, AnomalyKind, Report, Step};
use checker::{EventKind, Verdict};
use results::document::{CheckDocument, WitnessOp, check};
use results::quote::shell_quote;

use super::args::CheckArgs;
use super::budget_hint;
use super::load::Truncation;

/// Builds the document for a report. The caller fills in the timings and the per-level results.
pub(super) fn build_document(
    args: &CheckArgs,
    model: &str,
    history: &History,
    report: &Report,
) -> CheckDocument {
    let to_json = |value| (value != Val::NULL).then(|| history.values.to_json(value));
    let violations = report.violations.iter().map(|anomaly| {
        let mut anomaly = anomaly.clone();
        let hint = initial_value_hint(model, history, &anomaly);
        anomaly.steps.extend(hint.map(Step::from));
        to_anomaly_view(history, anomaly)
    });
    let undecided = report
        .undecided
        .iter()
        .map(|undecided| check::UndecidedObject {
            key: object_label(to_json(undecided.key), to_json(undecided.element)),
            lacking: undecided.exhausted.reason().to_owned(),
            fits_to_line: undecided.linearizable_to_line,
            last_line: undecided.last_line,
            explored_events: undecided.explored_events as u64,
            events: undecided.total_events as u64,
            proved: undecided
                .verified_conditions
                .iter()
                .map(|c| (*c).to_owned())
                .collect(),
            needed: Some(budget_hint::suggest_limit(args, undecided)),
        });
    let methods = report.methods.iter();
    CheckDocument {
        schema: CheckDocument::SCHEMA.to_owned(),
        verdict: report.verdict(),
        summary: report.summary(),
        file: args.file.display().to_string(),
        model: model.to_owned(),
        level: report.level.as_str().to_owned(),
        operations: history.ops().len() as u64,
        judged: report.checked_ops as u64,
        objects: report.object_count as u64,
        methods: methods
            .map(|(name, n)| ((*name).to_owned(), *n as u64))
            .collect(),
        coverage: check::Coverage {
            overlapping: report.coverage.overlapping as u64,
            most_open: report.coverage.max_pending as u64,
            exposed_reads: report.coverage.exposed_reads as u64,
            indeterminate: report.coverage.indeterminate as u64,
            during_faults: report.coverage.during_faults.map(|count| count as u64),
        },
        violations: violations.collect(),
        undecided: undecided.collect(),
        levels: Vec::new(),
        strongest: Vec::new(),
        weakest_violated: Vec::new(),
        notes: report.notes.clone(),
        staleness: None,
        broken_off: None,
        read_s: 0.0,
        check_s: 0.0,
    }
}

/// Records that only a prefix of the history was checked. A valid verdict becomes unknown, because
/// the rest could contain a violation.
pub(super) fn mark_truncated(document: &mut CheckDocument, truncation: Truncation) {
    document.broken_off = Some(truncation.reason);
    if document.verdict == Verdict::Valid {
        document.verdict = Verdict::Unknown;
        let summary = document.summary.trim_end_matches('.');
        document.summary = format!("{summary} up to line {}.", truncation.line - 1);
    }
}

fn to_anomaly_view(history: &History, anomaly: Anomaly<u32>) -> check::AnomalyView {
    let referenced: BTreeSet<&u32> = anomaly.ops.iter().collect();
    let ops = anomaly.witness.iter();
    let ops = ops.map(|op| convert_op(history, *op, referenced.contains(op), &anomaly.txn_keys));
    let line = |op: u32| u64::from(history.ops()[op as usize].call_line);
    let steps = anomaly.steps.into_iter();
    let (steps, edges) = steps
        .map(|step| (step.text, step.edge.map(|edge| edge.map_ops(line))))
        .unzip();
    check::AnomalyView {
        kind: anomaly.kind,
        key: object_label(anomaly.key, anomaly.element),
        summary: anomaly.summary,
        steps,
        edges,
        ops: ops.collect(),
    }
}

/// Suggests `--initial` if a register read returned a value that was never written, before any
/// update had completed.
fn initial_value_hint(model: &str, history: &History, violation: &Anomaly<u32>) -> Option<String> {
    let is_register = model.parse().is_ok_and(ModelKind::is_plain_register);
    let read = &history.ops()[*violation.ops.first()? as usize];
    let is_read = |op: &Op| matches!(&*history.functions[usize::from(op.function)], "read" | "r");
    let is_earlier_update = |op: &Op| {
        !is_read(op) && op.key == read.key && op.outcome == EventKind::Ok && op.ret < read.call
    };
    let is_unwritten = is_register && violation.kind == AnomalyKind::ThinAirRead && is_read(read);
    (is_unwritten && !history.ops().iter().any(is_earlier_update)).then(|| {
        let value = history.values.to_json(read.response);
        let flag = shell_quote(&value);
        format!("If the register's initial value is {value}, pass `--initial {flag}`.")
    })
}

/// Returns the label of the object with this key and element, or `None` if it has neither.
fn object_label<T: Display>(key: Option<T>, element: Option<T>) -> Option<String> {
    let parts = [("", key), ("element ", element)].into_iter();
    let labels = parts.filter_map(|(noun, part)| Some(format!("{noun}{}", part?)));
    let labels: Vec<String> = labels.collect();
    (!labels.is_empty()).then(|| labels.join(", "))
}

/// Describes operation `index` for a node of a graph.
pub(super) fn label_op(history: &History, index: u32) -> String {
    let WitnessOp {
        line, process, op, ..
    } = convert_op(history, index, true, &[]);
    format!("op {line}, process {process}\n{op}\n")
}

/// Converts operation `index` of a witness for display. `is_referenced` is whether the anomaly's
/// explanation mentions it.
fn convert_op(history: &History, index: u32, is_referenced: bool, keys: &[Val]) -> WitnessOp {
    let operation = &history.ops()[index as usize];
    let function = &history.functions[usize::from(operation.function)];
    let show = |value| history.values.display_payload(value, keys);
    let description = match (operation.argument, operation.response) {
        // The response of a transaction repeats its request.
        (_, response) if response != Val::NULL && &**function == "txn" => show(response),
        (argument, _) if &**function == "txn" => show(argument),
        (Val::NULL, Val::NULL) if &**function != "read" => function.to_string(),
        (argument, Val::NULL) => format!("{function} {}", show(argument)),
        (Val::NULL, response) => format!("{function} {}", show(response)),
        (argument, response) if argument == response => format!("{function} {}", show(argument)),
        (argument, response) => format!("{function} {} = {}", show(argument), show(response)),
    };
    WitnessOp {
        line: operation.call_line,
        indices: [operation.call, operation.ret]
            .into_iter()
            .filter_map(|it| history.numbering.get(it))
            .collect(),
        end_line: (!operation.is_indeterminate()).then_some(operation.ret_line),
        process: history
            .values
            .display(history.processes[operation.process as usize]),
        f: function.to_string(),
        op: description,
        has_failed: operation.outcome == EventKind::Fail,
        is_told: is_referenced,
    }
}
