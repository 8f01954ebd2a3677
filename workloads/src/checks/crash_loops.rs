//! Judges the crashes that `on_exit` allows. A restart excuses a crash, but not a crash loop.
//!
//! Programs commonly exit until the servers that they depend on work. Crashes shortly after the
//! start of a run or after a fault are therefore accepted. The engine prolongs a run until the
//! process stays up, or these excuses have expired.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::{format_list, pluralize};
use checker::report::{Anomaly, AnomalyKind};

use super::scenario::crash_site;
use crate::event::{Event, ExitSummary, NodeEvent, NodeEventKind};
use crate::timeline::{FaultTimeline, GRACE_NS};
use crate::workload::scenario::{ExitPolicy, Layout, Role, TaskPhase};

/// The number of crashes that make a loop.
const LOOP_CRASHES: u32 = 3;

/// A process that has never lived this long has not been seen to work.
const MIN_UPTIME_NS: u64 = 1_000_000_000;

/// The allowed crashes of a run's servers and nodes.
#[derive(Debug, Default)]
pub(super) struct CrashLoops {
    processes: BTreeMap<String, Process>,
    /// The tasks that run after the setup.
    tests: BTreeSet<String>,
    /// Whether the run has no clients and no tasks, so its work begins when all servers are ready.
    has_only_servers: bool,
    /// Whether a client or a test has started.
    has_work_begun: bool,
    /// The latest time at which a server became ready, or a setup task ended.
    startup_ns: u64,
    now_ns: u64,
}

#[derive(Debug, Default)]
struct Crashes {
    count: u32,
    last: Option<ExitSummary>,
}

impl Crashes {
    fn record(&mut self, exit: &ExitSummary) {
        self.count += 1;
        self.last = Some(exit.clone());
    }

    /// Describes the crashes, as in `worker crashed 3 times, last with exit code 1`.
    fn describe(&self, name: &str) -> String {
        let mut text = format!("{name} crashed {}", pluralize(self.count, "time"));
        if let Some(exit) = &self.last {
            let cause = exit
                .describe_error()
                .unwrap_or_else(|| exit.describe_status());
            text += &format!(", last with {cause}");
        }
        text
    }
}

#[derive(Debug, Default)]
struct Process {
    restarts: bool,
    /// Whether being ready shows anything, because the process has a port or responds to `init`.
    can_serve: bool,
    is_ready: bool,
    has_been_ready: bool,
    /// The start of the current process, unless it is down.
    started_ns: Option<u64>,
    max_uptime_ns: u64,
    crashes: Crashes,
    /// The crashes that neither a fault nor the startup explains.
    unexcused: Crashes,
}

impl Process {
    fn stop(&mut self, now_ns: u64) {
        if let Some(started_ns) = self.started_ns.take() {
            self.max_uptime_ns = self.max_uptime_ns.max(now_ns.saturating_sub(started_ns));
        }
        self.is_ready = false;
    }

    fn is_starting_server(&self) -> bool {
        self.can_serve && self.started_ns.is_some() && !self.is_ready
    }

    fn is_looping(&self) -> bool {
        self.restarts && self.unexcused.count >= LOOP_CRASHES
    }

    /// Returns whether the process has died soon after every start, whatever the excuse.
    fn has_never_worked(&self) -> bool {
        self.crashes.count >= LOOP_CRASHES
            && self.started_ns.is_none()
            && self.max_uptime_ns < MIN_UPTIME_NS
    }
}

impl CrashLoops {
    pub(super) fn new(layout: &Layout) -> Self {
        let mut loops = Self::default();
        for (id, spec) in layout.ids.iter().zip(&layout.processes) {
            match spec.role {
                Role::Node | Role::Server => {
                    let process = Process {
                        restarts: spec.on_exit == ExitPolicy::Restart,
                        can_serve: spec.role == Role::Node || !spec.ports.is_empty(),
                        ..Process::default()
                    };
                    loops.processes.insert(id.clone(), process);
                }
                Role::Task if spec.runs_in(TaskPhase::Test) || spec.runs_in(TaskPhase::Final) => {
                    loops.tests.insert(id.clone());
                }
                Role::Task | Role::Adapter(_) => {}
            }
        }
        loops.has_only_servers =
            layout.clients.is_empty() && loops.processes.len() == layout.processes.len();
        loops
    }

