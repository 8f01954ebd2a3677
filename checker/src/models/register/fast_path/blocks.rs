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
        match block.is_forward() {
            true => self.forward.push(block),
            false => self.backward.push(block),
        }
    }

    /// Returns the number of forward zones that start before `time`.
    pub(super) fn count_started_before(&self, time: u32) -> usize {
        self.forward.partition_point(|zone| zone.first_ret < time)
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
        let is_unreached =
            |(id, is_visited): &(u32, &bool)| !**is_visited && self.is_definitely_written(*id);
        match (0..).zip(&is_visited).find(is_unreached) {
            Some((cluster, _)) => Err(Contradiction::CasCycle { cluster }),
            None => {
                blocks.forward.sort_unstable_by_key(|zone| zone.first_ret);
                Ok(blocks)
            }
        }
    }

    fn follow_chain(&self, head: u32, is_visited: &mut [bool]) -> Result<Block, Contradiction> {
        let first = self.cluster(head);
        let mut block = Block {
            head,
            first_ret: first.first_ret,
            last_call: first.last_call,
        };
        if let Some(is_visited) = is_visited.get_mut(head as usize) {
            *is_visited = true;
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
        for pair in blocks.forward.windows(2) {
            if pair[1].first_ret < pair[0].last_call {
                let zones = [pair[0], pair[1]];
                return Err(Contradiction::Overlap { zones });
            }
        }
        for block in &blocks.backward {
            let started = blocks.count_started_before(block.last_call);
            if let Some(zone) = started.checked_sub(1).map(|at| &blocks.forward[at])
                && block.first_ret < zone.last_call
            {
                let zones = [*zone, *block];
                return Err(Contradiction::Overlap { zones });
            }
        }
        Ok(())
    }
}
