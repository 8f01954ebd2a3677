//! The clock skew fault.

use serde::{Deserialize, Serialize};
use workloads::random::RandomStream;

use super::names::format_nodes;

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

    /// Describes this skew on `nodes` for reports.
    pub(super) fn describe(self, nodes: &[usize], ids: &[String]) -> String {
        let names = format_nodes(nodes, ids);
        if self.drift_ppm == 0 {
            let ms = self.offset_ns / 1_000_000;
            let how = if ms > 0 { "ahead" } else { "behind" };
            format!("wall clock {} ms {how} at {names}", ms.abs())
        } else {
            let how = if self.drift_ppm > 0 { "fast" } else { "slow" };
            let percent = self.drift_ppm.abs() as f64 / 10_000.0;
            format!("all clocks {percent}% too {how} at {names}")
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

    #[test]
    fn describes_offset_and_drift() {
        let describe = |offset_ns, drift_ppm| {
            let change = ClockSkew {
                offset_ns,
                drift_ppm,
            };
            change.describe(&[1, 3], &crate::plan::names::default_ids(9))
        };
        insta::assert_snapshot!(describe(-1_250_000_000, 0), @"wall clock 1250 ms behind at n1 n3");
        insta::assert_snapshot!(describe(0, 12_000), @"all clocks 1.2% too fast at n1 n3");
    }
}
