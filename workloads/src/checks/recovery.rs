//! Measures how long the programs of a scenario took to recover from its faults.

use std::collections::BTreeSet;

use checker::history::Invocation;
use checker::report::RecoveryTimes;

use crate::event::{Event, NodeEventKind};
use crate::options::RunOptions;
use crate::workload::scenario::{Layout, TaskPhase};

/// Derives [`RecoveryTimes`] from the events of a run.
#[derive(Default)]
pub(super) struct RecoveryTimer {
    tests: BTreeSet<String>,
    /// The task with which each attempt begins.
    first_final_task: Option<String>,
    last_fault_ns: Option<u64>,
    /// The first attempt of the current round.
    first_attempt_ns: Option<u64>,
    /// The time at which the clients will have been silent for a whole recovery period.
    silence_end_ns: Option<u64>,
    recovery_ns: u64,
    times: RecoveryTimes,
}

impl RecoveryTimer {
    pub(super) fn new(options: &RunOptions, layout: &Layout) -> Self {
        let tasks = |phase| {
            layout
                .ids
                .iter()
                .zip(&layout.processes)
                .filter(move |(_, process)| process.runs_in(phase))
                .map(|(id, _)| id.clone())
        };
        Self {
            tests: tasks(TaskPhase::Test).collect(),
            first_final_task: tasks(TaskPhase::Final).next(),
            recovery_ns: (options.recovery * 1e9) as u64,
            ..Self::default()
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Fault(fault) => self.last_fault_ns = Some(fault.time_ns),
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(_) => self.silence_end_ns = Some(event.time_ns() + self.recovery_ns),
            Event::Node(event) => match event.kind {
                NodeEventKind::Starting(_)
                    if self.first_final_task.as_deref() == Some(&event.node) =>
                {
                    self.on_attempt(event.time_ns);
                }
                NodeEventKind::Exited(_) if self.tests.contains(&*event.node) => {
                    self.times.tests_s = seconds_since(self.last_fault_ns, event.time_ns);
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        // The silence of a closing round is no sign of a slow recovery.
        let follows_silence = self
            .silence_end_ns
            .is_some_and(|end_ns| op.time_ns >= end_ns);
        if !op.is_final || follows_silence {
            self.first_attempt_ns = None;
        }
        if op.is_final {
            self.on_attempt(op.time_ns);
        }
    }

    fn on_attempt(&mut self, now_ns: u64) {
        let delay_s = seconds_since(self.first_attempt_ns, now_ns);
        self.times.final_s = self.times.final_s.max(delay_s);
        self.first_attempt_ns.get_or_insert(now_ns);
    }

    /// Returns the times, if there was any delay after a fault.
    pub(super) fn times(&self) -> Option<RecoveryTimes> {
        let has_delay = self.last_fault_ns.is_some() && self.times != RecoveryTimes::default();
        has_delay.then_some(self.times)
    }
}

fn seconds_since(start_ns: Option<u64>, now_ns: u64) -> u64 {
    start_ns.map_or(0, |start_ns| {
        now_ns.saturating_sub(start_ns).div_ceil(1_000_000_000)
    })
}
