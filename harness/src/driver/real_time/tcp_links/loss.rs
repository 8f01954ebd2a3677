//! Decides which connections are dropped, and counts them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use workloads::scenario::FailureMode;

use super::condition::{LinkState, LossFault};

/// Number of connections dropped by each fault, keyed by fault number.
#[derive(Debug, Default)]
struct LossCounts {
    by_fault: BTreeMap<usize, u64>,
}

impl LossCounts {
    /// Counts a dropped connection. Returns false instead if the fault has reached its maximum.
    fn try_increment(&mut self, fault: &LossFault) -> bool {
        let lost = self.by_fault.entry(fault.number).or_default();
        let may_drop = fault.max_count.is_none_or(|max| *lost < max);
        *lost += u64::from(may_drop);
        may_drop
    }
}

/// Decides whether a connection is dropped. All connections of a link share the counts.
#[derive(Debug, Clone, Default)]
pub(super) struct LossPolicy {
    sample: f64,
    counts: Arc<Mutex<LossCounts>>,
}

impl LossPolicy {
    /// Returns the policy for another connection of the same link. `sample` is a random number in
    /// `[0, 1)`. A loss fault applies to the connection if `sample` is below its probability.
    pub(super) fn with_sample(&self, sample: f64) -> Self {
        let counts = Arc::clone(&self.counts);
        Self { sample, counts }
    }

    /// Returns the failure mode if the connection is dropped after `delivered` bytes, and counts
    /// the drop.
    pub(super) fn try_drop(&self, condition: &LinkState, delivered: u64) -> Option<FailureMode> {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        let mut faults = condition.loss_faults(self.sample, delivered);
        faults
            .find(|fault| counts.try_increment(fault))
            .map(|fault| fault.mode)
    }

    /// Returns how many more bytes the connection may deliver before `try_drop` must be called.
    pub(super) fn bytes_until_loss(&self, condition: &LinkState, delivered: u64) -> u64 {
        condition.bytes_until_loss(self.sample, delivered)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::scenario::LinkFault;

    #[test]
    fn exhausted_fault_falls_through_to_next() {
        let mut link = LinkState::default();
        for (fault, how, count) in [
            (0, FailureMode::Close, Some(2)),
            (1, FailureMode::BlackHole, Some(1)),
        ] {
            let link_fault = LinkFault::Loss {
                probability: 1.0,
                how,
                after_bytes: 10,
                count,
            };
            link.add_fault(fault, link_fault);
        }
        let all = LossPolicy::default();
        let mut seen = Vec::new();
        for _ in 0..4 {
            let one = all.with_sample(0.5);
            assert_eq!(one.try_drop(&link, 0), None);
            seen.push(one.try_drop(&link, 10));
        }
        let expected = [
            Some(FailureMode::Close),
            Some(FailureMode::Close),
            Some(FailureMode::BlackHole),
            None,
        ];
        assert_eq!(seen, expected);
    }
}
