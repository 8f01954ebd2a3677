//! Adds the events that the JSON and EDN parsers produce to a history.

use super::error::{LineError, explain_value_error};
use super::event::{Interval, NEMESIS, ParsedEvent, has_start};
use super::tokens::{FieldValue, Tokens};
use crate::history::other_clocks::Reading;
use crate::history::{Event, EventKind, HistoryBuilder, MicroOp, Origin, Val};
use crate::interface::TXN_NAME;

/// Adds parsed events to a history.
#[derive(Debug, Default)]
pub(super) struct EventSink {
    pub(super) builder: HistoryBuilder,
    /// A reusable buffer.
    micro_ops: Vec<MicroOp>,
}

impl EventSink {
    /// Adds a line, whose source is `text`. Skips an `info` event whose process is null.
    ///
    /// A transaction may omit `process` and `f`, as Elle's examples do.
    ///
    /// # Errors
    ///
    /// Fails if a required field is missing or the event contradicts earlier ones.
    pub(super) fn push(
        &mut self,
        event: &ParsedEvent<'_>,
        tokens: &Tokens<'_>,
        line: u32,
        text: &[u8],
    ) -> Result<(), Box<LineError>> {
        if matches!(event.process, Some(FieldValue::Json(NEMESIS))) {
            let function = event.f.as_deref().unwrap_or_default();
            self.builder.push_nemesis(function, event.time);
            return Ok(());
        }

        let extras = &tokens.extras[event.extras.clone()];
        let mut is_interval = has_start(extras) && event.kind != EventKind::Invoke;
        if is_interval && event.has_type {
            // A completion may use `start` for another purpose.
            let process = self.intern(event.process.unwrap_or(FieldValue::NULL), tokens, text)?;
            is_interval = self.builder.pending_op(process).is_none();
        }

        let ignored = &mut self.builder.history.ignored;
        if !ignored.are_expected {
            event.for_each_unused_field(extras, is_interval, |name| ignored.insert(name, line));
            // Jepsen writes numbered events in EDN. Those of Splitbrain have a second number.
            ignored.are_expected = event.index.is_some()
                && !is_interval
                && (event.is_edn || extras.iter().any(|extra| extra.name == "seq"));
        }

        if is_interval {
            self.push_interval(event, tokens, line, text)
        } else {
            self.push_event(event, tokens, line, text)
        }
    }

    fn push_event(
        &mut self,
        event: &ParsedEvent<'_>,
        tokens: &Tokens<'_>,
        line: u32,
        text: &[u8],
    ) -> Result<(), Box<LineError>> {
        // Most fields are null or small integers, which need no call.
        let intern = |sink: &mut Self, field| match field {
            FieldValue::Inline(value) => Ok(value),
            _ => sink.intern(field, tokens, text),
        };
        let process = match event.process {
            Some(FieldValue::Inline(process)) => process,
            Some(field) => self.intern(field, tokens, text)?,
            None => Val::NULL,
        };
        if process == Val::NULL && event.process.is_some() {
            if event.kind == EventKind::Info {
                return Ok(());
            }
            let message = "The `process` of this event is null, expected a number or a name.";
            return Err(LineError::new(text, message));
        }

        let function = event.f.as_deref().unwrap_or(TXN_NAME);
        let value = match self.store_transaction(event, tokens, function, process) {
            Some(transaction) => transaction,
            None => intern(self, event.value)?,
        };
        if event.process.is_none() || event.f.is_none() {
            self.validate_omitted_fields(event, process, value)
                .map_err(|message| LineError::new(text, message))?;
        }

        let origin = Origin {
            node: match event.kind {
                EventKind::Invoke => intern(self, event.node)?,
                _ => Val::NULL,
            },
            is_final: event.is_final,
            commit_ts: intern(self, event.commit_ts)?,
            is_unavailable: event.is_unavailable(),
            seeks_to_beginning: event.seeks_to_beginning,
            rebalance_log: intern(self, event.rebalance_log)?,
        };
        if let Some(index) = event.index {
            self.builder.history.times.has_jepsen_fields = true;
            let position = self.builder.position;
            self.builder.history.numbering.push(position, index);
        }

        let (kind, time_ns) = if event.never_completes() {
            (EventKind::Info, None)
        } else {
            (event.kind, event.time)
        };
        if !event.extras.is_empty() && event.time.is_none() {
            self.track_other_clocks(event, tokens, process, line);
        }

        let interned_event = Event {
            line,
            process,
            kind,
            function,
            key: intern(self, event.key)?,
            value,
            time_ns,
            origin,
        };
        self.builder
            .push(&interned_event)
            .map_err(|error| LineError::new(text, error.to_string()))
    }

