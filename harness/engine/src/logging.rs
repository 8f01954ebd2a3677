//! Writes the events of a run to the debug log.
//!
//! Strings that a node controls are logged with `Debug`, which escapes control characters.

use tracing::{debug, trace};
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind};

/// Logs faults, node events and dropped messages at debug level, and all others at trace level.
pub(super) fn log_event(event: &Event) {
    let time_ns = event.time_ns();
    match event {
        Event::Invoke(op) => trace!(time_ns, op = op.index, f = op.f, "operation invoked"),
        Event::Complete(op) => {
            let index = op.invocation.index;
            let outcome = op.completion.kind;
            trace!(time_ns, op = index, ?outcome, "operation completed");
        }
        Event::Message(message) => log_message(message),
        Event::Fault(event) => {
            let fault = tracing::field::display(&event.spec);
            if event.is_start {
                debug!(time_ns, fault, "fault injected");
            } else {
                debug!(time_ns, fault, "fault healed");
            }
        }
        Event::Node(event) => debug!(time_ns, node = %event.node, kind = ?event.kind, "node event"),
    }
}

fn log_message(message: &MessageEvent) {
    let time_ns = message.time_ns;
    let id = message.id;
    let src = &message.src;
    let dest = &message.dest;
    match message.kind {
        MessageEventKind::Send => trace!(time_ns, id, ?src, ?dest, "message sent"),
        MessageEventKind::Deliver => trace!(time_ns, id, ?src, ?dest, "message delivered"),
        MessageEventKind::Drop => {
            let reason = message.note.as_ref().map(tracing::field::debug);
            debug!(time_ns, id, ?src, ?dest, reason, "message dropped");
        }
    }
}
