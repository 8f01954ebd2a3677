//! Segment trees that find the segments in which the stack can be empty, and the pushes and pops
//! that overlap them.

/// The count assigned to a segment that was already returned. It exceeds any real count.
const CONSUMED: u32 = 1 << 31;

/// The number of values that are definitely present in each segment, stored as a segment tree with
/// range updates and minimum queries.
pub(super) struct Coverage {
    /// The number of leaves, a power of two.
    size: usize,
    nodes: Vec<Node>,
}

/// A segment tree node, which covers a range of segments.
#[derive(Debug, Clone, Copy, Default)]
struct Node {
    /// The minimum of the node's children, plus `delta`.
    min: u32,
    /// The adjustment that applies to the node's whole range. It is zero or negative, in two's
    /// complement.
    delta: u32,
}

impl Coverage {
    /// Creates a tree with the given number of segments, in which each half-open range of `ranges`
    /// is covered once.
    pub(super) fn new(segments: usize, ranges: &[(u32, u32)]) -> Self {
        let size = segments.next_power_of_two();
        let mut change = vec![0i32; segments + 1];
        for (from, until) in ranges {
            change[*from as usize] += 1;
            change[*until as usize] -= 1;
        }
        let mut nodes = vec![Node::default(); 2 * size];
        nodes[size..].fill(Node {
            min: CONSUMED,
            delta: 0,
        });
        let mut count = 0;
        for (node, change) in nodes[size..size + segments].iter_mut().zip(change) {
            count += change;
            node.min = count as u32;
        }
        let mut coverage = Self { size, nodes };
        for at in (1..size).rev() {
            coverage.update(at);
        }
        coverage
    }

    /// Returns a segment in which no value is definitely present. Each segment is returned at most
    /// once.
    pub(super) fn pop_uncovered(&mut self) -> Option<u32> {
        if self.nodes[1].min != 0 {
            return None;
        }
        let mut at = 1;
        while at < self.size {
            let is_left = self.nodes[2 * at].min <= self.nodes[2 * at + 1].min;
            at = if is_left { 2 * at } else { 2 * at + 1 };
        }
        self.nodes[at].min = CONSUMED;
        let segment = (at - self.size) as u32;
        self.update_ancestors(at);
        Some(segment)
    }

    /// Decrements the count of every segment in `from..until`.
    pub(super) fn uncover(&mut self, from: u32, until: u32) {
        let (first, last) = (self.size + from as usize, self.size + until as usize - 1);
        let (mut left, mut right) = (first, last + 1);
        while left < right {
            if left % 2 == 1 {
                self.decrement(left);
                left += 1;
            }
            if right % 2 == 1 {
                right -= 1;
                self.decrement(right);
            }
            (left, right) = (left / 2, right / 2);
        }
        self.update_ancestors(first);
        self.update_ancestors(last);
    }

    fn decrement(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        node.min = node.min.wrapping_sub(1);
        node.delta = node.delta.wrapping_sub(1);
    }

    fn update_ancestors(&mut self, mut at: usize) {
        while at > 1 {
            at /= 2;
            self.update(at);
        }
    }

    fn update(&mut self, at: usize) {
        let min = self.nodes[2 * at].min.min(self.nodes[2 * at + 1].min);
        self.nodes[at].min = min.wrapping_add(self.nodes[at].delta);
    }
}

/// A set of segment ranges that supports stabbing queries. The ranges are sorted by start, and a
/// segment tree holds the maxima of their ends.
pub(super) struct StabbingTree {
    /// The number of leaves, a power of two.
    size: usize,
    /// The start and index of each range, sorted by start.
    starts: Vec<(u32, u32)>,
    /// The segment tree of exclusive range ends. A removed range has end 0.
    ends: Vec<u32>,
}

impl StabbingTree {
    /// Creates a tree of inclusive ranges, which are identified by their index in `spans`.
    pub(super) fn new(spans: impl Iterator<Item = (u32, u32)>) -> Self {
        let spans: Vec<(u32, u32)> = spans.collect();
        let mut starts: Vec<(u32, u32)> = (0..)
            .zip(&spans)
            .map(|(index, (first, _))| (*first, index))
            .collect();
        starts.sort_unstable();
        let size = starts.len().next_power_of_two();
        let mut ends = vec![0; 2 * size];
        for (end, (_, index)) in ends[size..].iter_mut().zip(&starts) {
            *end = spans[*index as usize].1 + 1;
        }
        for at in (1..size).rev() {
            ends[at] = ends[2 * at].max(ends[2 * at + 1]);
        }
        Self { size, starts, ends }
    }

    /// Removes a range that contains `segment` and returns its index, in `O(log n)`.
    pub(super) fn pop_containing(&mut self, segment: u32) -> Option<u32> {
        if self.ends[1] <= segment {
            return None;
        }
        let mut at = 1;
        while at < self.size {
            at = if self.ends[2 * at] > segment {
                2 * at
            } else {
                2 * at + 1
            };
        }
        let (start, index) = self.starts[at - self.size];
        if start > segment {
            return None;
        }
        self.ends[at] = 0;
        while at > 1 {
            at /= 2;
            self.ends[at] = self.ends[2 * at].max(self.ends[2 * at + 1]);
        }
        Some(index)
    }
}
