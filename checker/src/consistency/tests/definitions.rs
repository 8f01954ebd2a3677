//! A brute-force oracle that checks each level from its definition by trying all orders.

use super::super::Access;
use super::histories::Op;
use crate::history::TimedOp;
use crate::level::Level;
use crate::models::{Register, RegisterOp};
use crate::testing::oracle::is_linearizable;

/// A history prepared for brute-force checks. Aborted writes and unobserved indeterminate
/// operations are removed.
pub(super) struct BruteForceOracle {
    ops: Vec<Op>,
    has_unwritten_read: bool,
    /// The transitive closure of session order and reads-from, indexed as `[earlier][later]`.
    happens_before: Vec<Vec<bool>>,
}

impl BruteForceOracle {
    pub(super) fn new(all: &[Op]) -> Self {
        let mut all = all.to_vec();
        all.sort_by_key(|op| op.timed.call);
        let real: Vec<Op> = all
            .into_iter()
            .filter(|op| !matches!(op.timed.op, Access::Aborted(_)))
            .collect();
        let mut is_included: Vec<bool> =
            real.iter().map(|op| !op.timed.is_indeterminate()).collect();
        let reads_from = |a: &Op, b: &Op| {
            a.key == b.key
                && a.timed.op.read_value().is_some()
                && a.timed.op.read_value() == b.timed.op.written_value()
        };
        for _ in 0..real.len() {
            for a in 0..real.len() {
                for b in 0..real.len() {
                    is_included[b] |= is_included[a] && reads_from(&real[a], &real[b]);
                }
            }
        }
        let ops: Vec<Op> = (0..real.len())
            .filter(|at| is_included[*at])
            .map(|at| real[at])
            .collect();
        let is_written = |op: &Op| {
            op.timed.op.read_value().is_none_or(|value| value == 0)
                || ops.iter().any(|other| reads_from(op, other))
        };
        let has_unwritten_read = !ops.iter().all(is_written);
        let mut oracle = Self {
            happens_before: Vec::new(),
            has_unwritten_read,
            ops,
        };
        let n = oracle.ops.len();
        let mut causes = vec![vec![false; n]; n];
        for (a, causes) in causes.iter_mut().enumerate() {
            for (b, is_cause) in causes.iter_mut().enumerate() {
                *is_cause = oracle.precedes_in_session(a, b) || oracle.source(b) == Some(a);
            }
        }
        for via in 0..n {
            for a in 0..n {
                for b in 0..n {
                    causes[a][b] |= causes[a][via] && causes[via][b];
                }
            }
        }
        oracle.happens_before = causes;
        oracle
    }

    fn key(&self, a: usize) -> u32 {
        self.ops[a].key
    }

    fn is_indeterminate(&self, a: usize) -> bool {
        self.ops[a].timed.is_indeterminate()
    }

    /// Returns whether `a` precedes `b` in session order.
    fn precedes_in_session(&self, a: usize, b: usize) -> bool {
        a < b && self.ops[a].session == self.ops[b].session && !self.is_indeterminate(a)
    }

    fn is_same_or_precedes_in_session(&self, a: usize, b: usize) -> bool {
        a == b || self.precedes_in_session(a, b)
    }

    fn is_write(&self, a: usize) -> bool {
        self.ops[a].timed.op.written_value().is_some()
    }

    /// Returns whether the operation read a value and completed.
    fn is_read(&self, a: usize) -> bool {
        self.ops[a].timed.op.read_value().is_some() && !self.is_indeterminate(a)
    }

    /// Returns the write that an operation reads from, or `None` if it read the initial value or
    /// did not read.
    fn source(&self, a: usize) -> Option<usize> {
        let found = self.ops[a].timed.op.read_value()?;
        let is_source = |b: &usize| {
            self.key(*b) == self.key(a) && self.ops[*b].timed.op.written_value() == Some(found)
        };
        (0..self.ops.len()).find(is_source)
    }

    fn all_ops(&self) -> Vec<usize> {
        (0..self.ops.len()).collect()
    }

    fn session_reads(&self, session: u32) -> impl Iterator<Item = usize> {
        (0..self.ops.len()).filter(move |a| self.ops[*a].session == session && self.is_read(*a))
    }

