//! Samples the targets and the parameters of a fault.
//!
//! The order and the number of the draws decide which plan a seed produces.

use hardware::{ClockSkew, DiskFault, DiskMode};

use super::{Fault, FaultAction, LinkEffect, NodeFault, Partition, partition};
use crate::random::RandomStream;

/// A source of random faults for a cluster.
pub struct FaultSampler<'a> {
    /// The number of nodes. A fault on links needs at least 2.
    pub node_count: usize,
    /// The factor that stretches the delays which faults add.
    pub delay_scale: f64,
    /// The stream to draw from.
    pub random: &'a mut RandomStream,
}

/// A random fault, without its time window.
pub struct SampledFault {
    /// The effect of the fault.
    pub action: FaultAction,
    /// The topology that the links of `action` form, if the fault is a partition.
    pub partition: Option<Partition<usize>>,
}

impl FaultSampler<'_> {
    /// Samples a fault of this kind.
    pub fn sample(&mut self, kind: Fault) -> SampledFault {
        let mut partition = None;
        let action = match kind {
            Fault::Partition => {
                let (topology, links) = partition::sample(self.node_count, self.random);
                partition = Some(topology);
                FaultAction::cut(links)
            }
            Fault::Isolate => {
                let (topology, links) = partition::isolate_one(self.node_count, self.random);
                partition = Some(topology);
                FaultAction::cut(links)
            }
            Fault::Oneway => FaultAction::cut(self.one_way_links()),
            Fault::Loss => FaultAction::Links {
                links: self.all_links(),
                effect: LinkEffect {
                    loss_percent: self.random.between(10, 50) as f64,
                    ..LinkEffect::default()
                },
            },
            Fault::Duplicate => FaultAction::Links {
                links: self.all_links(),
                effect: LinkEffect {
                    duplicate_percent: self.random.between(20, 60),
                    ..LinkEffect::default()
                },
            },
            Fault::Reorder => FaultAction::Links {
                links: self.all_links(),
                effect: LinkEffect {
                    reorder_percent: self.random.between(20, 60),
                    reorder_ms: self.delay_ms(20, 200),
                    ..LinkEffect::default()
                },
            },
            Fault::Delay => self.delay(),
            Fault::Kill => NodeFault::Kill.on(self.minority()),
            Fault::Pause => NodeFault::Pause.on(self.minority()),
            Fault::Power => NodeFault::Power.on(self.one_or_majority_or_all()),
            Fault::Restart => NodeFault::Restart.on(self.minority()),
            Fault::RollingRestart => {
                NodeFault::Restart.on(shuffled_nodes(self.node_count, self.random))
            }
            Fault::Upgrade => NodeFault::Upgrade.on(shuffled_nodes(self.node_count, self.random)),
            Fault::Wipe => NodeFault::Wipe.on(self.minority()),
            // The plan knows the tasks, and chooses one.
            Fault::Command => NodeFault::Command.on(vec![0]),
            Fault::ClockJump => NodeFault::Skew(self.clock_jump()).on(self.minority()),
            Fault::Skew => {
                let nodes = self.minority();
                NodeFault::Skew(self.clock_skew()).on(nodes)
            }
            Fault::Corrupt => {
                let nodes = self.minority();
                self.corruption().on(nodes)
            }
            Fault::DiskError => {
                let nodes = self.minority();
                let modes = [DiskMode::Write, DiskMode::Sync, DiskMode::Full];
                self.disk_fault(&modes).on(nodes)
            }
            Fault::SlowDisk => {
                let nodes = self.minority();
                let mode = DiskMode::Slow(self.delay_ms(50, 500));
                self.disk_fault(&[mode]).on(nodes)
            }
        };
        SampledFault { action, partition }
    }

    /// Samples a delay from this range, and scales it.
    fn delay_ms(&mut self, min_ms: u64, max_ms: u64) -> u64 {
        let nominal_ms = self.random.between(min_ms, max_ms);
        (nominal_ms as f64 * self.delay_scale).round() as u64
    }

    /// Samples a fault that delays messages on half of all links.
    fn delay(&mut self) -> FaultAction {
        let effect = LinkEffect {
            delay_ms: self.delay_ms(50, 500),
            ..LinkEffect::default()
        };

        let mut links = self.all_links();
        self.random.shuffle(&mut links);
        links.truncate(links.len().div_ceil(2));
        links.sort_unstable();
        FaultAction::Links { links, effect }
    }

    /// Samples either a wall clock offset of up to five seconds or a drift of up to 5%, in either
    /// direction.
    fn clock_skew(&mut self) -> ClockSkew {
        let is_offset = self.random.random_ratio(1, 2);
        let sign = if self.random.random_ratio(1, 2) {
            1
        } else {
            -1
        };
        let offset_ms = self.random.between(100, 5_000) as i64;
        let drift_per_mille = self.random.between(5, 50) as i64;

        if is_offset {
            ClockSkew {
                offset_ns: sign * offset_ms * 1_000_000,
                drift_ppm: 0,
            }
        } else {
            ClockSkew {
                offset_ns: 0,
                drift_ppm: sign * drift_per_mille * 1_000,
            }
        }
    }

    /// Samples a wall clock offset of one minute to 45 days, in either direction.
    fn clock_jump(&mut self) -> ClockSkew {
        const MINUTE_NS: i64 = 60_000_000_000;

        let offset_ns = MINUTE_NS << self.random.between(0, 16);
        let is_forward = self.random.random_ratio(1, 2);
        ClockSkew {
            offset_ns: if is_forward { offset_ns } else { -offset_ns },
            drift_ppm: 0,
        }
    }

    fn corruption(&mut self) -> NodeFault {
        // Only a healthy majority can reveal that the end of a log is missing.
        if self.node_count < 3 {
            self.disk_fault(&[DiskMode::Flip])
        } else {
            self.disk_fault(&[DiskMode::Flip, DiskMode::Truncate])
        }
    }

    /// Samples a fault that has one of `modes` and applies to any file.
    fn disk_fault(&mut self, modes: &[DiskMode]) -> NodeFault {
        let index = self.random.below(modes.len() as u64) as usize;
        NodeFault::Disk(DiskFault {
            mode: modes[index],
            file: String::new(),
            seed: self.random.next_u64() as u32,
        })
    }

    /// Returns all directed links (from, to), in ascending order.
    fn all_links(&self) -> Vec<(usize, usize)> {
        let mut links = Vec::new();
        for from in 0..self.node_count {
            for to in 0..self.node_count {
                if from != to {
                    links.push((from, to));
                }
            }
        }
        links
    }

    /// Samples directed links to cut: one direction each for up to half of the node pairs, and for
    /// at least one pair.
    fn one_way_links(&mut self) -> Vec<(usize, usize)> {
        let mut links = self.all_links();
        links.retain(|(from, to)| from < to);
        self.random.shuffle(&mut links);
        let max_count = (links.len() as u64 / 2).max(1);
        links.truncate(self.random.between(1, max_count) as usize);

        for (from, to) in &mut links {
            let keeps_direction = self.random.random_ratio(1, 2);
            if !keeps_direction {
                std::mem::swap(from, to);
            }
        }
        links.sort_unstable();
        links
    }

    /// Samples a minority of the nodes, but at least one.
    fn minority(&mut self) -> Vec<usize> {
        let order = shuffled_nodes(self.node_count, self.random);
        let max_count = (self.node_count.saturating_sub(1) / 2).max(1);
        let count = self.random.between(1, max_count as u64) as usize;
        sorted_prefix(order, count)
    }

    /// Samples one node, a majority or all nodes, with equal probability.
    fn one_or_majority_or_all(&mut self) -> Vec<usize> {
        let order = shuffled_nodes(self.node_count, self.random);
        let counts = [1, self.node_count / 2 + 1, self.node_count];
        let count = counts[self.random.between(0, 2) as usize];
        sorted_prefix(order, count)
    }
}

