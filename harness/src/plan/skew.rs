//! The clock skew fault.

use serde::{Deserialize, Serialize};
use workloads::random::RandomStream;

/// The skew of a node's clocks. The default is no skew.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockSkew {
    /// Offset of the wall clock, in nanoseconds.
    pub offset_ns: i64,
    /// Drift of all clocks, in microseconds per second. When the fault is healed, the wall clock is
    /// corrected, but monotonic clocks keep the accumulated difference.
    pub drift_ppm: i64,
}

impl ClockSkew {
    /// Samples either a wall clock offset of up to five seconds or a drift of up to 5%, in either
    /// direction.
    pub(super) fn sample(random: &mut RandomStream) -> Self {
        let is_offset = random.random_ratio(1, 2);
        let sign = if random.random_ratio(1, 2) { 1 } else { -1 };
        let ms = random.between(100, 5_000) as i64;
        let per_mille = random.between(5, 50) as i64;
        if is_offset {
            Self {
                offset_ns: sign * ms * 1_000_000,
                drift_ppm: 0,
            }
        } else {
            Self {
                offset_ns: 0,
                drift_ppm: sign * per_mille * 1_000,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::random::Seed;

    #[test]
    fn sampled_skew_is_bounded_in_both_directions() {
        let mut directions = std::collections::BTreeSet::new();
        for seed in 0..200 {
            let ClockSkew {
                offset_ns,
                drift_ppm,
            } = ClockSkew::sample(&mut Seed(seed).stream("test"));
            assert!((offset_ns == 0) != (drift_ppm == 0));
            assert!(offset_ns.abs() <= 5_000_000_000 && drift_ppm.abs() <= 50_000);
            directions.insert((offset_ns.signum(), drift_ppm.signum()));
        }
        assert_eq!(directions.len(), 4);
    }
}
