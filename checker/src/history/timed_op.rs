//! Operations with invocation and return positions, which define the real-time order.

/// The return position of an indeterminate operation, which may take effect at any time after its
/// invocation, or never.
pub const NEVER: u32 = u32::MAX;

/// An operation with its invocation and return positions. It takes effect between the two.
///
/// Positions are ranks in the order of events. An operation precedes another if it returned before
/// the other was invoked. Use `assign_positions` to convert timestamps to positions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimedOp<O> {
    /// The position of the invocation.
    pub call: u32,
    /// The position of the completion, or [`NEVER`].
    pub ret: u32,
    /// The operation, including its arguments and response.
    pub op: O,
}

impl<O> TimedOp<O> {
    /// Returns whether the operation never returned, so that it may or may not have taken effect.
    #[must_use]
    pub fn is_indeterminate(&self) -> bool {
        self.ret == NEVER
    }

    /// Returns whether this operation returned before `other` was invoked.
    #[must_use]
    pub fn precedes<P>(&self, other: &TimedOp<P>) -> bool {
        self.ret < other.call
    }
}

/// Converts `(invocation time, completion time, operation)` triples to operations with positions,
/// in O(n log n). Times may have any unit. A completion time of `None` marks an indeterminate
/// operation.
///
/// At equal times, invocations come before returns, so operations whose intervals touch are
/// concurrent.
#[must_use]
pub fn assign_positions<O>(
    ops: impl IntoIterator<Item = (u64, Option<u64>, O)>,
) -> Vec<TimedOp<O>> {
    let ops: Vec<_> = ops.into_iter().collect();
    let mut events: Vec<(u64, bool, usize)> = Vec::with_capacity(2 * ops.len());
    for (index, (call, ret, _)) in ops.iter().enumerate() {
        events.push((*call, false, index));
        events.extend(ret.map(|ret| (ret, true, index)));
    }
    events.sort_unstable();
    let mut ranked: Vec<TimedOp<O>> = ops
        .into_iter()
        .map(|(_, _, op)| TimedOp {
            call: 0,
            ret: NEVER,
            op,
        })
        .collect();
    for (position, (_, is_return, index)) in (0u32..).zip(events) {
        let op = &mut ranked[index];
        *(if is_return { &mut op.ret } else { &mut op.call }) = position;
    }
    ranked
}

/// Sorts operations by invocation position. Sorts indices rather than operations, so that the sort
/// is not compiled again for each model.
pub(crate) fn sort_by_call<O>(ops: Vec<TimedOp<O>>) -> Vec<TimedOp<O>> {
    let calls = ops.iter().map(|timed| timed.call);
    let mut order: Vec<(u32, u32)> = calls.zip(0..).collect();
    order.sort_unstable();
    let mut ops: Vec<Option<TimedOp<O>>> = ops.into_iter().map(Some).collect();
    let sorted = order.iter().filter_map(|(_, at)| ops[*at as usize].take());
    sorted.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn touching_intervals_are_concurrent() {
        let ops = assign_positions([(10, Some(20), 'a'), (20, Some(30), 'b'), (31, None, 'c')]);
        let times: Vec<(u32, u32)> = ops.iter().map(|op| (op.call, op.ret)).collect();
        assert_eq!(times, [(0, 2), (1, 3), (4, NEVER)]);
        assert!(!ops[0].precedes(&ops[1]));
        assert!(ops[1].precedes(&ops[2]));
    }
}
