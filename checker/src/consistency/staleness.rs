//! Measures the staleness of reads, in versions and in time.
//!
//! A version is older than another if its write returned before the other write was invoked. A read
//! misses every newer write that returned before the read was invoked. Its version lag is the
//! number of missed writes. Its time lag runs from the first return of a missed write to the
//! invocation of the read. The time lag is a per-read lower bound on the delta of Golab, Li and
//! Shah (*Analyzing consistency properties for fun and profit*, PODC 2011).
//!
//! Both lags are 0 in a regular store, such as one with overlapping read and write quorums.
//!
//! An inversion is a read that observes an older version than another read that returned before it
//! was invoked.

use std::hash::Hash;

use super::dependency_graph::{DependencyGraph, INITIAL};
use super::input::{DuplicateWriteError, SessionOp};
use crate::history::TimedOp;
use crate::report::{Quantiles, Staleness};

/// Measures the staleness of all completed reads. Returns `None` if a read observed a value that
/// was never written.
///
/// `times_ns` holds the invocation and return time of each operation in `ops`. The return time of
/// an indeterminate operation is ignored.
///
/// Takes `O(n log n)` time and `O(n)` memory for n operations.
///
/// # Errors
///
/// Fails if a value is written twice to the same key, or if `initial` is written.
pub fn measure_staleness<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
    times_ns: &[(u64, u64)],
) -> Result<Option<Staleness>, DuplicateWriteError<V>> {
    let Ok(graph) = DependencyGraph::new(initial, ops)? else {
        return Ok(None);
    };
    let mut order: Vec<u32> = (0..graph.nodes.len() as u32).collect();
    order.sort_unstable_by_key(|at| {
        let node = graph.node(*at);
        (node.key, ops[node.op as usize].timed.call)
    });
    let mut samples = LagSamples::default();
    for nodes in order.chunk_by(|a, b| graph.node(*a).key == graph.node(*b).key) {
        KeyOps::new(ops, &graph, times_ns, nodes).measure(&mut samples);
    }
    let mut staleness = Staleness {
        reads: samples.versions.len() as u64,
        stale_reads: samples.versions.iter().filter(|n| **n > 0).count() as u64,
        inversions: count_inversions(ops, &graph),
        ..Staleness::default()
    };
    staleness.version_lag = quantiles(samples.versions);
    staleness.time_lag_ns = quantiles(samples.lag_ns);
    Ok(Some(staleness))
}

#[derive(Default)]
struct LagSamples {
    versions: Vec<u64>,
    lag_ns: Vec<u64>,
}

/// The operations on one key.
struct KeyOps<'a, V> {
    ops: &'a [SessionOp<V>],
    graph: &'a DependencyGraph,
    times_ns: &'a [(u64, u64)],
    /// The write nodes, in invocation order.
    writes: Vec<u32>,
    reads: Vec<u32>,
}

impl<'a, V> KeyOps<'a, V> {
    fn new(
        ops: &'a [SessionOp<V>],
        graph: &'a DependencyGraph,
        times_ns: &'a [(u64, u64)],
        nodes: &[u32],
    ) -> Self {
        let select = |predicate: fn(&DependencyGraph, u32) -> bool| {
            nodes
                .iter()
                .copied()
                .filter(|at| predicate(graph, *at))
                .collect()
        };
        Self {
            ops,
            graph,
            times_ns,
            writes: select(|graph, at| graph.node(at).is_write),
            reads: select(|graph, at| graph.node(at).is_read()),
        }
    }

