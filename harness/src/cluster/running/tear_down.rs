//! After the last check: everything ends.

use checker::run::CheckResult;
use checker::run::display_text;

use super::state::Cluster;
use crate::cluster::checks;
use crate::cluster::document::{End, FAULTS, report};
use crate::cluster::sentences::fault_in_words;
use crate::links::Link;
use crate::run::Finished;

const STOPPED_EARLY: &str = "The run was stopped before progress could be checked.";

impl Cluster<'_> {
    /// Writes down what happened on links and was not taken yet.
    fn take_what_passed(&mut self) {
        while let Ok(event) = self.passed.try_recv() {
            self.journal.take(&event);
        }
    }

    /// Ends everything, and says how it was.
    pub(in crate::cluster) async fn tear_down(mut self) -> End {
        self.take_what_passed();
        self.journal.counts.links.bytes = self.links.iter().map(Link::carried_bytes).sum();
        // What breaks from now on, we break.
        let counts = self.journal.counts;
        // Requests that fail because of the shutdown must not count against the programs.
        if let Some(clients) = &mut self.clients {
            clients.stop();
        }
        for member in &mut self.members {
            member.shutdown().await;
        }
        self.links.clear();
        self.take_what_passed();
        let mut all = vec![
            CheckResult::from_anomalies("start", self.not_started, "All programs started."),
            CheckResult::from_anomalies("crash", self.crashes, "No crashes."),
        ];
        let never = self.schedule.never_begun();
        if let Some(first) = never.first() {
            let what = fault_in_words(&self.scenario.disturbances[*first].fault);
            let what = display_text(&what);
            let summary = format!(
                "Faults not tested: {} of {} never started (first: {what}).",
                never.len(),
                self.scenario.disturbances.len()
            );
            all.push(CheckResult::unknown(FAULTS, summary));
        }
        // An interrupted run has no last checks.
        let held = self
            .held
            .into_iter()
            .map(Some)
            .chain(std::iter::repeat(None));
        let judged = self.scenario.checks.iter().zip(held);
        all.extend(judged.map(|(check, held)| checks::result(check, held)));
        let clients = self.clients.map(|clients| clients.finish(&self.journal));
        let (judged, stats, unwritten) = clients.unwrap_or_default();
        let is_stopped = self.cause.is_some();
        all.extend(judged.into_iter().map(|check| {
            // A correct store may not have returned any value yet when the run is stopped.
            match check.anomalies.first() {
                Some(found) if is_stopped && found.kind == "never-acknowledged" => {
                    CheckResult::unknown(&check.name, STOPPED_EARLY)
                }
                _ => check,
            }
        }));
        let nodes = self.members.iter().map(report).collect();
        let (journal_hash, trouble) = self.journal.finish();
        End {
            checks: all,
            nodes,
            finished: Finished {
                journal_hash,
                trouble: trouble.or(unwritten),
            },
            counts,
            stats,
            cause: self.cause,
            wall_s: self.begun.elapsed().as_secs_f64(),
        }
    }
}
