//! Persistent vector clocks, with one counter per chain. A chain is a session or a single
//! indeterminate write.
//!
//! A clock is a fixed-height trie, and clocks share equal subtrees. A join reuses the other clock's
//! subtrees where it can, so the entries of long-finished sessions soon become shared by all
//! clocks. The cost of a join or comparison therefore depends on the number of entries that differ,
//! not on the total. Tree clocks have the same goal but do not use sharing (Mathur et al., *A tree
//! clock data structure for causal orderings in concurrent executions*, ASPLOS 2022).

use std::rc::Rc;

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

impl VectorClock {
    /// Creates an all-zero clock with room for `chains` counters.
    pub(super) fn new(chains: u32) -> Self {
        let bits = u32::BITS - chains.saturating_sub(1).leading_zeros();
        let height = bits.div_ceil(BITS).saturating_sub(1);
        Self { root: None, height }
    }

    /// Returns the counter for `chain`, which is the number of its operations that the clock
    /// includes.
    pub(in crate::consistency) fn get(&self, chain: u32) -> u32 {
        let (mut tree, mut height) = (&self.root, self.height);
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
        let (mut tree, mut height) = (&mut self.root, self.height);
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

    /// Finds the chains for which this clock is ahead of `other`. `chains` must be sorted. Appends
    /// `(index in chains, counter in other, counter in self)` to `out` for each.
    pub(super) fn diff(&self, other: &Self, chains: &[u32], out: &mut Vec<(u32, u32, u32)>) {
        let all = ChainSlice {
            chains,
            offset: 0,
            min_chain: 0,
        };
        diff_trees(&self.root, &other.root, self.height, all, out);
    }
}

/// Returns the slot for `chain` in a node at `height`.
fn slot_index(chain: u32, height: u32) -> usize {
    (chain >> (height * BITS)) as usize % WIDTH
}

/// Returns the join of two trees, or `None` if `left` needs no change. A join that equals `right`
/// reuses that tree, so that both clocks share it.
fn join_trees(left: &Tree, right: &Tree, visited: &mut u64) -> Option<Tree> {
    let other = right.as_ref()?;
    let Some(own) = left else {
        return Some(right.clone());
    };
    if Rc::ptr_eq(own, other) {
        return None;
    }
    *visited += 1;
    match (&**own, &**other) {
        (Node::Leaf(own), Node::Leaf(other)) => {
            let mut merged = *own;
            let pairs = merged.iter_mut().zip(other);
            pairs.for_each(|(own, other)| *own = (*own).max(*other));
            if merged == *other {
                Some(right.clone())
            } else {
                (merged != *own).then(|| Some(Rc::new(Node::Leaf(merged))))
            }
        }
        (Node::Branch(own), Node::Branch(other)) => {
            let mut merged = None;
            for (at, (part, other)) in own.iter().zip(other).enumerate() {
                if let Some(part) = join_trees(part, other, visited) {
                    merged.get_or_insert_with(|| own.clone())[at] = part;
                }
            }
            let is_same = |(one, other)| ptr_eq(one, other);
            if merged
                .as_ref()
                .unwrap_or(own)
                .iter()
                .zip(other)
                .all(is_same)
            {
                return Some(right.clone());
            }
            merged.map(|parts| Some(Rc::new(Node::Branch(parts))))
        }
        // Unreachable, because both trees have the same height.
        _ => None,
    }
}

fn ptr_eq(one: &Tree, other: &Tree) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => Rc::ptr_eq(one, other),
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

fn diff_trees(
    left: &Tree,
    right: &Tree,
    height: u32,
    slice: ChainSlice<'_>,
    out: &mut Vec<(u32, u32, u32)>,
) {
    match (left.as_deref(), right.as_deref()) {
        (Some(Node::Leaf(counters)), right) => {
            let known = match right {
                Some(Node::Leaf(known)) => known,
                _ => &[0; WIDTH],
            };
            for (at, chain) in (slice.offset..).zip(slice.chains) {
                let slot = slot_index(*chain, 0);
                if known[slot] < counters[slot] {
                    out.push((at, known[slot], counters[slot]));
                }
            }
        }
        (Some(Node::Branch(children)), right) => {
            let known = match right {
                Some(Node::Branch(known)) => known,
                _ => &[const { None }; WIDTH],
            };
            for (child, (left, right)) in children.iter().zip(known).enumerate() {
                if !ptr_eq(left, right) {
                    let child_slice = slice.for_child(child, height);
                    diff_trees(left, right, height - 1, child_slice, out);
                }
            }
        }
        (None, _) => {}
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;
    use crate::testing::oracle::for_each_case;

    #[test]
    fn matches_dense_vector_clock() {
        for_each_case(|seed, random| {
            let chains = [1, 16, 17, 256, 257, 5_000][random.random_range(0..6)];
            let mut clocks = vec![(VectorClock::new(chains), vec![0; chains as usize]); 4];
            for _ in 0..30 {
                let (one, other) = (random.random_range(0..4), random.random_range(0..4));
                let chain = random.random_range(0..chains);
                if random.random_range(0..3) == 0 {
                    let (from, known) = clocks[other].clone();
                    let (clock, list) = &mut clocks[one];
                    clock.join(&from, &mut 0);
                    list.iter_mut()
                        .zip(known)
                        .for_each(|(own, other)| *own = other.max(*own));
                } else {
                    let (clock, list) = &mut clocks[one];
                    list[chain as usize] += 1;
                    clock.set(chain, list[chain as usize]);
                }
            }
            let ([(here, known_here), (there, known_there), ..], all) =
                (&clocks[..], (0..chains).collect::<Vec<u32>>())
            else {
                panic!("the test creates four clocks");
            };
            assert!(
                all.iter()
                    .all(|chain| here.get(*chain) == known_here[*chain as usize])
            );
            let mut found = Vec::new();
            here.diff(there, &all, &mut found);
            let pairs = all.iter().map(|at| {
                let chain = *at as usize;
                (*at, known_there[chain], known_here[chain])
            });
            let expected: Vec<_> = pairs.filter(|(_, from, until)| from < until).collect();
            assert_eq!(found, expected, "seed {seed}");
        });
    }
}
