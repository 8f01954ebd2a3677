//! Checks the operations of a [`Recorder`] against a built-in model.

use serde_json::Value;

use super::Guarantee;
use crate::budget::Budget;
use crate::custom::{Call, DEFAULT_STEPS, Recorder};
use crate::history::{Event, EventKind, History, HistoryBuilder, Origin};
use crate::models::{ModelKind, Settings};
use crate::report::{Report, UnsupportedOp};

/// An operation of a built-in model, for a [`Recorder`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    client: usize,
    function: &'static str,
    key: Value,
    input: Value,
    output: Value,
}

impl Request {
    /// Describes a call of `function`, such as `enqueue`. Pass `()` if it takes no input. Each
    /// client must run one operation at a time.
    pub fn new(client: usize, function: &'static str, input: impl Into<Value>) -> Self {
        Self {
            client,
            function,
            key: Value::Null,
            input: input.into(),
            output: Value::Null,
        }
    }

    /// Adds the result, for [`Recorder::from_timestamps`].
    #[must_use]
    pub fn with_output(self, output: impl Into<Value>) -> Self {
        Self {
            output: output.into(),
            ..self
        }
    }

    /// Selects one of several independent objects.
    #[must_use]
    pub fn with_key(self, key: impl Into<Value>) -> Self {
        Self {
            key: key.into(),
            ..self
        }
    }
}

impl Call<'_, Request> {
    /// Records that the operation returned `output`. `()` and `None` stand for no value.
    pub fn complete_with(self, output: impl Into<Value>) {
        let output = output.into();
        self.finish(|request| request.output = output);
    }
}

impl Recorder<Request> {
    /// Checks the operations at the strongest level of `model`, within the limits of
    /// [`check`](crate::check). The report lists the operations of each violation.
    ///
    /// A violation is no error, so the compiler warns if you ignore the report:
    ///
    /// ```compile_fail
    /// # #![deny(unused_must_use)]
    /// # use splitbrain_checker::{ModelKind, Recorder};
    /// Recorder::new().check(ModelKind::Stack).unwrap();
    /// ```
    ///
    /// # Errors
    ///
    /// Fails as [`Self::into_history`] does, or if the model does not support an operation.
    pub fn check(self, model: ModelKind) -> Result<Report, UnsupportedOp> {
        let guarantee = Guarantee {
            model,
            level: model.default_level(),
        };
        Budget::DEFAULT.with_step_limit(DEFAULT_STEPS, |budget| {
            self.check_with(guarantee, &Settings::default(), budget)
        })
    }

    /// Like [`Self::check`], with any level, settings and limits.
    ///
    /// # Errors
    ///
    /// Fails as [`Self::check`] does.
    pub fn check_with(
        self,
        guarantee: Guarantee,
        settings: &Settings,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        let history = self.into_history()?;
        let mut report = guarantee.check(settings, &history, budget)?;
        for violation in &mut report.violations {
            for &index in &violation.witness {
                violation.steps.push(describe_op(&history, index).into());
            }
        }
        Ok(report)
    }

    /// Returns the history for [`Guarantee::check`]. The line of an operation is its 1-based number
    /// in invocation order.
    ///
    /// # Errors
    ///
    /// Fails if a client ran two operations at once.
    pub fn into_history(self) -> Result<History, UnsupportedOp> {
        let ops = self.into_ops();
        let mut events = Vec::with_capacity(2 * ops.len());
        for (line, timed) in (1..).zip(&ops) {
            events.push((timed.call, line, EventKind::Invoke));
            if timed.is_indeterminate() {
                events.push((timed.call, line, EventKind::Info));
            } else {
                events.push((timed.ret, line, EventKind::Ok));
            }
        }
        events.sort_by_key(|(position, ..)| *position);

        let mut builder = HistoryBuilder::default();
        for (_, line, kind) in events {
            let request = &ops[line as usize - 1].op;
            let value = match kind {
                EventKind::Invoke => &request.input,
                _ => &request.output,
            };
            let values = builder.values_mut();
            let event = Event {
                line,
                process: values.intern(&request.client.into()),
                kind,
                function: request.function,
                key: values.intern(&request.key),
                value: values.intern(value),
                time_ns: None,
                origin: Origin::default(),
            };
            builder.push(&event).map_err(|error| UnsupportedOp {
                line,
                message: error.to_string(),
            })?;
        }
        Ok(builder.finish())
    }
}

/// States when an operation ran, such as `Op 3 ran at 4..7: swap(1) = 2`.
fn describe_op(history: &History, index: u32) -> String {
    let op = &history.ops[index as usize];
    let start = format!("Op {} ran at {}..", op.call_line, op.call);
    let call = format!(
        "{}({})",
        history.function_name(op),
        history.values.display(op.argument)
    );
    if op.is_indeterminate() {
        format!("{start}: {call}")
    } else {
        format!(
            "{start}{}: {call} = {}",
            op.ret,
            history.values.display(op.response)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AnomalyKind, Verdict};

    #[test]
    fn stale_read_is_found_on_its_key() {
        let recorder = Recorder::new();
        recorder
            .invoke(Request::new(0, "put", 1).with_key("a"))
            .complete_with(());
        for key in ["b", "a"] {
            recorder
                .invoke(Request::new(1, "get", ()).with_key(key))
                .complete_with(());
        }

        let report = recorder.check(ModelKind::Kv).unwrap();
        assert_eq!(report.violations[0].kind, AnomalyKind::StaleRead);
        assert_eq!(report.violations[0].witness, [0, 2]);
    }

    #[test]
    fn dropped_call_may_take_effect_later() {
        let recorder = Recorder::new();
        drop(recorder.invoke(Request::new(0, "push", 1)));
        for output in [None, Some(1)] {
            recorder
                .invoke(Request::new(0, "pop", ()))
                .complete_with(output);
        }

        let report = recorder.check(ModelKind::Stack).unwrap();
        assert_eq!(report.verdict(), Verdict::Valid);
    }

    #[test]
    fn output_of_a_timed_operation_is_checked() {
        for (output, verdict) in [(7, Verdict::Valid), (8, Verdict::Invalid)] {
            let recorder = Recorder::from_timestamps([
                (10, Some(20), Request::new(0, "write", 7)),
                (
                    30,
                    Some(40),
                    Request::new(1, "read", ()).with_output(output),
                ),
            ]);
            assert_eq!(
                recorder.check(ModelKind::Register).unwrap().verdict(),
                verdict
            );
        }
    }
}
