//! The intervals in which faults were active, as recorded by Jepsen's nemesis.

use crate::history::timed_op::NEVER;

/// The intervals of a history during which faults were active.
#[derive(Debug, Clone, Default)]
pub struct FaultIntervals {
    spans: Vec<FaultSpan>,
    /// The index of the span that the previous nemesis event closed, if it closed one.
    just_closed: Option<usize>,
}

#[derive(Debug, Clone)]
struct FaultSpan {
    fault: Box<str>,
    /// The position of the first event during the fault.
    start: u32,
    /// The position of the first event after the fault, or [`NEVER`].
    end: u32,
    /// The time of the start, if the history records it.
    start_ns: Option<u64>,
    /// The time of the stop, if the history records it.
    end_ns: Option<u64>,
}

/// The effect of a nemesis event on a fault.
enum FaultChange<'a> {
    Start(&'a str),
    Stop(&'a str),
}

impl FaultIntervals {
    /// Returns whether the history records any faults.
    #[must_use]
    pub fn has_faults(&self) -> bool {
        !self.spans.is_empty()
    }

    /// Records a nemesis event that occurred just before the client event at `position`.
    ///
    /// The nemesis logs each action twice, as an invocation and a completion. A fault is active
    /// from the invocation of its start to the completion of its stop. Further stops are ignored.
    pub(super) fn record(&mut self, function: &str, position: u32, time_ns: Option<u64>) {
        let previously_closed = self.just_closed.take();
        match self.parse(function) {
            Some(FaultChange::Start(fault)) if self.active_span(fault).is_none() => {
                self.spans.push(FaultSpan {
                    fault: fault.into(),
                    start: position,
                    end: NEVER,
                    start_ns: time_ns,
                    end_ns: None,
                });
            }
            Some(FaultChange::Stop(fault)) => {
                self.just_closed = self.active_span(fault);
                // The completion of a stop extends the span that its invocation has closed.
                let closed_by_invocation =
                    previously_closed.filter(|&index| *self.spans[index].fault == *fault);
                if let Some(index) = self.just_closed.or(closed_by_invocation) {
                    self.spans[index].end = position;
                    self.spans[index].end_ns = time_ns;
                }
            }
            _ => {}
        }
    }

    /// Parses the function names of Jepsen's built-in nemeses. `start` is ambiguous: it means
    /// restart if the history has had a `kill`, and otherwise starts the fault that `stop` ends.
    fn parse<'a>(&self, function: &'a str) -> Option<FaultChange<'a>> {
        let was_killed = || self.spans.iter().any(|span| *span.fault == *"kill");
        let change = match function {
            "kill" | "crash" => FaultChange::Start("kill"),
            "start" if was_killed() => FaultChange::Stop("kill"),
            "start" => FaultChange::Start(""),
            "stop" => FaultChange::Stop(""),
            "pause" => FaultChange::Start("pause"),
            "resume" => FaultChange::Stop("pause"),
            "partition" => FaultChange::Start("partition"),
            "heal" => FaultChange::Stop("partition"),
            "bump" | "strobe" | "bump-clock" | "strobe-clock" => FaultChange::Start("clock"),
            "reset" | "reset-clock" => FaultChange::Stop("clock"),
            _ => match function.split_once('-')? {
                ("start", fault) => FaultChange::Start(fault),
                ("stop", fault) => FaultChange::Stop(fault),
                _ => return None,
            },
        };
        Some(change)
    }

    fn active_span(&self, fault: &str) -> Option<usize> {
        self.spans
            .iter()
            .position(|span| *span.fault == *fault && span.end == NEVER)
    }

    /// Recomputes the positions of the faults from their times, after the events were reordered.
    pub(super) fn reposition(&mut self, position_at: impl Fn(u64) -> u32) {
        for span in &mut self.spans {
            span.start = span.start_ns.map_or(NEVER, &position_at);
            span.end = span.end_ns.map_or(NEVER, &position_at);
        }
        self.spans.sort_by_key(|span| span.start);
    }

    /// Returns the name, start time and stop time of each fault whose start has a time. Times are
    /// in nanoseconds. The name is empty if the nemesis only logged `start` and `stop`.
    pub fn timed_spans(&self) -> impl Iterator<Item = (&str, u64, Option<u64>)> {
        self.spans.iter().filter_map(|span| {
            let start_ns = span.start_ns?;
            Some((&*span.fault, start_ns, span.end_ns))
        })
    }

    /// Returns the ranges of event positions during which any fault was active, sorted and merged.
    /// Each range is a half-open `(start, end)`, and `end` is `NEVER` if the fault never stopped.
    #[must_use]
    pub fn merged_spans(&self) -> Vec<(u32, u32)> {
        let mut merged: Vec<(u32, u32)> = Vec::new();
        for span in &self.spans {
            match merged.last_mut() {
                Some((_, last_end)) if span.start <= *last_end => {
                    *last_end = span.end.max(*last_end);
                }
                _ => merged.push((span.start, span.end)),
            }
        }
        merged
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spans(events: &[(&str, u32)]) -> Vec<(u32, u32)> {
        let mut faults = FaultIntervals::default();
        for (function, position) in events {
            faults.record(function, *position, None);
        }
        faults.merged_spans()
    }

    #[test]
    fn fault_spans_invocation_of_start_to_completion_of_stop() {
        let partition = [
            ("start-partition", 2),
            ("start-partition", 3),
            ("stop-partition", 8),
            ("stop-partition", 9),
            ("start-partition", 20),
        ];
        assert_eq!(spans(&partition), [(2, 9), (20, NEVER)]);
        assert_eq!(spans(&[("start", 1), ("stop", 4)]), [(1, 4)]);
        assert_eq!(spans(&[("kill", 1), ("start", 4), ("start", 6)]), [(1, 6)]);
        assert_eq!(spans(&[("stop", 1), ("check-offsets", 4)]), []);
    }

    #[test]
    fn overlapping_faults_are_merged() {
        let two = [("pause", 1), ("bump-clock", 3), ("resume", 5)];
        assert_eq!(spans(&two), [(1, NEVER)]);
        let three = [("pause", 1), ("kill", 3), ("start", 4), ("resume", 7)];
        assert_eq!(spans(&three), [(1, 7)]);
    }

    #[test]
    fn redundant_stop_does_not_extend_fault() {
        let twice = [
            ("start", 1),
            ("stop", 4),
            ("stop", 5),
            ("stop", 90),
            ("stop", 91),
        ];
        assert_eq!(spans(&twice), [(1, 5)]);
        let later = [("pause", 1), ("resume", 4), ("heal", 80), ("resume", 90)];
        assert_eq!(spans(&later), [(1, 4)]);
    }
}
