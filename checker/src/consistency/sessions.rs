//! Checks the four session guarantees from the values that each session read.
//!
//! Terry et al. (*Session guarantees for weakly consistent replicated data*, 1994) define the
//! guarantees in terms of server state, which a history does not record. This module uses
//! observable conditions instead. Let v < w mean that v is the initial value, or that one session
//! wrote v and later w. Let v ≤ w mean v < w or v = w. A session violates:
//!
//! - Read your writes, if it writes w and then reads v from the same key, where v < w. It is also a
//!   violation if the session read some u with v ≤ u before writing w, unless v is its own last
//!   write.
//! - Monotonic reads, if it reads w and later v < w, or if it reads v, another value, and v again.
//! - Monotonic writes, if it reads w from any key and later reads v, where the writer of w also
//!   wrote u to the key of v and v < u ≤ w. If v is the initial value, u < w is required.
//! - Writes follow reads, if it reads w from any key and later reads v, where the writer of w had
//!   earlier read u from the key of v and v < u. It is also a violation if v ≤ u and the writer
//!   then wrote that key no later than w.
//!
//! PRAM implies the first three guarantees. Causal consistency implies the last, so it is checked
//! only for the reads that [`super::causal`] marks as suspects.
//!
//! Takes `O(n)` time for n operations, plus extra work for reads of initial values and a scan of
//! the key's accesses for each suspect.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::dependency_graph::{DependencyGraph, INITIAL, NONE};
use super::witness::{LevelCheckResult, WitnessStep, push_reads_from};
use crate::budget::{Budget, Exhausted};
use crate::report::AnomalyKind;

/// The result of checking each session guarantee.
#[derive(Debug)]
pub(super) struct SessionResults {
    pub read_your_writes: LevelCheckResult,
    pub monotonic_reads: LevelCheckResult,
    pub monotonic_writes: LevelCheckResult,
    pub writes_follow_reads: LevelCheckResult,
}

/// The steps of the first violation found for each guarantee.
#[derive(Debug, Default)]
struct Violations {
    read_your_writes: Option<Vec<WitnessStep>>,
    monotonic_reads: Option<Vec<WitnessStep>>,
    monotonic_writes: Option<Vec<WitnessStep>>,
    writes_follow_reads: Option<Vec<WitnessStep>>,
    /// The budget limit that stopped the check early, if any.
    exhausted: Option<Exhausted>,
}

/// Budget steps charged per checked operation.
const OP_COST: u64 = 24;

/// Checks the guarantees for all sessions. The writes-follow-reads check is expensive, so it covers
/// only the nodes marked in `suspects`.
pub(super) fn check(
    graph: &DependencyGraph,
    suspects: &[bool],
    budget: &Budget<'_>,
) -> SessionResults {
    let violations = find_violations(graph, suspects, budget);
    let to_result = |steps: Option<Vec<WitnessStep>>| match (steps, violations.exhausted) {
        (Some(steps), _) => Ok(Some((AnomalyKind::StaleRead, steps))),
        (None, Some(exhausted)) => Err(exhausted),
        (None, None) => Ok(None),
    };

    SessionResults {
        read_your_writes: to_result(violations.read_your_writes),
        monotonic_reads: to_result(violations.monotonic_reads),
        monotonic_writes: to_result(violations.monotonic_writes),
        writes_follow_reads: to_result(violations.writes_follow_reads),
    }
}

fn find_violations(graph: &DependencyGraph, suspects: &[bool], budget: &Budget<'_>) -> Violations {
    let index = AccessIndex::new(graph, suspects.contains(&true));
    let mut violations = Violations::default();
    for session in 0..graph.session_count() {
        let nodes = graph.session_range(session);
        let exhausted = budget.spend(OP_COST * nodes.len() as u64, 0);
        violations.exhausted = violations.exhausted.or(exhausted);
        if violations.exhausted.is_some() {
            break;
        }

        let mut view = SessionView::default();
        for id in nodes {
            if graph.node(id).is_read() {
                view.check_read(graph, &index, id, &mut violations);
                if suspects.get(id as usize).copied().unwrap_or(false) {
                    view.check_writes_follow_reads(graph, &index, id, &mut violations, budget);
                }
                view.record_read(graph, id);
            }
            if graph.node(id).is_write {
                view.record_write(graph, id);
            }
        }
    }
    violations
}

/// Index of accesses by key.
struct AccessIndex {
    /// For each write, the next write to the same key in the same session, or `NONE`.
    next_write: Vec<u32>,
    /// For each key, the first write of each session.
    first_writes: Vec<Vec<u32>>,
    /// The nodes of each `(key, session)` pair, in session order. Empty unless the causal check has
    /// marked some reads as suspects.
    accesses: FxHashMap<(u32, u32), Vec<u32>>,
}

