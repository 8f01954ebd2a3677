//! Reads the journal of a recorded run.

use std::path::Path;

use results::RunDir;
use results::run_dir::EventReader;
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent};

/// Reads the events of a run directory, which may be incomplete.
pub(crate) fn read_events(dir: &Path) -> Vec<Event> {
    stream_events(dir).collect()
}

/// Like [`read_events`], but lazy, for a journal that is still growing.
pub(crate) fn stream_events(dir: &Path) -> impl Iterator<Item = Event> {
    let run = RunDir::open(dir).expect("failed to open the run");
    EventReader::open(&run)
        .expect("failed to open the events")
        .map(|event| event.expect("failed to read an event"))
}

/// Iterates over the message events among `events`.
pub(crate) fn messages(events: &[Event]) -> impl Iterator<Item = &MessageEvent> {
    events.iter().filter_map(|event| match event {
        Event::Message(message) => Some(message),
        _ => None,
    })
}

/// Iterates over the fault events among `events`.
pub(crate) fn faults(events: &[Event]) -> impl Iterator<Item = &FaultEvent> {
    events.iter().filter_map(|event| match event {
        Event::Fault(fault) => Some(fault),
        _ => None,
    })
}
