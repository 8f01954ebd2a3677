//! An index for finding the newest writes to a key in an operation's causal past.

use rustc_hash::FxHashMap;

use super::clock::{Lead, VectorClock};
use super::walk::Visit;
use crate::consistency::dependency_graph::{DependencyGraph, INITIAL, counts_to_starts};

/// If more chains than this wrote a key, `collect_newest` examines only the writes that are newer
/// than the session's last access to the key. Small test histories must reach both ways.
const MAX_CHAINS_FOR_FULL_SCAN: usize = if cfg!(test) { 2 } else { 64 };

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
    /// Maps `(session, key)` to the write that the session last read or made.
    last_access: FxHashMap<(u32, u32), Version>,
    scratch: Vec<Lead>,
}

/// The node of a write, and its vector clock.
struct Version {
    write: u32,
    clock: VectorClock,
}

impl VersionIndex {
    pub(in crate::consistency) fn new(graph: &DependencyGraph) -> Self {
        let writes = graph.writes_by_key();
        let mut key_starts = vec![0; graph.key_count as usize + 1];
        let mut chains = Vec::new();
        let mut group_starts = Vec::new();

        let mut current_key = None;
        for (index, &write) in (0..).zip(&writes) {
            let key = graph.node(write).key;
            let chain = graph.chain_position(write).chain;
            if current_key != Some(key) || chains.last() != Some(&chain) {
                current_key = Some(key);
                key_starts[key as usize + 1] += 1;
                chains.push(chain);
                group_starts.push(index);
            }
        }
        group_starts.push(writes.len() as u32);
        counts_to_starts(&mut key_starts);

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
        let first_group = self.key_starts[node.key as usize] as usize;
        let end_group = self.key_starts[node.key as usize + 1] as usize;
        let chains = &self.chains[first_group..end_group];

        let use_last_access = chains.len() > MAX_CHAINS_FOR_FULL_SCAN && !node.is_indeterminate;
        let last_access = if use_last_access {
            self.last_access.get(&(node.session, node.key))
        } else {
            None
        };
        let baseline = last_access.map_or(visit.source_clock, |version| &version.clock);

        let start = out.len();
        self.scratch.clear();
        visit.past.diff(baseline, chains, &mut self.scratch);
        for lead in &self.scratch {
            let writes = self.group_writes(first_group + lead.index as usize);
            let position = |write: &u32| graph.chain_position(*write).position;
            let past_count = writes.partition_point(|write| position(write) <= lead.ahead);
            if let Some(newest) = writes[..past_count].last()
                && position(newest) > lead.behind
            {
                out.push(*newest);
            }
        }

        if let Some(version) = last_access {
            out.push(version.write);

            // The baseline was not the write that was read, so its past remains to be removed.
            let mut index = start;
            while index < out.len() {
                let position = graph.chain_position(out[index]);
                if visit.source_clock.includes(position) {
                    out.swap_remove(index);
                } else {
                    index += 1;
                }
            }
        }

        if use_last_access {
            self.record_access(graph, visit);
        }
    }

    /// Returns the writes of a group, in the order of their chain.
    fn group_writes(&self, group: usize) -> &[u32] {
        let start = self.group_starts[group] as usize;
        let end = self.group_starts[group + 1] as usize;
        &self.writes[start..end]
    }

    /// Records the version that this operation wrote or read as its session's last access to the
    /// key.
    fn record_access(&mut self, graph: &DependencyGraph, visit: &Visit<'_>) {
        let node = graph.node(visit.node);
        let version = if node.is_write {
            Version {
                write: visit.node,
                clock: visit.past.clone(),
            }
        } else if node.source < INITIAL {
            Version {
                write: node.source,
                clock: visit.source_clock.clone(),
            }
        } else {
            return;
        };
        self.last_access.insert((node.session, node.key), version);
    }
}
