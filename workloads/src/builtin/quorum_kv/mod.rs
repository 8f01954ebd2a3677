//! The `quorum-kv` workload. HTTP clients read and write a replicated key-value store, and the
//! history is checked against the checker's consistency levels.
//!
//! ```text
//! Client ──► KvOp ──► HttpMapping ──► HttpRequest ~~~ network ~~~┐
//!    check ◄── CompletedOp ◄── OpCompletion ◄── HttpResponse ◄───┘
//! ```
//!
//! - `settings`: the workload's configuration in a scenario.
//! - `clients`: generates operations from the seed.
//! - `mapping`: converts operations to requests.
//! - `response`: converts responses to outcomes.
//! - `consistency` and `messages`: determine and explain which levels held.
//! - `ties`: detects versions that identify two different values.
//! - `progress`: checks that enough operations succeeded.

mod clients;
mod consistency;
mod mapping;
mod messages;
mod progress;
mod response;
mod settings;
#[cfg(test)]
mod tests;
mod ties;

pub use clients::{Client, ScheduledOp};
pub use mapping::{HttpMapping, HttpRequest, KvOp};
pub use response::{HttpRequestError, HttpResponse, OpCompletion};
pub use settings::{ClientSetup, Settings};

use checker::Verdict;
use checker::history::Operation;
use checker::report::CheckResult;
use serde_json::Value;

use crate::event::Event;

/// The workload's name in scenario files.
pub const NAME: &str = "quorum-kv";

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
