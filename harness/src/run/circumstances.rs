//! Collects the facts about the machine that a finished run is concluded from.

use checker::Verdict;
use checker::report::{AnomalyKind, CheckResult};
use engine::{EngineOutcome, Setup};
use nix::libc::SIGXFSZ;
use results::document::{Circumstances, StopReason};
use vtime::Impact;
use workloads::event::ExitStatus;
use workloads::fault::ProcessState;

use super::clock::{describe_diagnostics, describe_selected};
use super::denials::{self, Denial};
use super::host::Host;
use super::refusals::may_explain_tests;
use crate::driver::{NodeReport, RunSpec};
use crate::prepare::scenario::Machine;
use crate::program::diagnose::{Lack, stop_reason, summarize_exit};

const FUTURE_CERTIFICATE: &str = "a certificate is not yet valid at the simulated date. Set \
    date = \"today\" in [options], or pass --option date=today";
const FILE_TOO_LARGE: &str = "the sandbox limits the length of a file (--disk-limit)";
const DENIED_CALL: &str = "the sandbox denies some system calls, such as io_uring (--sandbox off)";
const MAX_DENIALS: usize = 3;
/// The virtual time of a program's work from which the report of a failure mentions it.
const NOTABLE_CHARGE_NS: u64 = 100_000_000;

/// A run whose programs have ended, and whose files are still in place.
pub(super) struct EndedRun<'a> {
    pub(super) host: &'a Host,
    pub(super) spec: &'a RunSpec<'a>,
    pub(super) nodes: &'a [NodeReport],
    pub(super) outcome: &'a EngineOutcome,
    /// Whether the programs got far enough to be tested.
    pub(super) has_begun: bool,
}

