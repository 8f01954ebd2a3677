//! Builds the linearization of a valid register history from its blocks.

use std::hash::Hash;

use super::blocks::Blocks;
use super::reads_and_writes::read_value;
use super::values::ValueClusters;
use super::{INITIAL_CLUSTER, NONE};
use crate::history::TimedOp;
use crate::models::register::spec::RegisterOp;

/// Returns a linearization that lists the operations block by block.
///
/// A forward block is linearized at the start of its zone. A backward block is linearized at its
/// latest invocation or, if a forward zone covers that point, at the end of that zone.
pub(super) fn linearize<V: Copy + Eq + Hash>(
    values: &ValueClusters<'_, V>,
    blocks: &Blocks,
) -> Vec<u32> {
    let Blocks { forward, backward } = blocks;
    let mut points: Vec<(u32, u32)> = Vec::with_capacity(forward.len() + backward.len());
    for block in backward {
        let time = match blocks.last_started_before(block.last_call) {
            Some(zone) => block.last_call.max(zone.last_call),
            None => block.last_call,
        };
        points.push((time, block.head));
    }
    points.extend(forward.iter().map(|zone| (zone.first_ret, zone.head)));
    points.sort_unstable();
    // The initial value precedes all others.
    points.sort_by_key(|(_, head)| *head != INITIAL_CLUSTER);

    let reads = group_reads(values);
    let mut order = Vec::with_capacity(values.ops.len());
    for (_, head) in points {
        let mut id = head;
        while id != NONE {
            let cluster = values.cluster(id);
            if cluster.writer != NONE {
                order.push(cluster.writer);
            }
            order.extend(reads.get(id));
            id = values.chains.successor(id);
        }
    }
    order
}

/// The reads of each cluster in invocation order, stored in compressed sparse row format.
struct ReadsByCluster {
    starts: Vec<u32>,
    ops: Vec<u32>,
}

impl ReadsByCluster {
    fn get(&self, cluster: u32) -> &[u32] {
        let start = self.starts[cluster as usize] as usize;
        let end = self.starts[cluster as usize + 1] as usize;
        &self.ops[start..end]
    }
}

/// Groups the completed reads by cluster with a counting sort.
fn group_reads<V: Copy + Eq + Hash>(values: &ValueClusters<'_, V>) -> ReadsByCluster {
    let read_cluster = |timed: &TimedOp<RegisterOp<V>>| match read_value(&timed.op) {
        Some(value) if !timed.is_indeterminate() => values.cluster_id(value),
        _ => None,
    };

    // The counts are shifted by two, so that the prefix sums put the start of each cluster at
    // `cluster + 1`. Placing its reads then advances that entry to the start of the next cluster.
    let mut starts = vec![0u32; values.clusters.len() + 2];
    for cluster in values.ops.iter().filter_map(read_cluster) {
        starts[cluster as usize + 2] += 1;
    }
    for index in 1..starts.len() {
        starts[index] += starts[index - 1];
    }

    let read_count = starts[starts.len() - 1];
    let mut ops = vec![0; read_count as usize];
    for (op, timed) in (0..).zip(values.ops) {
        if let Some(cluster) = read_cluster(timed) {
            let end = &mut starts[cluster as usize + 1];
            ops[*end as usize] = op;
            *end += 1;
        }
    }
    ReadsByCluster { starts, ops }
}
