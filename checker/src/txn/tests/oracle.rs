//! Decides isolation levels by trying every commit order.
//!
//! The definitions use the states that transactions may read (Crooks et al., "Seeing is Believing",
//! 2017) rather than a dependency graph, so they share nothing with the checker.

use super::store::{Step, Txn, visible};
use crate::history::EventKind;
use crate::level::Level;

const KEYS: usize = 3;

/// A read of a committed transaction.
struct Observation {
    key: usize,
    step: usize,

    /// The result, without the reader's own writes at its end.
    external: Vec<u32>,
    /// Whether it is a register read that returned the reader's own write.
    is_own: bool,
    /// Whether the result ends with exactly the reader's earlier writes.
    has_own_writes: bool,
    has_own_future: bool,
    /// Whether it is the last read before the reader's first write of the key.
    is_cursor: bool,
}

/// Returns those of `levels` that hold, if each empty read may have observed any delete.
pub(super) fn satisfied_levels(txns: &[Txn], is_list: bool, levels: &[Level]) -> Vec<Level> {
    let mut variants = vec![txns.to_vec()];
    for (id, txn) in txns
        .iter()
        .enumerate()
        .filter(|it| it.1.outcome == EventKind::Ok)
    {
        for (at, step) in txn.steps.iter().enumerate() {
            let Step::Read(key, list) = step else {
                continue;
            };
            if list.last().copied().and_then(visible).is_none() {
                let deletes = txns
                    .iter()
                    .flat_map(|it| it.writes(*key))
                    .filter(|it| visible(*it).is_none());
                let results = deletes.map(|it| vec![it]).chain([Vec::new()]);
                variants = results
                    .flat_map(|result| {
                        variants.clone().into_iter().map(move |mut it| {
                            it[id].steps[at] = Step::Read(*key, result.clone());
                            it
                        })
                    })
                    .collect();
            }
        }
    }
    let mut open = levels.to_vec();
    for oracle in variants
        .iter()
        .map(|it| Oracle::new(it, is_list))
        .filter(|it| !it.has_impossible_read())
    {
        oracle.extend(&mut Vec::new(), &mut open);
    }
    levels
        .iter()
        .copied()
        .filter(|it| !open.contains(it))
        .collect()
}

struct Oracle<'a> {
    txns: &'a [Txn],
    is_list: bool,
    reads: Vec<Vec<Observation>>,
}

impl<'a> Oracle<'a> {
    fn new(txns: &'a [Txn], is_list: bool) -> Self {
        let reads = txns.iter().map(|txn| observations(txn, is_list)).collect();
        Self {
            txns,
            is_list,
            reads,
        }
    }

    /// Removes the levels from `open` that some extension of `order` satisfies.
    fn extend(&self, order: &mut Vec<usize>, open: &mut Vec<Level>) {
        if open.is_empty() {
            return;
        }
        let rest: Vec<usize> = (0..self.txns.len())
            .filter(|it| !order.contains(it))
            .collect();
        if rest
            .iter()
            .all(|it| self.txns[*it].outcome != EventKind::Ok)
        {
            open.retain(|level| !(0..order.len()).all(|at| self.allows(*level, order, at)));
        }
        for next in rest
            .into_iter()
            .filter(|it| self.txns[*it].outcome != EventKind::Fail)
        {
            order.push(next);
            self.extend(order, open);
            order.pop();
        }
    }

    fn writer(&self, key: usize, value: u32) -> Option<usize> {
        self.txns
            .iter()
            .position(|txn| txn.writes(key).any(|it| it == value))
    }

    /// Returns whether a read has a duplicate, or a last element whose write had not started.
    fn has_impossible_read(&self) -> bool {
        self.txns.iter().zip(&self.reads).any(|(txn, reads)| {
            reads.iter().any(|read| {
                let Step::Read(_, list) = &txn.steps[read.step] else {
                    return false;
                };
                let has_duplicate = (0..list.len()).any(|at| list[..at].contains(&list[at]));
                let writer = read
                    .external
                    .last()
                    .and_then(|it| self.writer(read.key, *it));
                self.is_list && has_duplicate
                    || writer.is_some_and(|it| self.txns[it].call > txn.ret)
            })
        })
    }