impl EndedRun<'_> {
    /// Returns the circumstances of the run, given the reason for which its driver stopped it.
    pub(super) fn circumstances(&self, stop_reason: Option<StopReason>) -> Circumstances {
        let engine_limit = self.outcome.exceeded_limit.clone().map(StopReason::Limit);
        let is_interrupted = stop_reason.as_ref().is_some_and(StopReason::is_interrupt);
        // Builds are not traced.
        let has_failed_build = matches!(self.spec.setup, Setup::Failed(_));
        let mut circumstances = Circumstances {
            stop_reason,
            may_share_signal: is_interrupted && (has_failed_build || !self.is_traced()),
            cut_short: self.outcome.report.was_cut_short,
            ..Circumstances::default()
        };
        if let Some(world) = self.host.world() {
            let plan = self.spec.plan;
            let checks = &self.outcome.report.checks;
            circumstances.refusals = describe_selected(world, plan, |diagnostic| {
                diagnostic.impact == Impact::Refusal && may_explain_tests(diagnostic, checks)
            });
            circumstances.blind_spots = describe_diagnostics(world, plan, Impact::BlindSpot);
        }

        // A program that has coped with the machine needs no excuse.
        if self.checks_verdict() == Verdict::Invalid {
            circumstances.stop_reason = circumstances.stop_reason.or_else(|| self.find_fault());
            circumstances
                .refusals
                .extend(self.find_untraced_refusal().map(str::to_owned));
            let lines = self.error_lines();
            let reported = self
                .denials()
                .into_iter()
                .find(|denial| denial.is_reported_in(&lines));
            circumstances
                .refusals
                .extend(reported.map(|denial| denial.describe()));
        }
        circumstances.stop_reason = circumstances.stop_reason.or(engine_limit);
        circumstances
    }

    /// Returns hints about the machine for a run that did not pass.
    pub(super) fn hints(&self) -> Vec<String> {
        if self.checks_verdict() == Verdict::Valid {
            return Vec::new();
        }

        let lines = self.error_lines();
        let mut denials = self.denials();
        denials.retain(|denial| !denial.is_routine && !denial.is_reported_in(&lines));
        let mut hints = Vec::from_iter(denials.iter().take(MAX_DENIALS).map(Denial::describe));
        let variables = denials::find_variables(&lines, self.spec);
        for name in variables.iter().take(MAX_DENIALS) {
            hints.push(format!(
                "the program did not get your environment variable {name}. If it needs it, pass \
                 --env {name}"
            ));
        }
        hints.extend(self.clock_hint().map(str::to_owned));
        hints.extend(self.charge_hint());
        hints.extend(self.traffic_hint());
        hints
    }

    /// Says how much virtual time the busiest program was charged, which can explain a timeout.
    fn charge_hint(&self) -> Option<String> {
        let world = self.host.world()?;
        let ids = &self.spec.plan.layout.ids;
        let busiest = (0..ids.len()).max_by_key(|&node| world.charged_ns(node))?;
        let charged_ns = world.charged_ns(busiest);
        (charged_ns >= NOTABLE_CHARGE_NS).then(|| {
            format!(
                "{} was charged {:.1} s of virtual time for its work and its polling, in a run of \
                 {:.1} s",
                ids[busiest],
                charged_ns as f64 / 1e9,
                world.now_ns() as f64 / 1e9
            )
        })
    }

    /// Points out traffic that is too light for a storm, but can make a run reach its limits.
    fn traffic_hint(&self) -> Option<String> {
        let kind = AnomalyKind::ExcessMessages;
        let mut checks = self.outcome.report.checks.iter();
        let is_excessive = checks.any(|check| check.stats.contains_key(kind.as_str()));
        is_excessive.then(|| format!("the nodes send very many messages. {}", kind.hint()))
    }

    fn denials(&self) -> Vec<Denial> {
        match self.host.world() {
            Some(world) => denials::find(world, self.spec),
            None => Vec::new(),
        }
    }

    fn clock_hint(&self) -> Option<&'static str> {
        if self.is_traced() {
            return self.reports(Lack::Date).then_some(FUTURE_CERTIFICATE);
        }

        let has_restarts = self
            .spec
            .plan
            .faults
            .iter()
            .any(|planned| planned.fault.definition().process_state == ProcessState::Down);
        let loses_files = has_restarts && self.spec.settings.layers.is_some();
        loses_files.then_some("in real time, a restart empties /tmp and /dev/shm")
    }

    /// Returns the fault of the machine that may have made the run fail, if there is one.
    fn find_fault(&self) -> Option<StopReason> {
        let work_dir = self.host.work_dir(0);
        if let Some(full_disk) = stop_reason::detect_full_disk(work_dir) {
            return Some(full_disk);
        }

        if let Some(doubt) = self.find_doubt() {
            return Some(StopReason::HostOrProgram(doubt));
        }

        for (id, node) in self.spec.plan.layout.ids.iter().zip(self.nodes) {
            let Some(status) = node.exit else { continue };
            // The tracer knows why a process has ended, and has reported any fault of the host.
            if !self.is_traced()
                && let Some(fault) = stop_reason::from_untraced_exit(id, status, &node.stderr_tail)
            {
                return Some(fault);
            }
            // Only a graded program runs on a machine that its author did not set up. The
            // libraries of a course's own tests have a control instead.
            if self.spec.settings.trust().is_graded()
                && self.spec.scenario.given_command().is_none()
                && let Some(fault) = stop_reason::from_missing_library(status, &node.stderr_tail)
            {
                return Some(fault);
            }
        }
        None
    }

    /// Returns a way in which the programs may not have run as their authors meant.
    fn find_doubt(&self) -> Option<String> {
        // Other programs run under the limits that their own user has chosen.
        let settings = self.spec.settings;
        if settings.trust().is_graded()
            && let Some(limit) = stop_reason::describe_low_limit(settings)
        {
            return Some(limit);
        }

        let ids = &self.spec.plan.layout.ids;
        let mut omission = None;
        for ((id, node), program) in ids.iter().zip(self.nodes).zip(&self.spec.programs) {
            let guess = program.guess.as_ref().filter(|_| !self.has_begun);
            if let Some(doubt) = program.omission.as_ref().or(guess)
                && let Some(status) = node.exit
            {
                let exit = summarize_exit(status, &node.stderr_tail, settings);
                let error = exit
                    .describe_error()
                    .unwrap_or_else(|| exit.describe_status());
                return Some(format!("{id} exited with {error}, perhaps because {doubt}"));
            }
            omission = omission.or(program.omission.as_ref());
        }
        omission.cloned()
    }

    /// Returns a refusal that only the programs have seen.
    fn find_untraced_refusal(&self) -> Option<&'static str> {
        if self.is_traced() {
            let has_default_date = self.spec.plan.options.date.is_none();
            return (has_default_date && self.reports(Lack::Date)).then_some(FUTURE_CERTIFICATE);
        }

        self.spec.settings.layers?;
        let is_signaled = |node: &NodeReport| node.exit == Some(ExitStatus::Signal(SIGXFSZ));
        if self.nodes.iter().any(is_signaled) || self.reports(Lack::FileSize) {
            return Some(FILE_TOO_LARGE);
        }
        self.reports(Lack::SystemCall).then_some(DENIED_CALL)
    }

    /// Returns whether a program reports `lack`.
    fn reports(&self, lack: Lack) -> bool {
        lack.find_in(&self.error_lines().join("\n")).is_some()
    }

    /// Returns the end of stderr, and the summaries, which quote the errors that are on stdout.
    fn error_lines(&self) -> Vec<&str> {
        let summaries = self
            .outcome
            .report
            .checks
            .iter()
            .map(|check| &check.summary);
        let errors = self.nodes.iter().flat_map(|node| &node.stderr_tail);
        summaries.chain(errors).map(String::as_str).collect()
    }

    fn checks_verdict(&self) -> Verdict {
        Verdict::merge(self.outcome.report.checks.iter().map(CheckResult::verdict))
    }

    fn is_traced(&self) -> bool {
        self.host.world().is_some()
    }
}
