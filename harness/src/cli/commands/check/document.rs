//! Converts the checker's report into a `CheckDocument`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use checker::history::{History, Op, Val};
use checker::interface::{Function, Interface};
use checker::models::ModelKind;
use checker::report::{Anomaly, AnomalyKind, Report, Step, UndecidedObject};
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
    let mut violations = Vec::new();
    let mut has_hint = false;
    for violation in &report.violations {
        let mut anomaly = violation.clone();
        if !has_hint && let Some(hint) = initial_value_hint(model, history, violation) {
            anomaly.steps.push(Step::from(hint));
            has_hint = true;
        }
        violations.push(to_anomaly_view(history, anomaly));
    }

    let undecided = report
        .undecided
        .iter()
        .map(|object| to_undecided_view(args, history, object))
        .collect();

    let mut methods = BTreeMap::new();
    for (&name, &count) in &report.methods {
        methods.insert(name.to_owned(), count as u64);
    }

    CheckDocument {
        schema: CheckDocument::SCHEMA.to_owned(),
        verdict: report.verdict(),
        summary: report.summary(),
        file: args.file.display().to_string(),
        model: model.to_owned(),
        level: report.level.as_str().to_owned(),
        operations: history.ops().len() as u64,
        judged: report.checked_ops as u64,
        evidence: report
            .evidence()
            .filter(|_| report.verdict() == Verdict::Valid),
        objects: report.object_count as u64,
        methods,
        coverage: check::Coverage {
            overlapping: report.coverage.overlapping as u64,
            most_open: report.coverage.max_pending as u64,
            exposed_reads: report.coverage.exposed_reads as u64,
            indeterminate: report.coverage.indeterminate as u64,
            during_faults: report.coverage.during_faults.map(|count| count as u64),
        },
        violations,
        undecided,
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
        document.evidence = None;
        document.summary = format!("Up to line {}: {}", truncation.line - 1, document.summary);
    }

    document.strongest.clear();
    for row in &mut document.levels {
        if row.verdict == Verdict::Valid {
            row.verdict = Verdict::Unknown;
            row.reason = format!("undecided: holds up to line {}", truncation.line - 1);
        }
    }
}

fn to_anomaly_view(history: &History, anomaly: Anomaly<u32>) -> check::AnomalyView {
    let referenced_ops: BTreeSet<u32> = anomaly.ops.into_iter().collect();
    let ops = anomaly
        .witness
        .iter()
        .map(|op| convert_op(history, *op, referenced_ops.contains(op), &anomaly.txn_keys))
        .collect();

    let line_of = |op: u32| u64::from(history.ops()[op as usize].call_line);
    let mut steps = Vec::new();
    let mut edges = Vec::new();
    for step in anomaly.steps {
        steps.push(step.text);
        edges.push(step.edge.map(|edge| edge.map_ops(line_of)));
    }

    check::AnomalyView {
        kind: anomaly.kind,
        key: object_label(anomaly.key, anomaly.element),
        summary: anomaly.summary,
        steps,
        edges,
        ops,
    }
}

/// Describes an object whose search did not finish.
fn to_undecided_view(
    args: &CheckArgs,
    history: &History,
    object: &UndecidedObject,
) -> check::UndecidedObject {
    let to_json = |value| (value != Val::NULL).then(|| history.values.to_json(value));
    check::UndecidedObject {
        key: object_label(to_json(object.key), to_json(object.element)),
        lacking: object.exhausted.reason().to_owned(),
        fits_to_line: object.linearizable_to_line,
        last_line: object.last_line,
        explored_events: object.explored_events as u64,
        events: object.total_events as u64,
        proved: object
            .verified_conditions
            .iter()
            .map(|&condition| condition.to_owned())
            .collect(),
        needed: Some(budget_hint::suggest_limit(args, object)),
    }
}

/// Suggests `--initial` if a register read returned a value that was never written, before any
/// update had completed.
fn initial_value_hint(model: &str, history: &History, violation: &Anomaly<u32>) -> Option<String> {
    let is_register = model.parse().is_ok_and(ModelKind::is_plain_register);
    if !is_register || violation.kind != AnomalyKind::ThinAirRead {
        return None;
    }

    let first_op = *violation.ops.first()?;
    let read = &history.ops()[first_op as usize];
    let is_read = |op: &Op| history.is_read(Interface::Register, op);
    let is_earlier_update = |op: &Op| {
        !is_read(op) && op.key == read.key && op.outcome == EventKind::Ok && op.ret < read.call
    };
    if !is_read(read) || history.ops().iter().any(is_earlier_update) {
        return None;
    }

    // `--initial` sets all registers, so it would break the first read of another.
    let mut used_keys = BTreeSet::new();
    let mut first_ops = history.ops().iter().filter(|op| used_keys.insert(op.key));
    if first_ops
        .any(|op| is_read(op) && op.outcome == EventKind::Ok && op.response != read.response)
    {
        let hint = "If the registers start with different values, begin the history with a write \
                    of each.";
        return Some(hint.to_owned());
    }

    let value = history.values.to_json(read.response);
    let argument = shell_quote(&value);
    Some(format!(
        "If the register's initial value is {value}, pass `--initial {argument}`."
    ))
}

/// Returns the label of the object with this key and element, or `None` if it has neither.
fn object_label<T: Display>(key: Option<T>, element: Option<T>) -> Option<String> {
    match (key, element) {
        (Some(key), Some(element)) => Some(format!("{key}, element {element}")),
        (Some(key), None) => Some(key.to_string()),
        (None, Some(element)) => Some(format!("element {element}")),
        (None, None) => None,
    }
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
    let function = history.function_name(operation);
    let is_txn = history.function(Interface::Transactions, operation) == Some(Function::Txn);
    let is_read = history.is_read(Interface::Register, operation);
    let is_swap = history.function(Interface::Register, operation) == Some(Function::GetAndSet)
        && operation.outcome == checker::EventKind::Ok;
    let show = |value| history.values.display_payload(value, keys);
    let description = match (operation.argument, operation.response) {
        // The response of a transaction repeats its request.
        (argument, Val::NULL) if is_txn => show(argument),
        (_, response) if is_txn => show(response),
        (argument, response) if is_swap => {
            format!("{function} {} = {}", show(argument), show(response))
        }
        (Val::NULL, Val::NULL) if !is_read => function.to_string(),
        (argument, Val::NULL) => format!("{function} {}", show(argument)),
        (Val::NULL, response) => format!("{function} {}", show(response)),
        (argument, response) if argument == response => format!("{function} {}", show(argument)),
        (argument, response) => format!("{function} {} = {}", show(argument), show(response)),
    };

    WitnessOp {
        line: operation.call_line,
        positions: if history.has_real_time_order() {
            operation.call..operation.ret
        } else {
            0..0
        },
        indices: [operation.call, operation.ret]
            .into_iter()
            .filter_map(|position| history.numbering.get(position))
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
