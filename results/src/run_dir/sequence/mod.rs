//! Condenses a small run to the rows that show all of it.
//!
//! - `exchanges` pairs each message with its deliveries, its response and its operation.
//! - `steps` makes one step of each message, late arrival and fault.
//! - `fold` merges the steps that repeat.
//! - `body` formats a message.
//! - `excerpt` selects the part of a large run that concerns its failure.

mod body;
mod excerpt;
mod exchanges;
mod fold;
mod steps;
#[cfg(test)]
mod tests;

use checker::report::Anomaly;
use workloads::Event;

use super::{EventReader, RunDir, RunDirError};
use crate::document::SequenceRow;
use exchanges::Exchanges;

/// The limits of a small run: its operations before the final phase, its events, and the total size
/// of its messages.
const MAX_OPS: usize = 16;
const MAX_EVENTS: usize = 50_000;
const MAX_BODY_BYTES: usize = 8 << 20;

/// Returns the rows of the run in `dir`, or none if it is not small.
pub(super) fn read(
    dir: &RunDir,
    anomaly: &Anomaly,
    shows_ids: bool,
) -> Result<Vec<SequenceRow>, RunDirError> {
    let events = read_events(dir, MAX_OPS)?;
    Ok(to_rows(&events, anomaly, shows_ids))
}

/// Returns the rows that concern `anomaly` in a run that is not small, or none if they are many.
pub(super) fn read_excerpt(
    dir: &RunDir,
    anomaly: &Anomaly,
    shows_ids: bool,
) -> Result<Vec<SequenceRow>, RunDirError> {
    let events = read_events(dir, usize::MAX)?;
    Ok(excerpt::to_rows(events, anomaly, shows_ids))
}

/// Returns the events of a run, or none if it exceeds a limit.
fn read_events(dir: &RunDir, max_ops: usize) -> Result<Vec<Event>, RunDirError> {
    let mut events = Vec::new();
    let mut op_count = 0;
    let mut body_bytes = 0;
    for event in EventReader::open(dir)? {
        let event = event?;
        match &event {
            Event::Invoke(op) if !op.is_final => op_count += 1,
            Event::Message(message) => body_bytes += message.body.get().len(),
            _ => {}
        }

        events.push(event);
        if op_count > max_ops || events.len() > MAX_EVENTS || body_bytes > MAX_BODY_BYTES {
            return Ok(Vec::new());
        }
    }
    Ok(events)
}

/// Returns the rows for `events`, or none if they would show no message.
fn to_rows(events: &[Event], anomaly: &Anomaly, shows_ids: bool) -> Vec<SequenceRow> {
    let exchanges = Exchanges::new(events, shows_ids);
    let steps = steps::collect(events, &exchanges, anomaly);
    if steps.iter().all(|step| step.row.dests.is_empty()) {
        return Vec::new();
    }
    fold::fold(&steps)
}
