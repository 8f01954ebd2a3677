//! Mentions the recovery deadline in failures that persisted beyond it.

use checker::report::CheckResult;

use crate::event::Event;
use crate::options::RunOptions;

/// Tracks the first final operation that was invoked after the recovery period had elapsed.
#[derive(Debug)]
pub(super) struct RecoveryDeadline {
    recovery_s: f64,
    /// The time of the last fault event or the last completion of a non-final operation.
    quiet_since_ns: u64,
    /// The index of the first operation after the deadline.
    first_late_op: Option<u64>,
}

impl RecoveryDeadline {
    pub(super) fn new(options: &RunOptions) -> Self {
        Self {
            recovery_s: options.recovery,
            quiet_since_ns: 0,
            first_late_op: None,
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) if op.is_final => {
                let deadline_ns = self.quiet_since_ns + (self.recovery_s * 1e9) as u64;
                if op.time_ns >= deadline_ns {
                    self.first_late_op.get_or_insert(op.index);
                }
            }
            Event::Complete(op) if !op.invocation.is_final => self.quiet_since_ns = event.time_ns(),
            Event::Fault(fault) => self.quiet_since_ns = fault.time_ns,
            _ => {}
        }
    }

    /// Appends the recovery period to the summary of `check` if its first anomaly involves an
    /// operation invoked after the deadline.
    pub(super) fn explain(&self, check: &mut CheckResult) {
        if let Some(first_late_op) = self.first_late_op
            && let Some(anomaly) = check.anomalies.first()
            && anomaly.ops.iter().any(|op| *op >= first_late_op)
        {
            let note = format!(
                "The nodes had {} s to recover (--recovery).",
                self.recovery_s
            );
            check.add_note(0, &note);
        }
    }
}
