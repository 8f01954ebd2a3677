//! Checks a whole run. Combines the standard checks, the workload's checks and the run's
//! statistics.

mod adapter;
pub(crate) mod availability;
mod captures;
mod coverage;
mod crash_loops;
mod damage;
mod deadline;
mod guarantee;
pub(crate) mod launcher;
mod limits;
pub(crate) mod maelstrom;
mod panic_guard;
mod problems;
mod progress;
mod recovery;
mod scenario;
pub(crate) mod script;
mod self_reports;
pub(crate) mod side_channel;
mod stats;

use checker::Verdict;
use checker::report::{CheckCategory, CheckResult};

use crate::client::generator::RunSetup;
use crate::event::{Event, Problem, ProblemCategory};
use crate::monitor::Monitor;
use crate::options::RunOptions;
use crate::rules::RulesMonitor;
use crate::timeline::FaultTimeline;
use crate::workload::CheckKind;
use crate::workload::scenario::{Layout, Scenario, Transport};
use coverage::Coverage;
pub use coverage::{effective_faults, fault_count, has_aimed_fault, leader_change_count};
use deadline::RecoveryDeadline;
use guarantee::GuaranteeMonitor;
pub(crate) use guarantee::MAX_STEPS;
use panic_guard::PanicGuard;
pub use panic_guard::{CaughtPanic, catch_panic};
use scenario::ScenarioResults;
use script::ScriptMonitor;
pub use self_reports::{satisfied_assertions, worst_self_report};
use side_channel::{SIDE_CHANNEL, SideChannelMonitor, SideChannelResult};
pub use stats::Stats;
use stats::StatsCollector;

/// The name of the check for wrongly rejected compare-and-set operations.
pub(crate) const CAS_CHECK_NAME: &str = "cas";

/// All checks of one run. If a check panics, its verdict becomes `unknown` and the others continue.
pub struct RunChecks<'a> {
    faults: FaultTimeline,
    checks: Vec<PanicGuard<'a>>,
    availability: Option<PanicGuard<'a>>,
    rules: PanicGuard<'a, Vec<CheckResult>>,
    scenario: ScenarioResults<'a>,
    coverage: Coverage<'a>,
    disk_effects: damage::DiskEffects,
    self_reports: self_reports::SelfReports,
    adapters: Option<adapter::AdapterMonitor>,
    side_channel: Option<PanicGuard<'a, SideChannelResult>>,
    deadline: RecoveryDeadline,
    captures: captures::Captures,
    stats: StatsCollector,
    options: RunOptions,
    /// The name of the corresponding Maelstrom workload, if there is one.
    maelstrom: Option<&'static str>,
    has_reduced_load: bool,
    /// The number of messages between nodes after which the run exceeds its limit in any case.
    decisive_messages: Option<u64>,
    was_cut_short: bool,
    /// Whether the latest invocation belongs to a final phase.
    is_final_phase: bool,
}

/// The check results and statistics of a finished run.
#[derive(Debug, Clone, PartialEq)]
pub struct RunReport {
    /// The checks in a fixed order: `protocol crash progress`, the workload's own, `side-channel`,
    /// `availability` if it failed or was requested, and `limits` if any were set. A run over TCP
    /// starts with `start` and `crash`. The `[[check]]` tables of a scenario follow `crash`.
    /// `coverage` comes last.
    pub checks: Vec<CheckResult>,
    /// Counts and latencies.
    pub stats: Stats,
    /// Whether [`RunChecks::on_interrupt`] was called.
    pub was_cut_short: bool,
}

impl<'a> RunChecks<'a> {
    /// Creates the checks for a run of `scenario`.
    #[must_use]
    pub fn new(scenario: &'a Scenario, options: &RunOptions, layout: &Layout) -> Self {
        Self::with_launcher(
            scenario,
            options,
            layout,
            &launcher::LaunchError::Unsupported,
        )
    }

