//! The search for bugs in servers and applications. Three kinds of run take turns:
//!
//! - Short faults at random times, as in `swarm`.
//! - Long outages, which outlast leases and watchdogs.
//! - Faults just after an event, such as a rename (Gao et al., *Coverage Guided Fault Injection for
//!   Cloud Systems*, 2023).
//!
//! The last two go through a shuffled list, so that no choice repeats before all have been tried.
//! Each run therefore depends only on its number, and not on the results of the others.

use super::calibration::round;
use super::plan::MatrixCell;
use super::profile::Profile;
use super::swarm::{draw_one, log_uniform};
use crate::fault::{Drops, Fault, ProcessState};
use crate::loader::scenarios::resolve_scenario;
use crate::options::{MAX_DURATION_S, NemesisTarget, RunOptions};
use crate::random::{RandomStream, Seed};
use crate::workload::scenario::{Scenario, TaskPhase, Transport};

const KINDS_OF_RUN: u32 = 3;

/// Shorter outages are left to the other kinds of run.
const MIN_OUTAGE_S: f64 = 4.0;

/// A fault just after an event.
#[derive(Clone, Copy)]
struct Aim<'a> {
    event: &'a str,
    fault: Fault,
    target: NemesisTarget,
}

impl Aim<'_> {
    /// Returns the priority, given how often the event has occurred. The best aim is a crash
    /// between the steps of a rare change, such as a snapshot and the truncation of its log.
    fn weight(&self, event_count: u64) -> f64 {
        let is_step = [": rename ", ": truncate "]
            .iter()
            .any(|verb| self.event.contains(verb));
        let factor = if !is_crash(self.fault) {
            1.0
        } else if is_step {
            24.0
        } else {
            4.0
        };
        factor / f64::from(event_count.max(16).ilog2())
    }
}

/// The choices of one cell of a campaign.
pub(super) struct Search<'a> {
    cell: &'a MatrixCell,
    scenario: &'a Scenario,
    profile: &'a Profile,
    /// The seed of the campaign.
    seed: Seed,
}

impl<'a> Search<'a> {
    /// Returns `None` for a cell without a profile.
    pub(super) fn new(cell: &'a MatrixCell, seed: Seed) -> Option<Self> {
        Some(Self {
            cell,
            profile: cell.profile.as_ref()?,
            scenario: resolve_scenario(&cell.options).ok()?,
            seed,
        })
    }

    /// Returns the options of the run with this `number`, given those that `swarm` has drawn.
    pub(super) fn draw(&self, number: u32, mut drawn: RunOptions) -> RunOptions {
        let random = &mut self.seed.nth(number.into()).stream("search");
        let turn = (number / KINDS_OF_RUN) as usize;
        match number % KINDS_OF_RUN {
            1 if let Some((fault, target)) = self.outages().into_iter().cycle().nth(turn) => {
                drawn.nemesis = vec![fault];
                drawn.nemesis_target =
                    vec![target.unwrap_or_else(|| self.draw_scope(fault, random))];
                self.with_long_outages(drawn, random)
            }
            2 if let Some(aim) = self.aims().into_iter().cycle().nth(turn) => RunOptions {
                nemesis: vec![aim.fault],
                nemesis_after: Some(aim.event.to_owned()),
                nemesis_target: vec![aim.target],
                nemesis_interval: log_uniform(
                    random,
                    drawn.time_limit / 40.0,
                    drawn.time_limit / 8.0,
                ),
                explore: None,
                ..drawn
            },
            _ => {
                for target in [NemesisTarget::Leader, NemesisTarget::Client] {
                    let is_drawn = random.random_ratio(1, 2);
                    if is_drawn && self.has_target(target) {
                        drawn.nemesis_target.push(target);
                    }
                }
                drawn
            }
        }
    }

    /// Returns the number of pairs of an event and a fault.
    pub(super) fn pair_count(&self) -> usize {
        self.aims()
            .iter()
            .filter(|aim| aim.target == NemesisTarget::Node)
            .count()
    }

    /// Returns each pair of an event and a fault. Crashes also hit a majority and all nodes.
    fn aims(&self) -> Vec<Aim<'a>> {
        use NemesisTarget::{All, Majority, Node};

        if self.cell.is_fixed("nemesis_after")
            || self.cell.is_fixed("nemesis")
            || !self.cell.options.can_await_events()
        {
            return Vec::new();
        }

