//! The numbers that a file gives to its events, such as Jepsen's `:index`.

use std::ops::Range;

/// Maps the positions of events to their numbers. Consecutive numbers share one entry.
#[derive(Debug, Clone, Default)]
pub struct Numbering {
    runs: Vec<Run>,
}

/// Consecutive events that have consecutive numbers.
#[derive(Debug, Clone)]
struct Run {
    positions: Range<u32>,
    /// The number of each event minus its position.
    offset: i64,
}

impl Numbering {
    /// Records the number of an event. Positions must ascend.
    pub(super) fn push(&mut self, position: u32, number: i64) {
        let offset = number.wrapping_sub(position.into());
        match self.runs.last_mut() {
            Some(run) if run.positions.end == position && run.offset == offset => {
                run.positions.end += 1;
            }
            _ => self.runs.push(Run {
                positions: position..position + 1,
                offset,
            }),
        }
    }

    /// Returns the number of the event at `position`, if it has one.
    #[must_use]
    pub fn get(&self, position: u32) -> Option<i64> {
        let index = self
            .runs
            .partition_point(|run| run.positions.end <= position);
        let run = self.runs.get(index)?;
        let number = run.offset.wrapping_add(position.into());
        run.positions.contains(&position).then_some(number)
    }
}
