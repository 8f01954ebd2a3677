//! Shuts down a cluster and collects its results.

use checker::report::{AnomalyKind, CheckResult, display_text};

use super::state::Cluster;
use crate::driver::real_time::tcp_links::Link;
use crate::run::RecordingSummary;
use crate::run::cluster::checks;
use crate::run::cluster::document::{ClusterOutcome, FAULTS_CHECK, node_report};
use crate::run::cluster::messages::describe_fault;

const STOPPED_EARLY: &str = "The run was stopped before progress could be checked.";

impl Cluster<'_> {
    /// Writes all queued link events to the journal.
    fn drain_link_events(&mut self) {
        while let Ok(event) = self.link_events.try_recv() {
            self.journal.on_link_event(&event);
        }
    }

    /// Stops all clients, processes and links, and returns the results of the run.
    pub(in crate::run::cluster) async fn shutdown(mut self) -> ClusterOutcome {
        self.drain_link_events();
        self.journal.counts.links.bytes = self.links.iter().map(Link::delivered_bytes).sum();
        // Copy the counters now, so that they exclude connections broken by the shutdown.
        let counts = self.journal.counts;
        // Requests that fail because of the shutdown must not count against the programs.
        if let Some(clients) = &mut self.clients {
            clients.stop();
        }
        for member in &mut self.members {
            member.shutdown().await;
        }
        self.links.clear();
        self.drain_link_events();
        let mut results = vec![
            CheckResult::from_anomalies("start", self.start_failures, "All programs started."),
            CheckResult::from_anomalies("crash", self.crashes, "No crashes."),
        ];
        let unstarted = self.schedule.unstarted_faults();
        if let Some(first) = unstarted.first() {
            let description = describe_fault(&self.scenario.faults[*first].fault);
            let description = display_text(&description);
            let summary = format!(
                "Faults not tested: {} of {} never started (first: {description}).",
                unstarted.len(),
                self.scenario.faults.len()
            );
            results.push(CheckResult::unknown(FAULTS_CHECK, summary));
        }
        // A run that was interrupted before its checks has no outcomes for them.
        let outcomes = self
            .check_outcomes
            .into_iter()
            .map(Some)
            .chain(std::iter::repeat(None));
        let evaluated = self.scenario.checks.iter().zip(outcomes);
        results.extend(evaluated.map(|(check, outcome)| checks::to_check_result(check, outcome)));
        let clients = self.clients.map(|clients| clients.finish(&self.journal));
        let (client_results, stats, history_error) = clients.unwrap_or_default();
        let is_stopped = self.stop_reason.is_some();
        results.extend(client_results.into_iter().map(|check| {
            // A correct store may not have returned any value yet when the run is stopped.
            match check.anomalies.first() {
                Some(anomaly) if is_stopped && anomaly.kind == AnomalyKind::NeverAcknowledged => {
                    CheckResult::unknown(&check.name, STOPPED_EARLY)
                }
                _ => check,
            }
        }));
        let nodes = self.members.iter().map(node_report).collect();
        let (journal_hash, journal_error) = self.journal.finish();
        ClusterOutcome {
            checks: results,
            nodes,
            recording: RecordingSummary {
                journal_hash,
                first_error: journal_error.or(history_error),
            },
            counts,
            stats,
            stop_reason: self.stop_reason,
            wall_s: self.started_at.elapsed().as_secs_f64(),
        }
    }
}
