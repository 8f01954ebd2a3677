//! The one-line status of a run in progress.

use checker::formatting::pluralize;
use workloads::Event;
use workloads::event::MessageEventKind;

/// The minimum interval between updates, measured on the run's clock.
const UPDATE_INTERVAL_NS: u64 = 100_000_000;

/// The numbers of operations and messages so far, and the active faults.
#[derive(Default)]
pub(crate) struct RunStatus {
    ops: u64,
    failed: u64,
    messages: u64,
    faults: Vec<String>,
    last_update_ns: u64,
}

impl RunStatus {
    /// Counts an event. Returns the new status if it is time for an update.
    pub(crate) fn on_event(&mut self, event: &Event) -> Option<String> {
        let time_ns = match event {
            Event::Invoke(op) => op.time_ns,
            Event::Complete(op) => {
                self.ops += 1;
                if !op.is_ok() {
                    self.failed += 1;
                }
                op.completion.time_ns
            }
            Event::Message(message) => {
                if message.kind == MessageEventKind::Send {
                    self.messages += 1;
                }
                message.time_ns
            }
            Event::Fault(fault) => {
                let text = fault.spec.to_string();
                if fault.is_start {
                    self.faults.push(text);
                } else {
                    self.faults.retain(|active| *active != text);
                }
                return None;
            }
            Event::Node(node) => node.time_ns,
        };

        if time_ns < self.last_update_ns + UPDATE_INTERVAL_NS {
            return None;
        }
        self.last_update_ns = time_ns;
        Some(self.describe())
    }

    fn describe(&self) -> String {
        let mut text = pluralize(self.ops, "operation");
        if self.failed > 0 {
            text += &format!(" ({} unsuccessful)", self.failed);
        }
        text += &format!(", {}", pluralize(self.messages, "message"));
        for fault in &self.faults {
            text += &format!(" | {fault}");
        }
        text
    }
}
