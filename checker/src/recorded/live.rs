//! Histories of runs: operations are taken while clients invoke and complete them.

use serde_json::Value;

use super::{Event, HistoryBuilder, Origin, Problem, Val};
use crate::EventKind;
use crate::run::{Invocation, Operation};

impl HistoryBuilder {
    /// Takes the invocation of an operation.
    ///
    /// # Errors
    /// See [`take`](Self::take).
    pub fn invoke(&mut self, op: &Invocation) -> Result<(), Problem> {
        let origin = Origin {
            node: self.values().text(&op.node),
            is_final: op.is_final,
        };
        self.skip_to(op.index);
        self.take_live(op, EventKind::Invoke, (&op.value, op.time_ns), origin)
    }

    /// Takes the completion of an operation.
    ///
    /// # Errors
    /// See [`take`](Self::take).
    pub fn complete(&mut self, op: &Operation) -> Result<(), Problem> {
        let end = &op.completion;
        self.skip_to(end.index);
        let what = (&end.value, end.time_ns);
        self.take_live(&op.invocation, end.kind, what, Origin::default())
    }

    /// Events of other objects keep their places, so that evidence cites the lines of the run.
    fn skip_to(&mut self, index: u64) {
        self.position = self.position.max(index.try_into().unwrap_or(u32::MAX));
    }

    fn take_live(
        &mut self,
        op: &Invocation,
        kind: EventKind,
        (value, time_ns): (&Value, u64),
        origin: Origin,
    ) -> Result<(), Problem> {
        // That of the event in `history.jsonl`.
        let line = self.position.saturating_add(1);
        let values = self.values();
        let key = op.key.as_ref().map_or(Val::NULL, |key| values.number(key));
        let event = Event {
            line,
            process: values.number(&op.process.into()),
            kind,
            function: &op.f,
            key,
            value: values.number(value),
            time_ns: Some(time_ns),
            origin,
        };
        self.take(&event)
    }
}
