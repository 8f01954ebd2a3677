//! Swarm testing: each run of a campaign gets its own faults and options.
//!
//! Features of a test can mask each other's bugs, so most runs omit some (Groce et al., *Swarm
//! Testing*, 2012). Times, rates and the number of faults are drawn on logarithmic scales, because
//! a bug needs the right order of magnitude. `docs/benchmarks.md` has the results on a benchmark.

use super::calibration::round;
use crate::options::{Concurrency, Fault, LatencyDist, Liveness, NemesisTarget, RunOptions};
use crate::random::Seed;

/// The faults of a campaign that lists none. Clock skew is absent, because a correct program may
/// rely on leases.
pub(super) const DEFAULT_FAULTS: [Fault; 9] = [
    Fault::Partition,
    Fault::Oneway,
    Fault::Loss,
    Fault::Duplicate,
    Fault::Reorder,
    Fault::Delay,
    Fault::Kill,
    Fault::Pause,
    Fault::Power,
];

/// Returns a random subset of `faults`, in which every size is equally likely. Some bugs appear
/// only with no fault or with one.
pub(super) fn draw_subset(seed: Seed, faults: &[Fault]) -> Vec<Fault> {
    let density = seed.stream("swarm").next_f64();
    let is_on = |fault: &Fault| seed.stream(&format!("swarm/{fault}")).random_bool(density);
    faults.iter().copied().filter(is_on).collect()
}

/// Draws all options of a run, for a program with the nominal timing. `options.nemesis` lists the
/// faults to choose from.
pub(super) fn draw_options(seed: Seed, options: &RunOptions) -> RunOptions {
    let random = &mut seed.stream("swarm/options");
    let mut nemesis = options.nemesis.clone();
    random.shuffle(&mut nemesis);
    nemesis.truncate([1, 2, 3, 4, 6, 9][random.below(6) as usize]);
    nemesis.sort_unstable();
    let targets = [
        NemesisTarget::Node,
        NemesisTarget::Leader,
        NemesisTarget::Sender,
    ];
    let target_bits = random.between(1, 7);
    let targets = (0..)
        .zip(targets)
        .filter(|(bit, _)| target_bits >> bit & 1 == 1);
    let dists = [
        LatencyDist::Constant,
        LatencyDist::Uniform,
        LatencyDist::Exponential,
    ];
    let mut drawn = RunOptions {
        node_count: [3, 3, 3, 4, 5, 5][random.below(6) as usize],
        concurrency: Concurrency::PerNode(1 << random.below(3)),
        latency_dist: dists[random.below(3) as usize],
        nemesis,
        nemesis_target: targets.map(|(_, target)| target).collect(),
        explore: random.random_ratio(1, 4).then(|| 2 << random.below(3)),
        liveness: Some(Liveness::All),
        recovery: 30.0,
        stop_on_violation: true,
        // Elections under heavy faults and latency delay requests for longer than this check
        // allows.
        without: vec!["availability".to_owned()],
        ..options.clone()
    };
    // Latencies that vary let messages overtake each other.
    if !drawn.nemesis.contains(&Fault::Reorder) {
        drawn.latency_dist = LatencyDist::Constant;
    }
    let mut between = |low: f64, high: f64| round(low * (high / low).powf(random.next_f64()));
    drawn.rate = between(5.0, 150.0);
    drawn.time_limit = between(4.0, 12.0);
    drawn.timeout = between(500.0, 2000.0) as u64;
    drawn.latency = Some(between(0.5, 40.0));
    drawn.nemesis_interval = between(0.1, 1.5);
    drawn.nemesis_duration = Some(between(0.01, 2.0));
    drawn.nemesis_delay = Some(between(100.0, 2000.0));
    drawn
}