impl AccessIndex {
    fn new(graph: &DependencyGraph, with_accesses: bool) -> Self {
        let mut next_write = vec![NONE; graph.determinate_count()];
        let mut first_writes = vec![Vec::new(); graph.key_count as usize];
        let mut accesses: FxHashMap<(u32, u32), Vec<u32>> = FxHashMap::default();
        let mut last_by_key = vec![NONE; graph.key_count as usize];

        for id in 0..graph.determinate_count() as u32 {
            let node = graph.node(id);
            if with_accesses {
                accesses
                    .entry((node.key, node.session))
                    .or_default()
                    .push(id);
            }
            if node.is_write {
                let last = std::mem::replace(&mut last_by_key[node.key as usize], id);
                if last != NONE && graph.node(last).session == node.session {
                    next_write[last as usize] = id;
                } else {
                    first_writes[node.key as usize].push(id);
                }
            }
        }
        Self {
            next_write,
            first_writes,
            accesses,
        }
    }
}

/// A write that a read observed. The default has a lower rank than any write.
#[derive(Clone, Copy, Default)]
struct Observation {
    /// The rank of the write in its session. See `DependencyGraph::rank`.
    rank: u32,
    /// The node of the read.
    read: u32,
}

impl Observation {
    /// Replaces the observation if `read` observed a later write of the same session.
    fn keep_latest(&mut self, graph: &DependencyGraph, read: u32) {
        let rank = graph.rank(graph.node(read).source);
        if rank > self.rank {
            *self = Self { rank, read };
        }
    }
}

/// A write, and a read that observed it or a later write of its session. Both fields are nodes.
#[derive(Clone, Copy)]
struct VisibleWrite {
    write: u32,
    observer: u32,
}

impl VisibleWrite {
    /// Returns the write that `observer` itself read.
    fn read_by(graph: &DependencyGraph, observer: u32) -> Self {
        Self {
            write: graph.node(observer).source,
            observer,
        }
    }
}

/// The writes that one session has observed or made so far.
#[derive(Default)]
struct SessionView {
    /// For each writer session, the latest observed write to any key.
    latest_by_session: BTreeMap<u32, Observation>,
    /// For each key and writer session, the latest observed write.
    latest_by_key_and_session: FxHashMap<(u32, u32), Observation>,
    /// The last read of each key.
    last_read: FxHashMap<u32, u32>,
    /// The last read that observed each write.
    reads: FxHashMap<u32, u32>,
    /// This session's last write to each key.
    last_write: FxHashMap<u32, u32>,
    /// The reads of each key since this session last wrote it.
    recent_reads: FxHashMap<u32, Vec<u32>>,
    /// For each key and writer session, the latest write observed before this session last wrote
    /// the key.
    prior: FxHashMap<(u32, u32), Observation>,
    /// For each write, a read that observed it before this session last wrote the key.
    prior_reads: FxHashMap<u32, u32>,
}

impl SessionView {
    fn record_read(&mut self, graph: &DependencyGraph, id: u32) {
        let node = graph.node(id);
        self.last_read.insert(node.key, id);
        self.recent_reads.entry(node.key).or_default().push(id);
        if node.source == INITIAL {
            return;
        }

        let writer_session = graph.node(node.source).session;
        self.reads.insert(node.source, id);
        self.latest_by_session
            .entry(writer_session)
            .or_default()
            .keep_latest(graph, id);
        self.latest_by_key_and_session
            .entry((node.key, writer_session))
            .or_default()
            .keep_latest(graph, id);
    }

    fn record_write(&mut self, graph: &DependencyGraph, id: u32) {
        let key = graph.node(id).key;
        self.last_write.insert(key, id);
        for read in self.recent_reads.remove(&key).unwrap_or_default() {
            let source = graph.node(read).source;
            if source != INITIAL {
                let writer_session = graph.node(source).session;
                self.prior
                    .entry((key, writer_session))
                    .or_default()
                    .keep_latest(graph, read);
                self.prior_reads.insert(source, read);
            }
        }
    }

    fn check_read(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        read: u32,
        violations: &mut Violations,
    ) {
        if violations.read_your_writes.is_none() {
            violations.read_your_writes = self.check_read_your_writes(graph, read);
        }
        if violations.monotonic_reads.is_none() {
            violations.monotonic_reads = self.check_monotonic_reads(graph, read);
        }
        if violations.monotonic_writes.is_none() {
            violations.monotonic_writes = self.check_monotonic_writes(graph, index, read);
        }
    }

    /// Returns the latest observed write to `key` by `session`, or the default if there is none.
    fn latest_observation(&self, key: u32, session: u32) -> Observation {
        self.latest_by_key_and_session
            .get(&(key, session))
            .copied()
            .unwrap_or_default()
    }

