//! Schedules the operations of a final pass in phases.

use std::collections::VecDeque;

/// The operations of one phase, with one queue per client.
pub(crate) type ClientQueues<T> = Vec<VecDeque<T>>;

/// Schedules the operations of a final pass, which consists of phases.
///
/// In each step, every client takes one operation from its queue. The next phase starts when all
/// queues are empty.
#[derive(Debug)]
pub(crate) struct StepScheduler<T> {
    /// The current pass and step.
    current: Option<(u32, u32)>,
    phase: u32,
    queues: ClientQueues<T>,
    is_finished: bool,
}

impl<T> Default for StepScheduler<T> {
    fn default() -> Self {
        Self {
            current: None,
            phase: 0,
            queues: ClientQueues::new(),
            is_finished: false,
        }
    }
}

impl<T> StepScheduler<T> {
    /// Returns the operation of client `slot` in the given pass and step. `phases` maps a phase
    /// number, which starts at 0 in each pass, to its queues, or to `None` after the last phase.
    pub(crate) fn next_op(
        &mut self,
        (pass, step): (u32, u32),
        slot: usize,
        phases: impl FnMut(u32) -> Option<ClientQueues<T>>,
    ) -> Option<T> {
        if self.current != Some((pass, step)) {
            let is_new_pass = self.current.is_none_or(|(last_pass, _)| last_pass != pass);
            if is_new_pass {
                self.phase = 0;
                self.queues = ClientQueues::new();
                self.is_finished = false;
            }
            self.current = Some((pass, step));
            self.advance_phase(phases);
        }
        self.queues.get_mut(slot)?.pop_front()
    }

    /// Advances to the next non-empty phase if the current one is finished.
    fn advance_phase(&mut self, mut phases: impl FnMut(u32) -> Option<ClientQueues<T>>) {
        while !self.is_finished && self.queues.iter().all(VecDeque::is_empty) {
            match phases(self.phase) {
                Some(queues) => self.queues = queues,
                None => self.is_finished = true,
            }
            self.phase += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queues(ops: &[&[u32]]) -> ClientQueues<u32> {
        ops.iter()
            .map(|queue| queue.iter().copied().collect())
            .collect()
    }

    #[test]
    fn phase_starts_after_all_clients_finish_previous() {
        let phases = |phase: u32| match phase {
            0 => Some(queues(&[&[1, 2], &[3]])),
            1 => Some(queues(&[&[], &[]])),
            2 => Some(queues(&[&[], &[4]])),
            _ => None,
        };

        for pass in 0..2 {
            let mut steps = StepScheduler::default();
            let mut taken = Vec::new();
            for step in 0..4 {
                let row: Vec<_> = (0..2)
                    .map(|slot| steps.next_op((pass, step), slot, phases))
                    .collect();
                taken.push(row);
            }
            let expected = [
                [Some(1), Some(3)],
                [Some(2), None],
                [None, Some(4)],
                [None, None],
            ];
            assert_eq!(taken, expected);
        }
    }
}
