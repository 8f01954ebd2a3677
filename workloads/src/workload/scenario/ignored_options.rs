//! Finds the run options that would have no effect.
//!
//! Every place that sets options refuses these. A workload or scenario file may keep a default that
//! another option would activate, such as `nemesis_interval`, and the `coverage` check reports it.

use std::fmt;

use serde_json::Value;

use super::fault_kinds::FaultRequest;
use super::transport::Transport;
use super::{Scenario, TaskPhase};
use crate::options::{Liveness, NemesisTarget, RunOptions, canonical_key};
use crate::syntax::toml_file::TableCursor;
use crate::workload::Workload;

/// The part of a run's definition that deprives an option of its effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    /// The workload, the processes and the transport.
    Scenario,
    /// The other options of the run.
    Run,
}

/// An option that has no effect on a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IgnoredOption {
    /// The option's key in a file.
    pub key: String,
    /// The reason, as a clause that can follow "because".
    pub reason: String,
    scope: Scope,
}

impl IgnoredOption {
    /// Returns the options that all runs ignore, given those of each run.
    pub fn common_to(runs: impl IntoIterator<Item = Vec<Self>>) -> Vec<Self> {
        let mut runs = runs.into_iter();
        let mut common = runs.next().unwrap_or_default();
        for ignored in runs {
            common.retain(|option| ignored.iter().any(|other| other.key == option.key));
        }
        common
    }
}

