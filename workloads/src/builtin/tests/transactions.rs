//! Tests the convergence monitor of the transactional workloads.

use checker::report::AnomalyKind::NeverVisible;

use super::script::Outcome::{Fail, Pass};
use super::script::assert_outcomes;

/// Returns a transaction that reads or writes `value` on ten keys.
fn txn(node: &str, function: &str, value: u64) -> String {
    let steps: Vec<String> = (0..10)
        .map(|key| format!("['{function}', {key}, {value}]"))
        .collect();
    format!("{node} txn [{0}] -> [{0}];", steps.join(","))
}

#[test]
fn overwritten_writes_need_not_be_visible() {
    let write_0 = txn("n0", "w", 1);
    let write_1 = txn("n1", "w", 2);
    let own_read = txn("n1", "r", 2);
    let agree = format!("final; {} {}", txn("n0", "r", 1), txn("n1", "r", 1));
    let differ = format!("final; {} {own_read}", txn("n0", "r", 1));
    assert_outcomes(
        "txn-convergence",
        "",
        &[
            (&format!("{write_1} {write_0} {agree}"), Pass),
            // The later write may have the smaller timestamp.
            (&format!("{write_0} {write_1} {own_read} {agree}"), Pass),
            (&format!("{write_0} {write_1} {agree}"), Fail(NeverVisible)),
            (&format!("{write_0} {write_1} {differ}"), Fail(NeverVisible)),
        ],
    );
}
