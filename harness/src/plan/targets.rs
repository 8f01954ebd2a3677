//! Aims faults at targets that are only known during the run: the leader, a client, or a node that
//! has just sent a rare message.

use serde::{Deserialize, Serialize};
use workloads::fault::{FaultAction, Partition, Selection, sample_majority};
use workloads::options::NemesisTarget;
use workloads::random::RandomStream;
use workloads::scenario::{Transport, Victim};

use super::nemesis::delay_scale;
use super::{Plan, PlanError, PlannedFault, Trigger};

/// The longest time between a rare message and its fault, at the default `nemesis_delay`.
const MAX_REACTION_NS: f64 = 20e6;

/// The part of a fault's target that is not a fixed set of nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Aim {
    /// Whether the action is written for node 0, and applies to the current leader instead. If a
    /// message triggers the fault, it applies to the sender of that message.
    pub is_at_leader: bool,
    /// The name of the only process that is killed or paused on each node.
    pub process: Option<String>,
    /// The rule by which the engine has chosen the target. `None` in a plan.
    #[serde(skip)]
    pub selection: Option<Selection>,
}

/// The messages that trigger a fault. A message is rare if its sender has not sent one of the same
/// shape for some time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RareMessage {
    /// The time without that shape, after which it is rare again.
    pub quiet_ns: u64,
    /// Only one in this many shapes counts. `salt` selects them.
    pub one_in: u64,
    /// The input to the hash that selects shapes.
    pub salt: u32,
    /// The time between the message and the fault.
    pub reaction_ns: u64,
    /// The time after `begin_ns` at which the fault hits the leader, if no such message was sent.
    pub timeout_ns: u64,
}

impl Plan {
    /// Chooses the target of each of the nemesis's faults from `nemesis_target`.
    pub(super) fn aim_faults(&self, faults: &mut [PlannedFault]) -> Result<(), PlanError> {
        let transport = self.layout.transport;
        let is_supported = |target: &&NemesisTarget| match target {
            NemesisTarget::Sender => transport == Some(Transport::Stdio),
            NemesisTarget::Client => transport == Some(Transport::Adapter),
            _ => true,
        };
        let adapters = Victim::OneOf((0..).map_while(|slot| self.layout.adapter(slot)).collect());
        let targets = &self.options.nemesis_target;
        if let Some(target) = targets.iter().find(|it| !is_supported(it)) {
            return Err(PlanError::UnsupportedTarget(*target));
        }
        let mut random = self.seed.stream("faults/targets");
        for fault in faults {
            // A power loss that waits for a sync is already aimed at a critical step. Moving it to
            // the leader or to a message would miss the syncs of followers, such as their votes.
            let awaits_sync = matches!(fault.trigger, Trigger::Sync { .. });
            if awaits_sync && targets.contains(&NemesisTarget::Node) {
                continue;
            }
            let choices = Vec::from_iter(targets.iter().filter(|it| it.applies_to(fault.fault)));
            let target = random
                .choose(&choices)
                .map_or(NemesisTarget::Node, |it| **it);
            let takes_one = fault.fault.can_target_process()
                && target != NemesisTarget::Client
                && self.layout.hosts().count() < self.layout.processes.len()
                && random.random_ratio(1, 2);
            match target {
                NemesisTarget::Node => self.confine_damage(fault),
                NemesisTarget::Majority => self.retarget(fault, &Victim::Majority, &mut random),
                NemesisTarget::All => self.retarget(fault, &Victim::All, &mut random),
                NemesisTarget::Leader => self.retarget(fault, &Victim::Leader, &mut random),
                NemesisTarget::Client => self.retarget(fault, &adapters, &mut random),
                NemesisTarget::Sender => self.await_rare_message(fault, &mut random),
            }
            if takes_one {
                let on_target = self.layout.processes_on(fault.action.nodes()[0]);
                let names =
                    Vec::from_iter(on_target.filter_map(|it| self.layout.processes[it].name()));
                fault.aim.process = random.choose(&names).map(|it| (*it).to_owned());
            }
        }
        Ok(())
    }