    /// Returns a violation if the read observed a version older than the session's last write.
    fn check_read_your_writes(
        &self,
        graph: &DependencyGraph,
        read: u32,
    ) -> Option<Vec<WitnessStep>> {
        let node = graph.node(read);
        let source = node.source;
        let own_write = *self.last_write.get(&node.key)?;
        if source == own_write {
            return None;
        }

        let mut steps = StepBuilder::new(graph);
        if is_older(graph, source, own_write) {
            steps.session_order(source, own_write);
        } else {
            let prior_read = self.find_prior_read(graph, source)?;
            steps.visible_through(source, prior_read);
            steps.session_order(prior_read, own_write);
        }
        steps.session_order(own_write, read);
        Some(steps.stale_read(read, own_write))
    }

    /// Returns a read that observed `write` or a newer version before this session last wrote the
    /// key.
    fn find_prior_read(&self, graph: &DependencyGraph, write: u32) -> Option<u32> {
        let writer = graph.node(write);
        if let Some(prior) = self.prior.get(&(writer.key, writer.session))
            && !writer.is_indeterminate
            && prior.rank >= graph.rank(write)
        {
            return Some(prior.read);
        }
        self.prior_reads.get(&write).copied()
    }

    /// Returns a violation if the read observed an older version than an earlier read did.
    fn check_monotonic_reads(
        &self,
        graph: &DependencyGraph,
        read: u32,
    ) -> Option<Vec<WitnessStep>> {
        let node = graph.node(read);
        let last_read = *self.last_read.get(&node.key)?;
        if let Some(newer) = self.find_newer_observation(graph, node.source) {
            return Some(explain_missed_write(graph, read, newer));
        }

        let last_source = graph.node(last_read).source;
        if last_source == node.source {
            return None;
        }

        // The value has changed. It must be neither the initial one, nor one that was read before.
        let mut steps = StepBuilder::new(graph);
        if node.source != INITIAL {
            let earlier_read = *self.reads.get(&node.source)?;
            steps.reads_from(earlier_read);
            steps.session_order(earlier_read, last_read);
        }
        steps.reads_from(last_read);
        steps.session_order(last_read, read);
        Some(steps.stale_read(read, last_source))
    }

    /// Returns an observed write that follows `write` in its session and has the same key.
    fn find_newer_observation(&self, graph: &DependencyGraph, write: u32) -> Option<VisibleWrite> {
        if write == INITIAL || graph.node(write).is_indeterminate {
            return None;
        }

        let writer = graph.node(write);
        let latest = self.latest_observation(writer.key, writer.session);
        if latest.rank <= graph.rank(write) {
            return None;
        }
        Some(VisibleWrite::read_by(graph, latest.read))
    }

    /// Returns a violation if the read misses a write although a later write by the same session
    /// was observed.
    fn check_monotonic_writes(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        read: u32,
    ) -> Option<Vec<WitnessStep>> {
        let node = graph.node(read);
        let newer = if node.source == INITIAL {
            self.find_visible_first_write(graph, index, node.key)?
        } else {
            self.find_visible_overwrite(graph, index, node.source)?
        };
        Some(explain_missed_write(graph, read, newer))
    }

    /// Returns a session's first write to `key`, if a later write of that session was observed.
    fn find_visible_first_write(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        key: u32,
    ) -> Option<VisibleWrite> {
        // Sorted by session.
        let first_writes = &index.first_writes[key as usize];
        let session_of = |write: &u32| graph.node(*write).session;

        for (session, latest) in &self.latest_by_session {
            let Ok(position) = first_writes.binary_search_by_key(session, session_of) else {
                continue;
            };
            let write = first_writes[position];
            if graph.rank(write) < latest.rank {
                return Some(VisibleWrite {
                    write,
                    observer: latest.read,
                });
            }
        }
        None
    }

    /// Returns a visible write that follows `write` in its session and has the same key.
    fn find_visible_overwrite(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        write: u32,
    ) -> Option<VisibleWrite> {
        let writer = graph.node(write);
        if writer.is_indeterminate {
            return None;
        }

        let next = index.next_write[write as usize];
        if next != NONE
            && let Some(latest) = self.latest_by_session.get(&writer.session)
            && graph.rank(next) <= latest.rank
        {
            return Some(VisibleWrite {
                write: next,
                observer: latest.read,
            });
        }
        // The index lacks the indeterminate writes.
        self.find_newer_observation(graph, write)
    }

