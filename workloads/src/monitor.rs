//! Monitors: judgements over everything that happens in a run.

use checker::run::{CheckResult, Invocation, Operation};

use crate::event::Event;
use crate::generator::Setup;

/// Makes the monitor of a run.
pub(crate) type NewMonitor = fn(&Setup<'_>) -> Box<dyn Monitor>;

/// A fold over the events of a run, for what its history does not have: messages, faults, crashes,
/// limits. What clients may rely on is a [`Guarantee`](checker::Guarantee) and needs no monitor.
///
/// Every invocation is followed by exactly one completion: operations that are pending when the run
/// ends are completed as `info`. One fold may decide several checks; its result `R` is then a list.
pub trait Monitor<R = CheckResult>: Send {
    /// The name in verdicts: `convergence`, ...
    fn name(&self) -> &'static str;

    /// Takes the next event. The default passes operations on and ignores everything else.
    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            Event::Message(_) | Event::Fault(_) | Event::Node(_) => {}
        }
    }

    /// An operation is invoked.
    fn on_invoke(&mut self, op: &Invocation) {
        let _ = op;
    }

    /// An operation completes.
    fn on_complete(&mut self, op: &Operation) {
        let _ = op;
    }

    /// The run ends before its time: no node is to blame for what is missing.
    fn interrupted(&mut self) {}

    /// Whether a violation is certain, whatever comes later.
    fn is_violated(&self) -> bool {
        false
    }

    /// Whether more time would not change the result. Otherwise final reads are repeated, because
    /// nodes may not have exchanged everything yet.
    fn has_converged(&self) -> bool {
        true
    }

    /// The run is over.
    fn finish(&mut self) -> R;
}

/// The result of a monitor for a history written by hand.
#[cfg(test)]
pub(crate) fn judge_by(
    monitor: &mut dyn Monitor,
    history: checker::run::test_history::TestHistory,
) -> CheckResult {
    use checker::run::test_history::Step;
    for step in &history.into_steps() {
        match step {
            Step::Invoke(invocation) => monitor.on_invoke(invocation),
            Step::Complete(operation) => monitor.on_complete(operation),
        }
    }
    monitor.finish()
}
