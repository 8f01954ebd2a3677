//! Tests for parsing operations and explaining violations, for each kind of object.

mod parsing;
mod reports;

use crate::budget::Budget;
use crate::history::read_diagram;
use crate::models::{ModelKind, Settings};
use crate::report::{AnomalyKind, Report, UnsupportedOp, Verdict};

fn check_diagram(model: ModelKind, diagram: &str) -> Result<Report, UnsupportedOp> {
    let (history, error) = read_diagram(diagram);
    assert_eq!(error, None, "{diagram}");
    model.check(&Settings::default(), &history, &Budget::DEFAULT)
}

fn verdict(model: ModelKind, diagram: &str) -> Verdict {
    check_diagram(model, diagram).expect(diagram).verdict()
}

/// Returns the kind of the history's only violation.
fn violation_kind(model: ModelKind, diagram: &str) -> AnomalyKind {
    let report = check_diagram(model, diagram).expect(diagram);
    let [violation] = &report.violations[..] else {
        panic!("{diagram}: {report:?}");
    };
    violation.kind
}
