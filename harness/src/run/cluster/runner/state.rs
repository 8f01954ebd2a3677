//! The state of a cluster run.

use std::path::PathBuf;
use std::time::Duration;

use checker::report::{Anomaly, AnomalyKind, display_text};
use tokio::sync::mpsc;
use tokio::time::Instant;
use workloads::scenario::Scenario;

use crate::driver::real_time::tcp_links::{Link, LinkEvent};
use crate::run::cluster::clients::Clients;
use crate::run::cluster::journal::Journal;
use crate::run::cluster::members::{Member, ProcessEvent};
use crate::run::cluster::ports::PortReservation;
use crate::run::cluster::schedule::FaultSchedule;
use crate::run::cluster::traffic::TrafficLog;
use crate::supervisor::StopReason;

/// A running cluster: its processes, links and clients, and the results so far.
pub(in crate::run::cluster) struct Cluster<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) programs: PathBuf,
    pub(super) logs: PathBuf,
    pub(super) started_at: Instant,
    /// The time at which the wait for the background processes ended. Fault times are relative to
    /// it.
    pub(super) ready_at: Option<Instant>,
    pub(super) members: Vec<Member<'a>>,
    pub(super) process_events: mpsc::Receiver<ProcessEvent>,
    pub(super) links: Vec<Link>,
    pub(super) link_events: mpsc::UnboundedReceiver<LinkEvent>,
    pub(super) schedule: FaultSchedule<'a>,
    pub(super) traffic: TrafficLog<'a>,
    /// The clients of the workload, if there is one.
    pub(super) clients: Option<Clients>,
    pub(super) journal: Journal,
    /// Build and startup failures.
    pub(super) start_failures: Vec<Anomaly>,
    /// Unexpected exits and timeouts after startup.
    pub(super) crashes: Vec<Anomaly>,
    /// The latest outcome of each check. An error is the kind of anomaly and its message.
    pub(super) check_outcomes: Vec<Result<(), (AnomalyKind, String)>>,
    /// The reason why the run stopped early, if it did.
    pub(super) stop_reason: Option<StopReason>,
    pub(super) _ports: PortReservation,
}

impl Cluster<'_> {
    /// Records that the program `name` failed to build or start.
    pub(super) fn record_start_failure(&mut self, kind: AnomalyKind, name: &str, message: String) {
        let anomaly = self.log_anomaly(kind, name, message);
        self.start_failures.push(anomaly);
    }

    /// Records that the program `name` exited unexpectedly or timed out.
    pub(super) fn record_crash(&mut self, kind: AnomalyKind, name: &str, message: String) {
        let anomaly = self.log_anomaly(kind, name, message);
        self.crashes.push(anomaly);
    }

    fn log_anomaly(&mut self, kind: AnomalyKind, name: &str, message: String) -> Anomaly {
        self.journal
            .record_node_event(self.started_at.elapsed(), name, &message);
        let mut anomaly = Anomaly::new(kind, message);
        anomaly.summary = display_text(&anomaly.summary).into_owned();
        anomaly.nodes.push(name.to_owned());
        anomaly
    }

    /// Returns the time since the background processes became ready, or zero before that.
    pub(super) fn elapsed_since_ready(&self) -> Duration {
        self.ready_at
            .map_or(Duration::ZERO, |ready| ready.elapsed())
    }
}