    pub(super) fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        self.now_ns = event.time_ns();
        match event {
            Event::Invoke(_) => self.has_work_begun = true,
            Event::Node(event) => self.on_node_event(event, faults),
            _ => {}
        }
    }

    fn on_node_event(&mut self, event: &NodeEvent, faults: &FaultTimeline) {
        let Some(process) = self.processes.get_mut(&*event.node) else {
            self.has_work_begun |= self.tests.contains(&*event.node);
            if !self.has_work_begun {
                self.startup_ns = self.now_ns;
            }
            return;
        };

        match &event.kind {
            NodeEventKind::Starting(_) => process.started_ns = Some(self.now_ns),
            NodeEventKind::Ready => {
                if process.can_serve || !process.has_been_ready {
                    self.startup_ns = self.now_ns;
                }
                process.is_ready = true;
                process.has_been_ready = true;
                self.has_work_begun |= self.has_only_servers
                    && self.processes.values().all(|other| other.has_been_ready);
            }
            NodeEventKind::Exited(exit) if exit.status.is_failure() => {
                self.on_crash(&event.node, exit, faults);
            }
            NodeEventKind::Exited(_) | NodeEventKind::Killed | NodeEventKind::Stopped(_) => {
                process.stop(self.now_ns);
            }
            _ => {}
        }
    }

    fn on_crash(&mut self, name: &str, exit: &ExitSummary, faults: &FaultTimeline) {
        let awaits_server = self
            .processes
            .iter()
            .any(|(other, process)| other != name && process.is_starting_server());
        let is_starting_up = awaits_server || self.now_ns <= self.startup_ns + GRACE_NS;
        let follows_fault = faults
            .last_fault_ns()
            .is_some_and(|last_ns| self.now_ns < last_ns + GRACE_NS);

        let process = self.processes.get_mut(name).expect("the process is known");
        let was_serving = process.can_serve && process.is_ready;
        process.stop(self.now_ns);
        // The report of the disk fault covers these.
        if faults.disks().may_stop(name, self.now_ns) {
            return;
        }

        process.crashes.record(exit);
        if self.has_work_begun && !follows_fault && (was_serving || !is_starting_up) {
            process.unexcused.record(exit);
        }
    }

    /// Returns an anomaly for each process that was in a crash loop.
    pub(super) fn anomalies(&self) -> Vec<Anomaly> {
        let mut anomalies = Vec::new();
        for (name, process) in &self.processes {
            if process.is_looping() {
                let mut summary = format!(
                    "Crash loop without a fault: {}.",
                    process.unexcused.describe(name)
                );
                let excused_count = process.crashes.count - process.unexcused.count;
                if excused_count > 0 {
                    summary += &format!(
                        " It also crashed {} during startup or after a fault.",
                        pluralize(excused_count, "time")
                    );
                }
                summary += &format!(" See {name}.stderr.log.");
                let mut anomaly = Anomaly::new(AnomalyKind::ExitedEarly, summary);
                anomaly.nodes.push(name.clone());
                anomaly.site = process
                    .unexcused
                    .last
                    .as_ref()
                    .and_then(crash_site)
                    .map(Box::new);
                anomalies.push(anomaly);
            }
        }
        anomalies
    }

    /// Describes a process whose crashes are excused, but that was never seen to work.
    pub(super) fn describe_doubt(&self) -> Option<String> {
        let (name, process) = self
            .processes
            .iter()
            .find(|(_, process)| process.has_never_worked())?;
        Some(format!(
            "Possible crash loop: {}. It never stayed up for a second.",
            process.crashes.describe(name)
        ))
    }

    /// Lists the allowed crashes, if there were any.
    pub(super) fn describe_allowed(&self) -> Option<String> {
        let counts: Vec<String> = self
            .processes
            .iter()
            .filter(|(_, process)| process.crashes.count > 0)
            .map(|(name, process)| {
                format!(
                    "{name} crashed {}",
                    pluralize(process.crashes.count, "time")
                )
            })
            .collect();
        (!counts.is_empty()).then(|| format!("{}, which `on_exit` allows.", format_list(&counts)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::ExitStatus;

    /// Returns the doubt about a server that is killed after `uptime_ns`, and then only crashes.
    fn doubt_after_kill(uptime_ns: u64) -> Option<String> {
        let mut events = vec![
            (0, NodeEventKind::Starting(1)),
            (uptime_ns, NodeEventKind::Killed),
        ];
        for restart in 0..LOOP_CRASHES {
            let exit = ExitSummary::new(ExitStatus::Code(1));
            events.push((uptime_ns, NodeEventKind::Starting(restart + 2)));
            events.push((uptime_ns, NodeEventKind::Exited(Box::new(exit))));
        }

        let mut loops = CrashLoops::default();
        loops.processes.insert("db".to_owned(), Process::default());
        for (time_ns, kind) in events {
            let event = Event::Node(NodeEvent {
                time_ns,
                node: "db".into(),
                kind,
            });
            loops.on_event(&event, &FaultTimeline::default());
        }
        loops.describe_doubt()
    }

    #[test]
    fn uptime_before_a_kill_shows_that_a_server_can_work() {
        assert_eq!(doubt_after_kill(MIN_UPTIME_NS), None);
        assert!(doubt_after_kill(MIN_UPTIME_NS - 1).is_some());
    }
}