    fn timed(&self, at: u32) -> &'a TimedOp<super::Access<V>> {
        &self.ops[self.graph.node(at).op as usize].timed
    }

    /// Records the lag of each read. Sweeps over the reads in invocation order while tracking which
    /// writes have returned.
    fn measure(&self, samples: &mut LagSamples) {
        let calls: Vec<u32> = self.writes.iter().map(|at| self.timed(*at).call).collect();
        let mut returned: Vec<u32> = (0..self.writes.len() as u32).collect();
        returned.sort_unstable_by_key(|index| self.timed(self.writes[*index as usize]).ret);
        let first_returns = self.first_returns();
        let mut tree = FenwickTree::new(self.writes.len());
        let mut completed = 0;
        for read in &self.reads {
            let call = self.timed(*read).call;
            while completed < returned.len() {
                let index = returned[completed] as usize;
                if self.timed(self.writes[index]).ret >= call {
                    break;
                }
                tree.increment(index);
                completed += 1;
            }
            let after = match self.graph.node(*read).source {
                INITIAL => 0,
                from => {
                    let ret = self.timed(from).ret;
                    calls.partition_point(|call| *call <= ret)
                }
            };
            let versions = completed as u64 - tree.prefix_sum(after);
            let mut lag_ns = 0;
            if let Some(write) = first_returns.get(after).filter(|_| versions > 0) {
                let read_ns = self.times_ns[self.graph.node(*read).op as usize].0;
                let write_ns = self.times_ns[self.graph.node(*write).op as usize].1;
                lag_ns = read_ns.saturating_sub(write_ns);
            }
            samples.versions.push(versions);
            samples.lag_ns.push(lag_ns);
        }
    }

    /// Returns, for each index `i`, the write in `writes[i..]` that returned first.
    fn first_returns(&self) -> Vec<u32> {
        let mut first = self.writes.clone();
        for at in (1..first.len()).rev() {
            if self.timed(first[at]).ret < self.timed(first[at - 1]).ret {
                first[at - 1] = first[at];
            }
        }
        first
    }
}

/// Counts the reads that observed a definitely older version than an earlier read.
fn count_inversions<V: Copy + Eq>(ops: &[SessionOp<V>], graph: &DependencyGraph) -> u64 {
    let timed = |at: u32| &ops[graph.node(at).op as usize].timed;
    let mut reads: Vec<u32> = (0..graph.determinate_count() as u32)
        .filter(|at| graph.node(*at).is_read() && graph.node(*at).source != INITIAL)
        .collect();
    reads.sort_unstable_by_key(|at| (graph.node(*at).key, timed(*at).ret));
    // Each entry holds a key, the return position of a read, and the latest invocation among the
    // writes observed by then.
    let mut best: Vec<(u32, u32, u32)> = Vec::with_capacity(reads.len());
    for at in &reads {
        let (key, call) = (graph.node(*at).key, timed(graph.node(*at).source).call);
        let known = best.last().filter(|(known, ..)| *known == key);
        let latest = known.map_or(call, |(_, _, known)| call.max(*known));
        best.push((key, timed(*at).ret, latest));
    }
    let is_inverted = |at: &u32| {
        let node = graph.node(*at);
        let before =
            best.partition_point(|(key, ret, _)| (*key, *ret) < (node.key, timed(*at).call));
        let last = before.checked_sub(1).map(|last| best[last]);
        let last = last.filter(|(key, ..)| *key == node.key);
        let found_ret = if node.source == INITIAL {
            0
        } else {
            timed(node.source).ret
        };
        last.is_some_and(|(_, _, call)| node.source == INITIAL || found_ret < call)
    };
    let all = (0..graph.determinate_count() as u32).filter(|at| graph.node(*at).is_read());
    all.filter(is_inverted).count() as u64
}

fn quantiles(mut values: Vec<u64>) -> Quantiles {
    values.sort_unstable();
    // Nearest-rank percentile.
    let at = |percent: usize| {
        let rank = (values.len() * percent).div_ceil(100).max(1);
        values.get(rank - 1).copied().unwrap_or(0)
    };
    Quantiles {
        p50: at(50),
        p99: at(99),
        max: at(100),
    }
}

/// A Fenwick tree of counters (Fenwick, 1994), with `O(log n)` increments and prefix sums.
struct FenwickTree(Vec<u64>);

impl FenwickTree {
    fn new(count: usize) -> Self {
        Self(vec![0; count + 1])
    }

    fn increment(&mut self, index: usize) {
        let mut at = index + 1;
        while at < self.0.len() {
            self.0[at] += 1;
            at += at & at.wrapping_neg();
        }
    }

    fn prefix_sum(&self, end: usize) -> u64 {
        let (mut at, mut sum) = (end, 0);
        while at > 0 {
            sum += self.0[at];
            at -= at & at.wrapping_neg();
        }
        sum
    }
}
