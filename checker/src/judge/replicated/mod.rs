//! Objects with a copy on every node: eventual consistency.
//!
//! Clients may see copies that lack what other nodes acknowledged. When all faults are healed and
//! nodes had time to exchange what they know, all copies are equal and lack nothing that was
//! acknowledged.
//!
//! - `counter`, `grow_set`, `set`, `register`: near-linear rules with explanations.
//! - `views`: the definition for any object, by search. It is the oracle of the rules in tests.

mod copies;
pub(super) mod counter;
pub(super) mod grow_set;
pub(super) mod register;
pub(super) mod set;
#[cfg(test)]
mod tests;
#[cfg(test)]
pub(super) mod views;

use serde_json::Value;

use super::by_key::{ByKey, KeyOps};
use super::outcome::{Judgement, UnsupportedOp, Violation};
use crate::integer;
use crate::recorded::{History, Recorded, Val};

/// Applies a rule for one object to the operations of each key.
pub(super) fn by_key(
    history: &History,
    rule: impl Fn(&History) -> Result<Judgement, UnsupportedOp>,
) -> Result<Judgement, UnsupportedOp> {
    let (mut all, mut part) = (Judgement::default(), None);
    for key_ops in ByKey::of(history).groups() {
        let KeyOps::These(numbers) = key_ops else {
            let mut only = rule(history)?;
            let key = history.ops.first().map_or(Val::NULL, |op| op.key);
            let violations = only.violations.into_iter();
            only.violations = violations
                .map(|found| found.labeled_on(key, history))
                .collect();
            return Ok(only);
        };
        let part = part.get_or_insert_with(|| history.only([]));
        part.select(history, numbers);
        let one = rule(part)?;
        all.noun = one.noun;
        all.objects += 1;
        all.judged += one.judged;
        all.violation_count += one.violation_count;
        all.doubt = all.doubt.or(one.doubt);
        if let Some(mut first) = one.violations.into_iter().next() {
            first.key = part.ops[0].key;
            for op in first.ops.iter_mut().chain(&mut first.proof) {
                *op = numbers[*op as usize];
            }
            all.violations.push(first.labeled(history));
        }
    }
    Ok(all)
}

/// The function of an operation, without synonyms.
fn function<'a>(history: &'a History, op: &Recorded) -> &'a str {
    match &*history.functions[usize::from(op.function)] {
        "broadcast" | "inc" | "dec" => "add",
        "r" => "read",
        other => other,
    }
}

/// A value as an integer of any size.
fn amount(history: &History, value: Val) -> Option<i128> {
    let parsed = || {
        let value: Value = serde_json::from_str(&history.values.whole(value)).ok()?;
        integer(&value)
    };
    value.as_integer().map(i128::from).or_else(parsed)
}

fn violation(kind: &'static str, summary: String, ops: impl IntoIterator<Item = u32>) -> Violation {
    let ops: Vec<u32> = ops.into_iter().collect();
    Violation {
        key: Val::NULL,
        element: Val::NULL,
        kind,
        summary,
        steps: Vec::new(),
        proof: ops.clone(),
        ops,
    }
}

fn unsupported(op: &Recorded, known: &str) -> UnsupportedOp {
    UnsupportedOp {
        line: op.call_line,
        what: known.to_owned(),
    }
}