impl fmt::Display for IgnoredOption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` has no effect, because {}", self.key, self.reason)
    }
}

impl Scenario {
    /// Returns those `options` that are given and have no effect.
    pub fn ignored_options(
        &self,
        options: &RunOptions,
        is_given: impl Fn(&str) -> bool,
    ) -> Vec<IgnoredOption> {
        let mut ignored = Vec::new();
        for key in requested_keys(options, &is_given) {
            if let Some((scope, reason)) = self.reason_to_ignore(&key, options) {
                ignored.push(IgnoredOption { key, reason, scope });
            }
        }

        if is_given("nemesis") && options.nemesis.is_empty() && self.has_rounds(options) {
            ignored.push(IgnoredOption {
                key: "nemesis".to_owned(),
                reason: "it is empty, and rounds then draw the faults of the workload".to_owned(),
                scope: Scope::Run,
            });
        }
        ignored
    }

    /// Returns the reason why the option `key` has no effect, with the scope of that reason.
    fn reason_to_ignore(&self, key: &str, options: &RunOptions) -> Option<(Scope, String)> {
        if let Some(reason) = self.workload.reason_to_ignore(key, options) {
            return Some((Scope::Scenario, reason));
        }
        if let Some(reason) = self.scenario_reason(key) {
            return Some((Scope::Scenario, reason.to_owned()));
        }
        if let Some(reason) = self.round_reason(key, options) {
            return Some((Scope::Run, reason.to_owned()));
        }
        if let Some(reason) = self.run_reason(key, options) {
            return Some((Scope::Run, reason.to_owned()));
        }
        let reason = self.fault_reason(key, options)?;
        Some((Scope::Run, reason))
    }

    /// Returns options that give the same run, and that no command refuses.
    #[must_use]
    pub fn without_ignored_options(&self, options: &RunOptions) -> RunOptions {
        let mut kept = options.clone();
        kept.nemesis_target
            .retain(|&target| can_aim(options, target));

        let ignored = self.ignored_options(&kept, |_| true);
        let has_effect = |key: &str| ignored.iter().all(|option| option.key != key);
        kept.overriding(&self.options, &has_effect)
    }

    /// Reports the keys of a table that have no effect for a reason within `scope`.
    pub(crate) fn reject_ignored_options(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        options: &RunOptions,
        scope: Scope,
    ) {
        for ignored in self.ignored_options(options, |key| cursor.contains_key(key)) {
            if ignored.scope <= scope {
                cursor.error(&ignored.key, ignored.to_string());
            }
        }
    }

    fn scenario_reason(&self, key: &str) -> Option<&'static str> {
        let has_workload = self.transport.is_some();
        let awaits_recovery =
            has_workload || self.has_phase(TaskPhase::Final) || !self.workload.checks.is_empty();

        match key {
            "availability" | "concurrency" | "max_latency_max" | "max_latency_median"
            | "max_idle" | "max_msgs_per_op" | "rate" | "rounds" | "timeout"
                if !has_workload =>
            {
                Some("the scenario has no workload")
            }
            "rate" | "key_count" | "max_idle" | "rounds" if self.is_scripted() => {
                Some("the [[request]] tables decide what is sent")
            }
            "rounds" if !self.faults.is_empty() => {
                Some("the [[fault]] tables schedule a single round")
            }
            "rounds" if self.has_phase(TaskPhase::Test) || self.has_phase(TaskPhase::Final) => {
                Some("the tests and the final tasks of a scenario run in a single round")
            }
            "recovery" if !awaits_recovery => {
                Some("the scenario has no workload (a [[check]] waits for `within`)")
            }
            "lenient" if matches!(self.transport, None | Some(Transport::Http)) => {
                Some("no program uses Maelstrom's protocol")
            }
            "services" | "service_failure" if self.transport != Some(Transport::Stdio) => {
                Some("only nodes that use stdin and stdout can reach the services")
            }
            _ => None,
        }
    }

    /// Returns whether Maelstrom could run this scenario too.
    #[must_use]
    pub fn is_from_maelstrom(&self) -> bool {
        self.transport == Some(Transport::Stdio) && self.workload.is_from_maelstrom()
    }

    /// Returns whether a run with `options` defaults to the latency of Maelstrom, which is 0.
    #[must_use]
    pub fn has_latency_of_maelstrom(&self, options: &RunOptions) -> bool {
        let is_unset = options.latency.is_none() && !options.keeps_default_latency();
        options.lenient && is_unset && self.is_from_maelstrom()
    }

    /// Returns whether a run with `options` draws rounds.
    #[must_use]
    pub fn has_rounds(&self, options: &RunOptions) -> bool {
        options.rounds.is_some()
            && self.scenario_reason("rounds").is_none()
            && self.round_reason("rounds", options).is_none()
    }

    fn round_reason(&self, key: &str, options: &RunOptions) -> Option<&'static str> {
        match key {
            "rounds" if options.power_at_sync.is_some() => {
                Some("`power_at_sync` counts the syncs of a single round")
            }
            "rounds" if options.liveness == Some(Liveness::Majority) => {
                Some("the faults of `liveness = \"majority\"` never heal")
            }
            "rate" | "nemesis_interval" | "nemesis_duration" if self.has_rounds(options) => {
                Some("each round draws its own load and faults")
            }
            _ => None,
        }
    }

    fn run_reason(&self, key: &str, options: &RunOptions) -> Option<&'static str> {
        let has_tasks = self.processes.iter().any(|process| !process.is_background);
        let has_links = options.node_count > 1 || has_tasks;
        // Services and adapters are also behind the latency.
        let has_latency =
            has_links || matches!(self.transport, Some(Transport::Stdio | Transport::Adapter));
        let is_timed = self.transport.is_some()
            || self
                .test_command()
                .is_some_and(|process| process.timeout_s.is_none())
            || options.has_faults()
            || self.faults.iter().any(|fault| fault.every_s.is_some());

        let has_late_work = self.transport.is_some() && options.allows_late_work();

        let reason = match key {
            "loss" | "duplicate" if !has_links => "the run has only one node",
            "latency" if !has_latency => "the run has only one node",
            "latency_dist" if options.latency.is_none() && options.keeps_default_latency() => {
                return None;
            }
            "latency_dist" if options.latency.unwrap_or(0.0) <= 0.0 => "no `latency` is set",
            "nemesis_packets" if options.nemesis.is_empty() => "`nemesis` is not set",
            "nemesis_packets" if self.transport.is_some() || !self.has_phase(TaskPhase::Test) => {
                "the clients are not your own tests"
            }
            "max_idle" if options.max_idle >= Some(options.time_limit) => {
                "`time_limit` includes the pauses, and is not longer than one"
            }
            "max_stall" if options.explore.is_none() && !has_late_work => "`explore` is not set",
            "service_failure" if !options.services => "the services are turned off",
            "availability" if !options.is_check_enabled(key) => "its check is skipped",
            "time_limit" if !is_timed && options.explore.is_none() => {
                "the run has no workload, and no random or repeated faults"
            }

            _ => return None,
        };
        Some(reason)
    }

    fn fault_reason(&self, key: &str, options: &RunOptions) -> Option<String> {
        let mut kinds = self.random_faults(options);
        for fault in &self.faults {
            if let FaultRequest::Nemesis(kind, _) = fault.effect {
                kinds.push(kind);
            }
        }
        let has_delays = kinds
            .iter()
            .any(|kind| kind.definition().uses_nemesis_delay);
        let has_power_loss = kinds.iter().any(|kind| kind.loses_unsynced_data());
        let awaits_messages = options.nemesis_target.contains(&NemesisTarget::Sender);
        let repeats = awaits_messages || options.nemesis.iter().any(|kind| kind.repeats());

        let reason = match key {
            "nemesis_interval" | "nemesis_duration" | "nemesis_target"
                if options.nemesis.is_empty() =>
            {
                "`nemesis` names no fault"
            }
            "nemesis_interval" | "nemesis_duration" if !repeats => {
                "`isolate`, `rolling-restart` and `upgrade` happen once, for a fixed time"
            }
            "nemesis_target" => {
                let target = options
                    .nemesis_target
                    .iter()
                    .find(|&&target| !can_aim(options, target))?;
                &format!("no fault in `nemesis` can be aimed at `{target}`")
            }
            "nemesis_after" if !options.can_await_events() => {
                "there is no fault that can wait for an event, such as `kill` on any `node`"
            }
            "nemesis_delay" if !has_delays && !awaits_messages => {
                "`nemesis` has neither `delay` nor `reorder`"
            }
            "unsynced_boot" | "file_system"
                if !has_power_loss && options.power_at_sync.is_none() =>
            {
                "the run has no power loss"
            }
            _ => return None,
        };
        Some(reason.to_owned())
    }

    /// Returns the keys in the `[options]` tables of the scenario file and the workload file.
    pub(crate) fn option_keys(&self) -> Vec<String> {
        let mut keys = Vec::new();
        if let Some(text) = &self.text {
            keys.extend(option_keys(text));
        }
        if let Some(text) = &self.workload.options.workload_text {
            keys.extend(option_keys(text));
        }
        keys
    }
}