    pub(super) fn holds(&self, level: Level) -> Option<bool> {
        if self.has_unwritten_read {
            return Some(false);
        }
        let sessions = || self.ops.iter().map(|op| op.session);
        let n = || 0..self.ops.len();
        let is_causal = n().all(|a| !self.happens_before[a][a]);
        Some(match level {
            Level::Linearizable => (0..2).all(|key| self.is_linearizable_key(key)),
            Level::Sequential => self.has_order(
                &self.all_ops(),
                &|a, b| self.precedes_in_session(a, b),
                &|order, at| self.reads_last_write(order, at, true),
            ),
            Level::Regular => n().filter(|a| self.is_read(*a)).all(|a| self.is_regular(a)),
            Level::CausalConvergence => is_causal && self.is_convergent(),
            Level::CausalMemory => is_causal && sessions().all(|s| self.is_causal_memory(s)),
            Level::Causal => is_causal && n().all(|a| self.is_causal_read(a)),
            Level::Pram => sessions().all(|s| self.is_pram(s)),
            Level::ReadYourWrites => n().all(|a| !self.violates_read_your_writes(a)),
            Level::MonotonicReads => sessions().all(|s| (0..2).all(|x| self.is_monotonic(s, x))),
            Level::MonotonicWrites => n().all(|a| !self.violates_monotonic_writes(a)),
            Level::WritesFollowReads => n().all(|a| !self.violates_writes_follow_reads(a)),
            Level::Eventual => return self.is_eventual(),
            _ => unreachable!("the oracle does not support isolation levels"),
        })
    }

    fn is_linearizable_key(&self, key: u32) -> bool {
        let op = |op: &Op| {
            let (call, ret) = (op.timed.call, op.timed.ret);
            let op = match op.timed.op {
                Access::Read(value) | Access::Aborted(value) => RegisterOp::Read(value),
                Access::Write(value) => RegisterOp::Write(value),
                Access::Update { read, written } => RegisterOp::Cas {
                    from: read,
                    to: written,
                    succeeded: Some(true),
                },
            };
            TimedOp { call, ret, op }
        };
        let key_ops = self.ops.iter().filter(|op| op.key == key);
        let ops: Vec<_> = key_ops.map(op).collect();
        is_linearizable(&Register { initial: 0 }, &ops)
    }

    /// Returns whether some permutation of `ops` respects `before` and satisfies `is_valid_at` at
    /// every index.
    fn has_order(
        &self,
        ops: &[usize],
        before: &dyn Fn(usize, usize) -> bool,
        is_valid_at: &dyn Fn(&[usize], usize) -> bool,
    ) -> bool {
        let mut open = vec![Vec::new()];
        while let Some(order) = open.pop() {
            if order.len() == ops.len() {
                return true;
            }
            for next in ops.iter().filter(|a| !order.contains(*a)) {
                let is_first = |other: &usize| order.contains(other) || !before(*other, *next);
                let mut longer: Vec<usize> = order.clone();
                longer.push(*next);
                if ops.iter().all(is_first) && is_valid_at(&longer, order.len()) {
                    open.push(longer);
                }
            }
        }
        false
    }

    /// Returns whether the operation at `order[at]` observed the last preceding write to its key.
    /// Operations that do not read always pass.
    fn reads_last_write(&self, order: &[usize], at: usize, include_indeterminate: bool) -> bool {
        let a = order[at];
        if !(self.is_read(a)
            || include_indeterminate && self.ops[a].timed.op.read_value().is_some())
        {
            return true;
        }
        let is_write = |b: &&usize| self.key(**b) == self.key(a) && self.is_write(**b);
        order[..at].iter().rfind(is_write).copied() == self.source(a)
    }

    /// Returns whether some order of `read` and the writes to its key respects real time and
    /// explains the read. The read and write halves of an update are treated as separate
    /// operations.
    fn is_regular(&self, read: usize) -> bool {
        let marker = self.ops.len();
        let timed = |a: usize| self.ops[if a == marker { read } else { a }].timed;
        let key = self.key(read);
        let mut ops: Vec<usize> = (0..marker)
            .filter(|a| self.key(*a) == key && self.is_write(*a))
            .collect();
        ops.push(marker);
        self.has_order(&ops, &|a, b| timed(a).precedes(&timed(b)), &|order, at| {
            order[at] != marker || order[..at].last().copied() == self.source(read)
        })
    }

