//! From the first build to the last check.

#![expect(
    clippy::disallowed_methods,
    reason = "programs over TCP run in real time"
)]

use std::path::Path;
use std::time::Duration;

use tokio::time::Instant;
use workloads::scenario::{Check, Traffic};

use super::state::Cluster;
use crate::cluster::LENGTH_S;
use crate::cluster::build::{BuildError, build, last_lines};
use crate::cluster::checks::{self, Seen};
use crate::cluster::clients::Clients;
use crate::cluster::members::{Member, State};
use crate::cluster::sentences::{fault_in_words, not_ready};
use crate::stop::Stops;

/// How long between two looks at what checks demand.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

impl Cluster<'_> {
    /// Everything from the first build to the last check.
    pub(in crate::cluster) async fn run(&mut self, stop: &mut Stops) {
        if self.build_all(stop).await {
            self.start_background(stop).await;
        }
        if self.not_started.is_empty() && self.cause.is_none() {
            if let Some(clients) = &mut self.clients {
                clients.start();
            }
            self.foreground(stop).await;
            self.workload(stop).await;
            self.faults_alone(stop).await;
        }
        if self.cause.is_none() {
            self.check(stop).await;
        }
    }

    /// Builds all programs; whether they can be started.
    async fn build_all(&mut self, stop: &mut Stops) -> bool {
        for fault in self.schedule.always().collect::<Vec<_>>() {
            let what = fault_in_words(&self.scenario.disturbances[fault].fault);
            self.journal.fault(Duration::ZERO, &what, true);
        }
        for process in &self.scenario.processes {
            let directory = self.programs.join(&process.dir);
            let limit = stop.budget.cpu_limit(LENGTH_S);
            if !directory.is_dir() {
                let what = format!(
                    "There is no directory `{}` for {}: it is looked for below --dir.",
                    process.dir, process.name
                );
                self.no_start("no-program", &process.name, what);
                continue;
            }
            let built = tokio::select! {
                built = build(process, &self.programs, &self.logs, limit) => built,
                cause = stop.next() => Err(BuildError::Stopped(cause)),
            };
            match built {
                Ok(()) => {}
                Err(BuildError::Failed(what)) => self.no_start("build-failed", &process.name, what),
                Err(BuildError::Stopped(cause)) => {
                    self.cause = Some(cause);
                    return false;
                }
            }
        }
        self.not_started.is_empty()
    }

    /// Starts what runs in the background and waits until all of it is ready, or one is not.
    async fn start_background(&mut self, stop: &mut Stops) {
        let started = Instant::now();
        let background = |member: &&mut Member<'_>| member.process.is_background;
        self.members
            .iter_mut()
            .filter(background)
            .for_each(Member::start);
        let is_up = |member: &Member<'_>| {
            !member.process.is_background
                || member.state == State::Ready
                || (member.ports.is_empty() && member.state == State::Runs)
        };
        let waits = self
            .members
            .iter()
            .filter(|member| member.process.is_background);
        let ready_s = waits
            .map(|member| member.process.ready_s)
            .fold(0.0, f64::max);
        let deadline = started + Duration::from_secs_f64(ready_s);
        let settled = |cluster: &Self| {
            let one_is_over = cluster.members.iter().any(|member| member.state.is_over());
            one_is_over || cluster.members.iter().all(is_up)
        };
        self.until(deadline, stop, settled).await;
        let late: Vec<usize> = (0..self.members.len())
            .filter(|number| !is_up(&self.members[*number]))
            .collect();
        // What ended by itself explains why others wait for it.
        let is_over = |number: &&usize| self.members[**number].state.is_over();
        let at_fault: Vec<usize> = late.iter().filter(is_over).copied().collect();
        for number in if at_fault.is_empty() { late } else { at_fault } {
            if self.cause.is_some() {
                return;
            }
            let (kind, what) = not_ready(&self.members[number]);
            let name = self.members[number].process.name.clone();
            self.no_start(kind, &name, what);
        }
        self.ready_at = Some(Instant::now());
        self.schedule.ready();
    }

    /// Runs what is not in the background, one after the other.
    async fn foreground(&mut self, stop: &mut Stops) {
        for number in 0..self.members.len() {
            if self.members[number].process.is_background || self.cause.is_some() {
                continue;
            }
            let timeout_s = self.members[number].process.timeout_s;
            self.members[number].start();
            let deadline = Instant::now() + Duration::from_secs_f64(timeout_s);
            let is_over = |cluster: &Self| cluster.members[number].state.is_over();
            let may_time_out = self.members[number].process.may_time_out;
            if !self.until(deadline, stop, is_over).await && self.cause.is_none() && !may_time_out {
                let member = &self.members[number];
                let name = member.process.name.clone();
                let what = format!(
                    "{name} did not end within {timeout_s} s.{}",
                    last_lines(&member.last_output())
                );
                self.crash("timed-out", &name, what);
            }
            self.members[number].kill();
        }
    }

    /// Where nothing runs in the foreground, and no clients do, the faults say how long it lasts.
    async fn faults_alone(&mut self, stop: &mut Stops) {
        let is_alone = !self.scenario.has_foreground() && self.clients.is_none();
        if let (true, Some(ready)) = (is_alone, self.ready_at) {
            let over = ready + self.schedule.over().unwrap_or_default();
            self.until(over, stop, |cluster| cluster.schedule.over().is_none())
                .await;
        }
    }

    /// Waits for the clients of the workload.
    async fn workload(&mut self, stop: &mut Stops) {
        let Some(patience) = self.clients.as_ref().map(Clients::patience) else {
            return;
        };
        let are_done = |cluster: &Self| cluster.clients.as_ref().is_none_or(Clients::are_done);
        self.until(Instant::now() + patience, stop, are_done).await;
    }

    /// Looks at what the checks demand until all of it holds or its time is over.
    async fn check(&mut self, stop: &mut Stops) {
        let begun = Instant::now();
        let is_running = self.not_started.is_empty();
        loop {
            for _ in 0..self.passed.len() {
                if let Ok(event) = self.passed.try_recv() {
                    self.on_link_event(&event);
                }
            }
            let traffic = self.traffic.met(self.scenario, &self.links);
            let programs = self.programs.clone();
            let seen: Vec<Seen<'_>> = self.members.iter().map(Seen::of).collect();
            let looking = check_all(&self.scenario.checks, &programs, &seen, &traffic, begun);
            // Faults begin and end while a program thinks about its answer.
            let (held, is_open) = tokio::select! {
                looked = looking => looked,
                () = self.interruption(stop) => return,
            };
            self.held = held;
            if !is_open || !is_running || self.cause.is_some() {
                return;
            }
            self.until(Instant::now() + LOOK_INTERVAL, stop, |_| false)
                .await;
        }
    }
}

/// Looks at every check once: what was found, and whether something may still become true.
async fn check_all(
    checks: &[Check],
    programs: &Path,
    seen: &[Seen<'_>],
    traffic: &[&Traffic],
    begun: Instant,
) -> (Vec<Result<(), (&'static str, String)>>, bool) {
    let mut held = Vec::new();
    let mut is_open = false;
    for check in checks {
        let holds = checks::evaluate(check, programs, seen, traffic).await;
        let within = Duration::from_secs_f64(check.within_s);
        is_open |= holds.is_err() && begun.elapsed() < within;
        held.push(holds);
    }
    (held, is_open)
}