    /// Returns the value of `key` after the transactions of `order`.
    fn state(&self, order: &[usize], key: usize) -> Vec<u32> {
        let all: Vec<u32> = order
            .iter()
            .flat_map(|it| self.txns[*it].writes(key))
            .collect();
        if self.is_list {
            all
        } else {
            Vec::from_iter(all.last().copied())
        }
    }

    /// Returns whether `level` allows the transaction at position `at` of the commit order.
    fn allows(&self, level: Level, order: &[usize], at: usize) -> bool {
        let (txn, reads) = (&self.txns[order[at]], &self.reads[order[at]]);
        // The number of transactions up to the last one that must precede this one.
        let must_precede = |other: &usize| {
            let other = &self.txns[*other];
            other.outcome == EventKind::Ok
                && other.ret < txn.call
                && (level.implies(Level::StrongReadUncommitted)
                    || level.implies(Level::StrongSessionReadUncommitted)
                        && other.process == txn.process)
        };
        let required = order
            .iter()
            .rposition(must_precede)
            .map_or(0, |last| last + 1);
        let is_read_from = |read: &Observation, len: usize| {
            read.is_own || read.external == self.state(&order[..len], read.key)
        };
        let is_snapshot = |len: usize| {
            reads
                .iter()
                .all(|it| it.has_own_writes && is_read_from(it, len))
        };
        let shares_key = |other: &usize| {
            (0..KEYS).any(|key| {
                txn.writes(key)
                    .zip(self.txns[*other].writes(key))
                    .next()
                    .is_some()
            })
        };
        let is_later_commit = |other: &usize| {
            let times = [txn, &self.txns[*other]]
                .map(|it| it.commit_ts.filter(|_| it.outcome == EventKind::Ok));
            matches!(times, [Some(own), Some(earlier)] if earlier > own) && shares_key(other)
        };
        if required > at || !self.is_list && order[..at].iter().any(is_later_commit) {
            return false;
        }
        if !level.implies(Level::ReadCommitted) {
            return !self.is_list
                || reads
                    .iter()
                    .all(|read| self.is_uncommitted_prefix(order, read));
        }
        if !reads
            .iter()
            .all(|read| !read.has_own_future && (0..=at).any(|len| is_read_from(read, len)))
        {
            return false;
        }
        match level {
            _ if level.implies(Level::RepeatableRead) => is_snapshot(at),
            _ if level.implies(Level::SnapshotIsolation) => (required..=at)
                .any(|len| is_snapshot(len) && !order[len..at].iter().any(shares_key)),
            Level::CursorStability => reads.iter().all(|it| !it.is_cursor || is_read_from(it, at)),
            _ => self.sees_enough(level, order, at),
        }
    }

    /// Returns whether the transaction at `at` sees the writes that `level` obliges it to see.
    fn sees_enough(&self, level: Level, order: &[usize], at: usize) -> bool {
        let reads = &self.reads[order[at]];
        match level {
            Level::ConsistentView => reads
                .iter()
                .all(|read| self.includes(order, read, &self.ancestors(order, at))),
            Level::MonotonicAtomicView | Level::ReadAtomic => reads.iter().all(|read| {
                let is_atomic = level == Level::ReadAtomic;
                let others = reads
                    .iter()
                    .filter(|other| is_atomic || other.step < read.step);
                let seen: Vec<usize> = others.flat_map(|other| self.writers(other)).collect();
                self.includes(order, read, &seen) && (!is_atomic || read.has_own_writes)
            }),
            _ => {
                let seen = self.must_see(level, order, at);
                reads.iter().all(|it| {
                    self.includes(order, it, &seen)
                        && (level != Level::TxnCausal || it.has_own_writes)
                })
            }
        }
    }

