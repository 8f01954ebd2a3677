//! Repairs a history whose events are not in real-time order, such as the concatenated logs of
//! several clients.

use super::{History, KeyIndex, NEVER, PendingCount};

/// The relation between the order of the events and their times.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimeOrder {
    /// The times do not contradict the order.
    Consistent,
    /// An operation is listed after another one's completion, but by its times it completed before
    /// that one started. Holds the line of its invocation.
    Contradictory(u32),
}

impl History {
    /// Compares the order of the events with their times, in `O(n)` for n operations.
    ///
    /// Small inversions are not contradictions. Jepsen's workers take the time before they append
    /// to the history, so its times often run backwards. The result is `Consistent` if some times
    /// are missing or run backwards within one process, because such times cannot order anything.
    #[must_use]
    pub fn time_order(&self) -> TimeOrder {
        if self.has_untimed_events || self.has_only_completions {
            return TimeOrder::Consistent;
        }
        let mut last_times = vec![0; self.processes.len()];
        // The operation that started last in time, and the first contradiction.
        let (mut latest, mut line) = (0, None);
        for (index, op) in self.ops.iter().enumerate() {
            let last_time = std::mem::replace(&mut last_times[op.process as usize], op.ret_ns);
            if op.call_ns < last_time || op.ret_ns < op.call_ns {
                return TimeOrder::Consistent;
            }
            let earlier = &self.ops[latest];
            if earlier.ret < op.call && !op.is_indeterminate() && op.ret_ns < earlier.call_ns {
                line = line.or(Some(op.call_line));
            }
            if !op.is_indeterminate()
                && (earlier.is_indeterminate() || op.call_ns > earlier.call_ns)
            {
                latest = index;
            }
        }
        line.map_or(TimeOrder::Consistent, TimeOrder::Contradictory)
    }

    /// Sorts the events by time, and numbers them in that order instead of by their lines.
    /// Operations of different processes that meet at one instant count as concurrent.
    pub fn sort_by_time(&mut self) {
        let mut last_times = vec![None; self.processes.len()];
        // Each event is (time, is_late, operation, is_completion).
        let mut events = Vec::with_capacity(2 * self.ops.len());
        for (index, op) in self.ops.iter().enumerate() {
            let last_time = last_times[op.process as usize].replace(op.ret_ns);
            events.push((op.call_ns, last_time == Some(op.call_ns), index, false));
            events.extend((op.ret_line > 0).then_some((op.ret_ns, true, index, true)));
        }
        events.sort_unstable();
        let numbers = std::mem::take(&mut self.numbering);
        let mut order = Vec::with_capacity(self.ops.len());
        for (position, (.., index, is_completion)) in (0..).zip(&events) {
            let op = &mut self.ops[*index];
            if let Some(number) = numbers.get(if *is_completion { op.ret } else { op.call }) {
                self.numbering.push(position, number);
            }
            if *is_completion {
                op.ret = if op.is_indeterminate() {
                    NEVER
                } else {
                    position
                };
                op.ret_line = position + 1;
            } else {
                (op.call, op.call_line) = (position, position + 1);
                order.push(*index as u32);
            }
        }
        self.origins = order.iter().map(|index| self.origin(*index)).collect();
        self.ops = order
            .iter()
            .map(|index| self.ops[*index as usize])
            .collect();
        self.keys = KeyIndex::from_keys(self.ops.iter().map(|op| op.key));
        self.pending = PendingCount::from_ops(&self.ops);
        let position_at = |time_ns| events.partition_point(|event| event.0 < time_ns) as u32;
        self.faults.reposition(position_at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::read_edn;

    /// Reads a history that lists the given (process, start, end) one after the other.
    fn history(ops: &[(u8, u8, u8)]) -> History {
        let op = |(process, start, end): &(u8, u8, u8)| {
            format!(
                "{{:process {process} :type :invoke :f :read :time {start}}}\n\
                 {{:process {process} :type :ok :f :read :time {end}}}\n"
            )
        };
        read_edn(ops.iter().map(op).collect::<String>().as_bytes()).0
    }

    #[test]
    fn concatenated_logs_are_merged() {
        let mut history = history(&[(0, 1, 2), (0, 5, 6), (0, 6, 8), (1, 3, 4), (1, 8, 9)]);
        assert_eq!(history.time_order(), TimeOrder::Contradictory(7));
        history.sort_by_time();
        let ops: Vec<_> = history
            .ops
            .iter()
            .map(|op| (op.process, op.call, op.ret))
            .collect();
        assert_eq!(ops, [(0, 0, 1), (1, 2, 3), (0, 4, 5), (0, 6, 8), (1, 7, 9)]);
        assert_eq!(history.time_order(), TimeOrder::Consistent);
    }

    #[test]
    fn jitter_and_unusable_times_keep_the_order() {
        for ops in [[(0, 2, 5), (1, 1, 6)], [(0, 5, 6), (0, 1, 2)]] {
            assert_eq!(history(&ops).time_order(), TimeOrder::Consistent);
        }
    }
}
