//! The explanations of violations in reports.

mod objects;
mod registers;
mod small_models;

use super::{Judgement, ModelKind, Settings};
use crate::Verdict;
use crate::recorded::{History, read_notation};
use crate::search::Budget;

/// Reads a picture. Its operations share lines, so each is named by its index instead.
fn numbered(picture: &str) -> History {
    let (mut history, error) = read_notation(picture);
    assert_eq!(error, None);
    for (index, op) in (0..).zip(&mut history.ops) {
        op.call_line = index;
    }
    history
}

pub(super) fn explain(named: ModelKind, picture: &str) -> String {
    let history = numbered(picture);
    let judgement = named.judge(&Settings::default(), &history, &Budget::AMPLE);
    shown(&judgement.expect("operations of this model"))
}

fn shown(judgement: &Judgement) -> String {
    assert_eq!(judgement.verdict(), Verdict::Invalid);
    let [violation] = &judgement.violations[..] else {
        panic!("{judgement:?}");
    };
    let mut text = wrapped(&format!("{}: {}", violation.kind, violation.summary));
    for step in &violation.steps {
        text += &wrapped(&format!("\n- {step}"));
    }
    text + &format!("\nops {:?}, proof {:?}", violation.ops, violation.proof)
}

/// Wraps lines, so that the snapshots fit a screen.
fn wrapped(text: &str) -> String {
    let mut wrapped = String::new();
    let mut column = 0;
    for word in text.split_inclusive(' ') {
        if column + word.len() > 90 {
            wrapped += "\n  ";
            column = 2;
        }
        wrapped += word;
        column += word.len();
    }
    wrapped
}
