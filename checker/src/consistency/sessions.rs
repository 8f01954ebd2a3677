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
use super::witness::{LevelCheckResult, WitnessStep, reads_from_step};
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
    let found = find_violations(graph, suspects, budget);
    let to_result = |steps: Option<Vec<WitnessStep>>| match (steps, found.exhausted) {
        (None, Some(exhausted)) => Err(exhausted),
        (steps, _) => Ok(steps.map(|steps| (AnomalyKind::StaleRead, steps))),
    };
    SessionResults {
        read_your_writes: to_result(found.read_your_writes),
        monotonic_reads: to_result(found.monotonic_reads),
        monotonic_writes: to_result(found.monotonic_writes),
        writes_follow_reads: to_result(found.writes_follow_reads),
    }
}

fn find_violations(graph: &DependencyGraph, suspects: &[bool], budget: &Budget<'_>) -> Violations {
    let index = AccessIndex::new(graph, suspects.contains(&true));
    let mut violations = Violations::default();
    for session in 0..graph.session_count() {
        let mut view = SessionView::default();
        let (start, end) = graph.session_range(session);
        let exhausted = budget.spend(OP_COST * u64::from(end - start), 0);
        violations.exhausted = violations.exhausted.or(exhausted);
        if violations.exhausted.is_some() {
            break;
        }
        for at in start..end {
            if graph.node(at).is_read() {
                view.check_read(graph, &index, at, &mut violations);
                if suspects.get(at as usize).copied().unwrap_or(false) {
                    view.check_writes_follow_reads(graph, &index, at, &mut violations, budget);
                }
                view.record_read(graph, at);
            }
            if graph.node(at).is_write {
                view.record_write(graph, at);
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
        let mut last = vec![NONE; graph.key_count as usize];
        for at in 0..graph.determinate_count() as u32 {
            let node = graph.node(at);
            if with_accesses {
                accesses
                    .entry((node.key, node.session))
                    .or_default()
                    .push(at);
            }
            if node.is_write {
                let last = std::mem::replace(&mut last[node.key as usize], at);
                if last != NONE && graph.node(last).session == node.session {
                    next_write[last as usize] = at;
                } else {
                    first_writes[node.key as usize].push(at);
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

/// A pair of the rank of a write in its session (see `DependencyGraph::rank`) and the node of the
/// read that observed it.
type Observation = (u32, u32);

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
    fn record_read(&mut self, graph: &DependencyGraph, at: u32) {
        let node = graph.node(at);
        self.last_read.insert(node.key, at);
        self.recent_reads.entry(node.key).or_default().push(at);
        if node.source == INITIAL {
            return;
        }
        self.reads.insert(node.source, at);
        let (rank, session) = (graph.rank(node.source), graph.node(node.source).session);
        keep_latest(
            self.latest_by_session.entry(session).or_default(),
            (rank, at),
        );
        let version = self
            .latest_by_key_and_session
            .entry((node.key, session))
            .or_default();
        keep_latest(version, (rank, at));
    }

    fn record_write(&mut self, graph: &DependencyGraph, at: u32) {
        let key = graph.node(at).key;
        self.last_write.insert(key, at);
        for read in self.recent_reads.remove(&key).unwrap_or_default() {
            let from = graph.node(read).source;
            if from != INITIAL {
                let prior = self.prior.entry((key, graph.node(from).session));
                keep_latest(prior.or_default(), (graph.rank(from), read));
                self.prior_reads.insert(from, read);
            }
        }
    }

    fn check_read(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        at: u32,
        violations: &mut Violations,
    ) {
        let results = [
            violations
                .read_your_writes
                .is_none()
                .then(|| self.check_read_your_writes(graph, at)),
            violations
                .monotonic_reads
                .is_none()
                .then(|| self.check_monotonic_reads(graph, at)),
            violations
                .monotonic_writes
                .is_none()
                .then(|| self.check_monotonic_writes(graph, index, at)),
        ];
        let [read_your_writes, monotonic_reads, monotonic_writes] = results.map(Option::flatten);
        violations.read_your_writes = violations.read_your_writes.take().or(read_your_writes);
        violations.monotonic_reads = violations.monotonic_reads.take().or(monotonic_reads);
        violations.monotonic_writes = violations.monotonic_writes.take().or(monotonic_writes);
    }

    /// Returns a violation if the read observed a version older than the session's last write.
    fn check_read_your_writes(&self, graph: &DependencyGraph, at: u32) -> Option<Vec<WitnessStep>> {
        let source = graph.node(at).source;
        let own = *self.last_write.get(&graph.node(at).key)?;
        let mut steps = StepBuilder::new(graph);
        if source == INITIAL {
            return Some(steps.session_order(own, at).stale_read(at, own));
        }
        let writer = graph.node(source);
        let is_own = writer.session == graph.node(at).session && !writer.is_indeterminate;
        if is_own && graph.rank(source) < graph.rank(own) {
            return Some(
                steps
                    .session_order(source, own)
                    .session_order(own, at)
                    .stale_read(at, own),
            );
        }
        let prior = match self.prior.get(&(writer.key, writer.session)) {
            Some((rank, read)) if !writer.is_indeterminate && *rank >= graph.rank(source) => *read,
            _ => *self.prior_reads.get(&source)?,
        };
        if source == own {
            return None;
        }
        let seen = graph.node(prior).source;
        Some(
            steps
                .session_order(source, seen)
                .reads_from(prior)
                .session_order(prior, own)
                .session_order(own, at)
                .stale_read(at, own),
        )
    }

    /// Returns a violation if the read observed an older version than an earlier read did.
    fn check_monotonic_reads(&self, graph: &DependencyGraph, at: u32) -> Option<Vec<WitnessStep>> {
        let node = graph.node(at);
        let last = *self.last_read.get(&node.key)?;
        let mut steps = StepBuilder::new(graph);
        if node.source == INITIAL {
            let is_regression = graph.node(last).source != INITIAL;
            return is_regression.then(|| {
                steps
                    .reads_from(last)
                    .session_order(last, at)
                    .stale_read(at, graph.node(last).source)
            });
        }
        let writer = graph.node(node.source);
        if let Some((rank, read)) = self
            .latest_by_key_and_session
            .get(&(node.key, writer.session))
            && !writer.is_indeterminate
            && *rank > graph.rank(node.source)
        {
            let seen = graph.node(*read).source;
            let steps = steps
                .session_order(node.source, seen)
                .reads_from(*read)
                .session_order(*read, at);
            return Some(steps.stale_read(at, seen));
        }
        let first = *self.reads.get(&node.source)?;
        (graph.node(last).source != node.source).then(|| {
            let steps = steps
                .reads_from(first)
                .session_order(first, last)
                .reads_from(last)
                .session_order(last, at);
            steps.stale_read(at, graph.node(last).source)
        })
    }

    /// Returns a violation if the read misses a write although a later write by the same session
    /// was observed.
    fn check_monotonic_writes(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        at: u32,
    ) -> Option<Vec<WitnessStep>> {
        let node = graph.node(at);
        let mut steps = StepBuilder::new(graph);
        if node.source == INITIAL {
            // Sorted by session.
            let firsts = &index.first_writes[node.key as usize];
            let session = |write: &u32| graph.node(*write).session;
            let find_session = |wanted: &u32| firsts.binary_search_by_key(wanted, session).ok();
            let mut missed = self
                .latest_by_session
                .iter()
                .filter_map(|(session, (rank, read))| {
                    let first = firsts[find_session(session)?];
                    (graph.rank(first) < *rank).then_some((first, *read))
                });
            let (first, read) = missed.next()?;
            let steps = steps
                .session_order(first, graph.node(read).source)
                .reads_from(read);
            return Some(steps.session_order(read, at).stale_read(at, first));
        }
        let writer = graph.node(node.source);
        if writer.is_indeterminate {
            return None;
        }
        let next = index.next_write[node.source as usize];
        let seen = self
            .latest_by_session
            .get(&writer.session)
            .copied()
            .unwrap_or_default();
        let (newer, read) = if next != NONE && graph.rank(next) <= seen.0 {
            (next, seen.1)
        } else {
            let (rank, read) = *self
                .latest_by_key_and_session
                .get(&(node.key, writer.session))?;
            if rank <= graph.rank(node.source) {
                return None;
            }
            (graph.node(read).source, read)
        };
        let steps = steps
            .session_order(node.source, newer)
            .session_order(newer, graph.node(read).source);
        Some(
            steps
                .reads_from(read)
                .session_order(read, at)
                .stale_read(at, newer),
        )
    }

    /// Records a violation if the session observed a write, but this read misses a version that the
    /// writer had read before that write.
    fn check_writes_follow_reads(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        at: u32,
        violations: &mut Violations,
        budget: &Budget<'_>,
    ) {
        if violations.writes_follow_reads.is_some() || violations.exhausted.is_some() {
            return;
        }
        let key = graph.node(at).key;
        for (session, (until, observer)) in &self.latest_by_session {
            let Some(accesses) = index.accesses.get(&(key, *session)) else {
                continue;
            };
            let accesses = accesses.iter().take_while(|a| graph.rank(**a) <= *until);
            let last_write = accesses.clone().filter(|a| graph.node(**a).is_write).last();
            let seen = self
                .latest_by_key_and_session
                .get(&(key, *session))
                .copied()
                .unwrap_or_default();
            for cause in accesses.filter(|access| graph.node(**access).is_read()) {
                violations.exhausted = budget.spend(OP_COST, 0);
                if violations.exhausted.is_some() {
                    return;
                }
                let write = last_write
                    .filter(|write| *write >= cause)
                    .map(|w| (*w, *observer));
                let write = write.or_else(|| {
                    (seen.0 >= graph.rank(*cause)).then(|| (graph.node(seen.1).source, seen.1))
                });
                let steps = explain_missed_cause(graph, at, *cause, *observer, write);
                if steps.is_some() {
                    violations.writes_follow_reads = steps;
                    return;
                }
            }
        }
    }
}

/// Returns the steps of a writes-follow-reads violation by the read `at`, if there is one.
///
/// `observer` is an earlier read in the session of `at`. It observed a write by a session that had
/// first performed the read `cause`. `write`, if any, is a pair of nodes: a write to the key of
/// `at` that the writer's session made after `cause`, and the read that made it visible.
fn explain_missed_cause(
    graph: &DependencyGraph,
    at: u32,
    cause: u32,
    observer: u32,
    write: Option<(u32, u32)>,
) -> Option<Vec<WitnessStep>> {
    let (source, seen) = (graph.node(at).source, graph.node(cause).source);
    let is_older = source != seen
        && seen != INITIAL
        && (source == INITIAL || {
            let (old, new) = (graph.node(source), graph.node(seen));
            !old.is_indeterminate
                && old.session == new.session
                && graph.rank(source) < graph.rank(seen)
        });
    let mut steps = StepBuilder::new(graph);
    if is_older {
        let steps = steps.session_order(source, seen).reads_from(cause);
        let steps = steps
            .session_order(cause, graph.node(observer).source)
            .reads_from(observer);
        return Some(steps.session_order(observer, at).stale_read(at, seen));
    }
    let (newer, observer) = write.filter(|_| source == seen || source == INITIAL)?;
    let steps = steps.reads_from(cause).session_order(cause, newer);
    let steps = steps
        .session_order(newer, graph.node(observer).source)
        .reads_from(observer);
    Some(steps.session_order(observer, at).stale_read(at, newer))
}

fn keep_latest(latest: &mut Observation, candidate: Observation) {
    if candidate.0 > latest.0 {
        *latest = candidate;
    }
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

    fn session_order(&mut self, first: u32, then: u32) -> &mut Self {
        if first != then && first < INITIAL && then < INITIAL {
            let [first, then] = [first, then].map(|node| self.graph.node(node).op);
            self.steps.push(WitnessStep::SessionOrder { first, then });
        }
        self
    }

    fn reads_from(&mut self, at: u32) -> &mut Self {
        self.steps.extend(reads_from_step(self.graph, at));
        self
    }

    fn stale_read(&mut self, at: u32, newer: u32) -> Vec<WitnessStep> {
        self.reads_from(at);
        let read = self.graph.node(at).op;
        self.steps.push(match newer {
            INITIAL => WitnessStep::InitialRead { read },
            newer => WitnessStep::StaleRead {
                read,
                newer: self.graph.node(newer).op,
            },
        });
        std::mem::take(&mut self.steps)
    }
}
