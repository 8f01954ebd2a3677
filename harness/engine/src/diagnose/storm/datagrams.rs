//! Detects a storm of UDP datagrams.
//!
//! Many assignments over UDP have no clients, and measure throughput. The amount of traffic alone
//! therefore proves nothing, and only repetitions count.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use hardware::socket::Datagram;
use workloads::event::StormCriterion;

use super::SECOND_NS;
use crate::TimeNs;

/// Allowed copies of the average datagram in one second. A program that waits for a millisecond
/// between retransmissions stays below it.
const MAX_COPIES: u64 = 1_500;

/// The datagrams of one process in the current second.
#[derive(Clone, Default)]
pub(super) struct DatagramCounter {
    second: u64,
    total: u64,
    /// The hashes of the distinct destinations and payloads.
    distinct: BTreeSet<u64>,
}

impl DatagramCounter {
    /// Counts a datagram. Up to `limit` of them in one second are never a storm.
    pub(super) fn count(
        &mut self,
        now_ns: TimeNs,
        datagram: &Datagram,
        limit: u64,
    ) -> Option<StormCriterion> {
        let second = now_ns / SECOND_NS;
        if second != self.second {
            *self = Self {
                second,
                ..Self::default()
            };
        }

        let mut hasher = DefaultHasher::new();
        (datagram.to, &datagram.bytes).hash(&mut hasher);
        self.distinct.insert(hasher.finish());
        self.total += 1;

        let total = self.total;
        let distinct = self.distinct.len() as u64;
        let is_storm = total > limit && total > distinct * MAX_COPIES;
        is_storm.then_some(StormCriterion::RepeatedDatagrams { total, distinct })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends `payloads` different datagrams every `interval_ns` for two seconds.
    fn is_storm(payloads: u32, interval_ns: usize) -> bool {
        let address = "10.0.0.1:9000".parse().expect("an address");
        let mut counter = DatagramCounter::default();
        for now_ns in (0..2 * SECOND_NS).step_by(interval_ns) {
            for payload in 0..payloads {
                let datagram = Datagram {
                    from: address,
                    to: address,
                    bytes: payload.to_string().into(),
                };
                if counter.count(now_ns, &datagram, 5_000).is_some() {
                    return true;
                }
            }
        }
        false
    }

    #[test]
    fn only_retransmission_without_a_delay_is_a_storm() {
        assert!(is_storm(10, 50_000));
        assert!(!is_storm(10, 1_000_000), "a timer of 1 ms");
        assert!(!is_storm(10_000, 500_000_000), "high throughput");
        assert!(!is_storm(1, 500_000), "little traffic");
    }
}
