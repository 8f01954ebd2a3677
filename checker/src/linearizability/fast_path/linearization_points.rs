//! Builds a linearization by sorting operations by their linearization points.

/// A collection of operations, each with the linearization point assigned to it.
#[derive(Debug, Default)]
pub(crate) struct LinearizationPoints {
    /// Pairs of sort key and operation index. The key holds the position in its high 32 bits and
    /// the rank in its low 32 bits.
    points: Vec<(u64, u32)>,
}

impl LinearizationPoints {
    /// Linearizes `op` just after `position`. Operations at the same position are ordered by
    /// `rank`, which must fit in 32 bits.
    pub(crate) fn insert(&mut self, position: u32, rank: usize, op: u32) {
        let key = u64::from(position) << 32 | rank as u64;
        self.points.push((key, op));
    }

    /// Returns the operation indices in linearization order.
    pub(crate) fn into_order(mut self) -> Vec<u32> {
        self.points.sort_unstable();
        self.points.into_iter().map(|(_, op)| op).collect()
    }
}
