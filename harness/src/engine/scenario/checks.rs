//! Evaluates the checks of a scenario, in rounds, until each one passes or its time is up.

use std::io;

use protocol::Body;
use workloads::event::{CheckEvent, CheckFailure, NodeEventKind};
use workloads::scenario::{Check, CheckTarget};

use super::verdicts::{self, Outcome, PROBE_TIMEOUT_S};
use crate::engine::connections::{HttpFailure, HttpMessage, PartialResponse, Requester};
use crate::engine::node_state::Node;
use crate::engine::phases::Phase;
use crate::engine::{Engine, NS_PER_MS, Output, TimeNs, Timer};

/// The shortest pause between two rounds. Later pauses are a quarter of the time so far.
const MIN_PAUSE_NS: TimeNs = 50 * NS_PER_MS;

impl Engine<'_> {
    /// Starts a round of checks.
    pub(in crate::engine) fn start_check_round(&mut self) {
        self.scenario.outcomes.clear();
        self.evaluate_next_check();
    }

    fn current_check(&self) -> Option<&'static Check> {
        self.scenario.checks.get(self.scenario.outcomes.len())
    }

    /// Returns the process that the current check is about.
    fn current_subject(&self) -> usize {
        self.scenario.subjects[self.scenario.outcomes.len()]
    }

    /// Evaluates checks until one has to wait for a file or a response.
    fn evaluate_next_check(&mut self) {
        while let Some(check) = self.current_check() {
            let outcome = match &check.target {
                CheckTarget::File { path, .. } => {
                    let host = self.plan.layout.processes[self.current_subject()].host;
                    return self.outputs.push(Output::ReadFile(host, path.clone()));
                }
                CheckTarget::Http { path, .. } => return self.send_probe(path),
                CheckTarget::Exit(code) => {
                    verdicts::check_exit(&self.nodes[self.current_subject()], *code)
                }
                CheckTarget::Traffic(all) => {
                    let missing = all.iter().position(|it| !self.is_traffic_met(it));
                    missing.map_or(Ok(()), |index| Err(CheckFailure::NoTraffic(index)))
                }
            };
            let outcome = verdicts::conclude(check, outcome);
            self.scenario.outcomes.push(outcome);
        }
        self.finish_check_round();
    }

    fn complete_check(&mut self, evaluate: impl FnOnce(&Check, &Node) -> Outcome) {
        if let Some(check) = self.current_check() {
            let subject = &self.nodes[self.current_subject()];
            let outcome = verdicts::conclude(check, evaluate(check, subject));
            self.scenario.outcomes.push(outcome);
            self.evaluate_next_check();
        }
    }

    /// Handles the contents of the file that the current check asked for.
    pub(in crate::engine) fn on_file(&mut self, contents: &io::Result<Vec<u8>>) {
        self.complete_check(|check, owner| verdicts::check_file(check, owner, contents));
    }

    /// Sends the request of a `get` check, which no fault affects.
    fn send_probe(&mut self, path: &str) {
        let connection = self.open_request(Requester::Check, self.current_subject());
        self.scenario.probe = Some(connection);
        let deadline_ns = self.now_ns + PROBE_TIMEOUT_S * 1_000 * NS_PER_MS;
        self.timers.schedule(deadline_ns, Timer::Probe(connection));
        let fields = [("method", "GET"), ("path", path)];
        self.send_request(
            connection,
            &Body::from_iter(fields.map(|(name, text)| (name.to_owned(), text.into()))),
        );
    }

    pub(in crate::engine) fn on_probe_response(&mut self, response: &HttpMessage) {
        self.scenario.probe = None;
        self.complete_check(|check, _| verdicts::check_response(check, Ok(response)));
    }

    pub(in crate::engine) fn on_probe_failure(
        &mut self,
        failure: HttpFailure,
        partial: &PartialResponse,
    ) {
        self.scenario.probe = None;
        self.complete_check(|check, _| verdicts::check_response(check, Err((failure, partial))));
    }

    pub(in crate::engine) fn on_probe_timeout(&mut self, connection: vtime::ConnectionId) {
        if self.scenario.probe == Some(connection) {
            let partial = self.cancel_request(connection);
            self.on_probe_failure(HttpFailure::TimedOut, &partial);
        }
    }

    /// Schedules another round if a failing check still has time, and otherwise reports the
    /// outcomes.
    fn finish_check_round(&mut self) {
        let Phase::Checks { start_ns } = self.phase else {
            return;
        };
        let results = self.scenario.checks.iter().zip(&self.scenario.outcomes);
        let failing = results.filter(|(_, outcome)| outcome.is_err());
        let deadline_ns = failing
            .map(|(check, _)| start_ns + (check.within_s * 1e9) as TimeNs)
            .max();
        if let Some(deadline_ns) =
            deadline_ns.filter(|ns| *ns > self.now_ns && !self.scenario.has_failed_to_start)
        {
            let pause_ns = MIN_PAUSE_NS.max((self.now_ns - start_ns) / 4);
            return self
                .timers
                .schedule(deadline_ns.min(self.now_ns + pause_ns), Timer::CheckRound);
        }
        self.report_unstarted_faults();
        for (index, outcome) in std::mem::take(&mut self.scenario.outcomes)
            .into_iter()
            .enumerate()
        {
            let check = &self.scenario.checks[index];
            let event = CheckEvent {
                index,
                name: check.name.clone(),
                failure: outcome.err(),
            };
            self.record_node_event(
                self.scenario.subjects[index],
                NodeEventKind::Checked(Box::new(event)),
            );
        }
        self.scenario.is_checked = true;
    }

    fn report_unstarted_faults(&mut self) {
        let scheduled = || {
            self.plan
                .faults
                .iter()
                .enumerate()
                .filter(|(_, it)| it.is_scheduled)
        };
        let unstarted: Vec<_> = scheduled()
            .filter(|(index, _)| !self.nemesis.started.contains(index))
            .collect();
        if let Some((_, first)) = unstarted.first() {
            let event = NodeEventKind::FaultsNotStarted {
                count: unstarted.len(),
                total: scheduled().count(),
                first: Box::new(self.plan.fault_spec(first)),
            };
            self.record_node_event(0, event);
        }
    }
}