impl Workload {
    /// Reports the keys of `[options]` that have no effect in any run of the workload.
    pub(crate) fn reject_ignored_options(&self, cursor: &mut TableCursor<'_, '_>) {
        let keys = requested_keys(&self.options, &|key| cursor.contains_key(key));
        for key in keys {
            if let Some(reason) = self.reason_to_ignore(&key, &self.options) {
                let ignored = IgnoredOption {
                    key,
                    reason,
                    scope: Scope::Scenario,
                };
                cursor.error(&ignored.key, ignored.to_string());
            }
        }
    }

    fn reason_to_ignore(&self, key: &str, options: &RunOptions) -> Option<String> {
        let lack = match key {
            "level" => {
                let levels = options.level.as_ref()?.levels();
                let level = levels.iter().find(|&&level| !self.supports_level(level))?;
                &format!("cannot be checked against the level {}", level.as_str())
            }
            "key_count" if !self.generator_reads(key) => "has no adjustable number of keys",
            "max_writes_per_key" if !self.generator_reads(key) => "does not retire keys",
            "max_txn_length" if !self.generator_reads(key) => "has no transactions",
            "scans" if !self.generator_reads(key) => "has no transactions over registers",
            "topology" if !self.generator_reads(key) => "sends no topology to the nodes",
            _ => return None,
        };
        Some(format!("the workload {lack}"))
    }
}

/// Returns the keys of the given options. A value that turns an option off requests nothing.
fn requested_keys(options: &RunOptions, is_given: &dyn Fn(&str) -> bool) -> Vec<String> {
    options
        .to_fields()
        .into_iter()
        .filter(|(key, value)| is_given(key) && !is_off(value))
        .map(|(key, _)| key)
        .collect()
}

/// Returns the keys in the `[options]` table of a valid file.
pub(super) fn option_keys(text: &str) -> Vec<String> {
    let file: toml::Table = text.parse().expect("the file has been loaded");
    match file.get("options") {
        Some(toml::Value::Table(options)) => options
            .keys()
            .map(|key| canonical_key(key).to_owned())
            .collect(),
        _ => Vec::new(),
    }
}

fn can_aim(options: &RunOptions, target: NemesisTarget) -> bool {
    options
        .nemesis
        .iter()
        .any(|fault| target.applies_to(*fault))
}

fn is_off(value: &Value) -> bool {
    value.is_null() || value == false || value == 0.0 || value.as_array().is_some_and(Vec::is_empty)
}
