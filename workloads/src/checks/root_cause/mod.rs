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
use crate::timeline::FaultTimeline;
use crate::workload::{CheckKind, Workload};
use contents::MessagesByUpdate;
use log::{Action, EventLog};
use strategy::StrategyFit;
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
        for check in &workload.checks {
            if let CheckKind::Guarantee(spec) = &check.kind
                && matches!(spec.guarantee.model, ModelKind::Counter | ModelKind::GSet)
                && spec.guarantee.level == Level::Eventual
            {
                return Some(Self {
                    check_name: check.name.clone(),
                    log: EventLog::new(spec, setup.node_ids),
                });
            }
        }
        None
    }

    /// Records an event for later analysis.
    pub(super) fn on_event(&mut self, event: &Event) {
        self.log.on_event(event);
    }

    /// Appends the likely cause to each anomaly of the counter or set check.
    pub(super) fn explain(&self, checks: &mut [CheckResult], faults: &FaultTimeline) {
        let Some(check) = checks
            .iter_mut()
            .find(|check| check.name == self.check_name)
        else {
            return;
        };

        if check.anomalies.is_empty() || !self.log.is_complete {
            return;
        }

        let timeline = Timeline::new(&self.log, faults.windows());
        let fits = strategy::fit_strategies(&timeline);
        let updates = check
            .anomalies
            .iter()
            .flat_map(|anomaly| &anomaly.ops)
            .filter_map(|op| timeline.update_index(*op))
            .collect();
        let contents = contents::find(&timeline, updates);

        for index in 0..check.anomalies.len() {
            let anomaly = &check.anomalies[index];
            if let Some(explanation) = explain_anomaly(&timeline, &fits, &contents, anomaly) {
                explanation.add_to(check, index);
            }
        }
    }
}

/// Selects the explanation that suits the kind and the operations of an anomaly.
fn explain_anomaly(
    timeline: &Timeline<'_>,
    fits: &[StrategyFit],
    contents: &MessagesByUpdate,
    anomaly: &Anomaly,
) -> Option<Explanation> {
    use AnomalyKind::{CounterRegress, LostAdd, LostElement, PhantomAdd};

    let ops: Vec<_> = anomaly
        .ops
        .iter()
        .filter_map(|op| timeline.log.find_op(*op))
        .collect();

    match (anomaly.kind, &ops[..]) {
        (LostElement, [add, reads @ ..]) if matches!(add.action, Action::Add(..)) => {
            set::explain(timeline, fits, contents, add, reads)
        }
        (LostAdd | PhantomAdd, [read, ..]) if ops.iter().all(|op| op.is_final) => {
            Some(counter::explain(timeline, fits, read))
        }
        (LostAdd | LostElement | CounterRegress, [first, second]) => {
            describe::explain_by_kill(timeline, first, second)
        }
        _ => None,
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
