//! Decides when the faults of a scenario start and end. Times are relative to the moment when all
//! background processes are ready.

use std::time::Duration;

use workloads::scenario::{FaultTrigger, ScheduledFault};

/// The start or end of a fault, identified by its index in the scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FaultAction {
    Start(usize),
    End(usize),
}

/// The pending starts and ends of the faults of a scenario.
#[derive(Debug)]
pub(super) struct FaultSchedule<'a> {
    faults: &'a [ScheduledFault],
    /// The faults that wait for responses: the index of each, and the number of responses
    /// remaining.
    awaited: Vec<(usize, u64)>,
    /// Timed actions, sorted by time.
    planned: Vec<(Duration, FaultAction)>,
}

impl<'a> FaultSchedule<'a> {
    /// Creates a schedule. Timed actions are only added by `start`.
    pub(super) fn new(faults: &'a [ScheduledFault]) -> Self {
        let awaited = faults.iter().enumerate();
        let awaited = awaited.filter_map(|(index, fault)| match fault.trigger {
            FaultTrigger::AfterResponses { count, .. } => Some((index, count)),
            _ => None,
        });
        Self {
            faults,
            awaited: awaited.collect(),
            planned: Vec::new(),
        }
    }

    /// Returns the indices of the faults that are active before any program starts.
    pub(super) fn initial_faults(&self) -> impl Iterator<Item = usize> {
        let faults = self.faults.iter().enumerate();
        faults
            .filter_map(|(index, fault)| (fault.trigger == FaultTrigger::AtStart).then_some(index))
    }

    /// Schedules the timed faults. Call this once, when all background processes are ready.
    pub(super) fn start(&mut self) {
        for (index, fault) in self.faults.iter().enumerate() {
            match fault.trigger {
                FaultTrigger::AtStart => self.schedule_end(index, Duration::ZERO),
                FaultTrigger::AfterSeconds(at_s) => {
                    let at = Duration::from_secs_f64(at_s);
                    self.planned.push((at, FaultAction::Start(index)));
                    self.schedule_end(index, at);
                }
                FaultTrigger::AfterResponses { .. } => {}
            }
        }
        self.sort();
    }

    /// Counts a response on `link` (client name, server name), and returns a `Start` action for
    /// each fault that it triggers. `acknowledged` is the text of the request if the response has a
    /// 2xx status.
    pub(super) fn on_response(
        &mut self,
        link: (&str, &str),
        acknowledged: Option<&str>,
        now: Duration,
    ) -> Vec<FaultAction> {
        let faults = self.faults;
        let mut started = Vec::new();
        self.awaited.retain_mut(|(index, remaining)| {
            let FaultTrigger::AfterResponses {
                from, to, request, ..
            } = &faults[*index].trigger
            else {
                return false;
            };
            let counts = request
                .as_ref()
                .is_none_or(|pattern| acknowledged.is_some_and(|text| pattern.check(text).is_ok()));
            if counts && (from.as_str(), to.as_str()) == link {
                *remaining = remaining.saturating_sub(1);
            }
            if *remaining == 0 {
                started.push(*index);
            }
            *remaining > 0
        });
        for index in &started {
            self.schedule_end(*index, now);
        }
        self.sort();
        started.into_iter().map(FaultAction::Start).collect()
    }

    /// Returns the time of the next action.
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.planned.first().map(|(at, _)| *at)
    }

    /// Returns the time of the last action that is currently scheduled.
    pub(super) fn last_deadline(&self) -> Option<Duration> {
        self.planned.last().map(|(at, _)| *at)
    }

    /// Removes and returns the actions that are due at or before `now`.
    pub(super) fn take_due(&mut self, now: Duration) -> Vec<FaultAction> {
        let count = self.planned.partition_point(|(at, _)| *at <= now);
        self.planned
            .drain(..count)
            .map(|(_, action)| action)
            .collect()
    }

    /// Returns the indices of the faults that have not started, because their time or trigger was
    /// never reached.
    pub(super) fn unstarted_faults(&self) -> Vec<usize> {
        let planned = self.planned.iter().filter_map(|(_, action)| match action {
            FaultAction::Start(index) => Some(*index),
            FaultAction::End(_) => None,
        });
        let awaited = self.awaited.iter().map(|(index, _)| *index);
        awaited.chain(planned).collect()
    }

    fn schedule_end(&mut self, index: usize, start: Duration) {
        let duration = self.faults[index].duration_s.map(Duration::from_secs_f64);
        let end = duration.map(|duration| (start + duration, FaultAction::End(index)));
        self.planned.extend(end);
    }

    fn sort(&mut self) {
        self.planned.sort_by_key(|(at, _)| *at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::scenario::{ScenarioFault, Signal};

    fn fault(begins: FaultTrigger, lasts_s: Option<f64>) -> ScheduledFault {
        ScheduledFault {
            fault: ScenarioFault::Signal {
                process: "a".to_owned(),
                signal: Signal::Pause,
            },
            trigger: begins,
            duration_s: lasts_s,
        }
    }

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn timed_faults_start_and_end_on_schedule() {
        let faults = [
            fault(FaultTrigger::AtStart, Some(3.0)),
            fault(FaultTrigger::AfterSeconds(2.0), Some(0.5)),
            fault(FaultTrigger::AfterSeconds(9.0), None),
        ];
        let mut schedule = FaultSchedule::new(&faults);
        assert_eq!(schedule.initial_faults().collect::<Vec<_>>(), [0]);
        assert_eq!(
            schedule.next_deadline(),
            None,
            "the schedule has not started"
        );
        schedule.start();
        assert_eq!(schedule.take_due(SECOND), []);
        assert_eq!(
            (schedule.next_deadline(), schedule.last_deadline()),
            (Some(2 * SECOND), Some(9 * SECOND))
        );
        assert_eq!(schedule.take_due(2 * SECOND), [FaultAction::Start(1)]);
        assert_eq!(
            schedule.take_due(4 * SECOND),
            [FaultAction::End(1), FaultAction::End(0)]
        );
        assert_eq!(schedule.unstarted_faults(), [2]);
    }

    #[test]
    fn fault_starts_after_response_count() {
        let begins = FaultTrigger::AfterResponses {
            from: "client".to_owned(),
            to: "peer1".to_owned(),
            count: 2,
            request: None,
        };
        let faults = [fault(begins, Some(1.0))];
        let mut schedule = FaultSchedule::new(&faults);
        schedule.start();
        assert_eq!(schedule.on_response(("client", "peer1"), None, SECOND), []);
        assert_eq!(schedule.on_response(("client", "peer0"), None, SECOND), []);
        assert_eq!(schedule.unstarted_faults(), [0]);
        let started = schedule.on_response(("client", "peer1"), None, 5 * SECOND);
        assert_eq!(started, [FaultAction::Start(0)]);
        assert_eq!(
            schedule.on_response(("client", "peer1"), None, 5 * SECOND),
            []
        );
        assert_eq!(schedule.take_due(6 * SECOND), [FaultAction::End(0)]);
        assert!(schedule.unstarted_faults().is_empty());
    }
}