    /// Returns the transactions that a session guarantee or causality obliges the one at `at` to
    /// see.
    fn must_see(&self, level: Level, order: &[usize], at: usize) -> Vec<usize> {
        let sources = |all: &[usize]| {
            Vec::from_iter(
                all.iter()
                    .flat_map(|it| &self.reads[*it])
                    .flat_map(|it| self.writers(it)),
            )
        };
        let precedes = |a: &Txn, b: &Txn| {
            a.outcome == EventKind::Ok && a.process == b.process && a.call < b.call
        };
        let earlier = |all: &[usize]| {
            Vec::from_iter(
                order
                    .iter()
                    .copied()
                    .filter(|a| all.iter().any(|b| precedes(&self.txns[*a], &self.txns[*b]))),
            )
        };
        let own = &order[at..=at];
        match level {
            Level::TxnReadYourWrites => earlier(own),
            Level::TxnMonotonicReads => sources(&earlier(own)),
            Level::TxnMonotonicWrites => earlier(&sources(own)),
            Level::TxnWritesFollowReads => {
                sources(&[earlier(&sources(own)), sources(own)].concat())
            }
            Level::TxnCausal => (0..at).fold(Vec::new(), |seen, _| {
                let all = [&seen, own].concat();
                let next = [sources(&all), earlier(&all)].concat();
                order
                    .iter()
                    .copied()
                    .filter(|it| next.contains(it))
                    .collect()
            }),
            _ => Vec::new(),
        }
    }

    /// Returns whether the committed elements of a list are a prefix of all committed appends.
    fn is_uncommitted_prefix(&self, order: &[usize], read: &Observation) -> bool {
        let is_committed = |value: &u32| {
            self.writer(read.key, *value)
                .is_some_and(|it| order.contains(&it))
        };
        let committed: Vec<u32> = read.external.iter().copied().filter(is_committed).collect();
        self.state(order, read.key).starts_with(&committed)
    }

    fn writers(&self, read: &Observation) -> Vec<usize> {
        read.external
            .iter()
            .filter_map(|value| self.writer(read.key, *value))
            .collect()
    }

    /// Returns whether a read reflects the writes of all transactions in `seen`.
    fn includes(&self, order: &[usize], read: &Observation, seen: &[usize]) -> bool {
        let position = |txn: &usize| order.iter().position(|it| it == txn);
        let version = self.writers(read).last().and_then(position);
        let mut writers = seen
            .iter()
            .filter(|it| self.txns[**it].writes(read.key).next().is_some());
        read.is_own || writers.all(|writer| position(writer) <= version)
    }

    /// Returns the transactions whose writes the one at `at` read or overwrote, transitively.
    fn ancestors(&self, order: &[usize], at: usize) -> Vec<usize> {
        let mut all = vec![order[at]];
        for earlier in order[..at].iter().rev() {
            let depends = |later: &usize| {
                self.reads[*later]
                    .iter()
                    .any(|read| self.writers(read).contains(earlier))
                    || (0..KEYS).any(|key| {
                        self.txns[*later]
                            .writes(key)
                            .zip(self.txns[*earlier].writes(key))
                            .next()
                            .is_some()
                    })
            };
            all.extend(all.iter().any(depends).then_some(*earlier));
        }
        all.split_off(1)
    }
}

fn observations(txn: &Txn, is_list: bool) -> Vec<Observation> {
    let mut all: Vec<Observation> = Vec::new();
    let mut written = vec![Vec::new(); KEYS];
    for (step, micro_op) in txn
        .steps
        .iter()
        .enumerate()
        .filter(|_| txn.outcome == EventKind::Ok)
    {
        match micro_op {
            Step::Write(key, value) => {
                let cursor = all
                    .iter_mut()
                    .rfind(|read| read.key == *key && !read.is_own);
                cursor
                    .into_iter()
                    .for_each(|read| read.is_cursor |= written[*key].is_empty());
                written[*key].push(*value);
            }
            Step::Read(key, list) => {
                let visible = |all: &[u32]| {
                    all[if is_list {
                        0
                    } else {
                        all.len().saturating_sub(1)
                    }..]
                        .to_vec()
                };
                let mut external = visible(list);
                let len = external
                    .iter()
                    .rposition(|it| txn.writes(*key).all(|own| own != *it));
                let own = external.split_off(len.map_or(0, |last| last + 1));
                all.push(Observation {
                    key: *key,
                    step,

                    external,
                    is_own: !is_list && !own.is_empty(),
                    has_own_writes: own == visible(&written[*key]),
                    has_own_future: own.iter().any(|it| !written[*key].contains(it)),
                    is_cursor: false,
                });
            }
        }
    }
    all
}
