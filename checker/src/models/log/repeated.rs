//! Checks logs in which some values are appended more than once.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use super::fast_path;
use super::spec::LogOp;
use crate::history::TimedOp;
use crate::linearizability::fast_path::Witness;
use crate::linearizability::fast_path::relaxation::{find_relaxed_violation, repeated_values};
use crate::linearizability::search::guided::{Contents, Effect, Guide, Precedence, Urgency};

fn appended_value<V: Copy>(timed: &TimedOp<LogOp<V>>) -> Option<V> {
    match timed.op {
        LogOp::Append { value, .. } => Some(value),
        _ => None,
    }
}

/// Finds a violation with the fast path, without the reads and polls of repeated values.
pub(super) fn find_violation<V: Copy + Eq + Hash>(
    ops: &[TimedOp<LogOp<V>>],
) -> Option<Witness<LogOp<V>>> {
    let repeated = repeated_values(ops.iter().filter_map(appended_value));
    let relax = |timed: &TimedOp<LogOp<V>>| {
        // The invocation distinguishes the copies of a value.
        let rename = |value: V| (value, repeated.contains(&value).then_some(timed.call));
        match timed.op {
            LogOp::Append { value, offset } => Some(LogOp::Append {
                value: rename(value),
                offset,
            }),
            LogOp::Poll {
                value: Some(value), ..
            } if repeated.contains(&value) => None,
            LogOp::Poll { offset, value } => Some(LogOp::Poll {
                offset,
                value: value.map(rename),
            }),
            LogOp::Read(ref values) if values.iter().any(|value| repeated.contains(value)) => None,
            LogOp::Read(ref values) => {
                Some(LogOp::Read(values.iter().copied().map(rename).collect()))
            }
        }
    };
    let restore = |_: &LogOp<V>, op: &LogOp<(V, Option<u32>)>| match *op {
        LogOp::Append {
            value: (value, _),
            offset,
        } => LogOp::Append { value, offset },
        LogOp::Poll { offset, value } => LogOp::Poll {
            offset,
            value: value.map(|(value, _)| value),
        },
        LogOp::Read(ref values) => LogOp::Read(values.iter().map(|&(value, _)| value).collect()),
    };
    find_relaxed_violation(ops, relax, restore, |relaxed| {
        fast_path::check(relaxed, false)
    })
}

/// Guides the search by the values that were observed at each offset.
pub(super) struct LogGuide<'a, V> {
    ops: &'a [TimedOp<LogOp<V>>],
    observed: FxHashMap<usize, V>,
    /// For each value, the number of its appends minus that of its observed offsets.
    unobserved_counts: FxHashMap<V, i64>,
}

impl<'a, V: Copy + Eq + Hash> LogGuide<'a, V> {
    pub(super) fn new(ops: &'a [TimedOp<LogOp<V>>]) -> Self {
        let mut observed = FxHashMap::default();
        for (offset, value) in ops.iter().filter_map(|timed| timed.op.observed_entry()) {
            observed.insert(offset as usize, value);
        }
        if let Some((_, values)) = fast_path::find_longest_read(ops) {
            observed.extend(values.iter().copied().enumerate());
        }

        let mut unobserved_counts = FxHashMap::default();
        for value in ops.iter().filter_map(appended_value) {
            *unobserved_counts.entry(value).or_default() += 1;
        }
        for &value in observed.values() {
            *unobserved_counts.entry(value).or_default() -= 1;
        }
        Self {
            ops,
            observed,
            unobserved_counts,
        }
    }
}

impl<V: Copy + Eq + Hash> Guide for LogGuide<'_, V> {
    /// The offset.
    type Key = usize;

    fn step(
        &self,
        log: &Contents<usize>,
        op: u32,
        _: &mut Vec<Precedence>,
    ) -> Option<Effect<usize>> {
        let value_of = |append: &u32| appended_value(&self.ops[*append as usize]);
        match &self.ops[op as usize].op {
            LogOp::Append { value, offset } => {
                let is_legal = offset.is_none_or(|offset| offset as usize == log.len());
                let is_expected = match self.observed.get(&log.len()) {
                    Some(observed) => observed == value,
                    None => self.unobserved_counts[value] > 0,
                };
                (is_legal && is_expected).then_some(Effect::Insert(log.len()))
            }
            LogOp::Read(values) => {
                let is_legal = values.len() == log.len()
                    && log.values().filter_map(value_of).eq(values.iter().copied());
                is_legal.then_some(Effect::Keep)
            }
            LogOp::Poll { offset, value } => {
                let actual = log.get(&(*offset as usize)).and_then(value_of);
                (actual == *value).then_some(Effect::Keep)
            }
        }
    }

    fn urgency(&self, op: u32) -> Urgency {
        let timed = &self.ops[op as usize];
        match timed.op {
            LogOp::Append { .. } => Urgency::Late(timed.ret),
            _ => Urgency::Observer,
        }
    }
}
