//! Shares the time until `--deadline` among the builds and the items of a grade.

use std::time::Duration;

use crate::os::Deadline;
use crate::prepare::{PrepareError, PrepareErrorKind};

impl Deadline {
    /// Returns the deadline of a step that starts now, and that `later_steps` follow.
    pub(super) fn turn(self, later_steps: usize) -> Self {
        Self::after(share(self.length, self.remaining(), later_steps))
    }

    /// Returns the deadline of a build or a probe, which an unknown number of steps follow.
    pub(super) fn next_turn(deadline: Option<Self>) -> Option<Self> {
        deadline.map(|end| end.turn(usize::MAX))
    }
}

/// Returns the time for one step. The first may take half of `length`. If steps keep using up their
/// time, a third of the rest follows, then a quarter, and so on, so that much remains for the last.
/// No step gets less than an equal share.
fn share(length: Duration, remaining: Duration, later_steps: usize) -> Duration {
    if remaining.is_zero() {
        return remaining;
    }
    let parts = 1.0 + length.div_duration_f64(remaining).min(later_steps as f64);
    remaining.div_f64(parts)
}

/// Awaits `work`, or drops it at the end of its `turn`. That ends its processes.
pub(super) async fn within<T>(
    turn: Option<Deadline>,
    work: impl Future<Output = T>,
) -> Result<T, PrepareError> {
    let Some(turn) = turn else {
        return Ok(work.await);
    };
    tokio::time::timeout(turn.remaining(), work)
        .await
        .map_err(|_| {
            let message = "it did not finish within its share of the time (--deadline)";
            PrepareError::new(PrepareErrorKind::MachineOrProgram, message)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_that_hang_leave_time_for_all_others() {
        let length = Duration::from_secs(600);
        let mut remaining = length;
        let mut shares = Vec::new();
        for later_steps in (0..5).rev() {
            let turn = share(length, remaining, later_steps);
            shares.push(turn.as_secs_f64().round() as u64);
            remaining -= turn;
        }

        assert_eq!(shares, [300, 100, 67, 67, 67]);
        assert_eq!(share(length, length, 0), length);
    }
}
