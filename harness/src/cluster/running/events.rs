//! Waiting: everything goes on meanwhile, and is heard.

#![expect(
    clippy::disallowed_methods,
    reason = "programs over TCP run in real time"
)]

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::state::Cluster;
use crate::cluster::build::last_lines;
use crate::cluster::clients::{ClientEvent, Clients};
use crate::cluster::members::ProcessEvent;
use crate::cluster::sentences::ended;
use crate::links::LinkEvent;
use crate::stop::{Cause, Stops};
use crate::supervisor::NodeEventKind;

impl Cluster<'_> {
    /// Lets everything go on until something holds; whether it did before the deadline.
    pub(super) async fn until(
        &mut self,
        deadline: Instant,
        stop: &mut Stops,
        holds: impl Fn(&Self) -> bool,
    ) -> bool {
        while self.cause.is_none() {
            if holds(self) {
                return true;
            }
            let due = self
                .schedule
                .due()
                .zip(self.ready_at)
                .map(|(due, ready)| ready + due);
            let wake = due.map_or(deadline, |due| due.min(deadline));
            tokio::select! {
                Some(event) = self.process_events.recv() => self.on_process_event(event),
                Some(event) = self.passed.recv() => self.on_link_event(&event),
                Some(event) = client_event(&mut self.clients) => self.on_client_event(event),
                cause = stop.next() => self.cause = Some(cause),
                () = sleep_until(wake) => {}
            }
            self.faults();
            if Instant::now() >= deadline {
                return holds(self);
            }
        }
        false
    }

    /// Lets everything go on until the run is interrupted.
    pub(super) async fn interruption(&mut self, stop: &mut Stops) {
        const LONG: Duration = Duration::from_secs(3600);
        while self.cause.is_none() {
            self.until(Instant::now() + LONG, stop, |_| false).await;
        }
    }

    fn on_process_event(&mut self, event: ProcessEvent) {
        match event {
            ProcessEvent::Accepts(number) => self.members[number].accepts(),
            ProcessEvent::Node(number, event) => {
                if let NodeEventKind::StartFailed(error) = &event.kind {
                    self.cause = self.cause.take().or_else(|| Cause::of_start(error));
                }
                let Some(status) = self.members[number].hear(event) else {
                    return;
                };
                let member = &self.members[number];
                if let Some(cause) = Cause::of_exit(&member.process.name, status) {
                    self.cause = Some(cause);
                    return;
                }
                if member.process.is_background && self.ready_at.is_some() {
                    let name = member.process.name.clone();
                    let what = format!(
                        "{name} {} while it was needed.{}",
                        ended(status),
                        last_lines(&member.last_output())
                    );
                    self.crash("exited-early", &name, what);
                }
            }
        }
    }

    fn on_client_event(&mut self, event: ClientEvent) {
        if let Some(clients) = &mut self.clients {
            clients.take(event);
        }
    }

    pub(super) fn on_link_event(&mut self, event: &LinkEvent) {
        let acknowledged = self.traffic.on_event(self.scenario, event);
        let Some((from, to)) = self.journal.take(event) else {
            return;
        };
        let now = self.since_ready();
        for action in self
            .schedule
            .responded((&from, &to), acknowledged.as_deref(), now)
        {
            self.apply(action);
        }
    }
}

/// The next event of a client; pending for ever where there are none.
async fn client_event(clients: &mut Option<Clients>) -> Option<ClientEvent> {
    match clients {
        Some(clients) => clients.listen().await,
        None => std::future::pending().await,
    }
}