    /// Like [`Self::new`], but starts custom models and scripts with `launcher`.
    #[must_use]
    pub fn with_launcher(
        scenario: &'a Scenario,
        options: &RunOptions,
        layout: &Layout,
        launcher: &'a dyn launcher::Launcher,
    ) -> Self {
        // Clients only talk to some of the nodes, but all processes exchange messages.
        let workload = &scenario.workload;
        let all_ids = &layout.ids;
        let node_ids = &layout.workload_node_ids();
        let setup = &RunSetup { options, node_ids };
        let maelstrom = if workload.is_from_maelstrom() {
            workload.base
        } else {
            None
        };

        let mut checks = standard_checks(scenario, options, layout);
        let mut rules = Vec::new();
        for check in &workload.checks {
            let name = check.name.as_str();
            if !options.is_check_enabled(name) {
                continue;
            }
            match &check.kind {
                CheckKind::Monitor(create) => checks.push(create(setup)),
                CheckKind::ConfiguredMonitor(config) => checks.push(config.create(setup)),
                CheckKind::Rule(rule) => rules.push((name, rule.as_ref())),
                CheckKind::Script(rule) => {
                    let nodes = &all_ids[..layout.node_count];
                    let monitor = ScriptMonitor::new(name, rule, scenario, nodes, launcher);
                    checks.push(Box::new(monitor));
                }
                CheckKind::CustomModel(spec) => {
                    let monitor = GuaranteeMonitor::for_custom_model(name, spec, options, launcher);
                    checks.push(Box::new(monitor));
                }
                CheckKind::Guarantee(spec) => {
                    let monitor = GuaranteeMonitor::new(name, spec, options, maelstrom.is_some());
                    checks.push(Box::new(monitor));
                }
            }
        }

        // An adapter may carry a value from one node to another.
        let can_track_values = scenario.adapter.is_none();
        let side_channel = if can_track_values && options.is_check_enabled(SIDE_CHANNEL) {
            SideChannelMonitor::new(workload, all_ids)
        } else {
            None
        };

        let faults = FaultTimeline::new(options, layout.disk_users());
        Self {
            checks: checks.into_iter().map(PanicGuard::new).collect(),
            availability: availability::new_monitor(workload, options).map(PanicGuard::new),
            rules: PanicGuard::new(Box::new(RulesMonitor::new(&rules, all_ids))),
            scenario: ScenarioResults::new(scenario, layout),
            coverage: Coverage::new(scenario, options, layout, faults.permanent),
            faults,
            disk_effects: damage::DiskEffects::default(),
            self_reports: self_reports::SelfReports::default(),
            adapters: adapter::AdapterMonitor::new(scenario, layout),
            side_channel: side_channel.map(|monitor| PanicGuard::new(Box::new(monitor))),
            deadline: RecoveryDeadline::new(options),
            has_reduced_load: false,
            decisive_messages: None,
            captures: captures::Captures::new(workload),
            was_cut_short: false,
            is_final_phase: false,
            stats: StatsCollector::default(),
            options: options.clone(),
            maelstrom,
        }
    }

    /// Sets whether the programs are a submission, which fails if it keeps a test from running.
    pub fn set_graded(&mut self, is_graded: bool) {
        self.scenario.is_graded = is_graded;
        self.coverage.is_graded = is_graded;
    }

    /// Tells the checks that shrinking has removed operations or nodes. Call this before any event.
    ///
    /// Such a run tests whether one failure is still there. Averages mean nothing in it, and it
    /// cannot give every check something to examine.
    pub fn on_reduced_load(&mut self) {
        self.has_reduced_load = true;
        for check in self.checks.iter_mut().chain(&mut self.availability) {
            check.on_reduced_load();
        }
    }

    /// Tells the checks how many operations the `clients` will invoke on average.
    pub fn expect_ops(&mut self, planned_ops: f64, clients: usize) {
        self.decisive_messages = limits::decisive_messages(&self.options, planned_ops, clients);
    }

    /// Returns the faults of the run so far.
    #[must_use]
    pub fn faults(&self) -> &FaultTimeline {
        &self.faults
    }

    /// Passes the next event to all checks.
    pub fn on_event(&mut self, event: &Event) {
        if let Event::Invoke(op) = event {
            if self.is_final_phase && !op.is_final {
                self.on_next_round();
            }
            self.is_final_phase = op.is_final;
        }

        self.faults.on_event(event);
        let faults = &self.faults;

        self.stats.on_event(event, faults);
        self.coverage.on_event(event);
        self.captures.on_event(event);
        self.disk_effects.on_event(event);
        self.self_reports.on_event(event);
        if let Some(adapters) = &mut self.adapters {
            let is_test_failure = !adapters.on_event(event, faults);
            if is_test_failure {
                return;
            }
        }

        self.deadline.on_event(event);

        self.scenario.on_event(event, faults);
        self.rules.on_event(event, faults);
        if let Some(monitor) = &mut self.side_channel {
            monitor.on_event(event, faults);
        }
        for check in self.checks.iter_mut().chain(&mut self.availability) {
            check.on_event(event, faults);
        }
    }

    fn on_next_round(&mut self) {
        self.rules.on_next_round();
        for check in &mut self.checks {
            check.on_next_round();
        }
    }

