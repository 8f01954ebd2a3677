//! The event loop, which handles process, link and client events while a phase waits.

#![expect(
    clippy::disallowed_methods,
    reason = "programs over TCP run in real time"
)]

use std::time::Duration;

use checker::report::AnomalyKind;
use tokio::time::{Instant, sleep_until};

use super::state::Cluster;
use crate::driver::cancellation::Cancellation;
use crate::driver::real_time::tcp_links::LinkEvent;
use crate::run::cluster::build::format_output_tail;
use crate::run::cluster::clients::{ClientEvent, Clients};
use crate::run::cluster::members::ProcessEvent;
use crate::run::cluster::messages::describe_exit;
use crate::supervisor::{NodeEventKind, StopReason};

impl Cluster<'_> {
    /// Handles events and applies faults until `condition` holds. Returns `false` if the deadline
    /// passes or the run is stopped first.
    pub(super) async fn run_until(
        &mut self,
        deadline: Instant,
        cancellation: &mut Cancellation,
        condition: impl Fn(&Self) -> bool,
    ) -> bool {
        while self.stop_reason.is_none() {
            if condition(self) {
                return true;
            }
            let due = self
                .schedule
                .next_deadline()
                .zip(self.ready_at)
                .map(|(due, ready)| ready + due);
            let wake = due.map_or(deadline, |due| due.min(deadline));
            tokio::select! {
                Some(event) = self.process_events.recv() => self.on_process_event(event),
                Some(event) = self.link_events.recv() => self.on_link_event(&event),
                Some(event) = next_client_event(&mut self.clients) => self.on_client_event(event),
                reason = cancellation.cancelled() => self.stop_reason = Some(reason),
                () = sleep_until(wake) => {}
            }
            self.apply_due_faults();
            if Instant::now() >= deadline {
                return condition(self);
            }
        }
        false
    }

    /// Handles events and applies faults until the run is stopped.
    pub(super) async fn run_until_stopped(&mut self, cancellation: &mut Cancellation) {
        const MAX_WAIT: Duration = Duration::from_secs(3600);
        while self.stop_reason.is_none() {
            self.run_until(Instant::now() + MAX_WAIT, cancellation, |_| false)
                .await;
        }
    }

    fn on_process_event(&mut self, event: ProcessEvent) {
        match event {
            ProcessEvent::Ready(index) => self.members[index].mark_ready(),
            ProcessEvent::Node(index, event) => {
                if let NodeEventKind::StartFailed(error) = &event.kind {
                    self.stop_reason = self
                        .stop_reason
                        .take()
                        .or_else(|| StopReason::from_start_error(error));
                }
                let Some(status) = self.members[index].on_event(event) else {
                    return;
                };
                let member = &self.members[index];
                if let Some(reason) = StopReason::from_exit_status(&member.process.name, status) {
                    self.stop_reason = Some(reason);
                    return;
                }
                if member.process.is_background && self.ready_at.is_some() {
                    let name = member.process.name.clone();
                    let message = format!(
                        "{name} {} while it was needed.{}",
                        describe_exit(status),
                        format_output_tail(&member.output_tail())
                    );
                    self.record_crash(AnomalyKind::ExitedEarly, &name, message);
                }
            }
        }
    }

    fn on_client_event(&mut self, event: ClientEvent) {
        if let Some(clients) = &mut self.clients {
            clients.on_event(event);
        }
    }

    /// Records a link event, and starts the faults that were waiting for it.
    pub(super) fn on_link_event(&mut self, event: &LinkEvent) {
        let acknowledged = self.traffic.on_event(self.scenario, event);
        let Some((from, to)) = self.journal.on_link_event(event) else {
            return;
        };
        let now = self.elapsed_since_ready();
        for action in self
            .schedule
            .on_response((&from, &to), acknowledged.as_deref(), now)
        {
            self.apply_fault_action(action);
        }
    }
}

/// Waits for the next client event. Never completes if there are no clients.
async fn next_client_event(clients: &mut Option<Clients>) -> Option<ClientEvent> {
    match clients {
        Some(clients) => clients.recv().await,
        None => std::future::pending().await,
    }
}
