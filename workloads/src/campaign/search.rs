//! The search for bugs in servers, stores and applications. Simple runs alternate with those of
//! `harsh`. They begin with each single fault of `sweep`, and four kinds then take turns:
//!
//! - One fault that is repeated on one role.
//! - Faults just after an event, such as a rename (Gao et al., *Coverage Guided Fault Injection for
//!   Cloud Systems*, 2023).
//! - Combinations of short faults, as in `swarm`.
//! - The single faults again, at new times.
//!
//! Each run depends only on its number, and not on the results of the others.

use std::borrow::Cow;

use super::calibration::round;
use super::guidance::pair_name;
use super::plan::MatrixCell;
use super::profile::Profile;
use super::swarm::{self, log_uniform};
use super::sweep::Injection;
use crate::fault::Fault;
use crate::loader::scenarios::resolve_scenario;
use crate::options::{NemesisTarget, RunOptions};
use crate::random::{RandomStream, Seed};
use crate::workload::scenario::{Layout, Scenario, TaskPhase, Transport};

const KINDS_OF_RUN: usize = 4;
/// One in this many runs is harsh, for a cluster and for a single node.
const CLUSTER_HARSH_PERIOD: u32 = 2;
const SINGLE_NODE_HARSH_PERIOD: u32 = 4;
/// At first, one in this many harsh runs gives way to an aimed one, up to this number of them.
const HARSH_TURNS_PER_AIM: u32 = 3;
const MAX_EARLY_AIMS: usize = 6;

/// A fault just after an event.
#[derive(Clone, Copy)]
struct Aim<'a> {
    event: &'a str,
    fault: Fault,
    target: NemesisTarget,
}

/// The choices for one run.
pub(super) struct Draw {
    pub(super) options: RunOptions,
    pub(super) injection: Option<Injection>,
    /// Whether no earlier run has that injection.
    pub(super) is_first: bool,
}

impl From<RunOptions> for Draw {
    fn from(options: RunOptions) -> Self {
        Self {
            options,
            injection: None,
            is_first: false,
        }
    }
}

/// The choices of one cell of a campaign.
pub(super) struct Search<'a> {
    /// The cell, with a `time_limit` that is `stretch` times its own.
    pub(super) cell: Cow<'a, MatrixCell>,
    pub(super) stretch: f64,
    pub(super) scenario: &'a Scenario,
    pub(super) layout: Layout,
    pub(super) profile: &'a Profile,
    /// The faults of the cell that can affect its programs.
    pub(super) faults: Vec<Fault>,
    /// The seed of the campaign.
    seed: Seed,
}

impl<'a> Search<'a> {
    /// Returns `None` for a cell that has no profile, or does not draw its options.
    pub(super) fn new(cell: &'a MatrixCell, seed: Seed) -> Option<Self> {
        let profile = cell
            .profile
            .as_ref()
            .filter(|_| cell.fixed_options.is_some())?;
        let scenario = resolve_scenario(&cell.options).ok()?;
        let layout = scenario.layout(&cell.options).ok()?;

        let mut faults = cell.options.nemesis.clone();
        let is_embedded_store =
            layout.transport == Some(Transport::Stdio) && layout.node_count == 1;
        let must_persist = profile.writes_files && faults.iter().copied().any(is_crash);
        if is_embedded_store && must_persist && !cell.has_own_faults() {
            faults.push(Fault::DiskError);
        }

        let mut cell = Cow::Borrowed(cell);
        let stretch = if cell.is_fixed("time_limit") {
            1.0
        } else {
            profile.stretch()
        };
        if stretch > 1.0 {
            cell.to_mut().options.time_limit *= stretch;
        }
        Some(Self {
            cell,
            stretch,
            scenario,
            layout,
            profile,
            faults,
            seed,
        })
    }

    /// Returns the run with this `number`.
    pub(super) fn draw(&self, number: u32) -> Draw {
        let seed = self.seed.nth(number.into());
        let mut draw = match self.harsh_period() {
            Some(period) if number % period == period - 1 => {
                let turn = number / period;
                self.draw_early_aim(turn, seed)
                    .unwrap_or_else(|| self.keep_fixed(&self.draw_harsh(turn, seed)))
                    .into()
            }
            Some(period) => self.draw_simple(number - number / period, seed),
            None => self.draw_simple(number, seed),
        };

        // The verdict is known from the first violation on.
        draw.options.stop_on_violation |= !self.cell.is_fixed("stop_on_violation");
        draw
    }

    /// Returns `n` if every `n`th run is harsh. The user's own tests get no harsh runs, because
    /// they may give up after a long outage, and decide their own load.
    fn harsh_period(&self) -> Option<u32> {
        if self.layout.transport.is_none() || self.scenario.is_scripted() {
            None
        } else if self.cell.options.node_count > 1 {
            Some(CLUSTER_HARSH_PERIOD)
        } else {
            Some(SINGLE_NODE_HARSH_PERIOD)
        }
    }

