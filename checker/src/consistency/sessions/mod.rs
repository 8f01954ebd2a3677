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

mod explain;
mod view;

use rustc_hash::FxHashMap;

use super::dependency_graph::{DependencyGraph, NONE};
use super::witness::{LevelCheckResult, WitnessStep};
use crate::budget::{Budget, Exhausted};
use crate::report::AnomalyKind;
use view::SessionView;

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
