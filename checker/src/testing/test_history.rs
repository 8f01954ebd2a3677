//! A builder for small hand-written histories, used in tests and examples.
//!
//! ```
//! use splitbrain_checker::testing::TestHistory;
//!
//! let mut history = TestHistory::new();
//! history.ok("n0", "add", 3, 3);
//! let read = history.invoke("n1", "read", ());
//! history.complete_ok(read, 3);
//! assert_eq!(history.len(), 4);
//! ```

use serde_json::Value;

use crate::budget::Budget;
use crate::guarantee::Guarantee;
use crate::history::{
    Completion, EventKind, History, HistoryBuilder, Invocation, OpError, Operation,
};
use crate::level::Level;
use crate::models::{ModelKind, Settings};
use crate::report::CheckResult;

/// The time between two events.
const EVENT_INTERVAL_NS: u64 = 1_000_000;

/// A history under construction. Events are one millisecond apart. Operations that are still
/// pending at the end complete as `info`.
#[derive(Debug, Default)]
pub struct TestHistory {
    events: Vec<TestEvent>,
    pending: Vec<Option<Invocation>>,
    is_final_phase: bool,
}

/// An event in a test history.
#[derive(Debug, Clone)]
pub enum TestEvent {
    /// The invocation of an operation.
    Invoke(Invocation),
    /// The completion of an operation.
    Complete(Operation),
}

/// A handle for completing an invoked operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpHandle(usize);

/// Conversion of an argument or response to JSON. `()` becomes `null`.
pub trait IntoValue {
    /// Converts `self` to a JSON value.
    fn into_value(self) -> Value;
}

impl IntoValue for () {
    fn into_value(self) -> Value {
        Value::Null
    }
}

impl IntoValue for Value {
    fn into_value(self) -> Value {
        self
    }
}

impl IntoValue for i64 {
    fn into_value(self) -> Value {
        self.into()
    }
}

impl IntoValue for &str {
    fn into_value(self) -> Value {
        self.into()
    }
}

impl<const N: usize> IntoValue for [i64; N] {
    fn into_value(self) -> Value {
        self.to_vec().into()
    }
}

impl IntoValue for Vec<i64> {
    fn into_value(self) -> Value {
        self.into()
    }
}

impl TestHistory {
    /// Creates an empty history.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the number of events.
    #[must_use]
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Returns whether the history has no events.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Marks all operations invoked after this call as part of the final phase.
    pub fn start_final_phase(&mut self) {
        self.is_final_phase = true;
    }

    /// Ends the final phase, so that later operations belong to another round.
    pub fn start_round(&mut self) {
        self.is_final_phase = false;
    }

    /// Invokes the function `f` on `node` from a new process.
    pub fn invoke(&mut self, node: &str, f: &str, value: impl IntoValue) -> OpHandle {
        let index = self.events.len() as u64;
        let invocation = Invocation {
            index,
            time_ns: index * EVENT_INTERVAL_NS,
            process: self.pending.len() as u64,
            f: f.to_owned(),
            key: None,
            value: value.into_value(),
            node: node.to_owned(),
            message: Some(index),
            is_final: self.is_final_phase,
        };
        self.pending.push(Some(invocation.clone()));
        self.events.push(TestEvent::Invoke(invocation));
        OpHandle(self.pending.len() - 1)
    }

    /// Completes an operation as `ok`, with `value` as its response.
    pub fn complete_ok(&mut self, handle: OpHandle, value: impl IntoValue) {
        self.complete(handle, EventKind::Ok, Some(value.into_value()));
    }

    /// Completes an operation as `fail`, meaning that it had no effect.
    pub fn complete_fail(&mut self, handle: OpHandle) {
        self.complete(handle, EventKind::Fail, None);
    }

    /// Completes an operation as `info`, meaning that it may have taken effect.
    pub fn complete_info(&mut self, handle: OpHandle) {
        self.complete(handle, EventKind::Info, None);
    }

    /// Invokes an operation and immediately completes it as `ok`.
    pub fn ok(&mut self, node: &str, f: &str, value: impl IntoValue, response: impl IntoValue) {
        let handle = self.invoke(node, f, value);
        self.complete_ok(handle, response);
    }

    /// Invokes an operation and immediately completes it as `info`.
    pub fn info(&mut self, node: &str, f: &str, value: impl IntoValue) {
        let handle = self.invoke(node, f, value);
        self.complete_info(handle);
    }

    /// Invokes an operation and immediately completes it as `fail`.
    pub fn fail(&mut self, node: &str, f: &str, value: impl IntoValue) {
        let handle = self.invoke(node, f, value);
        self.complete_fail(handle);
    }

    /// Completes all pending operations as `info` and returns the events.
    #[must_use]
    pub fn into_events(mut self) -> Vec<TestEvent> {
        for index in 0..self.pending.len() {
            self.complete_info(OpHandle(index));
        }
        self.events
    }

    /// Converts the events to a `History`, completing all pending operations as `info`.
    #[must_use]
    pub fn into_history(self) -> History {
        let mut builder = HistoryBuilder::default();
        for event in &self.into_events() {
            let result = match event {
                TestEvent::Invoke(invocation) => builder.invoke(invocation),
                TestEvent::Complete(operation) => builder.complete(operation),
            };
            result.expect("each process has one pending operation");
        }
        builder.finish()
    }

    /// Checks the history against a model and consistency level, with the default settings and
    /// budget.
    #[must_use]
    pub fn check(self, model: ModelKind, level: Level) -> CheckResult {
        let history = self.into_history();
        let guarantee = Guarantee { model, level };
        match guarantee.check(&Settings::default(), &history, &Budget::DEFAULT) {
            Ok(report) => report.into_check_result(model.as_str(), &history),
            Err(error) => CheckResult::unknown(model.as_str(), error.to_string()),
        }
    }

    /// Completes an operation. Does nothing if it has already completed.
    fn complete(&mut self, handle: OpHandle, kind: EventKind, response: Option<Value>) {
        let Some(invocation) = self.pending.get_mut(handle.0).and_then(Option::take) else {
            return;
        };

        let error = match kind {
            EventKind::Ok => None,
            EventKind::Fail => Some(OpError::new(None, "node-down", "")),
            _ => Some(OpError::new(None, "timeout", "")),
        };
        let index = self.events.len() as u64;
        let completion = Completion {
            commit_ts: None,
            index,
            time_ns: index * EVENT_INTERVAL_NS,
            kind,
            value: response.unwrap_or_else(|| invocation.value.clone()),
            message: (kind == EventKind::Ok).then_some(index),
            error,
        };
        self.events.push(TestEvent::Complete(Operation {
            invocation,
            completion,
        }));
    }
}
