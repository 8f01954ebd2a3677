//! The checks of the `quorum-kv` workload.

mod consistency;
mod messages;
mod progress;
#[cfg(test)]
mod tests;
mod ties;

use checker::Verdict;
use checker::history::Operation;
use checker::report::CheckResult;
use serde_json::Value;

use crate::event::Event;
use crate::workload::scenario::register::Settings;

/// A completed operation and the version that the store reported for it.
#[derive(Debug, Clone, PartialEq)]
pub struct CompletedOp {
    /// The operation.
    pub op: Operation,
    /// The version of the value, if the response included one.
    pub version: Option<Value>,
}

/// Returns the invocation and completion events of `ops`, in history order.
#[must_use]
pub fn to_events(ops: &[CompletedOp]) -> Vec<Event> {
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
#[must_use]
pub fn check(settings: &Settings, ops: &[CompletedOp]) -> Vec<CheckResult> {
    let progress = progress::check(settings, ops);
    let consistency = consistency::check(settings, ops);
    // A store that rarely responds is trivially consistent, so points require both checks to pass.
    let both_valid = [&progress, &consistency].map(|check| check.verdict) == [Verdict::Valid; 2];
    let consistency = consistency
        .with_stat("points", if both_valid { settings.points } else { 0 })
        .with_stat("max_points", settings.points);
    vec![progress, consistency]
}
