//! Runs with one kind of fault on one role, so that a failure has a single cause.
//!
//! Most failures in production need no more (Yuan et al., *Simple Testing Can Prevent Most Critical
//! Failures*, 2014). Each run is the user's scenario with further `[[fault]]` tables.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use toml::{Table, toml};

use super::calibration::round;
use super::harsh::FIRST_OUTAGE_S;
use super::search::{Search, is_crash};
use super::swarm::{draw_one, log_uniform};
use crate::fault::{Fault, ProcessState};
use crate::loader::scenarios::extend_scenario;
use crate::options::{NemesisTarget, RunOptions};
use crate::random::RandomStream;
use crate::workload::scenario::{Role, Target};

/// The role of the clients that have no name.
const CLIENT: &str = "client";
const MIN_REPETITIONS: u64 = 3;
const MAX_REPETITIONS: u64 = 8;
pub(super) const SHORT_S: f64 = 1.0;
/// The first length of a long fault, which outlasts common leases.
const LONG_S: f64 = 40.0;
const MIN_LONG_S: f64 = 4.0;
/// The longest outage as a multiple of the workload. Too few operations would complete otherwise.
const MAX_OUTAGE_RATIO: f64 = 4.0;

/// The length and the number of the faults in a run.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Pattern {
    /// One fault of at most a second.
    Short,
    /// One fault that outlasts timeouts.
    Long,
    /// Several short faults. The first such run may end with a long one.
    Repeated,
}

impl Pattern {
    /// All patterns, in the order of a table's columns.
    pub const ALL: [Self; 3] = [Self::Short, Self::Long, Self::Repeated];
}

/// One kind of fault on one role.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Injection {
    /// The name of a process, or `leader`, `all nodes` or `client`.
    pub role: String,
    /// The kind of fault.
    pub fault: Fault,
    /// The length and the number of the faults.
    pub pattern: Pattern,
}

/// A part of the system, with the targets that can stand for it.
struct RoleTargets {
    name: String,
    targets: Vec<Target>,
}

fn stops_process(fault: Fault) -> bool {
    fault.definition().process_state == ProcessState::Down
}

