//! The phases of a cluster run: build, startup, workload and checks.

#![expect(
    clippy::disallowed_methods,
    reason = "programs over TCP run in real time"
)]

use std::path::Path;
use std::time::Duration;

use checker::report::AnomalyKind;
use tokio::time::Instant;
use workloads::scenario::{Check, TrafficCondition};

use super::state::Cluster;
use crate::driver::cancellation::Cancellation;
use crate::run::cluster::build::{BuildError, build, format_output_tail};
use crate::run::cluster::checks::MemberSnapshot;
use crate::run::cluster::clients::Clients;
use crate::run::cluster::members::{Member, MemberState};
use crate::run::cluster::messages::{describe_fault, describe_not_ready};
use crate::run::cluster::{NOMINAL_DURATION_S, checks};

/// Interval between evaluations of the checks while one of them may still pass.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

impl Cluster<'_> {
    /// Runs all phases, from the first build to the last check.
    pub(in crate::run::cluster) async fn run(&mut self, cancellation: &mut Cancellation) {
        if self.build_all(cancellation).await {
            self.start_background(cancellation).await;
        }
        if self.start_failures.is_empty() && self.stop_reason.is_none() {
            if let Some(clients) = &mut self.clients {
                clients.start();
            }
            self.run_foreground(cancellation).await;
            self.wait_for_clients(cancellation).await;
            self.wait_for_faults(cancellation).await;
        }
        if self.stop_reason.is_none() {
            self.run_checks(cancellation).await;
        }
    }

    /// Builds all programs, and returns whether every build succeeded.
    async fn build_all(&mut self, cancellation: &mut Cancellation) -> bool {
        for fault in self.schedule.initial_faults().collect::<Vec<_>>() {
            let description = describe_fault(&self.scenario.faults[fault].fault);
            self.journal
                .record_fault(Duration::ZERO, &description, true);
        }
        for process in &self.scenario.processes {
            let directory = self.programs.join(&process.dir);
            let limit = cancellation.limits.cpu_limit(NOMINAL_DURATION_S);
            if !directory.is_dir() {
                let message = format!(
                    "There is no directory `{}` for {}: it is looked for below --dir.",
                    process.dir, process.name
                );
                self.record_start_failure(AnomalyKind::NoProgram, &process.name, message);
                continue;
            }
            let built = tokio::select! {
                built = build(process, &self.programs, &self.logs, limit) => built,
                reason = cancellation.cancelled() => Err(BuildError::Stopped(reason)),
            };
            match built {
                Ok(()) => {}
                Err(BuildError::Failed(message)) => {
                    self.record_start_failure(AnomalyKind::BuildFailed, &process.name, message);
                }
                Err(BuildError::Stopped(reason)) => {
                    self.stop_reason = Some(reason);
                    return false;
                }
            }
        }
        self.start_failures.is_empty()
    }

    /// Starts the background processes, and waits until all are ready, one terminates, or the
    /// readiness timeout expires.
    async fn start_background(&mut self, cancellation: &mut Cancellation) {
        let started = Instant::now();
        let background = |member: &&mut Member<'_>| member.process.is_background;
        self.members
            .iter_mut()
            .filter(background)
            .for_each(Member::start);
        let is_up = |member: &Member<'_>| {
            !member.process.is_background
                || member.state == MemberState::Ready
                || (member.ports.is_empty() && member.state == MemberState::Running)
        };
        let awaited = self
            .members
            .iter()
            .filter(|member| member.process.is_background);
        let ready_s = awaited
            .map(|member| member.process.ready_s)
            .fold(0.0, f64::max);
        let deadline = started + Duration::from_secs_f64(ready_s);
        let settled = |cluster: &Self| {
            let any_terminated = cluster
                .members
                .iter()
                .any(|member| member.state.is_terminated());
            any_terminated || cluster.members.iter().all(is_up)
        };
        self.run_until(deadline, cancellation, settled).await;
        let late: Vec<usize> = (0..self.members.len())
            .filter(|index| !is_up(&self.members[*index]))
            .collect();
        // If a process has exited, report only that one: the others may be waiting for it.
        let is_terminated = |index: &&usize| self.members[**index].state.is_terminated();
        let terminated: Vec<usize> = late.iter().filter(is_terminated).copied().collect();
        for index in if terminated.is_empty() {
            late
        } else {
            terminated
        } {
            if self.stop_reason.is_some() {
                return;
            }
            let (kind, message) = describe_not_ready(&self.members[index]);
            let name = self.members[index].process.name.clone();
            self.record_start_failure(kind, &name, message);
        }
        self.ready_at = Some(Instant::now());
        self.schedule.start();
    }

    /// Runs the foreground processes one after another.
    async fn run_foreground(&mut self, cancellation: &mut Cancellation) {
        for index in 0..self.members.len() {
            if self.members[index].process.is_background || self.stop_reason.is_some() {
                continue;
            }
            let timeout_s = self.members[index].process.timeout_s;
            self.members[index].start();
            let deadline = Instant::now() + Duration::from_secs_f64(timeout_s);
            let is_terminated = |cluster: &Self| cluster.members[index].state.is_terminated();
            let may_time_out = self.members[index].process.may_time_out;
            if !self.run_until(deadline, cancellation, is_terminated).await
                && self.stop_reason.is_none()
                && !may_time_out
            {
                let member = &self.members[index];
                let name = member.process.name.clone();
                let message = format!(
                    "{name} did not end within {timeout_s} s.{}",
                    format_output_tail(&member.output_tail())
                );
                self.record_crash(AnomalyKind::TimedOut, &name, message);
            }
            self.members[index].kill();
        }
    }

    /// Waits for the fault schedule to finish, if the scenario has neither foreground processes nor
    /// clients.
    async fn wait_for_faults(&mut self, cancellation: &mut Cancellation) {
        let has_only_faults = !self.scenario.has_foreground() && self.clients.is_none();
        if let (true, Some(ready)) = (has_only_faults, self.ready_at) {
            let deadline = ready + self.schedule.last_deadline().unwrap_or_default();
            self.run_until(deadline, cancellation, |cluster| {
                cluster.schedule.last_deadline().is_none()
            })
            .await;
        }
    }

    /// Waits for the clients of the workload to finish.
    async fn wait_for_clients(&mut self, cancellation: &mut Cancellation) {
        let Some(timeout) = self.clients.as_ref().map(Clients::timeout) else {
            return;
        };
        let is_finished =
            |cluster: &Self| cluster.clients.as_ref().is_none_or(Clients::is_finished);
        self.run_until(Instant::now() + timeout, cancellation, is_finished)
            .await;
    }

    /// Evaluates the checks repeatedly, until each one passes or its time limit has expired.
    async fn run_checks(&mut self, cancellation: &mut Cancellation) {
        let started_at = Instant::now();
        let is_running = self.start_failures.is_empty();
        loop {
            for _ in 0..self.link_events.len() {
                if let Ok(event) = self.link_events.try_recv() {
                    self.on_link_event(&event);
                }
            }
            let traffic = self.traffic.met_conditions(self.scenario, &self.links);
            let programs = self.programs.clone();
            let snapshots: Vec<MemberSnapshot<'_>> =
                self.members.iter().map(MemberSnapshot::new).collect();
            let evaluation = evaluate_all(
                &self.scenario.checks,
                &programs,
                &snapshots,
                &traffic,
                started_at,
            );
            // Keep the event loop running, so that faults start and end while a probe waits.
            let (outcomes, should_retry) = tokio::select! {
                evaluated = evaluation => evaluated,
                () = self.run_until_stopped(cancellation) => return,
            };
            self.check_outcomes = outcomes;
            if !should_retry || !is_running || self.stop_reason.is_some() {
                return;
            }
            self.run_until(Instant::now() + CHECK_INTERVAL, cancellation, |_| false)
                .await;
        }
    }
}

/// Evaluates every check once. Returns the outcomes, and whether a failing check still has time to
/// pass.
async fn evaluate_all(
    checks: &[Check],
    programs: &Path,
    members: &[MemberSnapshot<'_>],
    traffic: &[&TrafficCondition],
    started_at: Instant,
) -> (Vec<Result<(), (AnomalyKind, String)>>, bool) {
    let mut outcomes = Vec::new();
    let mut should_retry = false;
    for check in checks {
        let outcome = checks::evaluate(check, programs, members, traffic).await;
        let within = Duration::from_secs_f64(check.within_s);
        should_retry |= outcome.is_err() && started_at.elapsed() < within;
        outcomes.push(outcome);
    }
    (outcomes, should_retry)
}