    /// Returns the aimed run that replaces this turn of the harsh runs, if one does. A slow server
    /// would otherwise spend its whole budget before the first.
    fn draw_early_aim(&self, harsh_turn: u32, seed: Seed) -> Option<RunOptions> {
        let turn = (harsh_turn / HARSH_TURNS_PER_AIM) as usize;
        let is_due = harsh_turn % HARSH_TURNS_PER_AIM == 2 && turn < self.early_aim_count();
        is_due.then(|| self.draw_aimed(turn, seed, &mut seed.stream("search")))?
    }

    fn early_aim_count(&self) -> usize {
        match self.harsh_period() {
            Some(_) => self.aims().len().min(MAX_EARLY_AIMS),
            None => 0,
        }
    }

    /// Returns the simple run with this `number`.
    fn draw_simple(&self, number: u32, seed: Seed) -> Draw {
        let random = &mut seed.stream("search");
        let (repeated, single): (Vec<_>, Vec<_>) = self
            .injections()
            .into_iter()
            .partition(|injection| self.is_deferred(injection.pattern, &injection.role));

        let draw = match (number as usize).checked_sub(single.len()) {
            None => self.take_turn(&single, number as usize, random),
            Some(index) => {
                let turn = index / KINDS_OF_RUN;
                match index % KINDS_OF_RUN {
                    0 => self.take_turn(&repeated, turn, random),
                    1 => self
                        .draw_aimed(self.early_aim_count() + turn, seed, random)
                        .map(Draw::from),
                    2 => None,
                    _ => self.take_turn(&single, single.len() + turn, random),
                }
            }
        };
        draw.unwrap_or_else(|| {
            let options = self.keep_fixed(&self.draw_combination(seed, random));
            self.cell.with_rounds(seed, options).into()
        })
    }

    fn take_turn(
        &self,
        injections: &[Injection],
        turn: usize,
        random: &mut RandomStream,
    ) -> Option<Draw> {
        let injection = &injections[turn.checked_rem(injections.len())?];
        let is_first = turn < injections.len();
        let is_new = is_first && !self.cell.guidance.tested.contains(injection);
        Some(Draw {
            options: self.inject(injection, is_new, random)?,
            injection: Some(injection.clone()),
            is_first,
        })
    }

    fn keep_fixed(&self, drawn: &RunOptions) -> RunOptions {
        self.cell
            .options
            .clone()
            .overriding(drawn, &|key| self.cell.is_fixed(key))
    }

    fn draw_combination(&self, seed: Seed, random: &mut RandomStream) -> RunOptions {
        let mut drawn = swarm::draw_faults(seed, &self.cell.options, self.cell.timing);
        for target in [NemesisTarget::Leader, NemesisTarget::Client] {
            let is_drawn = random.random_ratio(1, 2);
            if is_drawn && self.has_target(target) {
                drawn.nemesis_target.push(target);
            }
        }

        drawn.nemesis_interval =
            log_uniform(random, drawn.time_limit / 16.0, drawn.time_limit / 4.0);
        if self.layout.is_driven_by_tests() {
            drawn.nemesis_packets = Some(self.profile.packets);
        } else {
            // Clients do not wait, so the nodes must be up for enough of their operations.
            let max_s = round(drawn.nemesis_interval / drawn.nemesis.len() as f64);
            drawn.nemesis_duration = drawn.nemesis_duration.map(|seconds| seconds.min(max_s));
        }
        drawn
    }

    fn draw_aimed(&self, turn: usize, seed: Seed, random: &mut RandomStream) -> Option<RunOptions> {
        let aims = self.aims();
        let aim = aims[turn.checked_rem(aims.len())?];
        Some(self.keep_fixed(&RunOptions {
            nemesis: vec![aim.fault],
            nemesis_after: Some(aim.event.to_owned()),
            nemesis_target: vec![aim.target],
            explore: None,
            ..self.draw_combination(seed, random)
        }))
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
        for event in self.profile.event_counts.keys() {
            for &fault in &self.cell.options.nemesis {
                for target in [Node, Majority, All] {
                    if fault.can_follow_event()
                        && self.has_target(target)
                        && (target == Node || is_crash(fault))
                    {
                        aims.push(Aim {
                            event,
                            fault,
                            target,
                        });
                    }
                }
            }
        }

        // A crash between the steps of a change, such as a snapshot, comes first.
        self.seed.stream("search/aims").shuffle(&mut aims);
        aims.sort_by_key(|aim| {
            let is_step = aim.event.contains(": rename ") || aim.event.contains(": truncate ");
            let name = pair_name(aim.fault.as_str(), aim.event);
            let was_tried = self.cell.guidance.tried_pairs.contains(&name);
            (was_tried, !is_crash(aim.fault), !is_step)
        });
        aims
    }

    pub(super) fn has_target(&self, target: NemesisTarget) -> bool {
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
}

pub(super) fn is_crash(fault: Fault) -> bool {
    matches!(fault, Fault::Kill | Fault::Power)
}
