//! A brute-force oracle that checks each level from its definition by trying all orders.

mod sessions;
pub(super) mod staleness;

use std::ops::Range;

use super::super::Access;
use super::histories::Op;
use crate::history::TimedOp;
use crate::level::Level;
use crate::models::{Register, RegisterOp};
use crate::testing::oracle::is_linearizable;

/// The number of keys that the checks of single keys cover.
const KEYS: u32 = 2;
/// An upper bound on the number of sessions.
const MAX_SESSIONS: u32 = 20;

/// A history prepared for brute-force checks. Aborted writes and unobserved indeterminate
/// operations are removed.
pub(super) struct BruteForceOracle {
    ops: Vec<Op>,
    has_unwritten_read: bool,
    /// The transitive closure of session order and reads-from, indexed as `[earlier][later]`.
    happens_before: Vec<Vec<bool>>,
}

impl BruteForceOracle {
    pub(super) fn new(history: &[Op]) -> Self {
        let ops = effective_ops(history);
        let has_unwritten_read = ops.iter().any(|reader| {
            let needs_writer = reader.timed.op.read_value().is_some_and(|value| value != 0);
            needs_writer && !ops.iter().any(|writer| reads_from(reader, writer))
        });

        let mut oracle = Self {
            ops,
            has_unwritten_read,
            happens_before: Vec::new(),
        };
        oracle.happens_before = oracle.compute_happens_before();
        oracle
    }

    /// Computes the transitive closure with Warshall's algorithm.
    fn compute_happens_before(&self) -> Vec<Vec<bool>> {
        let mut reaches = vec![vec![false; self.ops.len()]; self.ops.len()];
        for from in self.ids() {
            for to in self.ids() {
                reaches[from][to] =
                    self.precedes_in_session(from, to) || self.source(to) == Some(from);
            }
        }

        for via in self.ids() {
            for from in self.ids() {
                for to in self.ids() {
                    reaches[from][to] |= reaches[from][via] && reaches[via][to];
                }
            }
        }
        reaches
    }

    /// Returns the indices of all operations.
    fn ids(&self) -> Range<usize> {
        0..self.ops.len()
    }

    fn key(&self, op: usize) -> u32 {
        self.ops[op].key
    }

    fn is_indeterminate(&self, op: usize) -> bool {
        self.ops[op].timed.is_indeterminate()
    }

    /// Returns whether `op` is a determinate operation of `session`.
    fn is_in_session(&self, op: usize, session: u32) -> bool {
        self.ops[op].session == session && !self.is_indeterminate(op)
    }

    /// Returns whether `first` precedes `second` in session order.
    fn precedes_in_session(&self, first: usize, second: usize) -> bool {
        first < second && self.is_in_session(first, self.ops[second].session)
    }

    fn is_same_or_precedes_in_session(&self, first: usize, second: usize) -> bool {
        first == second || self.precedes_in_session(first, second)
    }

    fn precedes_in_real_time(&self, first: usize, second: usize) -> bool {
        self.ops[first].timed.precedes(&self.ops[second].timed)
    }

    fn is_write(&self, op: usize) -> bool {
        self.ops[op].timed.op.written_value().is_some()
    }

    fn is_write_to(&self, op: usize, key: u32) -> bool {
        self.key(op) == key && self.is_write(op)
    }

    /// Returns whether the operation read a value and completed.
    fn is_read(&self, op: usize) -> bool {
        self.ops[op].timed.op.read_value().is_some() && !self.is_indeterminate(op)
    }

    /// Returns the write that an operation reads from, or `None` if it read the initial value or
    /// did not read.
    fn source(&self, op: usize) -> Option<usize> {
        self.ops
            .iter()
            .position(|writer| reads_from(&self.ops[op], writer))
    }

    fn reads(&self) -> impl Iterator<Item = usize> {
        self.ids().filter(|op| self.is_read(*op))
    }

    fn reads_of(&self, key: u32) -> impl Iterator<Item = usize> {
        self.reads().filter(move |read| self.key(*read) == key)
    }

    fn session_reads(&self, session: u32, key: u32) -> impl Iterator<Item = usize> {
        self.reads_of(key)
            .filter(move |read| self.is_in_session(*read, session))
    }

