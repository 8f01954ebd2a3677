//! `quorum-kv` over HTTP: clients of the harness write and read the keys of a replicated store, and
//! their history is judged by the levels of consistency of the `checker`.
//!
//! ```text
//! Client ──► Op ──► Mapping ──► HttpRequest ~~~ network ~~~► HttpAnswer ──► End ──► Done ──► judge
//! ```
//!
//! - `settings`: what a scenario says about all of it.
//! - `clients`: the operations, drawn from the seed.
//! - `mapping`: operations as requests; `answer`: what an answer says about its operation.
//! - `consistency`, `sentences`: which levels held, and why not a higher one.
//! - `ties`: versions that name two values.
//! - `progress`: whether anything was tested at all.

mod answer;
mod clients;
mod consistency;
mod mapping;
mod progress;
mod sentences;
mod settings;
#[cfg(test)]
mod tests;
mod ties;

pub use answer::{End, HttpAnswer, NoAnswer};
pub use clients::{Client, Turn};
pub use mapping::{HttpRequest, Mapping, Op};
pub use settings::{ClientSetup, Settings};

use checker::Verdict;
use checker::run::{CheckResult, Operation};
use serde_json::Value;

use crate::Event;

/// The workload's name in scenario files.
pub const NAME: &str = "quorum-kv";

/// An operation that has completed.
#[derive(Debug, Clone, PartialEq)]
pub struct Done {
    /// The operation.
    pub op: Operation,
    /// The version of its value, where the answer had it.
    pub version: Option<Value>,
}

/// The invocations and completions of operations, in the order in which they were recorded.
#[must_use]
pub fn events(ops: &[Done]) -> Vec<Event> {
    let both = |Done { op, .. }: &Done| {
        let invoked = Event::Invoke(Box::new(op.invocation.clone()));
        let completed = Event::Complete(Box::new(op.clone()));
        [
            (op.invocation.index, invoked),
            (op.completion.index, completed),
        ]
    };
    let mut events: Vec<(u64, Event)> = ops.iter().flat_map(both).collect();
    events.sort_unstable_by_key(|(index, _)| *index);
    events.into_iter().map(|(_, event)| event).collect()
}

/// Judges operations, which are sorted by invocation: whether the store answered, and how
/// consistent it was.
#[must_use]
pub fn judge(settings: &Settings, ops: &[Done]) -> Vec<CheckResult> {
    let progress = progress::check(settings, ops);
    let consistency = consistency::check(settings, ops);
    // A store that answers next to nothing is consistent easily.
    let is_worth_it = [&progress, &consistency].map(|check| check.verdict) == [Verdict::Valid; 2];
    let consistency = consistency
        .with_figure("points", if is_worth_it { settings.points } else { 0 })
        .with_figure("max_points", settings.points);
    vec![progress, consistency]
}