        let mut aims = Vec::new();
        for (event, &count) in &self.profile.event_counts {
            for &fault in &self.cell.options.nemesis {
                let targets: &[NemesisTarget] = if is_crash(fault) {
                    &[Node, Majority, All]
                } else {
                    &[Node]
                };
                for &target in targets {
                    if fault.can_follow_event() && self.has_target(target) {
                        let aim = Aim {
                            event,
                            fault,
                            target,
                        };
                        aims.push((aim, aim.weight(count)));
                    }
                }
            }
        }
        weighted_shuffle(aims, &mut self.seed.stream("search/aims"))
    }

    /// Returns the faults that cause an outage, each with its target unless that is random.
    fn outages(&self) -> Vec<(Fault, Option<NemesisTarget>)> {
        use NemesisTarget::{Client, Leader};

        if self.cell.is_fixed("nemesis_duration") {
            return Vec::new();
        }

        let faults = &self.cell.options.nemesis;
        let mut outages = Vec::new();
        for &fault in faults.iter().filter(|fault| is_outage(**fault)) {
            outages.push(((fault, None), 1.0));
        }

        // These victims survive, and may go on to use a role or a lease that they have lost.
        for (fault, target) in [
            (Fault::Pause, Client),
            (Fault::Pause, Leader),
            (Fault::Partition, Leader),
        ] {
            if faults.contains(&fault) && self.has_target(target) {
                let outage = (fault, Some(target));
                outages.extend([(outage, 32.0), (outage, 2.0)]);
            }
        }
        weighted_shuffle(outages, &mut self.seed.stream("search/outages"))
    }

    fn has_target(&self, target: NemesisTarget) -> bool {
        let has_adapters = self.scenario.transport == Some(Transport::Adapter);
        let is_cluster = self.cell.options.node_count > 1;
        match target {
            NemesisTarget::Node => true,
            NemesisTarget::Leader if has_adapters => is_cluster && self.profile.has_named_leader,
            NemesisTarget::Leader => is_cluster && self.scenario.transport.is_some(),
            NemesisTarget::Client => has_adapters || self.scenario.has_phase(TaskPhase::Test),
            NemesisTarget::Majority => self.cell.options.node_count > 2,
            NemesisTarget::All => is_cluster,
            NemesisTarget::Sender => false,
        }
    }

    /// Draws whether a fault hits single nodes, a majority or all nodes.
    fn draw_scope(&self, fault: Fault, random: &mut RandomStream) -> NemesisTarget {
        use NemesisTarget::{All, Majority, Node};

        let target = draw_one(random, &[Node, Node, Majority, All]);
        if self.has_target(target) && target.applies_to(fault) {
            target
        } else {
            Node
        }
    }

    /// Draws the length of the faults, and extends the run and its recovery to fit.
    fn with_long_outages(&self, drawn: RunOptions, random: &mut RandomStream) -> RunOptions {
        let duration_s = self.draw_outage_s(random);
        let base_s = drawn.time_limit;
        let is_driven_by_tests =
            self.scenario.transport.is_none() && self.scenario.has_phase(TaskPhase::Test);
        // Tests end by themselves, and short ones reach only the first part of the schedule.
        let (extension_s, max_interval_s) = if is_driven_by_tests {
            (0.0, base_s / 10.0)
        } else {
            (1.5 * duration_s, (base_s / 4.0).min(duration_s))
        };

        RunOptions {
            nemesis_duration: Some(duration_s),
            nemesis_interval: log_uniform(random, max_interval_s / 4.0, max_interval_s),
            time_limit: (base_s + extension_s.ceil()).min(MAX_DURATION_S),
            // With exponential backoff, the next attempt can be as far away as the first one.
            recovery: (drawn.recovery + (2.0 * duration_s).ceil()).min(MAX_DURATION_S),
            explore: None,
            ..drawn
        }
    }

    /// Half of the outages just outlast a timeout. The others are blind, because many leases are
    /// only compared with the clock, and never become a timer.
    fn draw_outage_s(&self, random: &mut RandomStream) -> f64 {
        let max_s = self.profile.max_outage_s();
        let mut timeouts_s = Vec::from_iter(
            self.profile
                .timeouts_s
                .iter()
                .map(|&seconds| seconds as f64),
        );
        timeouts_s.retain(|seconds| (MIN_OUTAGE_S..=2.0 * max_s).contains(seconds));

        let follows_timeout = random.random_ratio(1, 2);
        if follows_timeout && !timeouts_s.is_empty() {
            round(draw_one(random, &timeouts_s) * (1.0 + random.next_f64()))
        } else {
            log_uniform(random, MIN_OUTAGE_S, max_s)
        }
    }
}

fn is_crash(fault: Fault) -> bool {
    matches!(fault, Fault::Kill | Fault::Power)
}

fn is_outage(fault: Fault) -> bool {
    let definition = fault.definition();
    let stops_service = definition.process_state != ProcessState::Running
        || matches!(definition.drops, Drops::OnCutLinks);
    stops_service && fault.repeats() && !fault.is_maintenance()
}

/// Samples all items without replacement, in proportion to their weights (Efraimidis and Spirakis,
/// *Weighted Random Sampling with a Reservoir*, 2006).
fn weighted_shuffle<T>(items: Vec<(T, f64)>, random: &mut RandomStream) -> Vec<T> {
    let mut keyed = Vec::new();
    for (item, weight) in items {
        keyed.push((random.next_f64().powf(1.0 / weight), item));
    }
    keyed.sort_by(|(left, _), (right, _)| right.total_cmp(left));
    keyed.into_iter().map(|(_, item)| item).collect()
}
