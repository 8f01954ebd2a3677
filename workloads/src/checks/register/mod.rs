//! The checks of the `quorum-kv` workload.
//!
//! - `consistency` and `messages`: determine and explain which levels held.
//! - `ties`: detects versions that identify two different values.
//! - `progress`: checks that enough operations succeeded.

mod consistency;
mod messages;
mod progress;
#[cfg(test)]
mod tests;
mod ties;

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::history::Operation;
use checker::report::{AnomalyKind, CheckResult};
use protocol::RawValue;
use serde_json::Value;

use crate::event::{Event, MessageEventKind};
use crate::monitor::Monitor;
use crate::options::RunOptions;
use crate::workload::scenario::register::{KvOp, Settings};

/// A completed operation and the version that the store reported for it.
#[derive(Debug, Clone, PartialEq)]
struct CompletedOp {
    op: Operation,
    /// The version of the value, if the response included one.
    version: Option<Value>,
}

/// Returns the invocation and completion events of `ops`, in history order.
fn to_events(ops: &[CompletedOp]) -> Vec<Event> {
    let op_events = |CompletedOp { op, .. }: &CompletedOp| {
        let invoked = Event::Invoke(Box::new(op.invocation.clone()));
        let completed = Event::Complete(Box::new(op.clone()));
        [
            (op.invocation.index, invoked),
            (op.completion.index, completed),
        ]
    };
    let mut events: Vec<(u64, Event)> = ops.iter().flat_map(op_events).collect();
    events.sort_unstable_by_key(|(index, _)| *index);
    events.into_iter().map(|(_, event)| event).collect()
}

/// Runs the `progress` and `consistency` checks. `ops` must be sorted by invocation.
fn check(settings: &Settings, ops: &[CompletedOp]) -> Vec<CheckResult> {
    vec![
        progress::check(settings, ops),
        consistency::check(settings, ops),
    ]
}

/// Collects the operations of a run, with the versions in their responses.
pub(super) struct RegisterMonitor {
    settings: Settings,
    ops: Vec<CompletedOp>,
    /// The last message delivered to each client, with its ID.
    responses: BTreeMap<Arc<str>, (u64, Arc<RawValue>)>,
    is_interrupted: bool,
}

impl RegisterMonitor {
    pub(super) fn new(settings: &Settings, options: &RunOptions) -> Self {
        let mut settings = settings.clone();
        // Random faults can leave any replica without a quorum.
        if options.has_faults() || options.loss > 0.0 {
            settings.availability = 0.0;
        }
        Self {
            settings,
            ops: Vec::new(),
            responses: BTreeMap::new(),
            is_interrupted: false,
        }
    }

    fn find_version(&self, op: &Operation) -> Option<Value> {
        let mut responses = self.responses.values();
        let (_, body) = responses.find(|(id, _)| Some(*id) == op.completion.message)?;
        let request = KvOp::from_history(op.invocation.key.as_ref(), &op.invocation.value);
        let response = serde_json::from_str(body.get()).ok()?;
        let mapping = &self.settings.mapping;
        mapping.classify_response(&request, &response).version
    }
}

impl Monitor<Vec<CheckResult>> for RegisterMonitor {
    fn name(&self) -> &'static str {
        "consistency"
    }

    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(message)
                if message.kind == MessageEventKind::Deliver && !message.is_internal =>
            {
                let response = (message.id, Arc::clone(&message.body));
                self.responses.insert(Arc::clone(&message.dest), response);
            }
            Event::Complete(op) => self.ops.push(CompletedOp {
                version: self.find_version(op),
                op: (**op).clone(),
            }),
            _ => {}
        }
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn finish(&mut self) -> Vec<CheckResult> {
        self.ops
            .sort_unstable_by_key(|done| done.op.invocation.index);
        let mut results = check(&self.settings, &self.ops);
        // A correct store may not have returned any value yet when the run is stopped.
        let first = results[0].anomalies.first();
        if self.is_interrupted && first.is_some_and(|it| it.kind == AnomalyKind::NeverAcknowledged)
        {
            let reason = "The run was stopped before progress could be checked.";
            results[0] = CheckResult::unknown(&results[0].name, reason);
        }
        results
    }
}