impl Search<'_> {
    /// Returns the faults of each role, in the order of their patterns. Each kind of fault gets a
    /// turn before any gets its next role. Those that earlier campaigns have tested come last.
    pub(super) fn injections(&self) -> Vec<Injection> {
        if ["nemesis", "nemesis_after", "nemesis_target"]
            .iter()
            .any(|key| self.cell.is_fixed(key))
        {
            return Vec::new();
        }

        let is_single_server = self.has_steady_load() && self.layout.node_count == 1;
        let mut ordered = BTreeMap::new();
        for &fault in &self.faults {
            for (turn, role) in self.roles(fault).into_iter().enumerate() {
                for (pass, &pattern) in self.patterns(fault).iter().enumerate() {
                    // A power loss includes a kill, which is harsher than a restart. While the only
                    // server is paused, nothing happens.
                    let is_milder = fault == Fault::Kill
                        || fault.is_graceful()
                        || (fault == Fault::Pause && is_single_server);
                    let is_deferred = pattern == self.deferred_pattern();
                    let key = (is_deferred, pass, turn, is_milder, fault);
                    ordered.insert(
                        key,
                        Injection {
                            role: role.name.clone(),
                            fault,
                            pattern,
                        },
                    );
                }
            }
        }

        let tested = &self.cell.guidance.tested;
        let mut injections = Vec::from_iter(ordered.into_values());
        injections.sort_by_key(|injection| tested.iter().position(|other| other == injection));
        injections
    }

    /// A pause matters only at a few moments of such a client, as when it holds a lock. The nodes
    /// keep serving the others meanwhile, so one run can try many moments.
    fn is_workload_client(&self, role: &str) -> bool {
        role == CLIENT && self.layout.transport.is_some()
    }

    /// Returns the pattern that waits until all the others have been tried.
    pub(super) fn deferred_pattern(&self) -> Pattern {
        if self.has_steady_load() {
            Pattern::Short
        } else {
            Pattern::Repeated
        }
    }

    /// Returns the patterns of a fault, the most telling first. A crash does its harm at once, and
    /// other faults by outlasting a timeout.
    fn patterns(&self, fault: Fault) -> &'static [Pattern] {
        use Pattern::{Long, Repeated, Short};

        if self.cell.is_fixed("nemesis_duration") || fault == Fault::Command {
            &[Repeated, Short]
        } else if fault.causes_disk_errors() {
            // A short one may end before the program needs a new block.
            &[Long]
        } else if self.has_steady_load() {
            &[Repeated, Long, Short]
        } else if stops_process(fault) {
            &[Short, Long, Repeated]
        } else {
            &[Long, Short, Repeated]
        }
    }

    /// Returns whether the first repetitions of a fault end with one that outlasts a timeout.
    fn ends_with_outage(&self, injection: &Injection) -> bool {
        self.patterns(injection.fault).contains(&Pattern::Long)
            && !stops_process(injection.fault)
            && !self.is_workload_client(&injection.role)
    }

    /// Returns the roles that `fault` can hit.
    fn roles(&self, fault: Fault) -> Vec<RoleTargets> {
        if fault == Fault::Command {
            return self.command_roles();
        }
        if !fault.has_target() || fault.is_rolling() {
            return Vec::new();
        }

        let layout = &self.layout;
        let mut roles: Vec<RoleTargets> = Vec::new();
        let mut add = |name: &str, node: &str, process: Option<&str>| {
            let target = Target {
                node: Some(node.to_owned()),
                process: process.map(str::to_owned),
            };
            if layout.find_victim(fault, &target).is_err() {
                return;
            }
            match roles.iter_mut().find(|role| role.name == name) {
                Some(role) => role.targets.push(target),
                None => roles.push(RoleTargets {
                    name: name.to_owned(),
                    targets: vec![target],
                }),
            }
        };

        for host in layout.hosts() {
            let is_client = layout.is_test(host) || layout.client_of(host).is_some();
            if is_client && fault.can_target_client() {
                add(
                    layout.processes[host].name().unwrap_or(CLIENT),
                    &layout.ids[host],
                    None,
                );
            }
        }
        if is_crash(fault) && layout.transport.is_some() && self.has_target(NemesisTarget::All) {
            add("all nodes", "all", None);
        }
        if self.has_target(NemesisTarget::Leader) {
            add("leader", "leader", None);
        }
        for process in &layout.processes {
            if matches!(process.role, Role::Node | Role::Server)
                && let Some(name) = process.name()
            {
                let shares_host = layout.processes_on(process.host).count() > 1;
                let only = (shares_host && fault.can_target_process()).then_some(name);
                add(name, &layout.ids[process.host], only);
            }
        }
        roles
    }

    /// Returns a role for each task that the fault `command` can run.
    fn command_roles(&self) -> Vec<RoleTargets> {
        let tasks = self
            .layout
            .eligible_nodes(Fault::Command)
            .unwrap_or_default();
        let to_role = |task: usize| {
            let name = self.layout.ids[task].clone();
            let target = Target {
                node: None,
                process: Some(name.clone()),
            };
            RoleTargets {
                name,
                targets: vec![target],
            }
        };
        tasks.into_iter().map(to_role).collect()
    }

    /// Returns the options of a run with `injection`, or `None` if the scenario refuses it.
    pub(super) fn inject(
        &self,
        injection: &Injection,
        is_first: bool,
        random: &mut RandomStream,
    ) -> Option<RunOptions> {
        let role = self
            .roles(injection.fault)
            .into_iter()
            .find(|role| role.name == injection.role)?;
        let target = random.choose(&role.targets)?;
        let mut options = self.cell.options_without_faults();

        let is_client = self.is_workload_client(&role.name);
        let is_opening = is_first && self.has_steady_load();
        let count = match injection.pattern {
            Pattern::Repeated if is_client => MAX_REPETITIONS,
            // Each restart costs about as much as a whole short run.
            Pattern::Repeated if is_opening && stops_process(injection.fault) => MIN_REPETITIONS,
            Pattern::Repeated => random.between(MIN_REPETITIONS, MAX_REPETITIONS),
            Pattern::Short | Pattern::Long => 1,
        };
        let slot_s = self.stretch * self.profile.work_s_with(injection.fault) / count as f64;
        let for_s = if injection.pattern == Pattern::Long {
            self.make_room(&mut options, self.draw_outage_s(is_first, random))
        } else if is_client && count > 1 && !self.cell.is_fixed("nemesis_duration") {
            slot_s / 2.0
        } else {
            let max_s = self.cell.options.nemesis_duration.unwrap_or(SHORT_S);
            let is_bounded = count > 1 || self.layout.transport.is_some();
            if is_bounded {
                max_s.min(slot_s / 3.0)
            } else {
                max_s
            }
        };

        let closing_s = (is_opening && count > 1 && self.ends_with_outage(injection))
            .then(|| self.make_room(&mut options, FIRST_OUTAGE_S));
        // The closing outage must start while there is still work to do.
        let spacing_s = slot_s * if closing_s.is_some() { 2.0 / 3.0 } else { 1.0 };

        let mut tables = Vec::new();
        for slot in 0..count {
            let for_s = closing_s.filter(|_| slot + 1 == count).unwrap_or(for_s);
            // The work of another seed may end a little earlier.
            let at_s = spacing_s * (slot as f64 + 0.05 + 0.85 * random.next_f64());
            let mut table = self.fault_table(injection.fault, target, round(at_s), round(for_s));
            if is_first && injection.fault.loses_unsynced_data() && self.profile.has_syncs() {
                table.insert("at_sync".to_owned(), true.into());
            }
            tables.push(table);
        }
        self.with_tables(options, tables)
    }

    fn fault_table(&self, fault: Fault, target: &Target, at_s: f64, for_s: f64) -> Table {
        let mut table = toml! {
            kind = (fault.as_str())
            at = at_s
            for = for_s
        };
        // Every disk can fill up, but a program need not survive a broken one.
        let is_full_disk = fault.causes_disk_errors() && !self.cell.has_own_faults();
        for (key, value) in [
            ("node", target.node.as_deref()),
            ("process", target.process.as_deref()),
            ("mode", is_full_disk.then_some("full")),
        ] {
            table.extend(value.map(|value| (key.to_owned(), value.into())));
        }
        table
    }

    fn with_tables(&self, mut options: RunOptions, tables: Vec<Table>) -> Option<RunOptions> {
        // The file must be valid with its own options.
        let mut file_options = Table::new();
        if self.layout.transport.is_some() {
            file_options.insert("time_limit".to_owned(), options.time_limit.into());
        }
        if options.node_count != self.scenario.options.node_count {
            file_options.insert("node_count".to_owned(), (options.node_count as i64).into());
        }

        let additions = toml! {
            options = file_options
            fault = tables
        };
        options.workload_text = extend_scenario(self.scenario, None, additions)
            .ok()?
            .run_options()
            .workload_text;
        Some(options)
    }

    /// Extends the run and its recovery for an outage. Returns as much of `wanted_s` as fits.
    fn make_room(&self, options: &mut RunOptions, wanted_s: f64) -> f64 {
        let mut outage_s = wanted_s;
        if self.layout.transport.is_some() {
            if self.cell.is_fixed("time_limit") {
                outage_s = wanted_s.min(options.time_limit / 2.0);
            } else {
                outage_s = wanted_s.min(options.time_limit * MAX_OUTAGE_RATIO);
                options.time_limit += outage_s.ceil();
            }
        }
        // With exponential backoff, the next attempt can be as far away as the first one.
        if !self.cell.is_fixed("recovery") {
            options.recovery += outage_s.ceil();
        }
        outage_s
    }

    /// After the first, half of the outages just outlast a timeout. The others are blind, because
    /// many leases are only compared with the clock, and never become a timer.
    fn draw_outage_s(&self, is_first: bool, random: &mut RandomStream) -> f64 {
        let max_s = if self.layout.transport.is_some() {
            self.profile.max_outage_s()
        } else {
            self.profile.max_outage_s().max(3.0 * LONG_S)
        };
        if is_first {
            return LONG_S.min(max_s);
        }

        let mut timeouts_s = Vec::from_iter(
            self.profile
                .timeouts_s
                .iter()
                .map(|&seconds| seconds as f64),
        );
        timeouts_s.retain(|seconds| (MIN_LONG_S..=2.0 * max_s).contains(seconds));
        let follows_timeout = random.random_ratio(1, 2);
        if follows_timeout && !timeouts_s.is_empty() {
            draw_one(random, &timeouts_s) * (1.0 + random.next_f64())
        } else {
            log_uniform(random, MIN_LONG_S, max_s)
        }
    }
}
