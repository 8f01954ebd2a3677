//! The `coverage` check, which reports what a run exercised. It keeps a run from passing if none of
//! its faults took effect, or if almost none of its operations succeeded.
//!
//! A rule or a model that had nothing to examine reports that itself, as an untested check.

mod faults;
mod shortened;
mod tasks;

use std::collections::BTreeSet;

use checker::Verdict;
use checker::formatting::format_list;
use checker::history::Operation;
use checker::report::{CheckCategory, CheckResult, Evidence};
use protocol::Service;
use protocol::error_code::{NOT_SUPPORTED, TXN_CONFLICT};
use serde_json::Value;

use super::Stats;
use super::recovery::RecoveryTimer;
use crate::event::{Event, NodeEventKind};
use crate::options::RunOptions;
use crate::timeline::{FaultTimeline, PermanentFaults};
use crate::workload::scenario::{Layout, Scenario};
use faults::FaultCoverage;
use tasks::UnfinishedTasks;

const NAME: &str = "coverage";

/// The statistics that count the faults which took effect, and the changes of leader.
const FAULTS_STAT: &str = "faults";
pub(super) const LEADER_CHANGES_STAT: &str = "leader_changes";
/// The statistic that lists the kinds of those faults.
const KINDS_STAT: &str = "fault_kinds";
/// The statistic that counts the faults which have followed an event.
const AIMED_STAT: &str = "aimed_faults";

/// A run must complete this percentage of its operations, or else [`ENOUGH_OPS`] of them.
const MIN_COMPLETED_PERCENT: u64 = 10;

/// The number of completed operations that make a test, however many others failed.
const ENOUGH_OPS: u64 = 100;

/// Observes the faults and the operations of a run, in `O(log n)` time per event.
pub(super) struct Coverage<'a> {
    faults: FaultCoverage,
    /// Only a scenario with its own programs has one.
    recovery: Option<RecoveryTimer>,
    needs_faults: bool,
    /// The description of the scheduled faults that never started, if there are any.
    unstarted_faults: Option<String>,
    /// Whether the programs are a submission, which fails if it keeps a fault from starting.
    pub(super) is_graded: bool,
    tasks: UnfinishedTasks,
    /// Sentences about the parts of the test that the options leave out.
    omissions: String,
    /// The optional checks that had nothing to examine.
    idle_checks: Vec<String>,
    event_count: u64,
    lacks_replicas: bool,
    /// The tasks with the words in their `randomize` that they have not sent.
    unsent_words: BTreeSet<(String, String)>,
    /// Whether services are set to fail, but no node has used one at a time when it could.
    lacks_service_request: bool,
    /// Whether the latest operation belongs to the main phase, outside of which services never
    /// fail.
    is_main_phase: bool,
    scenario: &'a Scenario,
    /// The operations before the final phase, whose retries would distort the ratio.
    attempted: u64,
    /// Those that succeeded, or were refused because of the data.
    completed: u64,
}

