//! The search for bugs in servers, stores and applications.
//!
//! Under a workload, it begins with dense runs, each of which has many short faults of one kind.
//! Those of `sweep` hit one role, and the aimed ones follow one kind of event, such as a rename
//! (Gao et al., *Coverage Guided Fault Injection for Cloud Systems*, 2023). The runs of `harsh` are
//! in between. The user's own tests wait out every fault, so they begin with single ones.
//!
//! After the first runs of `sweep`, four kinds of simple run take turns:
//!
//! - Its other runs.
//! - Further aimed faults.
//! - Combinations of short faults, as in `swarm`.
//! - Its first runs again, at new times.
//!
//! Each run depends only on its number, and not on the results of the others.

use std::borrow::Cow;

use super::calibration::round;
use super::guidance::pair_name;
use super::plan::MatrixCell;
use super::profile::Profile;
use super::swarm::{self, log_uniform};
use super::sweep::{Injection, SHORT_S};
use crate::fault::Fault;
use crate::loader::scenarios::resolve_scenario;
use crate::options::{NemesisTarget, RunOptions};
use crate::random::{RandomStream, Seed};
use crate::workload::scenario::{Layout, Scenario, TaskPhase, Transport};

const KINDS_OF_RUN: usize = 4;
/// The length of the cycle in which simple runs alternate with aimed and harsh ones.
const CYCLE: u32 = 4;
/// The number of cycles that have an aimed run.
const MAX_EARLY_AIMS: usize = 6;
/// The number of restarts that an aimed run should cause, and its minimum number of faults.
const AIMED_RESTARTS: f64 = 14.0;
const MIN_AIMED_FAULTS: f64 = 4.0;

/// The kind of a run, with the number of earlier runs of that kind.
#[derive(Clone, Copy)]
enum Turn {
    Simple(u32),
    EarlyAim(u32),
    Harsh(u32),
}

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
        let mut draw = match self.turn(number) {
            Turn::Simple(turn) => self.draw_simple(turn, seed),
            Turn::Harsh(turn) => self.keep_fixed(&self.draw_harsh(turn, seed)).into(),
            Turn::EarlyAim(turn) => self
                .draw_aimed(turn as usize, seed, &mut seed.stream("search"))
                .expect("an early aim exists")
                .into(),
        };

        // The verdict is known from the first violation on.
        draw.options.stop_on_violation |= !self.cell.is_fixed("stop_on_violation");
        draw
    }

    /// Returns whether operations keep arriving whatever happens to them, so that one run can take
    /// many faults. Tests and scripts decide their own load, and may give up after a long outage.
    pub(super) fn has_steady_load(&self) -> bool {
        self.layout.transport.is_some() && !self.scenario.is_scripted()
    }

    /// Returns the kind of the run with this `number`.
    ///
    /// The second run of an early cycle is aimed, and that of a later one harsh on a cluster. The
    /// fourth is harsh.
    fn turn(&self, number: u32) -> Turn {
        if !self.has_steady_load() {
            return Turn::Simple(number);
        }

        let is_cluster = self.cell.options.node_count > 1;
        let early_aims = self.early_aim_count() as u32;

        let count_before = |end: u32| {
            let seconds = (end + CYCLE - 2) / CYCLE;
            let aimed = seconds.min(early_aims);
            let late_seconds = seconds.saturating_sub(MAX_EARLY_AIMS as u32);
            let harsh = end / CYCLE + if is_cluster { late_seconds } else { 0 };
            (aimed, harsh)
        };
        let (aimed, harsh) = count_before(number);
        match count_before(number + 1) {
            (more, _) if more > aimed => Turn::EarlyAim(aimed),
            (_, more) if more > harsh => Turn::Harsh(harsh),
            _ => Turn::Simple(number - aimed - harsh),
        }
    }

    fn early_aim_count(&self) -> usize {
        if self.has_steady_load() {
            self.aims().len().min(MAX_EARLY_AIMS)
        } else {
            0
        }
    }

    /// Returns the simple run with this `number`.
    fn draw_simple(&self, number: u32, seed: Seed) -> Draw {
        let random = &mut seed.stream("search");
        let (deferred, first): (Vec<_>, Vec<_>) = self
            .injections()
            .into_iter()
            .partition(|injection| injection.pattern == self.deferred_pattern());

        let draw = match (number as usize).checked_sub(first.len()) {
            None => self.take_turn(&first, number as usize, random),
            Some(index) => {
                let turn = index / KINDS_OF_RUN;
                match index % KINDS_OF_RUN {
                    0 => self.take_turn(&deferred, turn, random),
                    1 => self
                        .draw_aimed(self.early_aim_count() + turn, seed, random)
                        .map(Draw::from),
                    2 => None,
                    _ => self.take_turn(&first, first.len() + turn, random),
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
        let mut drawn = RunOptions {
            nemesis: vec![aim.fault],
            nemesis_after: Some(aim.event.to_owned()),
            nemesis_target: vec![aim.target],
            explore: None,
            ..self.draw_combination(seed, random)
        };

        if self.has_steady_load() {
            // Restarts cost the most, so faults are rarer if there are more nodes.
            let count = (AIMED_RESTARTS / drawn.node_count as f64).max(MIN_AIMED_FAULTS);
            // A third of each period is downtime.
            let period_s = drawn.time_limit / count;
            drawn.nemesis_interval = round(period_s * 2.0 / 3.0);
            drawn.nemesis_duration = Some(round(period_s / 3.0).min(SHORT_S));
        }
        Some(self.keep_fixed(&drawn))
    }

    /// Returns the number of pairs of an event and a fault.
    pub(super) fn pair_count(&self) -> usize {
        self.aims()
            .iter()
            .filter(|aim| aim.target == NemesisTarget::Node)
            .count()
    }

    /// Returns each pair of an event and a fault, the most telling first. Crashes also hit a
    /// majority and all nodes.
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

        // A crash between the steps of a change, such as a snapshot, comes first. A power loss
        // includes a kill, and no replica can repair one that hits all nodes.
        let has_replicas = self.layout.transport.is_some() && self.has_target(All);
        let best_target = if has_replicas { All } else { Node };
        self.seed.stream("search/aims").shuffle(&mut aims);
        aims.sort_by_key(|aim| {
            let is_step = aim.event.contains(": rename ") || aim.event.contains(": truncate ");
            let name = pair_name(aim.fault.as_str(), aim.event);
            let was_tried = self.cell.guidance.tried_pairs.contains(&name);
            let is_milder = aim.fault != Fault::Power || aim.target != best_target;
            (was_tried, !is_crash(aim.fault), !is_step, is_milder)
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
