//! An index for finding the newest writes to a key in an operation's causal past.

use rustc_hash::FxHashMap;

use super::clock::VectorClock;
use super::walk::Visit;
use crate::consistency::dependency_graph::{DependencyGraph, INITIAL, NONE};

/// If more chains than this wrote a key, `collect_newest` examines only the writes that are newer
/// than the session's last access to the key.
const MAX_CHAINS_FOR_FULL_SCAN: usize = 64;

/// An index of all writes, grouped by key and then by chain (a session, or a single indeterminate
/// write).
pub(in crate::consistency) struct VersionIndex {
    /// The index of each key's first group. A group holds one chain's writes to one key.
    key_starts: Vec<u32>,
    /// The chain of each group.
    chains: Vec<u32>,
    /// The index in `writes` of each group's first write.
    group_starts: Vec<u32>,
    writes: Vec<u32>,
    /// Maps `(session, key)` to the node of the write that the session last read or made, and the
    /// vector clock of that write.
    last_access: FxHashMap<(u32, u32), (u32, VectorClock)>,
    scratch: Vec<(u32, u32, u32)>,
}

impl VersionIndex {
    pub(in crate::consistency) fn new(graph: &DependencyGraph) -> Self {
        let is_write = |at: &u32| graph.node(*at).is_write;
        let mut writes: Vec<u32> = (0..graph.nodes.len() as u32).filter(is_write).collect();
        // The sort is stable: within a key, writes stay ordered by chain.
        writes.sort_by_key(|at| graph.node(*at).key);
        let mut key_starts = vec![0; graph.key_count as usize + 1];
        let (mut chains, mut group_starts) = (Vec::new(), Vec::new());
        let mut last = (NONE, NONE);
        for (index, at) in (0..).zip(&writes) {
            let group = (graph.node(*at).key, graph.chain_position(*at).0);
            if std::mem::replace(&mut last, group) != group {
                key_starts[group.0 as usize + 1] += 1;
                chains.push(group.1);
                group_starts.push(index);
            }
        }
        group_starts.push(writes.len() as u32);
        for key in 1..key_starts.len() {
            key_starts[key] += key_starts[key - 1];
        }
        Self {
            key_starts,
            chains,
            group_starts,
            writes,
            last_access: FxHashMap::default(),
            scratch: Vec::new(),
        }
    }

    /// Appends to `out`, for each chain, the last write in the visited operation's causal past that
    /// has the operation's key. Omits the write that the operation read and that write's causal
    /// past. May also omit writes that happen before another appended write.
    pub(in crate::consistency) fn collect_newest(
        &mut self,
        graph: &DependencyGraph,
        visit: &Visit<'_>,
        out: &mut Vec<u32>,
    ) {
        let node = graph.node(visit.node);
        let groups = self.key_starts[node.key as usize] as usize
            ..self.key_starts[node.key as usize + 1] as usize;
        let session_key = (node.session, node.key);
        let use_last_access = groups.len() > MAX_CHAINS_FOR_FULL_SCAN && !node.is_indeterminate;
        let last = self
            .last_access
            .get(&session_key)
            .filter(|_| use_last_access);
        let start = out.len();
        let baseline = last.map_or(visit.source_clock, |(_, known)| known);
        self.scratch.clear();
        visit
            .past
            .diff(baseline, &self.chains[groups.clone()], &mut self.scratch);
        for (group, from, until) in &self.scratch {
            let group = groups.start + *group as usize;
            let writes = self.group_starts[group] as usize..self.group_starts[group + 1] as usize;
            let writes = &self.writes[writes];
            let count = writes.partition_point(|write| graph.chain_position(*write).1 <= *until);
            let write = count.checked_sub(1).map(|last| writes[last]);
            out.extend(write.filter(|write| graph.chain_position(*write).1 > *from));
        }
        if let Some((last, _)) = last {
            out.push(*last);
            let mut at = start;
            while at < out.len() {
                let (chain, position) = graph.chain_position(out[at]);
                if visit.source_clock.get(chain) >= position {
                    out.swap_remove(at);
                } else {
                    at += 1;
                }
            }
        }
        if use_last_access {
            self.record_access(graph, visit);
        }
    }

    /// Records the version that this operation wrote or read as its session's last access to the
    /// key.
    fn record_access(&mut self, graph: &DependencyGraph, visit: &Visit<'_>) {
        let node = graph.node(visit.node);
        let session_key = (node.session, node.key);
        if node.is_write {
            self.last_access
                .insert(session_key, (visit.node, visit.past.clone()));
        } else if node.source < INITIAL {
            self.last_access
                .insert(session_key, (node.source, visit.source_clock.clone()));
        }
    }
}
