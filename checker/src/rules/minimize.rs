//! The smallest witness of a contradiction.

use super::Witness;
use crate::budget::Budget;
use crate::delta_debug::delta_debug;
use crate::timed::Timed;

/// Maximum number of steps to find it: a tenth of a second.
const STEPS: u64 = 10_000_000;

/// Items that still fail by themselves, and of which none can be left out.
pub(super) fn minimal<T: Clone>(items: Vec<T>, fails: impl Fn(&[T]) -> bool) -> Vec<T> {
    Budget::AMPLE.share(STEPS, |budget| delta_debug(items, budget, fails))
}

impl<O: Clone> Witness<O> {
    /// The witness of as few operations as possible, of `some` among `all`. `contradicted` finds a
    /// contradiction between fewer of them, if one is left that is independent of the others.
    pub(super) fn least(
        all: &[Timed<O>],
        some: Vec<Timed<O>>,
        contradicted: impl Fn(&[Timed<O>]) -> Option<Self>,
    ) -> Option<Self> {
        let kept = minimal(some, |fewer| contradicted(fewer).is_some());
        let mut least = contradicted(&kept)?;
        for op in &mut least.ops {
            let call = kept[*op as usize].call;
            *op = all.partition_point(|timed| timed.call < call) as u32;
        }
        Some(least)
    }
}
