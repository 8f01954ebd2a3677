//! The numbers that a file gives to its events, such as Jepsen's `:index`.

/// Maps the positions of events to their numbers. Consecutive numbers share one entry.
#[derive(Debug, Clone, Default)]
pub struct Numbering(Vec<(std::ops::Range<u32>, i64)>);

impl Numbering {
    /// Records the number of an event. Positions must ascend.
    pub(super) fn push(&mut self, position: u32, number: i64) {
        let offset = number.wrapping_sub(position.into());
        match self.0.last_mut() {
            Some((run, known)) if (run.end, *known) == (position, offset) => run.end += 1,
            _ => self.0.push((position..position + 1, offset)),
        }
    }

    /// Returns the number of the event at `position`, if it has one.
    #[must_use]
    pub fn get(&self, position: u32) -> Option<i64> {
        let (run, offset) = self
            .0
            .get(self.0.partition_point(|it| it.0.end <= position))?;
        run.contains(&position)
            .then_some(offset.wrapping_add(position.into()))
    }
}
