//! Repairs a history whose events are not in real-time order, such as the concatenated logs of
//! several clients.

use super::{Endpoint, History, KeyIndex, PendingCount};

/// The relation between the order of the events and their times.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimeOrder {
    /// The times do not contradict the order.
    Consistent,
    /// An operation is listed after another one's completion, but by its times it completed before
    /// that one started. Holds the line of its invocation.
    Contradictory(u32),
}

/// An invocation or a completion. The derived order is that of the sorted history.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TimedEvent {
    time_ns: u64,
    /// Whether the event follows the other invocations of the same instant. This holds for a
    /// completion, and for an invocation at the instant of its process's previous completion.
    is_late: bool,
    op_index: usize,
    endpoint: Endpoint,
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
        // The operation that started last in time.
        let mut latest_index = 0;
        let mut order = TimeOrder::Consistent;
        for (index, op) in self.ops.iter().enumerate() {
            let last_time = &mut last_times[op.process as usize];
            if op.call_ns < *last_time || op.ret_ns < op.call_ns {
                return TimeOrder::Consistent;
            }
            *last_time = op.ret_ns;
            if op.is_indeterminate() {
                continue;
            }

            let latest = &self.ops[latest_index];
            let is_contradiction = latest.ret < op.call && op.ret_ns < latest.call_ns;
            if is_contradiction && order == TimeOrder::Consistent {
                order = TimeOrder::Contradictory(op.call_line);
            }
            if latest.is_indeterminate() || op.call_ns > latest.call_ns {
                latest_index = index;
            }
        }
        order
    }

    /// Sorts the events by time, and numbers them in that order instead of by their lines.
    /// Operations of different processes that meet at one instant count as concurrent.
    pub fn sort_by_time(&mut self) {
        let events = self.events_by_time();
        let old_numbering = std::mem::take(&mut self.numbering);
        let mut order = Vec::with_capacity(self.ops.len());
        for (position, event) in (0..).zip(&events) {
            let op = &mut self.ops[event.op_index];
            let old_position = match event.endpoint {
                Endpoint::Call => op.call,
                Endpoint::Return => op.ret,
            };
            if let Some(number) = old_numbering.get(old_position) {
                self.numbering.push(position, number);
            }

            match event.endpoint {
                Endpoint::Call => {
                    op.call = position;
                    op.call_line = position + 1;
                    order.push(event.op_index as u32);
                }
                Endpoint::Return => {
                    if !op.is_indeterminate() {
                        op.ret = position;
                    }
                    op.ret_line = position + 1;
                }
            }
        }

        self.origins = order.iter().map(|&op| self.origin(op)).collect();
        self.ops = order.iter().map(|&op| self.ops[op as usize]).collect();
        self.keys = KeyIndex::from_keys(self.ops.iter().map(|op| op.key));
        self.pending = PendingCount::from_ops(&self.ops);
        let position_at = |time_ns| events.partition_point(|event| event.time_ns < time_ns) as u32;
        self.faults.reposition(position_at);
    }

    /// Returns all invocations and completions, sorted by time.
    fn events_by_time(&self) -> Vec<TimedEvent> {
        let mut last_times = vec![None; self.processes.len()];
        let mut events = Vec::with_capacity(2 * self.ops.len());
        for (op_index, op) in self.ops.iter().enumerate() {
            let last_time = last_times[op.process as usize].replace(op.ret_ns);
            events.push(TimedEvent {
                time_ns: op.call_ns,
                is_late: last_time == Some(op.call_ns),
                op_index,
                endpoint: Endpoint::Call,
            });
            if op.ret_line > 0 {
                events.push(TimedEvent {
                    time_ns: op.ret_ns,
                    is_late: true,
                    op_index,
                    endpoint: Endpoint::Return,
                });
            }
        }
        events.sort_unstable();
        events
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::read_edn;

    /// Reads a history that lists the given (process, start, end) one after the other.
    fn history(ops: &[(u8, u8, u8)]) -> History {
        let mut text = String::new();
        for (process, start, end) in ops {
            text += &format!(
                "{{:process {process} :type :invoke :f :read :time {start}}}\n\
                 {{:process {process} :type :ok :f :read :time {end}}}\n"
            );
        }
        let (history, _) = read_edn(text.as_bytes());
        history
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
