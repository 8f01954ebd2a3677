//! Reads a bounded number of events: the latest ones, and earlier ones that concern the failure.

use std::collections::{BTreeSet, VecDeque};

use workloads::Event;
use workloads::event::MessageEventKind;

use super::Focus;
use crate::run_dir::RunDirError;

/// The number of operations before the final phase, up to which a run is small.
const MAX_SMALL_OPS: usize = 16;
/// The number of latest events that are kept of a small run, and of a large one.
const MAX_SMALL_EVENTS: usize = 50_000;
const MAX_LARGE_EVENTS: usize = 2_000;
/// The total size of their messages.
const MAX_BODY_BYTES: usize = 8 << 20;
/// The number of earlier events beyond which only those of the witness are kept.
const MAX_EARLIER_EVENTS: usize = 1_000;
/// The number of events after the witness, which only show the fate of earlier messages.
const MAX_LATER_EVENTS: usize = 1_000;

/// The events from which rows are selected.
pub(super) struct Window {
    pub(super) events: Vec<Event>,
    /// Whether the failed round has few operations.
    pub(super) is_small: bool,
    /// Whether events of that round are missing.
    pub(super) has_gaps: bool,
    /// Whether the main phase goes on after the witness.
    pub(super) continues: bool,
}

#[derive(Default)]
struct Reader {
    earlier: Vec<Event>,
    /// The IDs of the messages in `earlier`, and of those that its operations have.
    earlier_ids: BTreeSet<u64>,
    latest: VecDeque<Event>,
    body_bytes: usize,
    op_count: usize,
    has_gaps: bool,
}

impl Window {
    pub(super) fn read(
        events: impl Iterator<Item = Result<Event, RunDirError>>,
        focus: &Focus,
    ) -> Result<Self, RunDirError> {
        let mut reader = Reader::default();
        let mut pending_ops = BTreeSet::from_iter(focus.anomaly.ops.iter().copied());
        let mut later_count = 0;
        let mut continues = false;
        for event in events {
            let event = event?;
            if pending_ops.is_empty() && !focus.anomaly.ops.is_empty() {
                later_count += 1;
                continues |= is_main_op(&event);
                if later_count > MAX_LATER_EVENTS {
                    reader.forget_pending_ops();
                    break;
                }
                reader.latest.push_back(event);
                continue;
            }

            if let Event::Complete(op) = &event {
                pending_ops.remove(&op.invocation.index);
            }
            if event.time_ns() < focus.start_ns {
                reader.on_earlier_round(event, focus);
            } else {
                reader.make_room(focus);
                reader.push(event);
            }
        }

        reader.earlier.extend(reader.latest);
        Ok(Self {
            events: reader.earlier,
            is_small: reader.op_count <= MAX_SMALL_OPS,
            has_gaps: reader.has_gaps,
            continues,
        })
    }
}

impl Reader {
    fn push(&mut self, event: Event) {
        self.op_count += usize::from(is_main_op(&event));
        self.body_bytes += body_bytes(&event);
        self.latest.push_back(event);
    }

    /// Removes the operations whose end has not been read, which would seem to have no response.
    fn forget_pending_ops(&mut self) {
        let mut completed = BTreeSet::new();
        for event in &self.latest {
            if let Event::Complete(op) = event {
                completed.insert(op.invocation.index);
            }
        }
        self.latest
            .retain(|event| !matches!(event, Event::Invoke(op) if !completed.contains(&op.index)));
    }

    fn is_full(&self) -> bool {
        let max_events = if self.op_count <= MAX_SMALL_OPS {
            MAX_SMALL_EVENTS
        } else {
            MAX_LARGE_EVENTS
        };
        self.latest.len() >= max_events || self.body_bytes > MAX_BODY_BYTES
    }

    /// Keeps the witness, and the faults that last into the failed round.
    fn on_earlier_round(&mut self, event: Event, focus: &Focus) {
        match &event {
            Event::Fault(end) if !end.is_start => self
                .earlier
                .retain(|kept| !matches!(kept, Event::Fault(start) if start.id == end.id)),
            Event::Fault(_) => self.earlier.push(event),
            _ if self.is_required(&event, focus) => self.keep(event),
            _ => {}
        }
    }

    fn make_room(&mut self, focus: &Focus) {
        while self.is_full()
            && let Some(event) = self.latest.pop_front()
        {
            self.body_bytes -= body_bytes(&event);
            let has_room = self.earlier.len() < MAX_EARLIER_EVENTS;
            if self.is_required(&event, focus) || (has_room && is_relevant(&event, focus)) {
                self.keep(event);
            } else {
                self.has_gaps = true;
            }
        }
    }

    fn is_required(&self, event: &Event, focus: &Focus) -> bool {
        let id = match event {
            Event::Message(message) => Some(message.id),
            Event::Complete(op) => op.invocation.message,
            _ => None,
        };
        let is_continuation = id.is_some_and(|id| self.earlier_ids.contains(&id));
        is_continuation || focus.is_witness(event)
    }

    fn keep(&mut self, event: Event) {
        match &event {
            Event::Message(message) => self.earlier_ids.extend([message.id]),
            Event::Invoke(op) => self.earlier_ids.extend(op.message),
            _ => {}
        }
        self.earlier.push(event);
    }
}

fn is_main_op(event: &Event) -> bool {
    matches!(event, Event::Invoke(op) if !op.is_final)
}

fn is_relevant(event: &Event, focus: &Focus) -> bool {
    match event {
        Event::Fault(_) | Event::Node(_) => true,
        Event::Message(message) if message.kind != MessageEventKind::Send => false,
        _ => focus
            .subject
            .as_ref()
            .is_some_and(|subject| subject.is_in(event)),
    }
}

fn body_bytes(event: &Event) -> usize {
    match event {
        Event::Message(message) => message.body.get().len(),
        _ => 0,
    }
}
