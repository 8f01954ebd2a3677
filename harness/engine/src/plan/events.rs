//! Makes faults wait for the events of `nemesis_after`.

use serde::{Deserialize, Serialize};
use workloads::fault::FaultAction;
use workloads::options::NemesisTarget;
use workloads::random::RandomStream;
use workloads::scenario::Victim;

use super::targets::MAX_REACTION_NS;
use super::{Plan, PlannedFault, Trigger};

/// The event for which a fault waits after its trigger. The fault is written for node 0, which
/// stands for the node of the event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwaitedEvent {
    /// A part of the event's name.
    pub name: String,
    /// The time between the event and the fault.
    pub reaction_ns: u32,
}

impl Plan {
    /// Returns whether the tracer reports the events of the nodes.
    #[must_use]
    pub fn watches_events(&self) -> bool {
        self.options.nemesis_after.is_some()
    }

    /// Makes the run report its events, without aiming any fault at them.
    pub fn watch_events(&mut self) {
        self.options.nemesis_after = Some(String::new());
    }

    /// Aims `fault` at the node of the next event with this `name`, or at a group with that node.
    pub(super) fn await_event(
        &self,
        fault: &mut PlannedFault,
        name: &str,
        target: NemesisTarget,
        random: &mut RandomStream,
    ) {
        let victim = match target {
            NemesisTarget::Majority => Victim::Majority,
            NemesisTarget::All => Victim::All,
            _ => Victim::OneOf(vec![0]),
        };
        self.retarget(fault, &victim, random);
        if let FaultAction::Nodes { nodes, .. } = &mut fault.action {
            debug_assert!(nodes.is_sorted());
            nodes[0] = 0;
        }

        let reaction_ns = sample_reaction_ns(random);
        fault.trigger = Trigger::MainPhase;
        fault.aim.event = Some(AwaitedEvent {
            name: name.to_owned(),
            reaction_ns,
        });
    }
}

/// Samples the time between a trigger and its fault. Half of the faults are immediate.
pub(super) fn sample_reaction_ns(random: &mut RandomStream) -> u32 {
    let reacts_at_once = random.random_ratio(1, 2);
    if reacts_at_once {
        0
    } else {
        (MAX_REACTION_NS * random.next_f64().powi(2)) as u32
    }
}
