//! Sorts the events of a history by their times.

use rustc_hash::FxHashSet;

use super::{Endpoint, History, KeyIndex, PendingCount, ReadError};

/// An invocation or a completion. The derived order keeps the events of a process in sequence.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TimedEvent {
    time_ns: u64,
    op_index: u32,
    endpoint: Endpoint,
    process: u32,
}

impl History {
    /// Sorts the events by time, in `O(n log n)`. Operations keep their line numbers.
    ///
    /// Operations of different processes that meet at one instant are concurrent. If several
    /// processes each end an operation and start the next at one instant, no sequence of events can
    /// also keep all their own orders. Returns the number of operations that therefore overlap
    /// their predecessor.
    ///
    /// # Errors
    ///
    /// Fails if times are missing, or run backwards within a process.
    pub fn sort_by_time(&mut self) -> Result<usize, ReadError> {
        if self.times.has_intervals {
            // Not even the lines of one process need to be in order.
            let mut order: Vec<u32> = (0..self.ops.len() as u32).collect();
            order.sort_by_key(|&index| {
                let op = &self.ops[index as usize];
                (op.call_ns, op.ret_ns)
            });
            self.reorder(&order);
        }
        self.validate_times()?;

        let mut events = self.timed_events();
        events.sort_unstable();
        let mut overlap_count = 0;
        for instant in events.chunk_by_mut(|left, right| left.time_ns == right.time_ns) {
            overlap_count += order_instant(instant);
        }

        let old_numbering = std::mem::take(&mut self.numbering);
        let mut order = Vec::with_capacity(self.ops.len());
        for (new_position, event) in (0..).zip(&events) {
            let op = &mut self.ops[event.op_index as usize];
            let position = match event.endpoint {
                Endpoint::Call => {
                    order.push(event.op_index);
                    &mut op.call
                }
                Endpoint::Return => &mut op.ret,
            };
            if let Some(number) = old_numbering.get(*position) {
                self.numbering.push(new_position, number);
            }
            *position = new_position;
        }

        self.reorder(&order);
        self.pending = PendingCount::from_ops(&self.ops);
        let position_at = |time_ns| events.partition_point(|event| event.time_ns < time_ns) as u32;
        self.faults.reposition(position_at);
        Ok(overlap_count)
    }

    fn reorder(&mut self, order: &[u32]) {
        if !self.origins.is_empty() {
            self.origins = order.iter().map(|&op| self.origin(op)).collect();
        }
        self.ops = order.iter().map(|&op| self.ops[op as usize]).collect();
        self.keys = KeyIndex::from_keys(self.ops.iter().map(|op| op.key));
    }

    fn timed_events(&self) -> Vec<TimedEvent> {
        let mut events = Vec::with_capacity(2 * self.ops.len());
        for (op_index, op) in (0..).zip(&self.ops) {
            let event = |time_ns, endpoint| TimedEvent {
                time_ns,
                op_index,
                endpoint,
                process: op.process,
            };
            events.push(event(op.call_ns, Endpoint::Call));
            if !op.is_indeterminate() {
                events.push(event(op.ret_ns, Endpoint::Return));
            }
        }
        events
    }
}

/// Puts the invocations of one instant before its completions. Between them goes the first process
/// that ends an operation and starts another. Returns the number of such starts in other processes.
fn order_instant(events: &mut [TimedEvent]) -> usize {
    if events.len() == 1 {
        return 0;
    }

    let mut returned_processes = FxHashSet::default();
    let mut sequential_process = None;
    let mut overlap_count = 0;
    for event in &*events {
        if event.endpoint == Endpoint::Return {
            returned_processes.insert(event.process);
        } else if returned_processes.contains(&event.process) {
            let first_process = *sequential_process.get_or_insert(event.process);
            overlap_count += usize::from(first_process != event.process);
        }
    }

    events.sort_by_key(|event| match event.endpoint {
        _ if Some(event.process) == sequential_process => 1,
        Endpoint::Call => 0,
        Endpoint::Return => 2,
    });
    overlap_count
}
