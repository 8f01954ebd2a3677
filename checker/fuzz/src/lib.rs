//! The bodies of the fuzz targets. The crate's tests also run them on random input.

mod calls;
mod proved;
mod verifier;
mod written;

use checker::history::{
    History, HistoryReader, ParsedHistory, read_diagram, read_edn, read_json_lines,
};
use checker::report::{Report, UnsupportedOp};
use checker::{Budget, EventKind, Guarantee, Verdict};
use written::FuzzCase;

/// Fuzzes the JSON Lines reader. Reading the input at once and in small chunks must give the same
/// result.
pub fn fuzz_json_lines(bytes: &[u8]) {
    let whole = read_json_lines(bytes);
    assert_well_formed(&whole);

    let mut reader = HistoryReader::default();
    for block in bytes.chunks(7) {
        reader.feed(block);
    }
    if matches!(reader, HistoryReader::JsonLines(_)) {
        let (expected_history, expected_error) = whole;
        let (history, error) = reader.finish();
        assert_eq!(history.ops(), expected_history.ops());
        assert_eq!(error, expected_error);
    }
}

/// Fuzzes the EDN reader.
pub fn fuzz_edn(bytes: &[u8]) {
    assert_well_formed(&read_edn(bytes));
}

/// Fuzzes the reader for ASCII timeline notation.
pub fn fuzz_diagram(bytes: &[u8]) {
    assert_well_formed(&read_diagram(&String::from_utf8_lossy(bytes)));
}

/// Asserts the invariants of every history that a reader returns.
fn assert_well_formed((history, error): &ParsedHistory) {
    assert!(history.ops().is_sorted_by_key(|op| op.call));
    for op in history.ops() {
        assert!(op.call < op.ret);
        assert!(op.ret_line == 0 || op.call_line <= op.ret_line);
        assert!(history.processes.len() > op.process as usize);
        assert!(history.functions.len() > usize::from(op.function));
    }
    if let Some(error) = error {
        assert!(error.line > 0 && !error.to_string().is_empty());
    }
}

/// Fuzzes the checker with a small history of any model. Fast paths and the search must agree, and
/// their witnesses and linearizations must be valid.
pub fn fuzz_checker(bytes: &[u8]) {
    let case = FuzzCase::from_bytes(bytes);
    let history = case.to_history();
    let plain_result = check_history(&case, &history);
    let Ok(search_report) = case.cross_check(&history) else {
        return;
    };
    let Ok(plain_report) = plain_result else {
        return;
    };
    let text = &case.text;
    match (plain_report.verdict(), search_report.verdict()) {
        // Only the search counts it as evidence that distinct elements were new.
        (Verdict::Unknown, Verdict::Valid) if only_adds_succeeded(&history) => {}
        (plain, searched) => assert_eq!(plain, searched, "{text}"),
    }

    let model = case.model;
    let levels = Guarantee::supported_levels(model);
    let sampled_level = levels[bytes.len() % levels.len()];
    for level in [model.default_level(), sampled_level] {
        let guarantee = Guarantee { model, level };
        let mut violations = guarantee
            .check(&case.settings, &history, &Budget::DEFAULT)
            .unwrap_or_default()
            .violations;
        if level == model.default_level() {
            violations.extend_from_slice(&search_report.violations);
        }
        for violation in &violations {
            let result = verifier::verify(violation, &history, guarantee, &case.settings);
            assert_eq!(result, Ok(()), "{guarantee:?} {violation:?}\n{text}");
        }
    }

    for (_, order) in &search_report.linearizations {
        let mut last_call = 0;
        for &index in order {
            let op = history.ops()[index as usize];
            assert!(op.ret >= last_call, "{order:?}\n{text}");
            last_call = last_call.max(op.call);
        }
    }
}

fn check_history(case: &FuzzCase, history: &History) -> Result<Report, UnsupportedOp> {
    case.model.check(&case.settings, history, &Budget::DEFAULT)
}

fn only_adds_succeeded(history: &History) -> bool {
    history
        .ops()
        .iter()
        .filter(|op| op.outcome == EventKind::Ok)
        .all(|op| history.function_name(op) == "add")
}
