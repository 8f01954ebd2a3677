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
    order.sort_unstable_by_key(|id| {
        let node = graph.node(*id);
        (node.key, ops[node.op as usize].timed.call)
    });
    let mut samples = LagSamples::default();
    for nodes in order.chunk_by(|id, next| graph.node(*id).key == graph.node(*next).key) {
        KeyOps::new(ops, &graph, times_ns, nodes).measure(&mut samples);
    }

    Ok(Some(Staleness {
        reads: samples.versions.len() as u64,
        stale_reads: samples.versions.iter().filter(|lag| **lag > 0).count() as u64,
        inversions: count_inversions(ops, &graph),
        version_lag: quantiles(samples.versions),
        time_lag_ns: quantiles(samples.lag_ns),
    }))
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
        let ids = || nodes.iter().copied();
        Self {
            ops,
            graph,
            times_ns,
            writes: ids().filter(|id| graph.node(*id).is_write).collect(),
            reads: ids().filter(|id| graph.node(*id).is_read()).collect(),
        }
    }

    fn timed(&self, id: u32) -> &'a TimedOp<super::Access<V>> {
        &self.ops[self.graph.node(id).op as usize].timed
    }

    /// Records the lag of each read. Sweeps over the reads in invocation order while tracking which
    /// writes have returned.
    fn measure(&self, samples: &mut LagSamples) {
        let write_calls: Vec<u32> = self.writes.iter().map(|id| self.timed(*id).call).collect();
        let write_ret = |index: u32| self.timed(self.writes[index as usize]).ret;
        let mut return_order: Vec<u32> = (0..self.writes.len() as u32).collect();
        return_order.sort_unstable_by_key(|index| write_ret(*index));
        let first_returns = self.first_returns();

        let mut completed_writes = FenwickTree::new(self.writes.len());
        let mut completed_count = 0;
        for &read in &self.reads {
            let read_call = self.timed(read).call;
            while let Some(&index) = return_order.get(completed_count)
                && write_ret(index) < read_call
            {
                completed_writes.increment(index as usize);
                completed_count += 1;
            }

            let first_newer = match self.graph.node(read).source {
                INITIAL => 0,
                source => {
                    let source_ret = self.timed(source).ret;
                    write_calls.partition_point(|call| *call <= source_ret)
                }
            };
            let missed_count = completed_count as u64 - completed_writes.prefix_sum(first_newer);
            let lag_ns = match first_returns.get(first_newer) {
                Some(&write) if missed_count > 0 => self.lag_ns(write, read),
                _ => 0,
            };

            samples.versions.push(missed_count);
            samples.lag_ns.push(lag_ns);
        }
    }

    /// Returns the time from the return of `write` to the invocation of `read`.
    fn lag_ns(&self, write: u32, read: u32) -> u64 {
        let (_, write_ret_ns) = self.times_ns[self.graph.node(write).op as usize];
        let (read_call_ns, _) = self.times_ns[self.graph.node(read).op as usize];
        read_call_ns.saturating_sub(write_ret_ns)
    }

    /// Returns, for each index `i`, the write in `writes[i..]` that returned first.
    fn first_returns(&self) -> Vec<u32> {
        let mut first = self.writes.clone();
        for index in (1..first.len()).rev() {
            if self.timed(first[index]).ret < self.timed(first[index - 1]).ret {
                first[index - 1] = first[index];
            }
        }
        first
    }
}

/// The newest version of a key that had been observed when a read returned.
struct Watermark {
    key: u32,
    /// The return position of the read.
    ret: u32,
    /// The latest invocation among the writes observed by then.
    write_call: u32,
}

/// Counts the reads that observed a definitely older version than an earlier read.
fn count_inversions<V: Copy + Eq>(ops: &[SessionOp<V>], graph: &DependencyGraph) -> u64 {
    let timed = |id: u32| &ops[graph.node(id).op as usize].timed;
    let reads = || (0..graph.determinate_count() as u32).filter(|id| graph.node(*id).is_read());

    let mut reads_of_writes: Vec<u32> = reads()
        .filter(|read| graph.node(*read).source != INITIAL)
        .collect();
    reads_of_writes.sort_unstable_by_key(|read| (graph.node(*read).key, timed(*read).ret));

    let mut watermarks: Vec<Watermark> = Vec::with_capacity(reads_of_writes.len());
    for read in reads_of_writes {
        let node = graph.node(read);
        let mut write_call = timed(node.source).call;
        if let Some(previous) = watermarks.last()
            && previous.key == node.key
        {
            write_call = write_call.max(previous.write_call);
        }
        watermarks.push(Watermark {
            key: node.key,
            ret: timed(read).ret,
            write_call,
        });
    }

    let mut inversions = 0;
    for read in reads() {
        let node = graph.node(read);
        let call = timed(read).call;
        let earlier_count = watermarks.partition_point(|mark| {
            mark.key < node.key || (mark.key == node.key && mark.ret < call)
        });
        if let Some(mark) = watermarks[..earlier_count].last()
            && mark.key == node.key
            && (node.source == INITIAL || timed(node.source).ret < mark.write_call)
        {
            inversions += 1;
        }
    }
    inversions
}

fn quantiles(mut values: Vec<u64>) -> Quantiles {
    values.sort_unstable();
    // Nearest-rank percentile.
    let percentile = |percent: usize| {
        let rank = (values.len() * percent).div_ceil(100).max(1);
        values.get(rank - 1).copied().unwrap_or(0)
    };
    Quantiles {
        p50: percentile(50),
        p99: percentile(99),
        max: percentile(100),
    }
}

/// A Fenwick tree of counters (Fenwick, 1994), with `O(log n)` increments and prefix sums.
struct FenwickTree {
    sums: Vec<u64>,
}

impl FenwickTree {
    fn new(count: usize) -> Self {
        Self {
            sums: vec![0; count + 1],
        }
    }

    fn increment(&mut self, index: usize) {
        let mut node = index + 1;
        while node < self.sums.len() {
            self.sums[node] += 1;
            node += node.isolate_lowest_one();
        }
    }

    fn prefix_sum(&self, end: usize) -> u64 {
        let mut node = end;
        let mut sum = 0;
        while node > 0 {
            sum += self.sums[node];
            node -= node.isolate_lowest_one();
        }
        sum
    }
}
