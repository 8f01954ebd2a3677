//! Mentions the time that the nodes had to recover, in failures that persisted beyond it.

use checker::report::CheckResult;

use crate::event::{Event, NodeEventKind};
use crate::options::RunOptions;

/// Finds the final operations that followed the end of the recovery period.
#[derive(Debug)]
pub(super) struct RecoveryDeadline {
    recovery_s: f64,
    /// The time and the index of each final invocation.
    final_ops: Vec<(u64, u64)>,
    expiry: Option<Expiry>,
}

/// The end of a recovery period in which the nodes have not recovered.
#[derive(Debug, Clone, Copy)]
struct Expiry {
    waited_s: f64,
    first_late_op: u64,
}

impl RecoveryDeadline {
    pub(super) fn new(options: &RunOptions) -> Self {
        Self {
            recovery_s: options.recovery,
            final_ops: Vec::new(),
            expiry: None,
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) if op.is_final => self.final_ops.push((op.time_ns, op.index)),
            Event::Node(event)
                if let NodeEventKind::NotRecovered { start_ns, end_ns } = event.kind =>
            {
                let mut late_ops = self.final_ops.iter().skip_while(|op| op.0 < end_ns);
                self.expiry = late_ops.next().map(|&(_, first_late_op)| Expiry {
                    waited_s: end_ns.saturating_sub(start_ns) as f64 / 1e9,
                    first_late_op,
                });
            }
            _ => {}
        }
    }

    /// Appends the recovery period to the summary of `check` if its first anomaly involves an
    /// operation invoked after that period.
    pub(super) fn explain(&self, check: &mut CheckResult) {
        if let Some(expiry) = self.expiry
            && let Some(anomaly) = check.anomalies.first()
            && anomaly.ops.iter().any(|op| *op >= expiry.first_late_op)
        {
            let note = if expiry.waited_s < self.recovery_s + 1.0 {
                format!(
                    "The nodes had {} s to recover (--recovery).",
                    self.recovery_s
                )
            } else {
                format!("The nodes had {} s to recover.", expiry.waited_s.floor())
            };
            check.add_note(0, &note);
        }
    }
}