    /// Returns whether there is one total order in which each read observes the last write in its
    /// causal past.
    fn is_convergent(&self) -> bool {
        self.has_order(
            &self.all_ops(),
            &|a, b| self.happens_before[a][b],
            &|order, at| {
                let a = order[at];
                let is_seen = |b: &&usize| {
                    self.key(**b) == self.key(a)
                        && self.is_write(**b)
                        && self.happens_before[**b][a]
                };
                !self.is_read(a) || order[..at].iter().rfind(is_seen).copied() == self.source(a)
            },
        )
    }

    fn is_causal_memory(&self, session: u32) -> bool {
        let own = |a: usize| self.ops[a].session == session && !self.is_indeterminate(a);
        let mut ops = self.all_ops();
        ops.retain(|a| {
            own(*a) || (0..self.ops.len()).any(|b| own(b) && self.happens_before[*a][b])
        });
        self.has_order(&ops, &|a, b| self.happens_before[a][b], &|order, at| {
            !own(order[at]) || self.reads_last_write(order, at, false)
        })
    }

    fn is_causal_read(&self, read: usize) -> bool {
        let mut ops = self.all_ops();
        ops.retain(|a| *a == read || self.happens_before[*a][read]);
        self.has_order(&ops, &|a, b| self.happens_before[a][b], &|order, at| {
            order[at] != read || self.reads_last_write(order, at, false)
        })
    }

    fn is_pram(&self, session: u32) -> bool {
        let own = |a: usize| self.ops[a].session == session && !self.is_indeterminate(a);
        let mut ops = self.all_ops();
        ops.retain(|a| own(*a) || self.is_write(*a));
        self.has_order(
            &ops,
            &|a, b| self.precedes_in_session(a, b),
            &|order, at| !own(order[at]) || self.reads_last_write(order, at, false),
        )
    }