    /// Makes a fault wait for a rare message. All faults of one kind select the same shapes,
    /// because many bugs need the same step of a protocol to fail several times in a row.
    fn await_rare_message(&self, fault: &mut PlannedFault, random: &mut RandomStream) {
        let mut shared = self.seed.stream(&format!("faults/shapes/{}", fault.fault));
        let interval_ns = (self.options.nemesis_interval * 1e9) as u64;
        let max_reaction_ns = MAX_REACTION_NS * delay_scale(&self.options);
        let reacts_at_once = shared.random_ratio(1, 2);
        fault.trigger = Trigger::Message(RareMessage {
            quiet_ns: (10.0 * max_reaction_ns) as u64,
            one_in: 1 << shared.between(0, 3),
            salt: shared.next_u64() as u32,
            reaction_ns: match reacts_at_once {
                true => 0,
                false => (max_reaction_ns * random.next_f64().powi(2)) as u64,
            },
            timeout_ns: interval_ns,
        });
        if fault.fault.can_hold_message() {
            fault.action = FaultAction::Hold((0, 1));
        } else {
            self.retarget(fault, &Victim::Leader, random);
        }
    }

    /// Returns the processes that `fault` kills, pauses or skews.
    #[must_use]
    pub fn victims(&self, fault: &PlannedFault) -> Vec<usize> {
        let hosts = fault.action.nodes().into_iter();
        let all = hosts.flat_map(|host| self.layout.processes_on(host));
        let wanted = fault.aim.process.as_deref();
        all.filter(|it| wanted.is_none() || self.layout.processes[*it].name() == wanted)
            .collect()
    }

    /// Replaces the nodes that were drawn for `fault`. A partition isolates each of the new ones.
    pub(super) fn retarget(
        &self,
        fault: &mut PlannedFault,
        victim: &Victim,
        random: &mut RandomStream,
    ) {
        let count = self.options.node_count;
        let targets = match victim {
            Victim::Random => return self.confine_damage(fault),
            Victim::OneOf(hosts) if hosts.len() == 1 => hosts.clone(),
            Victim::OneOf(hosts) => vec![hosts[random.between(0, hosts.len() as u64 - 1) as usize]],
            Victim::Leader => vec![0],
            Victim::Majority => sample_majority(count, random),
            Victim::All => (0..count).collect(),
        };
        fault.aim.is_at_leader = *victim == Victim::Leader;
        match &mut fault.action {
            FaultAction::Links { links, .. } => {
                let hosts = self.linked_hosts();
                let all = hosts
                    .iter()
                    .flat_map(|a| hosts.iter().map(move |b| (*a, *b)));
                let is_cut = |(a, b): &_| a != b && (targets.contains(a) || targets.contains(b));
                *links = all.filter(is_cut).collect();
                fault.partition = Some(Partition::isolating(targets));
            }
            FaultAction::Nodes { nodes, .. } => *nodes = targets,
            FaultAction::Connections { .. } | FaultAction::Hold(_) => {}
        }
    }
}

impl PlannedFault {
    /// Returns this fault with node 0 and the node `target` exchanged.
    #[must_use]
    pub fn at_node(&self, target: usize, selection: Selection) -> Self {
        let swap = |node: &mut usize| match *node {
            0 => *node = target,
            other if other == target => *node = 0,
            _ => {}
        };
        let mut fault = self.clone();
        fault.aim.selection = Some(selection);
        fault.renumber(swap);
        fault
    }

    /// Applies `change` to each host that the fault has drawn.
    pub(super) fn renumber(&mut self, change: impl Fn(&mut usize) + Copy) {
        let groups = self.partition.iter_mut().flat_map(|it| &mut it.groups);
        groups.flatten().for_each(change);
        match &mut self.action {
            FaultAction::Links { links, .. } => {
                links.iter_mut().flat_map(|(a, b)| [a, b]).for_each(change);
            }
            FaultAction::Nodes { nodes, .. } => nodes.iter_mut().for_each(change),
            FaultAction::Connections { .. } | FaultAction::Hold(_) => {}
        }
    }
}
