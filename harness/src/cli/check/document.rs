//! What a judgement says, as a document.

use checker::judge::{Judgement, ModelKind, Violation};
use checker::recorded::{History, Recorded, Val};
use checker::{EventKind, Verdict};
use results::document::{CheckDocument, CheckedOp, check};

use super::args::CheckArgs;
use super::{End, needed};

/// The document on a judgement; how long it took is filled in by who knows.
pub(super) fn document(
    args: &CheckArgs,
    model: ModelKind,
    history: &History,
    judgement: &Judgement,
) -> CheckDocument {
    let key = |key, element| object(history, key, element);
    let violations = judgement.violations.iter();
    let violations = violations.map(|violation| {
        let mut shown = in_document(history, violation);
        shown
            .steps
            .extend(initial_value_hint(model, history, violation));
        shown
    });
    let undecided = judgement
        .undecided
        .iter()
        .map(|undecided| check::Undecided {
            key: key(undecided.key, undecided.element),
            lacking: undecided.lacking.reason().to_owned(),
            fits_to_line: undecided.fits_to_line,
            last_line: undecided.last_line,
            explored_events: undecided.explored as u64,
            events: undecided.events as u64,
            proved: undecided
                .conditions
                .iter()
                .map(|c| (*c).to_owned())
                .collect(),
            needed: Some(needed::describe(args, undecided)),
        });
    let methods = judgement.methods.iter();
    CheckDocument {
        schema: CheckDocument::SCHEMA.to_owned(),
        verdict: judgement.verdict(),
        summary: judgement.summary(),
        file: args.file.display().to_string(),
        model: model.word().to_owned(),
        level: judgement.level.word().to_owned(),
        operations: history.ops().len() as u64,
        judged: judgement.judged as u64,
        objects: judgement.objects as u64,
        methods: methods
            .map(|(name, n)| ((*name).to_owned(), *n as u64))
            .collect(),
        coverage: check::Coverage {
            overlapping: judgement.coverage.overlapping as u64,
            most_open: judgement.coverage.most_open as u64,
            exposed_reads: judgement.coverage.exposed_reads as u64,
            indeterminate: judgement.coverage.indeterminate as u64,
            during_faults: judgement.coverage.during_faults.map(|count| count as u64),
        },
        violations: violations.collect(),
        undecided: undecided.collect(),
        levels: Vec::new(),
        strongest: Vec::new(),
        staleness: None,
        broken_off: None,
        read_s: 0.0,
        check_s: 0.0,
    }
}

/// Makes it one about a history that was not judged to its end: what comes then is not known.
pub(super) fn limit(document: &mut CheckDocument, end: End) {
    document.broken_off = Some(end.why);
    if document.verdict == Verdict::Valid {
        document.verdict = Verdict::Unknown;
        let summary = document.summary.trim_end_matches('.');
        document.summary = format!("{summary} up to line {}.", end.line - 1);
    }
}

fn in_document(history: &History, violation: &Violation) -> check::Violation {
    let ops = violation.proof.iter();
    let ops = ops.map(|op| checked(history, *op, violation.ops.contains(op)));
    check::Violation {
        kind: violation.kind.to_owned(),
        key: object(history, violation.key, violation.element),
        summary: violation.summary.clone(),
        steps: violation.steps.clone(),
        ops: ops.collect(),
    }
}

/// Suggests `--initial` for a register that returned an unwritten value before any update ended.
fn initial_value_hint(
    model: ModelKind,
    history: &History,
    violation: &Violation,
) -> Option<String> {
    let is_register = matches!(
        model,
        ModelKind::Register | ModelKind::CasRegister | ModelKind::Kv
    );
    let read = &history.ops()[*violation.ops.first()? as usize];
    let is_read =
        |op: &Recorded| matches!(&*history.functions[usize::from(op.function)], "read" | "r");
    let is_earlier_update = |op: &Recorded| {
        !is_read(op) && op.key == read.key && op.end == EventKind::Ok && op.ret < read.call
    };
    let is_unwritten = is_register && violation.kind == "thin-air-read" && is_read(read);
    (is_unwritten && !history.ops().iter().any(is_earlier_update)).then(|| {
        let value = history.values.whole(read.answer);
        let flag = crate::run::quoted(&value);
        format!("If the register's initial value is {value}, pass `--initial {flag}`.")
    })
}

/// What an object is called, where there are several.
fn object(history: &History, key: Val, element: Val) -> Option<String> {
    let parts = [("", key), ("element ", element)].into_iter();
    let parts = parts.filter(|(_, part)| *part != Val::NULL);
    let shown = parts.map(|(noun, part)| format!("{noun}{}", history.values.whole(part)));
    let shown: Vec<String> = shown.collect();
    (!shown.is_empty()).then(|| shown.join(", "))
}

fn checked(history: &History, op: u32, is_told: bool) -> CheckedOp {
    let recorded = &history.ops()[op as usize];
    let function = &history.functions[usize::from(recorded.function)];
    let show = |value| history.values.show(value);
    let did = match (recorded.argument, recorded.answer) {
        (Val::NULL, Val::NULL) if &**function != "read" => function.to_string(),
        (asked, Val::NULL) => format!("{function} {}", show(asked)),
        (Val::NULL, answered) => format!("{function} {}", show(answered)),
        (asked, answered) if asked == answered => format!("{function} {}", show(asked)),
        (asked, answered) => format!("{function} {} = {}", show(asked), show(answered)),
    };
    CheckedOp {
        line: recorded.call_line,
        end_line: (!recorded.is_indeterminate()).then_some(recorded.ret_line),
        process: history
            .values
            .show(history.processes[recorded.process as usize]),
        op: did,
        has_failed: recorded.end == EventKind::Fail,
        is_told,
    }
}