impl<'a> Coverage<'a> {
    pub(super) fn new(
        scenario: &'a Scenario,
        options: &RunOptions,
        layout: &Layout,
        permanent: PermanentFaults,
    ) -> Self {
        let mut unsent_words = BTreeSet::new();
        for process in &scenario.processes {
            for word in &process.randomize {
                unsent_words.insert((process.name.clone(), word.clone()));
            }
        }

        Self {
            faults: FaultCoverage::new(scenario, options, layout, permanent),
            recovery: layout
                .has_network
                .then(|| RecoveryTimer::new(options, layout)),
            // With `power_at_sync = 0`, syncs are only counted.
            needs_faults: !options.nemesis.is_empty()
                || options.power_at_sync > Some(0)
                || permanent.loses_messages
                || permanent.duplicates_messages,
            omissions: describe_omissions(scenario, options, layout),
            lacks_replicas: lacks_replicas(scenario, layout),
            lacks_service_request: permanent.fails_services,
            is_main_phase: false,
            idle_checks: Vec::new(),
            event_count: 0,
            unstarted_faults: None,
            is_graded: false,
            tasks: UnfinishedTasks::new(layout),
            unsent_words,
            scenario,
            attempted: 0,
            completed: 0,
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        self.event_count += 1;
        self.faults.on_event(event);
        self.tasks.on_event(event);
        if let Some(timer) = &mut self.recovery {
            timer.on_event(event);
        }
        match event {
            Event::Complete(op) if !op.invocation.is_final => self.on_complete(op),
            Event::Invoke(invocation) => self.is_main_phase = !invocation.is_final,
            Event::Message(message) if self.lacks_service_request && self.is_main_phase => {
                self.lacks_service_request = Service::from_address(&message.dest).is_none();
            }
            // `shrink` can remove scheduled faults, so only the events show whether there are any.
            Event::Fault(fault) => self.needs_faults |= !fault.spec.is_final,
            Event::Node(event) => match &event.kind {
                NodeEventKind::FaultsNotStarted { .. } => {
                    self.unstarted_faults = Some(event.describe());
                }
                NodeEventKind::Randomized { word, .. } => {
                    let task = event.node.to_string();
                    self.unsent_words.remove(&(task, word.clone()));
                }
                _ => {}
            },
            _ => {}
        }
    }

    /// Records that the optional check `name` had nothing to examine.
    pub(super) fn record_idle_check(&mut self, name: String) {
        self.idle_checks.push(name);
    }

    /// Records the faults that were shorter than requested. Call this at the end of the run.
    pub(super) fn record_shortened_faults(&mut self, options: &RunOptions, faults: &FaultTimeline) {
        self.omissions += &shortened::describe(self.scenario, options, faults);
    }

    fn on_complete(&mut self, op: &Operation) {
        let code = op.completion.error.as_ref().and_then(|error| error.code);
        if code != Some(NOT_SUPPORTED) {
            self.attempted += 1;
        }
        if self.scenario.workload.availability.is_completed(op) && code != Some(TXN_CONFLICT) {
            self.completed += 1;
        }
    }

    /// Returns whether every operation before the final phase has completed.
    pub(super) fn are_all_ops_completed(&self) -> bool {
        self.completed == self.attempted
    }

    /// Returns the reason why the run tested too little, with a remedy.
    fn find_gap(&self) -> Option<String> {
        let completed = self.completed;
        let attempted = self.attempted;
        if completed < ENOUGH_OPS && 100 * completed < MIN_COMPLETED_PERCENT * attempted {
            let remedy = if self.needs_faults {
                "Inject fewer or shorter faults, so that the nodes have time to recover"
            } else {
                "The errors are in the run's history.jsonl"
            };
            return Some(format!(
                "Not tested: only {completed} of {attempted} operations completed, expected at \
                 least {MIN_COMPLETED_PERCENT}%. {remedy}."
            ));
        }

        if let Some((task, word)) = self.unsent_words.first() {
            return Some(format!(
                "Not tested: {word:?} does not appear in the data that {task} sent, so the servers \
                 could not be given another value. Send it as text, hexadecimal or Base64."
            ));
        }

        if self.lacks_replicas {
            let reason = "Not tested: clients used only one node, so nothing shows that the others \
                          have its data. Raise --concurrency.";
            return Some(reason.to_owned());
        }
        if self.lacks_service_request && !self.needs_faults {
            let reason = "Not tested: `service_failure` affects only services such as lin-kv, and \
                          no node used one during the main phase. To drop messages between \
                          nodes, use --loss.";
            return Some(reason.to_owned());
        }
        None
    }

    /// Returns the result if the run has tested too little, or if no fault took effect.
    fn untested_result(&self) -> Option<CheckResult> {
        if let Some(reason) = self.find_gap() {
            return Some(CheckResult::untested(NAME, reason));
        }
        let gap = self.faults.find_gap().filter(|_| self.needs_faults)?;
        let mut result = CheckResult::untested(NAME, format!("Not tested: {}", gap.reason));
        result.advice = gap.advice.map(str::to_owned);
        Some(result)
    }

    /// Returns the result, given those of the `other` checks and the names of the rules that
    /// matched a message. Returns `None` for a gap that the failure of another check explains.
    pub(super) fn finish(
        self,
        stats: &Stats,
        matched_rules: &[String],
        others: &[CheckResult],
    ) -> Option<CheckResult> {
        let has_failed = |check: &CheckResult| check.verdict() == Verdict::Invalid;
        if self.unstarted_faults.is_some()
            && self.is_graded
            && !others.iter().any(has_failed)
            && let Some(anomaly) = self.tasks.find_early_failure()
        {
            return Some(CheckResult::from_anomaly(NAME, anomaly));
        }

        let result = if let Some(reason) = &self.unstarted_faults {
            CheckResult::untested(NAME, reason)
        } else if let Some(result) = self.untested_result() {
            if others.iter().any(|check| check.verdict() != Verdict::Valid) {
                return None;
            }
            result
        } else {
            let evidence = Evidence::new(self.event_count, "event").ok_or("nothing happened");
            CheckResult::from_evidence(NAME, &self.summary(stats, matched_rules), evidence)
        };

        let counts = self.faults.counts();
        let faults: usize = counts.values().sum();
        let mut result = result.with_category(CheckCategory::Setup);
        result.recovery = self.recovery.as_ref().and_then(RecoveryTimer::times);
        if self.faults.aimed_count > 0 {
            result = result.with_stat(AIMED_STAT, self.faults.aimed_count);
        }
        if faults > 0 {
            let kinds = Vec::from_iter(counts.keys().map(|kind| kind.as_str()));
            result = result.with_stat(KINDS_STAT, kinds);
        }
        Some(result.with_stat(FAULTS_STAT, faults))
    }

    fn summary(&self, stats: &Stats, matched_rules: &[String]) -> String {
        let ops: Vec<String> = stats
            .by_f
            .iter()
            .map(|(f, counts)| format!("{} of {} {f}", counts.ok, counts.invoked))
            .collect();
        let mut text = self.faults.summary();
        if !ops.is_empty() {
            text += &format!(" {} operations succeeded.", format_list(&ops));
        }
        if !matched_rules.is_empty() {
            text += &format!(" Rules that matched: {}.", format_list(matched_rules));
        }
        if !self.idle_checks.is_empty() {
            text += &format!(" Not exercised: {}.", format_list(&self.idle_checks));
        }
        text + &self.omissions
    }
}

/// Returns whether a fault has followed an event of `nemesis_after` in a run with these checks.
#[must_use]
pub fn has_aimed_fault(checks: &[CheckResult]) -> bool {
    checks
        .iter()
        .any(|check| check.stats.contains_key(AIMED_STAT))
}

/// Returns the number of faults that took effect in a run with these checks.
#[must_use]
pub fn fault_count(checks: &[CheckResult]) -> u64 {
    find_count(checks, FAULTS_STAT).unwrap_or(0)
}

/// Returns the kinds of those faults.
#[must_use]
pub fn effective_faults(checks: &[CheckResult]) -> Vec<&str> {
    let coverage = checks.iter().find(|check| check.name == NAME);
    let kinds = coverage.and_then(|check| check.stats.get(KINDS_STAT)?.as_array());
    kinds
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}

/// Returns the number of changes of leader, if an adapter has named one.
#[must_use]
pub fn leader_change_count(checks: &[CheckResult]) -> Option<u64> {
    find_count(checks, LEADER_CHANGES_STAT)
}

fn find_count(checks: &[CheckResult], stat: &str) -> Option<u64> {
    let coverage = checks.iter().find(|check| check.name == NAME)?;
    coverage.stats.get(stat)?.as_u64()
}

/// Returns whether identical nodes must share their data, but the only client uses one of them. The
/// nodes of a scenario with its own commands may have different roles.
fn lacks_replicas(scenario: &Scenario, layout: &Layout) -> bool {
    let workload = &scenario.workload;
    let shares_data = workload.converges_without_reads()
        || workload.is_transactional()
        || workload.linearizable_guarantee().is_some();
    shares_data
        && scenario.needs_bin()
        && layout.node_count > 1
        && layout.clients.len() == 1
        && served_node_count(layout) == 1
}

fn served_node_count(layout: &Layout) -> usize {
    let mut nodes: BTreeSet<usize> = BTreeSet::new();
    for client in &layout.clients {
        nodes.extend(&client.nodes);
    }
    nodes.len()
}

/// Names the unused nodes, the skipped checks and the unused options of the run's files. Each
/// sentence has a leading space.
fn describe_omissions(scenario: &Scenario, options: &RunOptions, layout: &Layout) -> String {
    let mut text = String::new();
    let served = served_node_count(layout);
    let total = layout.workload_nodes.len();
    if served < total {
        text += &format!(" Clients used {served} of {total} nodes.");
    }
    if !options.without.is_empty() {
        text += &format!(" Skipped: {}.", format_list(&options.without));
    }

    let keys = scenario.option_keys();
    let ignored = scenario.ignored_options(options, |option| keys.iter().any(|key| key == option));
    for sentence in ignored {
        text += &format!(" {sentence}.");
    }
    text
}
