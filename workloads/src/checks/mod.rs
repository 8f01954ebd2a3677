//! Checks a whole run. Combines the standard checks, the workload's checks and the run's
//! statistics.

pub(crate) mod custom_model;
pub(crate) mod maelstrom;
pub(crate) mod side_channel;

use checker::Verdict;
use checker::report::{CheckCategory, CheckResult};

use crate::client::generator::RunSetup;
use crate::event::{Event, ProblemCategory};
use crate::monitor::Monitor;
use crate::options::RunOptions;
use crate::rules::RulesMonitor;
use crate::workload;
use crate::workload::scenario::{Layout, Scenario, Transport};
use side_channel::{SIDE_CHANNEL, SideChannelMonitor, SideChannelResult};

mod adapter;
pub(crate) mod availability;
mod coverage;
mod damage;
mod deadline;
mod guarantee;
mod limits;
mod panic_guard;
mod problems;
mod progress;
mod root_cause;
mod scenario;
mod self_reports;
mod stale_responses;
mod stats;

pub use adapter::has_server_response;
use scenario::ScenarioResults;
pub use self_reports::{satisfied_assertions, worst_self_report};
pub use stats::Stats;
use stats::StatsCollector;

use deadline::RecoveryDeadline;
use guarantee::GuaranteeMonitor;
pub(crate) use guarantee::MAX_STEPS;
pub use panic_guard::{CaughtPanic, catch_panic};
use panic_guard::{PanicGuard, panic_result};
use root_cause::CauseAnalyzer;
use stale_responses::StaleResponses;

/// The name of the check for wrongly rejected compare-and-set operations.
pub(crate) const CAS_CHECK_NAME: &str = "cas";

/// All checks of one run. If a check panics, its verdict becomes `unknown` and the others continue.
pub struct RunChecks<'a> {
    checks: Vec<PanicGuard<'a>>,
    availability: Option<PanicGuard<'a>>,
    rules: PanicGuard<'a, Vec<CheckResult>>,
    scenario: ScenarioResults<'a>,
    coverage: coverage::Coverage<'a>,
    damage: damage::DiskDamage,
    self_reports: self_reports::SelfReports,
    adapters: Option<adapter::AdapterMonitor>,
    side_channel: Option<PanicGuard<'a, SideChannelResult>>,
    causes: Option<CauseAnalyzer>,
    stale_responses: StaleResponses,
    deadline: RecoveryDeadline,
    stats: StatsCollector,
    options: RunOptions,
    /// The name of the corresponding Maelstrom workload, if there is one.
    maelstrom: Option<&'static str>,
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
}

impl<'a> RunChecks<'a> {
    /// Creates the checks for a run of `scenario`.
    #[must_use]
    pub fn new(scenario: &'a Scenario, options: &RunOptions, layout: &Layout) -> Self {
        Self::with_model_launcher(scenario, options, layout, custom_model::refuse_model)
    }

    /// Like [`Self::new`], but starts custom models with `launcher`.
    #[must_use]
    pub fn with_model_launcher(
        scenario: &'a Scenario,
        options: &RunOptions,
        layout: &Layout,
        launcher: custom_model::ModelLauncher,
    ) -> Self {
        // Clients only talk to some of the nodes, but all processes exchange messages.
        let workload = &scenario.workload;
        let all_ids = &layout.ids;
        let node_ids = &layout.workload_node_ids();
        let setup = &RunSetup { options, node_ids };
        let mut checks = standard_checks(scenario, options);
        // An adapter may carry a value from one node to another.
        let can_track_values = scenario.adapter.is_none();
        let maelstrom = workload.base.filter(|_| workload.is_from_maelstrom());
        let mut rules = Vec::new();
        for check in workload
            .checks
            .iter()
            .filter(|check| options.is_check_enabled(&check.name))
        {
            match &check.kind {
                workload::CheckKind::Monitor(monitor) => checks.push(monitor(setup)),
                workload::CheckKind::ConfiguredMonitor(it) => checks.push(it.create(setup)),
                workload::CheckKind::Rule(rule) => rules.push((check.name.as_str(), rule.as_ref())),
                workload::CheckKind::CustomModel(spec) => {
                    checks.push(Box::new(GuaranteeMonitor::for_custom_model(
                        &check.name,
                        spec,
                        options,
                        launcher,
                    )));
                }
                workload::CheckKind::Guarantee(guarantee) => {
                    let monitor =
                        GuaranteeMonitor::new(&check.name, guarantee, options, maelstrom.is_some());
                    checks.push(Box::new(monitor));
                }
            }
        }
        Self {
            checks: checks.into_iter().map(PanicGuard::new).collect(),
            availability: availability::new_monitor(workload, options).map(PanicGuard::new),
            rules: PanicGuard::new(Box::new(RulesMonitor::new(&rules, all_ids))),
            scenario: ScenarioResults::new(scenario),
            coverage: coverage::Coverage::new(scenario, options, layout),
            damage: damage::DiskDamage::new(layout),
            self_reports: self_reports::SelfReports::default(),
            adapters: adapter::AdapterMonitor::new(scenario, layout),
            side_channel: SideChannelMonitor::new(workload, all_ids)
                .filter(|_| can_track_values && options.is_check_enabled(SIDE_CHANNEL))
                .map(|monitor| PanicGuard::new(Box::new(monitor))),
            causes: CauseAnalyzer::new(workload, setup).filter(|_| !layout.has_network),
            stale_responses: StaleResponses::default(),
            deadline: RecoveryDeadline::new(options),
            stats: StatsCollector::default(),
            options: options.clone(),
            maelstrom,
        }
    }

