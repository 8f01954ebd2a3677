//! Applies scheduled faults to links and processes.

use workloads::scenario::{Scenario, ScenarioFault, Signal};

use super::state::Cluster;
use crate::driver::real_time::tcp_links::LinkState;
use crate::run::cluster::members::Member;
use crate::run::cluster::messages::describe_fault;
use crate::run::cluster::schedule::FaultAction;

impl Cluster<'_> {
    /// Starts and ends the faults that are due. Does nothing until the background processes are
    /// ready.
    pub(super) fn apply_due_faults(&mut self) {
        if self.ready_at.is_some() {
            for action in self.schedule.take_due(self.elapsed_since_ready()) {
                self.apply_fault_action(action);
            }
        }
    }

    /// Starts or ends one fault, and records that in the journal.
    pub(super) fn apply_fault_action(&mut self, action: FaultAction) {
        let (index, is_start) = match action {
            FaultAction::Start(number) => (number, true),
            FaultAction::End(number) => (number, false),
        };
        let fault = &self.scenario.faults[index].fault;
        self.journal
            .record_fault(self.started_at.elapsed(), &describe_fault(fault), is_start);
        let (target, signal) = match fault {
            ScenarioFault::Link { .. } => {
                for (link, endpoints) in self.links.iter().zip(self.scenario.links()) {
                    link.update(|condition| {
                        apply_link_fault(self.scenario, index, endpoints, is_start, condition);
                    });
                }
                return;
            }
            ScenarioFault::Signal { process, signal } => (process, signal),
        };
        let is_target = |member: &&mut Member<'_>| member.process.name == *target;
        let Some(member) = self.members.iter_mut().find(is_target) else {
            return;
        };
        match (signal, is_start) {
            (Signal::Kill, true) => {
                member.kill();
                let links = self.links.iter().zip(self.scenario.links());
                let own = links.filter(|(_, (from, to))| [*from, *to].contains(&target.as_str()));
                own.for_each(|(link, _)| link.update(LinkState::record_kill));
            }
            (Signal::Kill, false) => member.start(),
            (Signal::Pause, true) => member.pause(),
            (Signal::Pause, false) => member.resume(),
        }
    }
}

/// Adds the scenario's fault at `index` to the state of a link, or removes it if `is_start` is
/// false. Does nothing unless the fault targets the link with these `endpoints` (from, to).
pub(super) fn apply_link_fault(
    scenario: &Scenario,
    index: usize,
    endpoints: (&str, &str),
    is_start: bool,
    condition: &mut LinkState,
) {
    if let ScenarioFault::Link { from, to, flaw } = &scenario.faults[index].fault
        && (from.as_str(), to.as_str()) == endpoints
    {
        if is_start {
            condition.add_fault(index, *flaw);
        } else {
            condition.remove_fault(index);
        }
    }
}
