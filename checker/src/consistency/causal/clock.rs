//! Persistent vector clocks, with one counter per chain. A chain is a session or a single
//! indeterminate write.
//!
//! A clock is a fixed-height trie, and clocks share equal subtrees. A join reuses the other clock's
//! subtrees where it can, so the entries of long-finished sessions soon become shared by all
//! clocks. The cost of a join or comparison therefore depends on the number of entries that differ,
//! not on the total. Tree clocks have the same goal but do not use sharing (Mathur et al., *A tree
//! clock data structure for causal orderings in concurrent executions*, ASPLOS 2022).

use std::rc::Rc;

use crate::consistency::dependency_graph::ChainPosition;

/// Number of children of a branch, or of counters in a leaf.
const WIDTH: usize = 1 << BITS;
const BITS: u32 = 4;

/// A vector clock.
#[derive(Debug, Clone)]
pub(in crate::consistency) struct VectorClock {
    root: Tree,
    /// Number of branch levels above the leaves.
    height: u32,
}

/// A subtree, or `None` if all its counters are 0.
type Tree = Option<Rc<Node>>;

#[derive(Debug, Clone)]
enum Node {
    Leaf([u32; WIDTH]),
    Branch([Tree; WIDTH]),
}

/// Approximate heap size of a node in bytes, including the reference counts.
pub(super) const NODE_BYTES: usize = size_of::<Node>() + 2 * size_of::<usize>();

/// A chain for which one clock is ahead of another.
#[cfg_attr(test, derive(Debug, PartialEq))]
pub(super) struct Lead {
    /// The index of the chain among those that were compared.
    pub index: u32,
    /// The counter of the clock that is behind.
    pub behind: u32,
    /// The counter of the clock that is ahead.
    pub ahead: u32,
}

impl VectorClock {
    /// Creates an all-zero clock with room for `chains` counters.
    pub(super) fn new(chains: u32) -> Self {
        let bits = u32::BITS - chains.saturating_sub(1).leading_zeros();
        let height = bits.div_ceil(BITS).saturating_sub(1);
        Self { root: None, height }
    }

    /// Returns whether the clock includes an operation.
    pub(in crate::consistency) fn includes(&self, op: ChainPosition) -> bool {
        self.get(op.chain) >= op.position
    }

    /// Returns the counter for `chain`, which is the number of its operations that the clock
    /// includes.
    fn get(&self, chain: u32) -> u32 {
        let mut tree = &self.root;
        let mut height = self.height;
        loop {
            match tree.as_deref() {
                None => return 0,
                Some(Node::Leaf(counters)) => return counters[slot_index(chain, 0)],
                Some(Node::Branch(children)) => tree = &children[slot_index(chain, height)],
            }
            height -= 1;
        }
    }

    /// Sets the counter for `chain`, copying any shared nodes on the path to it.
    pub(super) fn set(&mut self, chain: u32, position: u32) {
        let mut tree = &mut self.root;
        let mut height = self.height;
        loop {
            let node = tree.get_or_insert_with(|| {
                Rc::new(match height {
                    0 => Node::Leaf([0; WIDTH]),
                    _ => Node::Branch([const { None }; WIDTH]),
                })
            });
            match Rc::make_mut(node) {
                Node::Leaf(counters) => {
                    counters[slot_index(chain, 0)] = position;
                    return;
                }
                Node::Branch(children) => tree = &mut children[slot_index(chain, height)],
            }
            height -= 1;
        }
    }

    /// Sets each counter to its maximum in the two clocks. Adds the number of visited nodes to
    /// `visited`.
    pub(super) fn join(&mut self, other: &Self, visited: &mut u64) {
        if let Some(root) = join_trees(&self.root, &other.root, visited) {
            self.root = root;
        }
    }

    /// Appends to `out` those of the sorted `chains` for which this clock is ahead of `other`.
    pub(super) fn diff(&self, other: &Self, chains: &[u32], out: &mut Vec<Lead>) {
        let slice = ChainSlice {
            chains,
            offset: 0,
            min_chain: 0,
        };
        diff_trees(&self.root, &other.root, self.height, slice, out);
    }
}

/// Returns the slot for `chain` in a node at `height`.
fn slot_index(chain: u32, height: u32) -> usize {
    (chain >> (height * BITS)) as usize % WIDTH
}

