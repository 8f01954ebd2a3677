//! Explains the anomalies of replicated counters and sets from the messages of the run.
//!
//! The checker only knows that an update is missing. This module finds the messages that carried
//! the update, what happened to them, and the fault that was active. It assumes no message format,
//! and relies on two sources of evidence:
//!
//! - `contents` finds the elements of a set in the bodies of messages.
//! - `strategy` simulates common replication strategies on the recorded deliveries, and accepts
//!   those that reproduce every read of every node.
//!
//! If neither applies, the explanation only lists the drops and kills, and names no operation. A
//! passing run only incurs the cost of `log`, which parses no messages.

mod contents;
mod counter;
mod describe;
mod drops;
mod log;
mod set;
mod strategy;
mod timeline;

use checker::report::{Anomaly, AnomalyKind, CheckResult};
use checker::{Level, ModelKind};

use crate::client::generator::RunSetup;
use crate::event::Event;
use crate::workload::{CheckKind, Workload};
use log::{Action, EventLog};
use timeline::Timeline;

/// Maximum number of adds, and of messages between nodes, that an explanation adds as evidence.
const MAX_EVIDENCE: usize = 10;

/// Records a run, and explains the anomalies of its replicated counter or set.
pub(super) struct CauseAnalyzer {
    check_name: String,
    log: EventLog,
}

/// The sentences and the evidence that are added to an anomaly.
#[derive(Default)]
struct Explanation {
    sentences: Vec<String>,
    /// Operations, by the index of their invocation.
    ops: Vec<u64>,
    /// Messages, by id.
    messages: Vec<u64>,
}

impl CauseAnalyzer {
    /// Returns `None` unless the workload has an eventually consistent counter or grow-only set.
    pub(super) fn new(workload: &Workload, setup: &RunSetup<'_>) -> Option<Self> {
        workload.checks.iter().find_map(|check| {
            let CheckKind::Guarantee(guaranteed) = &check.kind else {
                return None;
            };
            let model = guaranteed.guarantee.model;
            let is_supported = matches!(model, ModelKind::Counter | ModelKind::GSet);
            (is_supported && guaranteed.guarantee.level == Level::Eventual).then(|| Self {
                check_name: check.name.clone(),
                log: EventLog::new(guaranteed, setup.node_ids),
            })
        })
    }

    /// Records an event for later analysis.
    pub(super) fn on_event(&mut self, event: &Event) {
        self.log.on_event(event);
    }

    /// Appends the likely cause to each anomaly of the counter or set check.
    pub(super) fn explain(&self, checks: &mut [CheckResult]) {
        let Some(check) = checks
            .iter_mut()
            .find(|check| check.name == self.check_name)
        else {
            return;
        };
        if check.anomalies.is_empty() || !self.log.is_complete {
            return;
        }
        let timeline = Timeline::new(&self.log);
        let fits = strategy::fit_strategies(&timeline);
        let ops = check.anomalies.iter().flat_map(|anomaly| &anomaly.ops);
        let contents = contents::find(&timeline, ops.filter_map(|op| timeline.update_index(*op)));
        for index in 0..check.anomalies.len() {
            let anomaly = &check.anomalies[index];
            let ops: Vec<_> = anomaly
                .ops
                .iter()
                .filter_map(|op| self.log.find_op(*op))
                .collect();
            let explanation = match (anomaly.kind, &ops[..]) {
                (AnomalyKind::LostElement, [add, reads @ ..])
                    if matches!(add.action, Action::Add(..)) =>
                {
                    set::explain(&timeline, &fits, &contents, add, reads)
                }
                (AnomalyKind::LostAdd | AnomalyKind::PhantomAdd, [read, ..])
                    if ops.iter().all(|op| op.is_final) =>
                {
                    Some(counter::explain(&timeline, &fits, read))
                }
                (
                    AnomalyKind::LostAdd | AnomalyKind::LostElement | AnomalyKind::CounterRegress,
                    [first, second],
                ) => describe::explain_by_kill(&timeline, first, second),
                _ => None,
            };
            if let Some(explanation) = explanation {
                explanation.add_to(check, index);
            }
        }
    }
}

impl Explanation {
    fn add_to(self, check: &mut CheckResult, index: usize) {
        for sentence in &self.sentences {
            check.extend_summary(index, sentence);
        }
        // Reports quote only the first operations and messages, so the cause goes first.
        let Anomaly { ops, messages, .. } = &mut check.anomalies[index];
        ops.splice(..0, self.ops.into_iter().take(MAX_EVIDENCE));
        messages.splice(..0, self.messages.into_iter().take(MAX_EVIDENCE));
    }
}