    /// Returns whether the write `v` is older than the write `w`: `v` is the initial value (`None`)
    /// and `w` is not, or one session wrote `v` and later `w`.
    fn is_older(&self, v: Option<usize>, w: Option<usize>) -> bool {
        match (v, w) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(v), Some(w)) => self.precedes_in_session(v, w),
        }
    }

    /// Returns whether `read` violates the read-your-writes guarantee.
    fn violates_read_your_writes(&self, read: usize) -> bool {
        let v = self.source(read);
        let same = |a: &usize| self.key(*a) == self.key(read);
        self.is_read(read)
            && (0..self.ops.len()).filter(same).any(|w| {
                let is_own = self.is_write(w) && self.precedes_in_session(w, read);
                let had_read = |r: usize| {
                    let u = self.source(r);
                    self.is_read(r)
                        && self.is_same_or_precedes_in_session(r, w)
                        && (v == u || self.is_older(v, u))
                };
                // Reading this write or a later write of the same session is allowed.
                let is_own_last = v.is_some_and(|v| {
                    self.is_same_or_precedes_in_session(w, v) && self.precedes_in_session(v, read)
                });
                is_own
                    && !is_own_last
                    && (self.is_older(v, Some(w)) || (0..self.ops.len()).filter(same).any(had_read))
            })
    }

    /// Returns whether one order of the versions explains all of a session's reads of a key.
    fn is_monotonic(&self, session: u32, key: u32) -> bool {
        let mut versions = self.all_ops();
        versions.retain(|a| self.key(*a) == key && self.is_write(*a));
        let reads: Vec<usize> = self
            .session_reads(session)
            .filter(|a| self.key(*a) == key)
            .collect();
        let is_last = |order: &[usize]| order.len() == versions.len();
        let mut is_ok = false;
        if versions.is_empty() {
            return true;
        }
        self.has_order(
            &versions,
            &|a, b| self.precedes_in_session(a, b),
            &|order, at| {
                let version_index = |read: usize| {
                    let version = self.source(read);
                    version.map_or(Some(0), |v| {
                        order.iter().position(|a| *a == v).map(|p| p + 1)
                    })
                };
                at + 1 < versions.len()
                    || is_last(order)
                        && reads
                            .windows(2)
                            .all(|r| version_index(r[0]) <= version_index(r[1]))
            },
        )
        .then(|| is_ok = true);
        is_ok
    }

    fn violates_monotonic_writes(&self, read: usize) -> bool {
        let n = 0..self.ops.len();
        let v = self.source(read);
        let is_observed = |w: usize| {
            let observes = |r: usize| self.is_read(r) && self.source(r) == Some(w);
            n.clone()
                .any(|r| observes(r) && self.precedes_in_session(r, read))
        };
        self.is_read(read)
            && n.clone().any(|u| {
                self.is_write(u)
                    && self.key(u) == self.key(read)
                    && self.is_older(v, Some(u))
                    && n.clone().any(|w| {
                        let is_later = self.precedes_in_session(u, w) || v.is_some() && u == w;
                        is_later && self.is_write(w) && is_observed(w)
                    })
            })
    }

    fn violates_writes_follow_reads(&self, read: usize) -> bool {
        let n = 0..self.ops.len();
        let v = self.source(read);
        let same = |a: &usize| self.key(*a) == self.key(read);
        let observed: Vec<usize> = n
            .clone()
            .filter(|r| self.is_read(*r) && self.precedes_in_session(*r, read))
            .filter_map(|r| self.source(r))
            .collect();
        self.is_read(read)
            && n.clone()
                .filter(same)
                .filter(|c| self.is_read(*c))
                .any(|c| {
                    let u = self.source(c);
                    let known = observed
                        .iter()
                        .filter(|w| self.is_same_or_precedes_in_session(c, **w));
                    let wrote = |w: &usize| {
                        let is_between = |a: usize| {
                            self.is_same_or_precedes_in_session(c, a)
                                && self.is_same_or_precedes_in_session(a, *w)
                        };
                        n.clone()
                            .filter(same)
                            .any(|a| self.is_write(a) && is_between(a))
                    };
                    let (mut known, mut after) = (known.clone(), known);
                    self.is_older(v, u) && known.next().is_some()
                        || (v == u || self.is_older(v, u) || v.is_none()) && after.any(wrote)
                })
    }

    fn is_eventual(&self) -> Option<bool> {
        let mut has_compared = false;
        for key in 0..2 {
            let has_key = |a: &usize| self.key(*a) == key;
            let writes = || {
                (0..self.ops.len())
                    .filter(has_key)
                    .filter(|a| self.is_write(*a))
            };
            let is_quiescent =
                |read: &usize| writes().all(|w| self.ops[w].timed.precedes(&self.ops[*read].timed));
            let final_sources: Vec<Option<usize>> = (0..20)
                .filter_map(|s| {
                    self.session_reads(s)
                        .filter(has_key)
                        .filter(is_quiescent)
                        .last()
                })
                .map(|read| self.source(read))
                .collect();
            if final_sources.windows(2).any(|pair| pair[0] != pair[1]) {
                return Some(false);
            }
            has_compared |= final_sources.len() > 1;
        }
        has_compared.then_some(true)
    }

    /// Returns `(reads, stale reads, inversions, max version lag, max time lag in ns)`. Each
    /// position counts as 10 ns.
    pub(super) fn staleness(&self) -> Option<(u64, u64, u64, u64, u64)> {
        if self.has_unwritten_read {
            return None;
        }
        let mut stats = (0, 0, 0, 0, 0);
        let timed = |a: usize| &self.ops[a].timed;
        let follows = |v: Option<usize>, w: usize| v.is_none_or(|v| timed(v).precedes(timed(w)));
        for read in (0..self.ops.len()).filter(|a| self.is_read(*a)) {
            let v = self.source(read);
            let same = (0..self.ops.len()).filter(|a| self.key(*a) == self.key(read));
            let newer: Vec<usize> = same
                .clone()
                .filter(|w| self.is_write(*w) && timed(*w).precedes(timed(read)) && follows(v, *w))
                .collect();
            let since = newer.iter().map(|w| timed(*w).ret).min();
            let lag_ns = since.map_or(0, |ret| 10 * u64::from(timed(read).call - ret));
            let is_inverted = same
                .filter(|r| self.is_read(*r) && timed(*r).precedes(timed(read)))
                .any(|r| self.source(r).is_some_and(|w| follows(v, w)));
            stats.0 += 1;
            stats.1 += u64::from(!newer.is_empty());
            stats.2 += u64::from(is_inverted);
            stats.3 = stats.3.max(newer.len() as u64);
            stats.4 = stats.4.max(lag_ns);
        }
        Some(stats)
    }
}