/// Returns the join of two trees, or `None` if `left` needs no change. A join that equals `right`
/// reuses that tree, so that both clocks share it.
fn join_trees(left: &Tree, right: &Tree, visited: &mut u64) -> Option<Tree> {
    let right_node = right.as_ref()?;
    let Some(left_node) = left else {
        return Some(right.clone());
    };
    if Rc::ptr_eq(left_node, right_node) {
        return None;
    }

    *visited += 1;
    match (&**left_node, &**right_node) {
        (Node::Leaf(left_counters), Node::Leaf(right_counters)) => {
            let mut counters = *left_counters;
            for (counter, right_counter) in counters.iter_mut().zip(right_counters) {
                *counter = u32::max(*counter, *right_counter);
            }

            if counters == *right_counters {
                Some(right.clone())
            } else if counters == *left_counters {
                None
            } else {
                Some(new_tree(Node::Leaf(counters)))
            }
        }
        (Node::Branch(left_children), Node::Branch(right_children)) => {
            // The children are copied only once one of them changes.
            let mut new_children = None;
            for slot in 0..WIDTH {
                if let Some(child) =
                    join_trees(&left_children[slot], &right_children[slot], visited)
                {
                    let children = new_children.get_or_insert_with(|| left_children.clone());
                    children[slot] = child;
                }
            }

            let children = new_children.as_ref().unwrap_or(left_children);
            let equals_right =
                (0..WIDTH).all(|slot| ptr_eq(&children[slot], &right_children[slot]));
            if equals_right {
                return Some(right.clone());
            }
            new_children.map(|children| new_tree(Node::Branch(children)))
        }
        // Unreachable, because both trees have the same height.
        _ => None,
    }
}

/// Creates an unshared tree.
fn new_tree(root: Node) -> Tree {
    Some(Rc::new(root))
}

fn ptr_eq(left: &Tree, right: &Tree) -> bool {
    match (left, right) {
        (Some(left), Some(right)) => Rc::ptr_eq(left, right),
        (None, None) => true,
        _ => false,
    }
}

/// The part of a sorted list of chains that falls within one subtree.
#[derive(Clone, Copy)]
struct ChainSlice<'a> {
    chains: &'a [u32],
    /// The index of `chains[0]` in the full list.
    offset: u32,
    /// The lowest chain that the subtree covers.
    min_chain: u32,
}

impl ChainSlice<'_> {
    /// Narrows the slice to one child of a node at `height`.
    fn for_child(self, child: usize, height: u32) -> Self {
        let min_chain = self.min_chain + ((child as u32) << (height * BITS));
        let last = min_chain + ((1 << (height * BITS)) - 1);
        let from = self.chains.partition_point(|chain| *chain < min_chain);
        let count = self.chains[from..].partition_point(|chain| *chain <= last);
        Self {
            chains: &self.chains[from..from + count],
            offset: self.offset + from as u32,
            min_chain,
        }
    }
}

fn diff_trees(left: &Tree, right: &Tree, height: u32, slice: ChainSlice<'_>, out: &mut Vec<Lead>) {
    match left.as_deref() {
        Some(Node::Leaf(left_counters)) => {
            let right_counters = match right.as_deref() {
                Some(Node::Leaf(counters)) => counters,
                _ => &[0; WIDTH],
            };
            for (index, chain) in (slice.offset..).zip(slice.chains) {
                let slot = slot_index(*chain, 0);
                let behind = right_counters[slot];
                let ahead = left_counters[slot];
                if behind < ahead {
                    out.push(Lead {
                        index,
                        behind,
                        ahead,
                    });
                }
            }
        }
        Some(Node::Branch(left_children)) => {
            let right_children = match right.as_deref() {
                Some(Node::Branch(children)) => children,
                _ => &[const { None }; WIDTH],
            };
            for (slot, left_child) in left_children.iter().enumerate() {
                let right_child = &right_children[slot];
                if !ptr_eq(left_child, right_child) {
                    let child_slice = slice.for_child(slot, height);
                    diff_trees(left_child, right_child, height - 1, child_slice, out);
                }
            }
        }
        None => {}
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;
    use crate::testing::oracle::for_every_nth_case;

    #[test]
    fn matches_dense_vector_clock() {
        for_every_nth_case(20, |seed, random| {
            let chains = [1, 16, 17, 256, 257, 5_000][random.random_range(0..6)];
            let mut clocks = vec![VectorClock::new(chains); 4];
            let mut dense_clocks = vec![vec![0; chains as usize]; 4];
            for _ in 0..30 {
                let target: usize = random.random_range(0..4);
                let source: usize = random.random_range(0..4);
                let chain = random.random_range(0..chains);
                if random.random_range(0..3) == 0 {
                    let source_clock = clocks[source].clone();
                    clocks[target].join(&source_clock, &mut 0);

                    let source_counters = dense_clocks[source].clone();
                    for (counter, other) in dense_clocks[target].iter_mut().zip(source_counters) {
                        *counter = u32::max(*counter, other);
                    }
                } else {
                    let counter = &mut dense_clocks[target][chain as usize];
                    *counter += 1;
                    clocks[target].set(chain, *counter);
                }
            }

            let mut expected = Vec::new();
            for index in 0..chains {
                let ahead = dense_clocks[0][index as usize];
                let behind = dense_clocks[1][index as usize];
                assert_eq!(clocks[0].get(index), ahead, "seed {seed}");
                if behind < ahead {
                    expected.push(Lead {
                        index,
                        behind,
                        ahead,
                    });
                }
            }

            let all_chains: Vec<u32> = (0..chains).collect();
            let mut actual = Vec::new();
            clocks[0].diff(&clocks[1], &all_chains, &mut actual);
            assert_eq!(actual, expected, "seed {seed}");
        });
    }
}
