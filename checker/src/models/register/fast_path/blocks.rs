//! Groups values into blocks and checks that their zones do not conflict.

use std::hash::Hash;

use super::values::ValueClusters;
use super::{Contradiction, NONE};

/// A maximal chain of values linked by compare-and-sets. The interval between `first_ret` and
/// `last_call` is its zone.
#[derive(Debug, Clone, Copy)]
pub(super) struct Block {
    /// The cluster of the first value in the chain.
    pub(super) head: u32,
    /// The earliest completion time (event position plus one) among the operations of the block.
    pub(super) first_ret: u32,
    /// The latest invocation time (event position plus one) among the operations of the block.
    pub(super) last_call: u32,
}

/// All blocks of a history.
#[derive(Debug, Default)]
pub(super) struct Blocks {
    /// The blocks with forward zones, which are definitely present for an interval. Sorted by
    /// earliest completion.
    pub(super) forward: Vec<Block>,
    /// The blocks with backward zones, which may be present for just an instant.
    pub(super) backward: Vec<Block>,
}

impl Blocks {
    fn push(&mut self, block: Block) {
        if block.is_forward() {
            self.forward.push(block);
        } else {
            self.backward.push(block);
        }
    }

    /// Returns the last forward zone that starts before `time`.
    pub(super) fn last_started_before(&self, time: u32) -> Option<&Block> {
        let count = self.forward.partition_point(|zone| zone.first_ret < time);
        self.forward[..count].last()
    }
}

impl Block {
    /// Returns whether one of the block's operations completed before another was invoked.
    fn is_forward(&self) -> bool {
        self.first_ret < self.last_call
    }
}

impl<V: Copy + Eq + Hash> ValueClusters<'_, V> {
    /// Builds the blocks and checks that they can be ordered. Returns the first contradiction found
    /// otherwise.
    pub(super) fn build_blocks(&mut self) -> Result<Blocks, Contradiction> {
        self.attach_reads()?;
        self.link_chains()?;
        let blocks = self.collect_blocks()?;
        self.check_overlaps(&blocks)?;
        Ok(blocks)
    }

    /// Builds one block from the head of each chain. A value that no head reaches is part of a
    /// compare-and-set cycle.
    fn collect_blocks(&self) -> Result<Blocks, Contradiction> {
        let mut blocks = Blocks {
            forward: Vec::with_capacity(self.clusters.len()),
            backward: Vec::with_capacity(self.clusters.len()),
        };
        let mut is_visited = vec![false; self.chains.len()];
        for id in 0..self.clusters.len() as u32 {
            if self.is_definitely_written(id) && self.chains.predecessor(id) == NONE {
                blocks.push(self.follow_chain(id, &mut is_visited)?);
            }
        }

        for cluster in 0..is_visited.len() as u32 {
            if !is_visited[cluster as usize] && self.is_definitely_written(cluster) {
                return Err(Contradiction::CasCycle { cluster });
            }
        }

        blocks.forward.sort_unstable_by_key(|zone| zone.first_ret);
        Ok(blocks)
    }

    fn follow_chain(&self, head: u32, is_visited: &mut [bool]) -> Result<Block, Contradiction> {
        let first = self.cluster(head);
        let mut block = Block {
            head,
            first_ret: first.first_ret,
            last_call: first.last_call,
        };
        // The slice is empty if the history has no compare-and-sets.
        if let Some(is_head_visited) = is_visited.get_mut(head as usize) {
            *is_head_visited = true;
        }

        let mut id = self.chains.successor(head);
        while id != NONE {
            is_visited[id as usize] = true;
            let cluster = self.cluster(id);
            if cluster.first_ret < block.last_call {
                return Err(Contradiction::OrderViolation {
                    ret: cluster.first_ret,
                    call: block.last_call,
                });
            }
            block.first_ret = block.first_ret.min(cluster.first_ret);
            block.last_call = block.last_call.max(cluster.last_call);
            id = self.chains.successor(id);
        }
        Ok(block)
    }

    /// Checks that no two blocks must each precede the other.
    fn check_overlaps(&self, blocks: &Blocks) -> Result<(), Contradiction> {
        for [zone, next] in blocks.forward.array_windows() {
            if next.first_ret < zone.last_call {
                let zones = [*zone, *next];
                return Err(Contradiction::Overlap { zones });
            }
        }

        for block in &blocks.backward {
            if let Some(zone) = blocks.last_started_before(block.last_call)
                && block.first_ret < zone.last_call
            {
                let zones = [*zone, *block];
                return Err(Contradiction::Overlap { zones });
            }
        }
        Ok(())
    }
}
