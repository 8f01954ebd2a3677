//! Fast path for registers in which every value is written at most once.
//!
//! Each value occupies the register for one contiguous period, from its write to its last read. The
//! operations on a value, its *cluster*, are therefore adjacent in any linearization. The interval
//! between the earliest completion and the latest invocation in a cluster is the value's *zone*. If
//! the completion comes first, the zone is *forward* and the value is definitely present
//! throughout. Otherwise the zone is *backward* and the value may be present for just an instant.
//! Forward zones must not overlap, and no backward zone may lie inside a forward zone.
//!
//! A successful compare-and-set writes its value directly after the value that it expected. Values
//! linked in this way form a *block*, which has a single zone.
//!
//! Source: Gibbons and Korach, *Testing shared memories* (SIAM Journal on Computing, 1997),
//! section 4. This module adds blocks, and is tested against a brute-force check of small
//! histories. Takes `O(n log n)` time and `O(n)` memory for n operations, even with indeterminate
//! ones.
//!
//! - `reads_and_writes` partitions the operations into reads and writes.
//! - `value_index` and `values` map each written value to its cluster and zone.
//! - `chains` and `blocks` link values by compare-and-set and check zones for overlap.
//! - `order` builds a linearization, and `witness` builds a witness.
//! - `overwritten` checks a necessary condition that also applies to duplicate writes.

mod blocks;
mod chains;
mod order;
mod overwritten;
mod reads_and_writes;
#[cfg(test)]
mod tests;
mod value_index;
mod values;
mod witness;

pub(crate) use overwritten::find_violation;

use std::hash::Hash;

use crate::history::TimedOp;
use crate::linearizability::fast_path::FastPathResult;
use crate::models::register::spec::{Register, RegisterOp};
use blocks::Block;
use values::ValueClusters;

/// Checks whether `ops`, sorted by invocation, are linearizable. Builds the linearization only if
/// `with_order` is set.
///
/// Returns `None`, so that the caller falls back to the search, if a value was written twice or a
/// compare-and-set failed.
#[must_use]
pub(crate) fn check<V: Copy + Eq + Hash>(
    model: &Register<V>,
    ops: &[TimedOp<RegisterOp<V>>],
    with_order: bool,
) -> Option<FastPathResult<RegisterOp<V>>> {
    let mut values = ValueClusters::from_ops(model.initial, ops)?;
    Some(match values.build_blocks() {
        Err(contradiction) => {
            FastPathResult::NotLinearizable(witness::from_contradiction(&values, &contradiction))
        }
        Ok(blocks) if with_order => {
            FastPathResult::Linearizable(order::linearize(&values, &blocks))
        }
        Ok(_) => FastPathResult::Linearizable(Vec::new()),
    })
}

/// The sentinel for a missing operation or cluster index, such as the writer of the initial value.
const NONE: u32 = u32::MAX;

/// The cluster of the initial value.
const INITIAL_CLUSTER: u32 = 0;

/// The reason why a register history is not linearizable.
enum Contradiction {
    /// An operation read a value that was never written.
    ThinAirRead { op: u32 },
    /// A read completed before the write of its value was invoked.
    FutureRead { read: u32, write: u32 },
    /// Two compare-and-sets succeeded on the same value. They are identified by the clusters that
    /// they wrote.
    DoubleCas { clusters: [u32; 2] },
    /// The compare-and-set that wrote `cluster` transitively depends on its own result.
    CasCycle { cluster: u32 },
    /// Within a block, an operation on a later value completed at `ret`, before an operation on an
    /// earlier value was invoked at `call`.
    OrderViolation { ret: u32, call: u32 },
    /// Two blocks must each precede the other, because the earliest completion of each precedes the
    /// latest invocation of the other.
    Overlap { zones: [Block; 2] },
}
