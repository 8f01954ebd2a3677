//! Judges a whole run: the checks that every run has, those of its workload, and its statistics.

use std::panic::{AssertUnwindSafe, catch_unwind};

use checker::Verdict;
use checker::run::CheckResult;

use crate::Event;
use crate::generator::Setup;
use crate::maelstrom;
use crate::monitor::Monitor;
use crate::options::RunOptions;
use crate::problem::Judge;
use crate::rules::RulesMonitor;
use crate::side_channel::{Outcome, SIDE_CHANNEL, SideChannel};
use crate::workload::{self, Workload};

pub(crate) mod availability;
mod causes;
mod deadline;
mod guarantee;
mod guard;
mod limits;
mod problems;
mod progress;
mod stale_answers;
mod stats;

pub use stats::{Stats, StatsFold};

use causes::Causes;
use deadline::Deadline;
use guarantee::GuaranteeMonitor;
pub(crate) use guarantee::MAX_STEPS;
use guard::Guarded;
use stale_answers::StaleAnswers;

/// All checks of one run. A check that panics becomes `unknown`; the others go on.
pub struct RunChecks {
    checks: Vec<Guarded>,
    availability: Option<Guarded>,
    rules: Guarded<Vec<CheckResult>>,
    side_channel: Option<Guarded<Outcome>>,
    causes: Option<Causes>,
    stale_answers: StaleAnswers,
    deadline: Deadline,
    stats: StatsFold,
    options: RunOptions,
    /// The name of the workload in Maelstrom, if it has one.
    maelstrom: Option<&'static str>,
}

/// What is known about a run when it is over.
#[derive(Debug, Clone, PartialEq)]
pub struct Judgement {
    /// The checks in a fixed order: `protocol crash progress`, the workload's own, `side-channel`,
    /// `availability` if it failed or was requested, and `limits` if any were set.
    pub checks: Vec<CheckResult>,
    /// Counts and latencies.
    pub stats: Stats,
}

impl RunChecks {
    /// The checks of a run of this workload.
    #[must_use]
    pub fn new(workload: &Workload, setup: &Setup<'_>) -> Self {
        let options = setup.options;
        let mut checks: Vec<Box<dyn Monitor>> = vec![
            Box::new(problems::ProblemCheck::new("protocol", Judge::Protocol)),
            Box::new(problems::ProblemCheck::new("crash", Judge::Crash)),
            Box::new(progress::Progress::new(workload, options)),
        ];
        let maelstrom = workload.base.filter(|_| maelstrom::has_workload(workload));
        let mut rules = Vec::new();
        for check in workload
            .checks
            .iter()
            .filter(|check| options.has_check(check.name))
        {
            match &check.judge {
                workload::Judge::Monitor(monitor) => checks.push(monitor(setup)),
                workload::Judge::Rule(rule) => rules.push((check.name, *rule)),
                workload::Judge::Guarantee(what) => {
                    let monitor =
                        GuaranteeMonitor::new(check.name, what, options, maelstrom.is_some());
                    checks.push(Box::new(monitor));
                }
            }
        }
        Self {
            checks: checks.into_iter().map(Guarded::new).collect(),
            availability: availability::monitor(workload, options).map(Guarded::new),
            rules: Guarded::new(Box::new(RulesMonitor::new(&rules, setup.node_ids))),
            side_channel: SideChannel::new(workload, setup.node_ids)
                .filter(|_| options.has_check(SIDE_CHANNEL))
                .map(|monitor| Guarded::new(Box::new(monitor))),
            causes: Causes::new(workload, setup),
            stale_answers: StaleAnswers::default(),
            deadline: Deadline::new(options),
            stats: StatsFold::default(),
            options: options.clone(),
            maelstrom,
        }
    }

    /// Something happened.
    pub fn on_event(&mut self, event: &Event) {
        self.stats.on_event(event);
        self.stale_answers.on_event(event);
        self.deadline.on_event(event);
        if let Some(causes) = &mut self.causes {
            causes.on_event(event);
        }
        self.rules.on_event(event);
        if let Some(monitor) = &mut self.side_channel {
            monitor.on_event(event);
        }
        for check in self.checks.iter_mut().chain(&mut self.availability) {
            check.on_event(event);
        }
    }

    /// Whether a check is already sure of a violation. Whether Maelstrom passes a run is known only
    /// at its end.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        if self.options.lenient && self.maelstrom.is_some() {
            return false;
        }
        self.checks.iter().any(Guarded::is_violated)
            || self.rules.is_violated()
            || self.side_channel.iter().any(Guarded::is_violated)
    }

    /// Whether more time would not change any result: see [`Monitor::has_converged`].
    #[must_use]
    pub fn has_converged(&self) -> bool {
        self.checks.iter().all(Guarded::has_converged)
    }

    /// Whether a rule still waits for a message.
    #[must_use]
    pub fn awaits_message(&self) -> bool {
        !self.rules.has_converged()
    }

    /// The run ends before its time; call it before [`Self::finish`].
    pub fn interrupted(&mut self) {
        self.rules.interrupted();
        for check in self.checks.iter_mut().chain(&mut self.availability) {
            check.interrupted();
        }
    }

    /// The run is over.
    #[must_use]
    pub fn finish(self) -> Judgement {
        let stats = self.stats.finish();
        let finish = |check: Guarded| check.finish().unwrap_or_else(|unknown| unknown);
        let mut checks: Vec<CheckResult> = self.checks.into_iter().map(finish).collect();
        checks.extend(self.rules.finish().unwrap_or_else(|unknown| vec![unknown]));
        let is_valid = |check: &CheckResult| check.verdict == Verdict::Valid;
        let is_right = self.options.without.is_empty() && checks.iter().all(is_valid);
        checks.extend(
            self.side_channel
                .and_then(|monitor| match monitor.finish() {
                    Ok(found) => (found.is_certain || is_right || is_valid(&found.result))
                        .then_some(found.result),
                    Err(unknown) => Some(unknown),
                }),
        );
        if let Some(causes) = &self.causes {
            // A bug in an explanation must not cost the verdict.
            let _ = catch_unwind(AssertUnwindSafe(|| causes.explain(&mut checks)));
        }
        // The first three are about the wire, where a stale answer explains nothing.
        for check in &mut checks[3..] {
            self.stale_answers.explain(check);
        }
        for check in &mut checks {
            self.deadline.explain(check);
        }
        let is_requested = self.options.availability.is_some();
        let availability = self.availability.map(finish);
        checks.extend(availability.filter(|check| is_requested || !is_valid(check)));
        checks.extend(limits::check(&self.options, &stats, &checks));
        if let Some(workload) = self.maelstrom {
            maelstrom::compare(&mut checks, workload, self.options.lenient, &stats);
        }
        // A skipped `progress` check still reports a run that tested nothing.
        checks.retain(|check| self.options.has_check(&check.name) || !is_valid(check));
        Judgement { checks, stats }
    }
}

#[cfg(test)]
mod tests;