    /// Returns whether the run must fail, given that its latest final reads have converged.
    #[must_use]
    pub fn has_round_failed(&self) -> bool {
        let is_strict = !self.options.lenient || self.maelstrom.is_none();
        self.is_violated() || (is_strict && self.checks.iter().any(PanicGuard::has_round_failed))
    }

    /// Returns whether a violation is already certain. In lenient mode, Maelstrom must be certain
    /// to reject it too.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        if self.has_too_many_messages() {
            return true;
        }
        if self.options.lenient && self.maelstrom.is_some() {
            return self
                .checks
                .iter()
                .any(|check| check.is_violated() && !maelstrom::may_excuse_check(&check.name));
        }
        self.checks.iter().any(PanicGuard::is_violated)
            || self.rules.is_violated()
            || self.self_reports.is_violated()
            || self
                .side_channel
                .as_ref()
                .is_some_and(PanicGuard::is_violated)
    }

    fn has_too_many_messages(&self) -> bool {
        let messages = self.stats.server_messages();
        self.decisive_messages.is_some_and(|limit| messages > limit)
    }

    /// Returns whether any check needs the nodes to converge. See [`Monitor::is_eventual`].
    #[must_use]
    pub fn is_eventual(&self) -> bool {
        self.rules.is_eventual() || self.checks.iter().any(PanicGuard::is_eventual)
    }

    /// Returns whether waiting longer would leave all results unchanged. See
    /// [`Monitor::has_converged`].
    #[must_use]
    pub fn has_converged(&self) -> bool {
        self.checks.iter().all(PanicGuard::has_converged)
    }

    /// Returns whether a rule is still waiting for a required message.
    #[must_use]
    pub fn is_awaiting_message(&self) -> bool {
        !self.rules.has_converged()
    }

    /// Notifies the checks that the run was stopped early. Call this before [`Self::finish`].
    pub fn on_interrupt(&mut self) {
        self.was_cut_short = true;
        self.rules.on_interrupt();
        for check in self.checks.iter_mut().chain(&mut self.availability) {
            check.on_interrupt();
        }
    }

    /// Finishes all checks and returns their results.
    #[must_use]
    pub fn finish(mut self) -> RunReport {
        let was_stopped_by_limit = self.was_cut_short && self.has_too_many_messages();
        let stats = self.stats.finish();
        let mut checks = Vec::new();
        for monitor in self.checks {
            checks.extend(finish_check(monitor, &mut self.coverage));
        }
        remove_unfounded_cas_failure(&mut checks);

        let rules = self.rules.finish().unwrap_or_else(|unknown| vec![*unknown]);
        let matched_rules = RulesMonitor::matched_rules(&rules);
        checks.extend(rules);

        let all_passed = self.options.without.is_empty() && checks.iter().all(is_valid);
        if let Some(monitor) = self.side_channel
            && let Some(result) = finish_side_channel(monitor, all_passed, &mut self.coverage)
        {
            checks.push(result);
        }

        for check in &mut checks {
            self.deadline.explain(check);
        }

        if let Some(monitor) = self.availability
            && let Some(result) = finish_check(monitor, &mut self.coverage)
        {
            let is_requested = self.options.availability.is_some();
            if is_requested || !is_valid(&result) {
                checks.push(result);
            }
        }

        // Maelstrom might have excused the other failures at the end of the run.
        if was_stopped_by_limit && self.options.lenient && self.maelstrom.is_some() {
            checks.retain(|check| check.verdict() != Verdict::Invalid);
        }
        if !self.has_reduced_load
            && let Some(result) = limits::check(&self.options, &stats, &checks)
        {
            checks.push(result);
        }

        if let Some(workload) = self.maelstrom {
            maelstrom::apply_rules(&mut checks, workload, self.options.lenient, &stats);
        }
        // A skipped `progress` check still reports a run that tested nothing.
        checks.retain(|check| self.options.is_check_enabled(&check.name) || !is_valid(check));

        let position = scenario_checks_position(&checks);
        checks.splice(position..position, self.scenario.results(&self.faults));
        self.self_reports.finish(&mut checks);
        self.disk_effects
            .apply(&mut checks, self.faults.disks(), self.options.file_system);

        self.coverage
            .record_shortened_faults(&self.options, &self.faults);
        // If the nodes have done all that was asked of them, only the plan is to blame for a gap.
        let excuses_gaps = self.has_reduced_load && self.coverage.are_all_ops_completed();
        let coverage = self.coverage.finish(&stats, &matched_rules, &checks);
        if let Some(adapters) = self.adapters {
            adapters.complete(&mut checks, coverage, &self.faults);
        } else if let Some(coverage) = coverage {
            checks.push(coverage);
        }

        if excuses_gaps {
            checks.retain(|check| !check.is_untested);
        }
        self.scenario.explain(&mut checks);
        self.captures.apply(&mut checks, &stats);
        RunReport {
            checks,
            stats,
            was_cut_short: self.was_cut_short,
        }
    }
}