    fn writes_to(&self, key: u32) -> impl Iterator<Item = usize> {
        self.ids().filter(move |op| self.is_write_to(*op, key))
    }

    pub(super) fn holds(&self, level: Level) -> Option<bool> {
        if self.has_unwritten_read {
            return Some(false);
        }

        let sessions = || self.ops.iter().map(|op| op.session);
        let is_acyclic = self.ids().all(|op| !self.happens_before[op][op]);
        let holds = match level {
            Level::Linearizable => (0..KEYS).all(|key| self.is_linearizable_key(key)),
            Level::Sequential => self.is_sequential(),
            Level::Regular => self.reads().all(|read| self.is_regular(read)),
            Level::CausalConvergence => is_acyclic && self.is_convergent(),
            Level::CausalMemory => {
                is_acyclic && sessions().all(|session| self.is_causal_memory(session))
            }
            Level::Causal => is_acyclic && self.reads().all(|read| self.is_causal_read(read)),
            Level::Pram => sessions().all(|session| self.is_pram(session)),
            Level::ReadYourWrites => !self
                .reads()
                .any(|read| self.violates_read_your_writes(read)),
            Level::MonotonicReads => {
                sessions().all(|session| (0..KEYS).all(|key| self.is_monotonic(session, key)))
            }
            Level::MonotonicWrites => !self
                .reads()
                .any(|read| self.violates_monotonic_writes(read)),
            Level::WritesFollowReads => !self
                .reads()
                .any(|read| self.violates_writes_follow_reads(read)),
            Level::Eventual => return self.is_eventual(),
            _ => unreachable!("the oracle does not support isolation levels"),
        };
        Some(holds)
    }

    fn is_linearizable_key(&self, key: u32) -> bool {
        let ops: Vec<_> = self
            .ops
            .iter()
            .filter(|op| op.key == key)
            .map(to_register_op)
            .collect();
        is_linearizable(&Register { initial: 0 }, &ops)
    }

    /// Returns whether `op` observed the last write to its key in `prefix`. Operations that do not
    /// read always pass.
    fn reads_last_write(&self, prefix: &[usize], op: usize) -> bool {
        if self.ops[op].timed.op.read_value().is_none() {
            return true;
        }

        let last_write = prefix
            .iter()
            .copied()
            .rfind(|earlier| self.is_write_to(*earlier, self.key(op)));
        last_write == self.source(op)
    }

    fn is_sequential(&self) -> bool {
        let ops: Vec<usize> = self.ids().collect();
        let precedes = |first, second| self.precedes_in_session(first, second);
        has_order(&ops, &precedes, &|prefix, op| {
            self.reads_last_write(prefix, op)
        })
    }

    /// Returns whether some order of `read` and the writes to its key respects real time and
    /// explains the read. The read and write halves of an update are treated as separate
    /// operations.
    fn is_regular(&self, read: usize) -> bool {
        let read_half = self.ops.len();
        let mut ops: Vec<usize> = self.writes_to(self.key(read)).collect();
        ops.push(read_half);

        let original = |op: usize| if op == read_half { read } else { op };
        let precedes =
            |first, second| self.precedes_in_real_time(original(first), original(second));
        has_order(&ops, &precedes, &|prefix, op| {
            op != read_half || prefix.last().copied() == self.source(read)
        })
    }

    /// Like [`has_order`], for an order that respects happens-before.
    fn has_causal_order(
        &self,
        ops: &[usize],
        may_follow: &dyn Fn(&[usize], usize) -> bool,
    ) -> bool {
        let precedes = |first: usize, second: usize| self.happens_before[first][second];
        has_order(ops, &precedes, may_follow)
    }

    /// Returns whether there is one total order in which each read observes the last write in its
    /// causal past.
    fn is_convergent(&self) -> bool {
        let ops: Vec<usize> = self.ids().collect();
        self.has_causal_order(&ops, &|prefix, op| {
            let is_visible = |&write: &usize| {
                self.is_write_to(write, self.key(op)) && self.happens_before[write][op]
            };
            !self.is_read(op) || prefix.iter().copied().rfind(is_visible) == self.source(op)
        })
    }

