//! Swarm testing: each run of a campaign gets its own faults and options.
//!
//! Features of a test can mask each other's bugs, so most runs omit some (Groce et al., *Swarm
//! Testing*, 2012). Times, rates and the number of faults are drawn on logarithmic scales, because
//! a bug needs the right order of magnitude. `docs/benchmarks.md` has the results on a benchmark.

use super::calibration::{Timing, round};
use crate::fault::Fault;
use crate::options::{Concurrency, LatencyDist, Liveness, NemesisTarget, RunOptions};
use crate::random::{RandomStream, Seed};
use crate::workload::scenario::Scenario;

/// The shortest run that leaves time for several elections, at the nominal timing.
const MIN_TIME_LIMIT_S: f64 = 4.0;

/// The value of `explore` for a scenario without servers.
pub(super) const TASK_EXPLORE: u32 = 8;

/// Returns whether `scenario` is known to work with any cluster size, load and timeout. Servers and
/// exercises such as `lock` depend on their own, so only their faults are drawn.
pub(super) fn accepts_any_load(scenario: &Scenario) -> bool {
    let guarantee = scenario.workload.linearizable_guarantee();
    let is_store = guarantee.is_some_and(|spec| spec.guarantee.model.is_plain_register());
    (is_store || scenario.workload.is_from_maelstrom())
        && scenario.text.is_none()
        && !scenario.has_network()
}

/// Returns a random subset of `faults`, in which every size is equally likely. Some bugs appear
/// only with no fault or with one.
pub(super) fn draw_subset(seed: Seed, faults: &[Fault]) -> Vec<Fault> {
    let density = seed.stream("swarm").next_f64();
    let is_on = |fault: &Fault| seed.stream(&format!("swarm/{fault}")).random_bool(density);
    faults.iter().copied().filter(is_on).collect()
}

/// Draws the faults of a run from `options.nemesis`, with times that are fractions of the run.
pub(super) fn draw_faults(seed: Seed, options: &RunOptions, timing: Timing) -> RunOptions {
    let random = &mut seed.stream("swarm/options");
    let scale = timing.time_scale();
    let time_limit = if scale <= 1.0 {
        options.time_limit
    } else {
        options.time_limit.max(MIN_TIME_LIMIT_S * scale)
    };

    let mut nemesis_target = options.nemesis_target.clone();
    if nemesis_target.is_empty() {
        nemesis_target.push(NemesisTarget::Node);
        if let Some(group) = draw_group_target(seed) {
            nemesis_target.push(group);
        }
    }

    RunOptions {
        nemesis: draw_nemesis(random, &options.nemesis),
        nemesis_target,
        nemesis_interval: log_uniform(random, time_limit / 40.0, time_limit / 4.0),
        nemesis_duration: Some(log_uniform(random, time_limit / 200.0, time_limit / 4.0).max(0.01)),
        time_limit,
        explore: draw_explore(random),
        ..options.clone()
    }
}

/// Lets one run in four explore thread schedules, which is slower.
fn draw_explore(random: &mut RandomStream) -> Option<u32> {
    let explores = random.random_ratio(1, 4);
    if explores {
        Some(draw_one(random, &[2, 4, 8]))
    } else {
        None
    }
}

/// Draws one of `choices`, each with the same probability.
pub(super) fn draw_one<T: Copy>(random: &mut RandomStream, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize]
}

/// Returns a non-empty subset of `faults`, unless there are none.
fn draw_nemesis(random: &mut RandomStream, faults: &[Fault]) -> Vec<Fault> {
    let mut nemesis = faults.to_vec();
    random.shuffle(&mut nemesis);
    nemesis.truncate(draw_one(random, &[1, 2, 3, 4, 6, 9]));
    nemesis.sort_unstable();
    nemesis
}

/// Lets the faults of one run in three also hit a majority or all nodes. Those expose data that is
/// replicated but not stored. In more runs, they would cost too much of the time with a leader.
pub(super) fn draw_group_target(seed: Seed) -> Option<NemesisTarget> {
    match seed.stream("swarm/group").below(6) {
        0 => Some(NemesisTarget::Majority),
        1 => Some(NemesisTarget::All),
        _ => None,
    }
}

/// Draws a non-empty subset of the targets `node`, `leader` and `sender`.
fn draw_node_targets(random: &mut RandomStream) -> Vec<NemesisTarget> {
    let mask = random.between(0b001, 0b111);
    let mut targets = Vec::new();
    for (bit, target) in [
        (0b001, NemesisTarget::Node),
        (0b010, NemesisTarget::Leader),
        (0b100, NemesisTarget::Sender),
    ] {
        if mask & bit != 0 {
            targets.push(target);
        }
    }
    targets
}

pub(super) fn log_uniform(random: &mut RandomStream, low: f64, high: f64) -> f64 {
    round(random.log_uniform(low, high))
}

/// Draws all options of a run, for a program with the nominal timing. `options.nemesis` lists the
/// faults to choose from.
pub(super) fn draw_options(seed: Seed, options: &RunOptions) -> RunOptions {
    let random = &mut seed.stream("swarm/options");
    let nemesis = draw_nemesis(random, &options.nemesis);
    let mut nemesis_target = draw_node_targets(random);
    if let Some(group) = draw_group_target(seed) {
        nemesis_target.push(group);
    }

    let distributions = [
        LatencyDist::Constant,
        LatencyDist::Uniform,
        LatencyDist::Exponential,
    ];
    let mut drawn = RunOptions {
        node_count: draw_one(random, &[3, 3, 3, 4, 5, 5]),
        concurrency: Concurrency::PerNode(draw_one(random, &[1, 2, 4])),
        latency_dist: draw_one(random, &distributions),
        nemesis,
        nemesis_target,
        explore: draw_explore(random),
        liveness: Some(Liveness::All),
        recovery: 30.0,
        stop_on_violation: true,
        ..options.clone()
    };

    // Elections under heavy faults and latency delay requests for longer than the workload's
    // availability rule allows.
    if options.availability.is_none() {
        drawn.without.push("availability".to_owned());
    }
    // Latencies that vary let messages overtake each other.
    if !drawn.nemesis.contains(&Fault::Reorder) {
        drawn.latency_dist = LatencyDist::Constant;
    }

    let mut between = |low, high| log_uniform(random, low, high);
    drawn.rate = between(5.0, 150.0);
    drawn.time_limit = between(MIN_TIME_LIMIT_S, 12.0);
    drawn.timeout = between(500.0, 2000.0) as u64;
    drawn.latency = Some(between(0.5, 40.0));
    drawn.nemesis_interval = between(0.1, 1.5);
    drawn.nemesis_duration = Some(between(0.01, 2.0));
    drawn.nemesis_delay = Some(between(100.0, 2000.0));
    drawn
}