/// Removes a failure of the `cas` check if the history is wrong anyway. That check trusts the
/// reads, so a stale read can make it blame a correct rejection.
fn remove_unfounded_cas_failure(checks: &mut Vec<CheckResult>) {
    let has_failed = |check: &CheckResult| check.verdict() == Verdict::Invalid;
    let has_wrong_history = checks.iter().any(|check| {
        check.category == CheckCategory::Workload
            && check.name != CAS_CHECK_NAME
            && has_failed(check)
    });
    if has_wrong_history {
        checks.retain(|check| check.name != CAS_CHECK_NAME || !has_failed(check));
    }
}

/// Returns whether a check has passed.
fn is_valid(check: &CheckResult) -> bool {
    check.verdict() == Verdict::Valid
}

/// Returns the result of a check, which is `unknown` if it has panicked. An optional check that had
/// nothing to examine is only named in `coverage`.
fn finish_check(check: PanicGuard<'_>, coverage: &mut Coverage<'_>) -> Option<CheckResult> {
    let category = check.category;
    let is_optional = check.is_optional();
    match check.finish() {
        Ok(result) if result.is_untested && is_optional => {
            coverage.record_idle_check(result.name);
            None
        }
        Ok(result) => Some(result.with_category(category)),
        Err(unknown) => Some(*unknown),
    }
}

/// Returns the result of the side-channel check. An uncertain failure is discarded unless all other
/// checks have run and passed.
fn finish_side_channel(
    monitor: PanicGuard<'_, SideChannelResult>,
    others_passed: bool,
    coverage: &mut Coverage<'_>,
) -> Option<CheckResult> {
    let SideChannelResult { result, is_certain } = match monitor.finish() {
        Ok(outcome) => outcome,
        Err(unknown) => return Some(*unknown),
    };
    if result.is_untested {
        coverage.record_idle_check(result.name);
        None
    } else if is_certain || others_passed || is_valid(&result) {
        Some(result.with_category(CheckCategory::SideChannel))
    } else {
        None
    }
}

/// Returns the position of the `[[check]]` tables, which follow the last setup or crash check.
fn scenario_checks_position(checks: &[CheckResult]) -> usize {
    checks
        .iter()
        .rposition(|check| matches!(check.category, CheckCategory::Setup | CheckCategory::Crash))
        .map_or(0, |last| last + 1)
}

/// Returns the checks that come before the workload's own.
fn standard_checks(
    scenario: &Scenario,
    options: &RunOptions,
    layout: &Layout,
) -> Vec<Box<dyn Monitor>> {
    let problems = |name, category| -> Box<dyn Monitor> {
        Box::new(problems::ProblemCheck::new(name, category, layout))
    };
    let mut protocol = problems::ProblemCheck::new("protocol", ProblemCategory::Protocol, layout);
    if options.lenient && scenario.workload.is_from_maelstrom() {
        // For Maelstrom, 3.0 is neither an integer nor equal to 3.
        protocol = protocol.with_others(&[Problem::DecimalNumber]);
    }
    let protocol: Box<dyn Monitor> = Box::new(protocol);
    let crash = problems("crash", ProblemCategory::Crash);
    let progress = Box::new(progress::ProgressCheck::new(scenario, options));
    let start = problems("start", ProblemCategory::Start);
    let crash_or = |others| -> Box<dyn Monitor> {
        let check = problems::ProblemCheck::new("crash", ProblemCategory::Crash, layout);
        Box::new(check.with_others(others))
    };
    match scenario.transport {
        // Without a `protocol` check, a storm of datagrams would stop the run and fail nothing.
        None => vec![start, crash_or(&[Problem::MessageStorm])],
        // The `setup` check takes the problems of first starts, which leaves those of restarts.
        Some(Transport::Adapter) => {
            vec![
                crash_or(&[Problem::MessageStorm, Problem::NeverReady]),
                progress,
            ]
        }
        Some(_) if scenario.has_network() => vec![start, crash, protocol, progress],
        Some(_) => vec![protocol, crash, progress],
    }
}

#[cfg(test)]
mod tests;