    /// Records a violation if the session observed a write, but this read misses a version that the
    /// writer had read before that write.
    fn check_writes_follow_reads(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        read: u32,
        violations: &mut Violations,
        budget: &Budget<'_>,
    ) {
        if violations.writes_follow_reads.is_some() || violations.exhausted.is_some() {
            return;
        }

        let key = graph.node(read).key;
        for (&session, latest) in &self.latest_by_session {
            let Some(accesses) = index.accesses.get(&(key, session)) else {
                continue;
            };
            let visible_accesses = accesses
                .iter()
                .copied()
                .take_while(|access| graph.rank(*access) <= latest.rank);
            let last_write = visible_accesses
                .clone()
                .filter(|access| graph.node(*access).is_write)
                .last();
            let latest_on_key = self.latest_observation(key, session);
            let observer = latest.read;

            for cause in visible_accesses.filter(|access| graph.node(*access).is_read()) {
                violations.exhausted = budget.spend(OP_COST, 0);
                if violations.exhausted.is_some() {
                    return;
                }

                let overwrite = if let Some(write) = last_write
                    && write >= cause
                {
                    Some(VisibleWrite { write, observer })
                } else if latest_on_key.rank >= graph.rank(cause) {
                    Some(VisibleWrite::read_by(graph, latest_on_key.read))
                } else {
                    None
                };
                if let Some(steps) = explain_missed_cause(graph, read, cause, observer, overwrite) {
                    violations.writes_follow_reads = Some(steps);
                    return;
                }
            }
        }
    }
}

/// Returns whether `older` is the initial value and `newer` is not, or one session wrote both in
/// this order.
fn is_older(graph: &DependencyGraph, older: u32, newer: u32) -> bool {
    if newer == INITIAL {
        return false;
    }
    if older == INITIAL {
        return true;
    }

    let writer = graph.node(older);
    !writer.is_indeterminate
        && writer.session == graph.node(newer).session
        && graph.rank(older) < graph.rank(newer)
}

/// Returns the steps that show that `read` missed a `newer` write that its session had to see.
fn explain_missed_write(
    graph: &DependencyGraph,
    read: u32,
    newer: VisibleWrite,
) -> Vec<WitnessStep> {
    let mut steps = StepBuilder::new(graph);
    steps.session_order(graph.node(read).source, newer.write);
    steps.visible_through(newer.write, newer.observer);
    steps.session_order(newer.observer, read);
    steps.stale_read(read, newer.write)
}

/// Returns the steps of a writes-follow-reads violation by `read`, if there is one.
///
/// `observer` is an earlier read in the session of `read`. It observed a write by a session that
/// had first performed the read `cause`. `overwrite`, if any, is a write to the key of `read` that
/// the writer's session made after `cause`.
fn explain_missed_cause(
    graph: &DependencyGraph,
    read: u32,
    cause: u32,
    observer: u32,
    overwrite: Option<VisibleWrite>,
) -> Option<Vec<WitnessStep>> {
    let source = graph.node(read).source;
    let cause_source = graph.node(cause).source;
    let mut steps = StepBuilder::new(graph);

    if is_older(graph, source, cause_source) {
        steps.visible_through(source, cause);
        steps.visible_through(cause, observer);
        steps.session_order(observer, read);
        return Some(steps.stale_read(read, cause_source));
    }

    if source != cause_source {
        return None;
    }
    let overwrite = overwrite?;
    steps.reads_from(cause);
    steps.session_order(cause, overwrite.write);
    steps.visible_through(overwrite.write, overwrite.observer);
    steps.session_order(overwrite.observer, read);
    Some(steps.stale_read(read, overwrite.write))
}

/// Builds the steps of a violation.
struct StepBuilder<'a> {
    graph: &'a DependencyGraph,
    steps: Vec<WitnessStep>,
}

impl<'a> StepBuilder<'a> {
    fn new(graph: &'a DependencyGraph) -> Self {
        let steps = Vec::new();
        Self { graph, steps }
    }

    /// States that `first` precedes `then`, unless they are equal or one is the initial value.
    fn session_order(&mut self, first: u32, then: u32) {
        if first != then && first < INITIAL && then < INITIAL {
            self.steps.push(WitnessStep::SessionOrder {
                first: self.graph.node(first).op,
                then: self.graph.node(then).op,
            });
        }
    }

    /// States which write `read` observed.
    fn reads_from(&mut self, read: u32) {
        push_reads_from(&mut self.steps, self.graph, read);
    }

    /// States that `observer` read from `node` or from a later write of its session.
    fn visible_through(&mut self, node: u32, observer: u32) {
        self.session_order(node, self.graph.node(observer).source);
        self.reads_from(observer);
    }

    /// Concludes that the read `id` missed the write `newer`, and returns all steps.
    fn stale_read(mut self, id: u32, newer: u32) -> Vec<WitnessStep> {
        self.reads_from(id);

        let read = self.graph.node(id).op;
        let conclusion = match newer {
            INITIAL => WitnessStep::InitialRead { read },
            _ => WitnessStep::StaleRead {
                read,
                newer: self.graph.node(newer).op,
            },
        };
        self.steps.push(conclusion);
        self.steps
    }
}
