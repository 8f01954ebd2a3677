//! Groups the operations of a register history into one cluster per value.

use std::hash::Hash;

use super::chains::Chains;
use super::reads_and_writes::{ReadsAndWrites, expected_value, read_value, written_value};
use super::value_index::ValueIndex;
use super::{Contradiction, INITIAL_CLUSTER, NONE};
use crate::history::{NEVER, TimedOp};
use crate::models::register::spec::RegisterOp;

/// A summary of the operations on one value. There is one cluster per write, so it stores only
/// times to stay small. The corresponding operations are looked up when a contradiction is
/// reported.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cluster {
    /// The operation that wrote the value, or `NONE` for the initial value.
    pub(super) writer: u32,
    /// The earliest completion time in the cluster, or [`NEVER`].
    pub(super) first_ret: u32,
    /// The latest invocation time in the cluster.
    pub(super) last_call: u32,
}

/// The values of a register history, each with its cluster. Times are positions plus one, so that
/// the initial value (cluster 0) is written at time 0.
pub(super) struct ValueClusters<'a, V> {
    pub(super) initial: V,
    pub(super) ops: &'a [TimedOp<RegisterOp<V>>],
    reads_and_writes: ReadsAndWrites,
    index: ValueIndex<V>,
    pub(super) clusters: Vec<Cluster>,
    pub(super) chains: Chains,
}

impl<'a, V: Copy + Eq + Hash> ValueClusters<'a, V> {
    /// Creates a cluster for the initial value and for each write. Returns `None` if a value was
    /// written twice or a compare-and-set failed.
    pub(super) fn from_ops(initial: V, ops: &'a [TimedOp<RegisterOp<V>>]) -> Option<Self> {
        let reads_and_writes = ReadsAndWrites::from_ops(ops)?;
        let writes = reads_and_writes.writes();
        let mut index = ValueIndex::for_values(written_values(ops, writes), 2 * writes.len());
        index.reserve(writes.len() + 1);

        let mut clusters = Vec::with_capacity(writes.len() + 1);
        clusters.push(Cluster {
            writer: NONE,
            first_ret: 0,
            last_call: 0,
        });
        index.insert(initial, INITIAL_CLUSTER, |_| false);

        for (writer, value) in writes.iter().zip(written_values(ops, writes)) {
            let timed = &ops[*writer as usize];
            let id = clusters.len() as u32;
            clusters.push(Cluster {
                writer: *writer,
                first_ret: timed.ret.saturating_add(1),
                last_call: timed.call + 1,
            });
            let is_match = |other_id: u32| {
                written_value_or_initial(initial, ops, clusters[other_id as usize].writer) == value
            };
            let is_new = index.insert(value, id, is_match);
            if !is_new {
                return None;
            }
        }

        let chains = if reads_and_writes.has_cas {
            Chains::new(clusters.len())
        } else {
            Chains::default()
        };
        Some(Self {
            initial,
            ops,
            reads_and_writes,
            index,
            clusters,
            chains,
        })
    }

    /// Returns the id of the cluster of `value`, or `None` if the value is neither written nor
    /// initial.
    pub(super) fn cluster_id(&self, value: V) -> Option<u32> {
        self.index.get(value, |id| self.value(id) == value)
    }

    /// Returns the cluster with the given id.
    pub(super) fn cluster(&self, id: u32) -> &Cluster {
        &self.clusters[id as usize]
    }

    /// Returns the operation that wrote the value of cluster `id`, or `None` for the initial value.
    pub(super) fn writer(&self, id: u32) -> Option<&'a TimedOp<RegisterOp<V>>> {
        self.ops.get(self.cluster(id).writer as usize)
    }

    /// Returns whether the register definitely held the value of cluster `id` at some point. This
    /// is the case if its write completed, a read returned it, or a successful compare-and-set
    /// expected it.
    pub(super) fn is_definitely_written(&self, id: u32) -> bool {
        self.cluster(id).first_ret != NEVER || self.chains.is_overwritten_by_cas(id)
    }

    /// Adds every read to the cluster of its value.
    ///
    /// Fails if a read returned a value that was never written, or completed before the write was
    /// invoked.
    pub(super) fn attach_reads(&mut self) -> Result<(), Contradiction> {
        for op in self.reads_and_writes.reads() {
            let timed = &self.ops[op as usize];
            let id = read_value(&timed.op).and_then(|value| self.cluster_id(value));
            let Some(id) = id else {
                return Err(Contradiction::ThinAirRead { op });
            };

            let cluster = &mut self.clusters[id as usize];
            if let Some(writer) = self.ops.get(cluster.writer as usize)
                && timed.precedes(writer)
            {
                return Err(Contradiction::FutureRead {
                    read: op,
                    write: cluster.writer,
                });
            }
            cluster.first_ret = cluster.first_ret.min(timed.ret + 1);
            cluster.last_call = cluster.last_call.max(timed.call + 1);
        }
        Ok(())
    }

    /// Links every compare-and-set that definitely succeeded to the value that it overwrote.
    ///
    /// Fails if that value was never written, or if two compare-and-sets overwrote it.
    pub(super) fn link_chains(&mut self) -> Result<(), Contradiction> {
        let mut worklist: Vec<u32> = (0..self.chains.len() as u32)
            .filter(|id| self.is_definitely_written(*id))
            .collect();
        while let Some(id) = worklist.pop() {
            let Some(writer) = self.writer(id) else {
                continue;
            };
            let Some(value) = expected_value(&writer.op) else {
                continue;
            };
            let Some(from) = self.cluster_id(value) else {
                let op = self.cluster(id).writer;
                return Err(Contradiction::ThinAirRead { op });
            };

            let was_present = self.is_definitely_written(from);
            self.chains.connect(from, id)?;
            if !was_present {
                worklist.push(from);
            }
        }
        Ok(())
    }

    /// Returns the value of cluster `id`.
    pub(super) fn value(&self, id: u32) -> V {
        written_value_or_initial(self.initial, self.ops, self.cluster(id).writer)
    }
}

/// Returns the values written by the operations at the indices `writes`.
fn written_values<V: Copy + Eq>(
    ops: &[TimedOp<RegisterOp<V>>],
    writes: &[u32],
) -> impl Iterator<Item = V> {
    let written_by = |writer: &u32| written_value(&ops[*writer as usize].op);
    writes.iter().filter_map(written_by)
}

/// Returns the value written by operation `writer`, or `initial` if `writer` is `NONE`.
fn written_value_or_initial<V: Copy + Eq>(
    initial: V,
    ops: &[TimedOp<RegisterOp<V>>],
    writer: u32,
) -> V {
    ops.get(writer as usize)
        .and_then(|timed| written_value(&timed.op))
        .unwrap_or(initial)
}
