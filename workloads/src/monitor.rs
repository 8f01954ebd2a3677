//! The `Monitor` trait, for checks that observe all events of a run.

use checker::history::{Invocation, Operation};
use checker::report::{CheckCategory, CheckResult};

use crate::client::generator::RunSetup;
use crate::event::Event;
use crate::timeline::FaultTimeline;

/// A function that creates a monitor for a run.
pub(crate) type MonitorFactory = fn(&RunSetup<'_>) -> Box<dyn Monitor>;

/// The settings of a monitor that a workload file configures.
pub(crate) trait MonitorSettings: std::fmt::Debug + Send + Sync {
    /// Creates the monitor for a run.
    fn create(&self, setup: &RunSetup<'_>) -> Box<dyn Monitor + '_>;
}

/// A check that consumes the events of a run one at a time.
///
/// Monitors see information that the history lacks, such as messages, faults, crashes and resource
/// limits. A property of the client history alone is a [`Guarantee`](checker::Guarantee) and needs
/// no monitor.
///
/// Every invocation is followed by exactly one completion. Operations that are pending when the run
/// ends complete as `info`. A monitor that implements several checks uses a list as its result type
/// `R`.
pub trait Monitor<R = CheckResult>: Send {
    /// Returns the name of the check in reports, such as `convergence`.
    fn name(&self) -> &str;

    /// Returns the aspect of the run that the check examines.
    fn category(&self) -> CheckCategory {
        CheckCategory::Workload
    }

    /// Handles the next event. By default, forwards operations to `on_invoke` and `on_complete` and
    /// ignores other events. `faults` already includes the event.
    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        let _ = faults;
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            Event::Message(_) | Event::Fault(_) | Event::Node(_) => {}
        }
    }

    /// Handles the invocation of an operation.
    fn on_invoke(&mut self, op: &Invocation) {
        let _ = op;
    }

    /// Handles the completion of an operation.
    fn on_complete(&mut self, op: &Operation) {
        let _ = op;
    }

    /// Called before the first operation of a further round. The earlier final reads have shown
    /// convergence, and say nothing about the end of the run.
    fn on_next_round(&mut self) {}

    /// Called when the run is stopped early. Nodes must not be blamed for work that they had no
    /// time to finish.
    fn on_interrupt(&mut self) {}

    /// Called before the first event if shrinking has removed operations. A correct program must
    /// pass whichever operations are left.
    fn on_reduced_load(&mut self) {}

    /// Returns whether a violation is certain, regardless of later events.
    fn is_violated(&self) -> bool {
        false
    }

    /// Like [`Self::is_violated`], but only called after final reads, so it may take linear time.
    fn has_round_failed(&self) -> bool {
        self.is_violated()
    }

    /// Returns whether the nodes must converge without further requests. They then get some time
    /// in silence before the final reads.
    fn is_eventual(&self) -> bool {
        false
    }

    /// Returns whether waiting longer would leave the result unchanged. If not, the final reads are
    /// repeated while any of the recovery period is left.
    fn has_converged(&self) -> bool {
        true
    }

    /// Returns whether the run can pass even if it gave this check nothing to examine. The check
    /// then has no result, and `coverage` names it.
    fn is_optional(&self) -> bool {
        false
    }

    /// Returns the result after the last event.
    fn finish(&mut self) -> R;
}

/// Runs `monitor` on a handwritten history and returns its result.
#[cfg(test)]
pub(crate) fn run_monitor(
    monitor: &mut dyn Monitor,
    history: checker::testing::TestHistory,
) -> CheckResult {
    use checker::testing::TestEvent;
    for step in &history.into_events() {
        match step {
            TestEvent::Invoke(invocation) => monitor.on_invoke(invocation),
            TestEvent::Complete(operation) => monitor.on_complete(operation),
        }
    }
    monitor.finish()
}