    /// Passes the next event to all checks.
    pub fn on_event(&mut self, event: &Event) {
        self.stats.on_event(event);
        self.coverage.on_event(event);
        self.damage.on_event(event);
        self.self_reports.on_event(event);
        if self.adapters.as_mut().is_some_and(|it| !it.on_event(event)) {
            return;
        }
        self.stale_responses.on_event(event);
        self.deadline.on_event(event);
        if let Some(causes) = &mut self.causes {
            causes.on_event(event);
        }
        self.scenario.on_event(event);
        self.rules.on_event(event);
        if let Some(monitor) = &mut self.side_channel {
            monitor.on_event(event);
        }
        for check in self.checks.iter_mut().chain(&mut self.availability) {
            check.on_event(event);
        }
    }

    /// Returns whether a violation is already certain. Always false for a Maelstrom workload in
    /// lenient mode, because Maelstrom's verdict is only known at the end.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        if self.options.lenient && self.maelstrom.is_some() {
            return false;
        }
        self.checks.iter().any(PanicGuard::is_violated)
            || self.rules.is_violated()
            || self.self_reports.is_violated()
            || self.side_channel.iter().any(PanicGuard::is_violated)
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
        self.rules.on_interrupt();
        for check in self.checks.iter_mut().chain(&mut self.availability) {
            check.on_interrupt();
        }
    }

    /// Finishes all checks and returns their results.
    #[must_use]
    pub fn finish(self) -> RunReport {
        let stats = self.stats.finish();
        let finish = |check: PanicGuard<'_>| {
            let category = check.category;
            check
                .finish()
                .unwrap_or_else(|unknown| unknown)
                .with_category(category)
        };
        let mut checks: Vec<CheckResult> = self.checks.into_iter().map(finish).collect();
        let rules = self.rules.finish().unwrap_or_else(|unknown| vec![unknown]);
        let matched_rules = RulesMonitor::matched_rules(&rules);
        checks.extend(rules);
        let is_valid = |check: &CheckResult| check.verdict == Verdict::Valid;
        let all_passed = self.options.without.is_empty() && checks.iter().all(is_valid);
        checks.extend(self.side_channel.and_then(|monitor| {
            match monitor.finish() {
                Ok(outcome) => (outcome.is_certain || all_passed || is_valid(&outcome.result))
                    .then_some(outcome.result.with_category(CheckCategory::SideChannel)),
                Err(unknown) => Some(unknown),
            }
        }));
        // A panic while explaining an anomaly must not lose the verdict.
        if let Some(causes) = &self.causes
            && let Err(panic) = catch_panic(|| causes.explain(&mut checks))
        {
            checks.push(panic_result("root-cause", panic.message()));
        }
        // A stale response cannot explain the failure of a basic check.
        for check in &mut checks {
            if !check.category.is_basic() && self.adapters.is_none() {
                self.stale_responses.explain(check);
            }
        }
        for check in &mut checks {
            self.deadline.explain(check);
        }
        let is_requested = self.options.availability.is_some();
        let availability = self.availability.map(finish);
        checks.extend(availability.filter(|check| is_requested || !is_valid(check)));
        checks.extend(limits::check(&self.options, &stats, &checks));
        if let Some(workload) = self.maelstrom {
            maelstrom::apply_rules(&mut checks, workload, self.options.lenient, &stats);
        }
        // A skipped `progress` check still reports a run that tested nothing.
        checks.retain(|check| self.options.is_check_enabled(&check.name) || !is_valid(check));
        let is_leading =
            |it: &CheckResult| matches!(it.category, CheckCategory::Setup | CheckCategory::Crash);
        let at = checks
            .iter()
            .rposition(is_leading)
            .map_or(0, |last| last + 1);
        checks.splice(at..at, self.scenario.results());
        self.self_reports.finish(&mut checks);
        self.damage.apply(&mut checks);
        let coverage = self.coverage.finish(&stats, &matched_rules, &checks);
        match self.adapters {
            Some(adapters) => adapters.complete(&mut checks, coverage),
            None => checks.extend(coverage),
        }
        self.scenario.explain(&mut checks);
        RunReport { checks, stats }
    }
}

/// Returns the checks that come before the workload's own.
fn standard_checks(scenario: &Scenario, options: &RunOptions) -> Vec<Box<dyn Monitor>> {
    let problems = |name, category| -> Box<dyn Monitor> {
        Box::new(problems::ProblemCheck::new(name, category))
    };
    let protocol = problems("protocol", ProblemCategory::Protocol);
    let crash = problems("crash", ProblemCategory::Crash);
    let progress = Box::new(progress::ProgressCheck::new(scenario, options));
    let start = problems("start", ProblemCategory::Start);
    match scenario.transport {
        None => vec![start, crash],
        Some(Transport::Adapter) => vec![crash, progress],
        Some(_) if scenario.has_network() => vec![start, crash, protocol, progress],
        Some(_) => vec![protocol, crash, progress],
    }
}

#[cfg(test)]
mod tests;
