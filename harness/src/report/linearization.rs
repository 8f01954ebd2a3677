//! The longest linearizable prefix of a history, for pages.
//!
//! Linearizability is a safety property, so bisection finds the completion with which it ends. The
//! checker's order for the history before that is a partial linearization, as Porcupine shows them.

use std::path::Path;

use checker::recorded::Val;
use checker::{Budget, History, ModelKind, Settings, Verdict};
use results::run_dir::{HISTORY, open_regular};
use results::trace::Trace;
use workloads::workload_of;

use crate::replay::Recorded;

/// A page is no reason to wait: maximum numbers of keys, of operations of one key, of steps of a
/// search, and of bytes of a history.
const MAX_KEYS: usize = 8;
const MAX_OPS: usize = 20_000;
const MAX_STEPS: u64 = 5_000_000;
const MAX_BYTES: u64 = 32 << 20;

/// Marks the operations of a run whose workload promises linearizability.
pub(super) fn of_run(dir: &Path, trace: &mut Trace) -> Option<()> {
    let promised = workload_of(&Recorded::open(dir).ok()?.plan.options)
        .ok()?
        .linearizable()?;
    let (mut history, _) = checker::read(open_regular(&dir.join(HISTORY), MAX_BYTES).ok()?).ok()?;
    let settings = promised.settings(&mut history.values);
    let is_own = |number: &u32| {
        let f = &*history.functions[usize::from(history.ops()[*number as usize].function)];
        promised.functions.contains(&(f, f))
    };
    let own = history.only((0..history.ops().len() as u32).filter(is_own));
    mark(trace, &own, promised.guarantee.model, &settings);
    Some(())
}

/// Gives operations their places in the order of their key; the keys of anomalies come first.
pub(super) fn mark(trace: &mut Trace, history: &History, model: ModelKind, settings: &Settings) {
    let (ops, mut keys) = (history.ops(), Vec::<Val>::new());
    let lines = trace.findings.iter().flat_map(|finding| &finding.lines);
    let wrong = lines.filter_map(|line| {
        ops.binary_search_by_key(line, |op| op.call_line.into())
            .ok()
    });
    for op in wrong.map(|at| &ops[at]).chain(ops) {
        if keys.len() < MAX_KEYS && !keys.contains(&op.key) {
            keys.push(op.key);
        }
    }
    for key in keys {
        let numbers: Vec<u32> = (0..)
            .zip(ops)
            .filter(|(_, op)| op.key == key)
            .map(|(at, _)| at)
            .collect();
        let places =
            (numbers.len() <= MAX_OPS).then(|| places(&history.only(numbers), model, settings));
        for (line, place) in places.flatten().unwrap_or_default() {
            if let Ok(at) = trace.ops.binary_search_by_key(&line.into(), |op| op.line) {
                trace.ops[at].order = place;
            }
        }
    }
}

/// By line of invocation: the place from 1, or -1 for the operation whose completion fits no order.
fn places(history: &History, model: ModelKind, settings: &Settings) -> Option<Vec<(u32, i32)>> {
    let settings = Settings {
        with_orders: true,
        ..*settings
    };
    let judge = |end: u32| {
        Budget::AMPLE
            .share(MAX_STEPS, |budget| {
                model.judge(&settings, &history.before(end), budget)
            })
            .ok()
    };
    let is_invalid =
        |end: u32| judge(end).is_some_and(|judged| judged.verdict() == Verdict::Invalid);
    let mut ends: Vec<(u32, u32)> = history
        .ops()
        .iter()
        .map(|op| (op.ret_line, op.call_line))
        .collect();
    ends.sort_unstable();
    let wrong = is_invalid(u32::MAX)
        .then(|| ends.get(ends.partition_point(|(line, _)| !is_invalid(line + 1))))
        .flatten();
    let before = judge(wrong.map_or(u32::MAX, |(line, _)| *line))?;
    // The elements of a set have an order each.
    if !before.undecided.is_empty() || before.orders.len() > 1 {
        return None;
    }
    let order = before.orders.iter().flat_map(|(_, order)| order);
    let lines = order.map(|op| history.ops()[*op as usize].call_line);
    Some(
        lines
            .zip(1..)
            .chain(wrong.map(|(_, line)| (*line, -1)))
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use checker::run::test_history::TestHistory;

    use super::*;

    #[test]
    fn the_order_ends_before_the_first_impossible_answer() {
        let mut history = TestHistory::new();
        let slow = history.invoke("n0", "write", 1);
        history.ok("n1", "write", 2, 2);
        history.complete_ok(slow, 1);
        for found in [1, 2, 1] {
            history.ok("n1", "read", (), found);
        }
        let places = places(
            &history.into_history(),
            ModelKind::Register,
            &Settings::default(),
        );
        assert_eq!(places, Some(vec![(2, 1), (1, 2), (5, 3), (7, -1)]));
    }
}