    fn is_causal_memory(&self, session: u32) -> bool {
        let is_own = |op| self.is_in_session(op, session);
        let is_cause = |op: usize| {
            self.ids()
                .any(|later| is_own(later) && self.happens_before[op][later])
        };
        let ops: Vec<usize> = self
            .ids()
            .filter(|&op| is_own(op) || is_cause(op))
            .collect();

        self.has_causal_order(&ops, &|prefix, op| {
            !is_own(op) || self.reads_last_write(prefix, op)
        })
    }

    fn is_causal_read(&self, read: usize) -> bool {
        let ops: Vec<usize> = self
            .ids()
            .filter(|&op| op == read || self.happens_before[op][read])
            .collect();
        self.has_causal_order(&ops, &|prefix, op| {
            op != read || self.reads_last_write(prefix, op)
        })
    }

    fn is_pram(&self, session: u32) -> bool {
        let is_own = |op| self.is_in_session(op, session);
        let ops: Vec<usize> = self
            .ids()
            .filter(|&op| is_own(op) || self.is_write(op))
            .collect();

        let precedes = |first, second| self.precedes_in_session(first, second);
        has_order(&ops, &precedes, &|prefix, op| {
            !is_own(op) || self.reads_last_write(prefix, op)
        })
    }

    fn is_eventual(&self) -> Option<bool> {
        let mut has_compared = false;
        for key in 0..KEYS {
            let is_quiescent = |read: &usize| {
                self.writes_to(key)
                    .all(|write| self.precedes_in_real_time(write, *read))
            };
            let final_sources: Vec<Option<usize>> = (0..MAX_SESSIONS)
                .filter_map(|session| self.session_reads(session, key).filter(is_quiescent).last())
                .map(|read| self.source(read))
                .collect();

            for [source, next_source] in final_sources.array_windows() {
                if source != next_source {
                    return Some(false);
                }
                has_compared = true;
            }
        }
        has_compared.then_some(true)
    }
}

/// Returns whether `reader` read the value that `writer` wrote.
fn reads_from(reader: &Op, writer: &Op) -> bool {
    let value = reader.timed.op.read_value();
    reader.key == writer.key && value.is_some() && value == writer.timed.op.written_value()
}

/// Returns the operations that must have taken effect, in invocation order.
fn effective_ops(history: &[Op]) -> Vec<Op> {
    let mut ops = history.to_vec();
    ops.sort_by_key(|op| op.timed.call);
    ops.retain(|op| !matches!(op.timed.op, Access::Aborted(_)));

    let mut is_included: Vec<bool> = ops.iter().map(|op| !op.timed.is_indeterminate()).collect();
    // Each round follows at least one more reads-from edge.
    for _ in 0..ops.len() {
        for reader in 0..ops.len() {
            for writer in 0..ops.len() {
                if is_included[reader] && reads_from(&ops[reader], &ops[writer]) {
                    is_included[writer] = true;
                }
            }
        }
    }

    (0..ops.len())
        .filter(|index| is_included[*index])
        .map(|index| ops[index])
        .collect()
}

fn to_register_op(op: &Op) -> TimedOp<RegisterOp<u8>> {
    let register_op = match op.timed.op {
        Access::Read(value) | Access::Aborted(value) => RegisterOp::Read(value),
        Access::Write(value) => RegisterOp::Write(value),
        Access::Update { read, written } => RegisterOp::Cas {
            from: read,
            to: written,
            succeeded: Some(true),
        },
    };
    TimedOp {
        call: op.timed.call,
        ret: op.timed.ret,
        op: register_op,
    }
}

/// Returns whether `ops` has a permutation that respects `precedes`, and in which each operation
/// `may_follow` the prefix before it.
fn has_order(
    ops: &[usize],
    precedes: &dyn Fn(usize, usize) -> bool,
    may_follow: &dyn Fn(&[usize], usize) -> bool,
) -> bool {
    let mut prefixes: Vec<Vec<usize>> = vec![Vec::new()];
    while let Some(prefix) = prefixes.pop() {
        if prefix.len() == ops.len() {
            return true;
        }

        let remaining = || ops.iter().copied().filter(|op| !prefix.contains(op));
        for next in remaining() {
            let is_blocked = remaining().any(|other| precedes(other, next));
            if !is_blocked && may_follow(&prefix, next) {
                prefixes.push([&prefix[..], &[next]].concat());
            }
        }
    }
    false
}
