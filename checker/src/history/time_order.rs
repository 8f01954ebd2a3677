//! Decides whether the times or the lines of a file give the order of its events.
//!
//! Times are right in whatever order a program writes its log, so they take precedence. Jepsen's
//! histories are the exception. Its workers read the clock before they append to the history, so
//! times often run backwards a little, and its checkers use only the order.

use super::{EventKind, History, Op, ReadError};

/// The source of the real-time order of a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimeOrder {
    /// The events have no times, or the times agree with the lines.
    Consistent,
    /// The times, because each line has a whole operation.
    Intervals,
    /// The times, which disagree with the position of this line.
    Times(u32),
    /// The lines, as in Jepsen, although the time of this one disagrees.
    Jepsen(u32),
    /// The lines, because this one has no time.
    MissingTime(u32),
    /// The lines, because all times are equal.
    EqualTimes,
}

impl TimeOrder {
    /// Returns whether the order of the lines must not be used.
    #[must_use]
    pub fn needs_sorting(self) -> bool {
        matches!(self, Self::Intervals | Self::Times(_))
    }
}

/// Compares the times of the events with their order, while a history is being built.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct TimeTracker {
    first_ns: Option<u64>,
    has_distinct_times: bool,
    latest_call_ns: u64,
    latest_return_ns: Option<u64>,
    /// The process that returned at `latest_return_ns`, or `None` if several did.
    latest_returner: Option<u32>,
    /// The first line without a time.
    untimed_line: Option<u32>,
    /// The first invocation that is earlier than a completion above it, or the reverse.
    inverted_line: Option<u32>,
    /// The first invocation at the instant of another process's completion above it.
    tied_line: Option<u32>,
    pub(super) has_intervals: bool,
    /// Whether an event has an `index`, or comes from the nemesis.
    pub(super) has_jepsen_fields: bool,
}

impl TimeTracker {
    /// Records the next event.
    #[inline]
    pub(super) fn push(&mut self, line: u32, process: u32, kind: EventKind, time_ns: Option<u64>) {
        // An indeterminate operation has no end.
        if kind == EventKind::Info {
            return;
        }
        let Some(time_ns) = time_ns else {
            self.untimed_line.get_or_insert(line);
            return;
        };
        self.has_distinct_times |= *self.first_ns.get_or_insert(time_ns) != time_ns;

        let is_tied =
            self.latest_return_ns == Some(time_ns) && self.latest_returner != Some(process);
        if kind == EventKind::Invoke {
            self.latest_call_ns = self.latest_call_ns.max(time_ns);
            if Some(time_ns) < self.latest_return_ns {
                self.inverted_line.get_or_insert(line);
            } else if is_tied {
                self.tied_line.get_or_insert(line);
            }
            return;
        }

        if time_ns < self.latest_call_ns {
            self.inverted_line.get_or_insert(line);
        }
        if Some(time_ns) > self.latest_return_ns {
            self.latest_return_ns = Some(time_ns);
            self.latest_returner = Some(process);
        } else if is_tied {
            self.latest_returner = None;
        }
    }
}

impl History {
    /// Returns the source of the real-time order, in at most `O(n)` for n operations.
    #[must_use]
    pub fn time_order(&self) -> TimeOrder {
        let times = &self.times;
        if times.has_intervals {
            return TimeOrder::Intervals;
        }
        if times.first_ns.is_none() || self.has_only_completions {
            return TimeOrder::Consistent;
        }
        if let Some(line) = times.untimed_line {
            return TimeOrder::MissingTime(line);
        }
        if !times.has_distinct_times {
            return TimeOrder::EqualTimes;
        }

        match (times.inverted_line, times.tied_line) {
            (Some(line), _) if self.looks_like_jepsen() => TimeOrder::Jepsen(line),
            (Some(line), _) => TimeOrder::Times(line),
            (None, Some(line)) if !times.has_jepsen_fields => TimeOrder::Times(line),
            (None, _) => TimeOrder::Consistent,
        }
    }

    /// Returns whether the events are numbered, and were logged when they happened. In a log that
    /// is written later, no operations interleave, or some are listed in the opposite order.
    fn looks_like_jepsen(&self) -> bool {
        if !self.times.has_jepsen_fields {
            return false;
        }

        // Hand-written test histories have arbitrary times.
        if self.validate_times().is_err() {
            return true;
        }

        let mut is_interleaved = false;
        // The operation that started last in time.
        let mut latest: Option<&Op> = None;
        for op in self.ops.iter().filter(|op| !op.is_indeterminate()) {
            is_interleaved |= op.ret > op.call + 1;
            if latest.is_some_and(|latest| latest.ret < op.call && op.ret_ns < latest.call_ns) {
                return false;
            }
            if latest.is_none_or(|latest| op.call_ns > latest.call_ns) {
                latest = Some(op);
            }
        }
        is_interleaved
    }

    /// Verifies that every operation has times, and that each process runs one at a time.
    pub(super) fn validate_times(&self) -> Result<(), ReadError> {
        let error = |line, message| ReadError {
            line,
            column: None,
            excerpt: String::new(),
            message,
        };
        if let Some(line) = self.times.untimed_line {
            let message = "This event has no `time`, so it cannot be ordered among the operations \
                           with `start` and `end`.";
            return Err(error(line, message.to_owned()));
        }

        let mut previous_ops: Vec<Option<&Op>> = vec![None; self.processes.len()];
        for op in self.ops.iter().filter(|op| !op.is_indeterminate()) {
            if op.ret_ns < op.call_ns {
                let message = format!(
                    "This operation ends at {}, expected a time after its start at {}. Use a \
                     monotonic clock.",
                    op.ret_ns, op.call_ns
                );
                return Err(error(op.ret_line, message));
            }

            let previous_op = previous_ops[op.process as usize].replace(op);
            if let Some(previous) = previous_op
                && op.call_ns < previous.ret_ns
            {
                let message = format!(
                    "This operation starts at {}, but op {} of the same client ends at {}. Use a \
                     monotonic clock, and a separate client for each thread.",
                    op.call_ns, previous.call_line, previous.ret_ns
                );
                return Err(error(op.call_line, message));
            }
        }
        Ok(())
    }
}
