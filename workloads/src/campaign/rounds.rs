//! Turns the drawn runs of a workload that requires convergence into runs with rounds.

use super::plan::MatrixCell;
use super::swarm;
use crate::loader::scenarios::resolve_scenario;
use crate::options::{NemesisTarget, RunOptions};
use crate::random::Seed;

/// The rounds of a run. Starting the nodes costs about as much as five of them.
const ROUNDS: u32 = 30;

/// The range of the longest round, in seconds, for a program with the nominal timing.
const MIN_TIME_LIMIT_S: f64 = 5.0;
const MAX_TIME_LIMIT_S: f64 = 45.0;

/// The options that decide the load or the times of faults, which rounds would draw instead.
const SHAPE_KEYS: [&str; 5] = [
    "rounds",
    "rate",
    "nemesis_interval",
    "nemesis_duration",
    "nemesis_after",
];

impl MatrixCell {
    /// Returns `drawn` with rounds, unless they would not help or the user has ruled them out.
    pub(super) fn with_rounds(&self, seed: Seed, drawn: RunOptions) -> RunOptions {
        let scenario = resolve_scenario(&self.options).expect("the campaign has loaded it");
        let random = &mut seed.stream("swarm/rounds");
        let time_limit = swarm::log_uniform(random, MIN_TIME_LIMIT_S, MAX_TIME_LIMIT_S);

        // A short round may be over before the message that an aimed fault waits for.
        let mut nemesis_target = vec![NemesisTarget::Node];
        nemesis_target.extend(swarm::draw_group_target(seed));
        // Each round draws its own subset. A few runs omit some faults altogether, in case one of
        // them fails every run and hides the others.
        let nemesis = if random.random_ratio(1, 4) {
            &drawn.nemesis
        } else {
            &self.options.nemesis
        };
        let shaped = RunOptions {
            nemesis: nemesis.clone(),
            rounds: Some(ROUNDS),
            time_limit: time_limit * self.timing.time_scale(),
            nemesis_target,
            nemesis_delay: None,
            ..drawn.clone()
        };
        let shaped = drawn.clone().overriding(&shaped, &|key| self.is_fixed(key));

        // Anomalies of isolation need steady contention, so half of those runs keep their load.
        let needs_load = scenario.workload.is_transactional() && random.random_ratio(1, 2);
        // Exploration makes the idle time between rounds expensive.
        let may_help = drawn.node_count > 1
            && !drawn.nemesis.is_empty()
            && drawn.explore.is_none()
            && !needs_load;
        let is_allowed = !SHAPE_KEYS.iter().any(|key| self.is_fixed(key));
        if may_help && is_allowed && scenario.has_rounds(&shaped) {
            scenario.without_ignored_options(&shaped)
        } else {
            drawn
        }
    }
}