    /// Records the unknown fields of an event without a time, which may hold its time.
    #[inline(never)]
    fn track_other_clocks(
        &mut self,
        event: &ParsedEvent<'_>,
        tokens: &Tokens<'_>,
        process: Val,
        line: u32,
    ) {
        let history = &mut self.builder.history;
        if history.ignored.are_expected || event.kind == EventKind::Info {
            return;
        }
        for extra in &tokens.extras[event.extras.clone()] {
            let reading = || match extra.value {
                FieldValue::Inline(value) => Some(Reading::Number(value.as_integer()? as f64)),
                other => Reading::from_json(tokens.as_json(other)?),
            };
            let is_call = event.kind == EventKind::Invoke;
            history
                .other_clocks
                .push(&extra.name, reading, process, is_call, line);
        }
    }

    #[inline(never)]
    fn intern(
        &mut self,
        field: FieldValue<'_>,
        tokens: &Tokens<'_>,
        text: &[u8],
    ) -> Result<Val, Box<LineError>> {
        tokens
            .intern(field, self.builder.values_mut())
            .map_err(|error| explain_value_error(text, &error))
    }

    /// Adds both events of a line that holds a whole operation.
    #[inline(never)]
    fn push_interval(
        &mut self,
        event: &ParsedEvent<'_>,
        tokens: &Tokens<'_>,
        line: u32,
        text: &[u8],
    ) -> Result<(), Box<LineError>> {
        let mut interval = Interval::new(event, tokens)
            .map_err(|error| LineError::new(text, error.to_string()))?;
        self.builder.history.times.has_intervals = true;
        self.push_event(&interval.invocation, tokens, line, text)?;

        // An event is large, so reuse the invocation.
        let completion = &mut interval.invocation;
        completion.kind = interval.outcome;
        completion.value = interval.output;
        completion.time = interval.end;
        completion.index = None;
        self.push_event(completion, tokens, line, text)
    }

    /// Stores the value of the event compactly, if it is a transaction.
    fn store_transaction(
        &mut self,
        event: &ParsedEvent<'_>,
        tokens: &Tokens<'_>,
        function: &str,
        process: Val,
    ) -> Option<Val> {
        if function != TXN_NAME {
            return None;
        }
        tokens.read_micro_ops(event.value, self.builder.values_mut(), &mut self.micro_ops)?;
        let request = self.builder.pending_op(process).map(|op| op.argument);
        let arena = &mut self.builder.values_mut().micro_ops;
        Some(match event.kind {
            EventKind::Invoke => arena.push_request(&self.micro_ops),
            _ => arena.push_response(request.unwrap_or_default(), &self.micro_ops),
        })
    }

    fn validate_omitted_fields(
        &self,
        event: &ParsedEvent<'_>,
        process: Val,
        value: Val,
    ) -> Result<(), String> {
        let values = &self.builder.history().values;
        let request = self.builder.pending_op(process).map(|op| op.argument);
        let completes_transaction = request.is_some_and(|request| values.is_transaction(request));
        if completes_transaction || values.is_transaction(value) {
            return Ok(());
        }

        let field = if event.process.is_none() {
            "process"
        } else {
            "f"
        };
        Err(format!(
            "This event has no `{field}`. An event needs the fields `process` (a number or a \
             name), `type` (invoke, ok, fail or info), `f` and `value`."
        ))
    }
}