/// Samples a bare majority of `node_count` nodes, in ascending order.
pub fn sample_majority(node_count: usize, random: &mut RandomStream) -> Vec<usize> {
    let order = shuffled_nodes(node_count, random);
    sorted_prefix(order, node_count / 2 + 1)
}

fn shuffled_nodes(node_count: usize, random: &mut RandomStream) -> Vec<usize> {
    let mut nodes: Vec<usize> = (0..node_count).collect();
    random.shuffle(&mut nodes);
    nodes
}

/// Returns the first `count` of `nodes`, in ascending order.
fn sorted_prefix(mut nodes: Vec<usize>, count: usize) -> Vec<usize> {
    nodes.truncate(count);
    nodes.sort_unstable();
    nodes
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::options::MAX_DURATION_MS;
    use crate::random::Seed;

    fn sample(kind: Fault, seed: u64, delay_scale: f64) -> FaultAction {
        let mut sampler = FaultSampler {
            node_count: 5,
            delay_scale,
            random: &mut Seed(seed).stream("test"),
        };
        sampler.sample(kind).action
    }

    #[test]
    fn sampled_faults_agree_with_their_definitions() {
        for &kind in Fault::ALL {
            let action = sample(kind, 1, 1.0);
            assert!(action.is_valid(kind, MAX_DURATION_MS), "{kind}");

            assert_eq!(
                action.node_fault().is_some(),
                kind.targets_nodes(),
                "{kind}"
            );
            if let Some(fault) = action.node_fault() {
                assert_eq!(fault.process_state(), kind.definition().process_state);
                assert_eq!(fault.kind().definition().disk, kind.definition().disk);
            }

            let is_scaled = sample(kind, 1, 2.0) != action;
            assert_eq!(is_scaled, kind.definition().uses_nemesis_delay, "{kind}");
        }
    }

    #[test]
    fn one_way_cuts_keep_reverse_link_open() {
        for seed in 0..100 {
            let FaultAction::Links { links, .. } = sample(Fault::Oneway, seed, 1.0) else {
                panic!("expected a fault on links");
            };
            assert!(!links.is_empty());
            assert!(links.iter().all(|&(from, to)| !links.contains(&(to, from))));
        }
    }

    #[test]
    fn kills_at_most_a_minority() {
        for seed in 0..100 {
            let nodes = sample(Fault::Kill, seed, 1.0).nodes();
            assert!((1..=2).contains(&nodes.len()));
        }
    }

    #[test]
    fn sampled_skew_is_bounded_in_both_directions() {
        let mut directions = BTreeSet::new();
        for seed in 0..200 {
            let action = sample(Fault::Skew, seed, 1.0);
            let Some(NodeFault::Skew(skew)) = action.node_fault() else {
                panic!("expected a skew");
            };
            assert_ne!(skew.offset_ns == 0, skew.drift_ppm == 0);
            assert!(skew.offset_ns.abs() <= 5_000_000_000);
            assert!(skew.drift_ppm.abs() <= 50_000);
            directions.insert((skew.offset_ns.signum(), skew.drift_ppm.signum()));
        }
        assert_eq!(directions.len(), 4);
    }
}
