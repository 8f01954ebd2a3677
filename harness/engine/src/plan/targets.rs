//! Aims faults at targets that are only known during the run: the leader, a client, or a node that
//! has just sent a rare message.

use serde::{Deserialize, Serialize};
use workloads::fault::{Fault, FaultAction, Partition, Selection, sample_majority};
use workloads::options::NemesisTarget;
use workloads::random::RandomStream;
use workloads::scenario::{Transport, Victim};

use super::nemesis::delay_scale;
use super::{AwaitedEvent, Plan, PlanError, PlannedFault, Trigger};

/// The longest time between a rare message and its fault, at the default `nemesis_delay`.
pub(super) const MAX_REACTION_NS: f64 = 20e6;

/// The time after which a shape is rare again, as a multiple of the longest reaction time.
const QUIET_FACTOR: f64 = 10.0;

/// The part of a fault's target that is not a fixed set of nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Aim {
    /// Whether the action is written for node 0, and applies to the current leader instead. If a
    /// message triggers the fault, it applies to the sender of that message.
    pub is_at_leader: bool,
    /// The name of the only process that is killed or paused on each node.
    pub process: Option<String>,
    /// The event that starts the fault and chooses its node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<AwaitedEvent>,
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
        let targets = &self.options.nemesis_target;
        for &target in targets {
            if !self.supports_target(target) {
                return Err(PlanError::UnsupportedTarget(target));
            }
        }

        let mut random = self.seed.stream("faults/targets");
        // Every third fault does not wait, because many events occur only during a recovery.
        let mut waits = [true, true, false].into_iter().cycle();
        for fault in faults {
            let mut choices = targets.clone();
            choices.retain(|target| target.applies_to(fault.fault));

            if let Some(name) = &self.options.nemesis_after
                && fault.fault.can_follow_event()
            {
                let is_waiting = waits.next() == Some(true);
                let target = *random.choose(&choices).unwrap_or(&NemesisTarget::Node);
                if is_waiting && target.can_follow_event() {
                    self.await_event(fault, name, target, &mut random);
                    continue;
                }
            }

            // A power loss that waits for a sync is already aimed at a critical step. Moving it to
            // the leader or to a message would miss the syncs of followers, such as their votes.
            let awaits_sync = matches!(fault.trigger, Trigger::Sync { .. });
            if awaits_sync && targets.contains(&NemesisTarget::Node) {
                continue;
            }

            let target = *random.choose(&choices).unwrap_or(&NemesisTarget::Node);
            self.aim_fault(fault, target, &mut random);
        }
        Ok(())
    }

    /// Returns whether this kind of run has such a target.
    fn supports_target(&self, target: NemesisTarget) -> bool {
        match target {
            NemesisTarget::Sender => self.layout.transport == Some(Transport::Stdio),
            NemesisTarget::Client => !self.client_processes().is_empty(),
            _ => true,
        }
    }

    /// Returns the adapters and the tests.
    fn client_processes(&self) -> Vec<usize> {
        let layout = &self.layout;
        layout
            .hosts()
            .filter(|&host| layout.client_of(host).is_some() || layout.is_test(host))
            .collect()
    }

    /// Aims a fault at `target`. If hosts have several processes, it may hit only one of them.
    fn aim_fault(
        &self,
        fault: &mut PlannedFault,
        target: NemesisTarget,
        random: &mut RandomStream,
    ) {
        let layout = &self.layout;
        let can_hit_one_process = fault.fault.can_target_process()
            && target != NemesisTarget::Client
            && layout.hosts().count() < layout.processes.len();
        let hits_one_process = can_hit_one_process && random.random_ratio(1, 2);

        match target {
            NemesisTarget::Node => self.confine_damage(fault),
            NemesisTarget::Majority => self.retarget(fault, &Victim::Majority, random),
            NemesisTarget::All => self.retarget(fault, &Victim::All, random),
            NemesisTarget::Leader => self.retarget(fault, &Victim::Leader, random),
            NemesisTarget::Client => {
                self.retarget(fault, &Victim::OneOf(self.client_processes()), random);
            }
            NemesisTarget::Sender => self.await_rare_message(fault, random),
        }

        if hits_one_process {
            let first_host = fault.action.nodes()[0];
            let names: Vec<&str> = layout
                .processes_on(first_host)
                .filter_map(|process| layout.processes[process].name())
                .collect();
            fault.aim.process = random.choose(&names).map(|&name| name.to_owned());
        }
    }

    /// Makes a fault wait for a rare message. All faults of one kind select the same shapes,
    /// because many bugs need the same step of a protocol to fail several times in a row.
    fn await_rare_message(&self, fault: &mut PlannedFault, random: &mut RandomStream) {
        let mut kind_random = self.seed.stream(&format!("faults/shapes/{}", fault.fault));
        let reacts_at_once = kind_random.random_ratio(1, 2);
        let one_in = 1 << kind_random.between(0, 3);
        let salt = kind_random.next_u64() as u32;

        let max_reaction_ns = MAX_REACTION_NS * delay_scale(&self.options);
        let reaction_ns = if reacts_at_once {
            0
        } else {
            (max_reaction_ns * random.next_f64().powi(2)) as u64
        };
        fault.trigger = Trigger::Message(RareMessage {
            quiet_ns: (QUIET_FACTOR * max_reaction_ns) as u64,
            one_in,
            salt,
            reaction_ns,
            timeout_ns: (self.options.nemesis_interval * 1e9) as u64,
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
        let only_name = fault.aim.process.as_deref();
        let mut victims = Vec::new();
        for host in fault.action.nodes() {
            for process in self.layout.processes_on(host) {
                let spec = &self.layout.processes[process];
                let is_selected = only_name.is_none() || spec.name() == only_name;
                if is_selected && (fault.fault != Fault::Upgrade || spec.has_upgrade) {
                    victims.push(process);
                }
            }
        }
        victims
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
            Victim::Random => {
                self.confine_damage(fault);
                return;
            }
            Victim::OneOf(hosts) if hosts.len() == 1 => hosts.clone(),
            Victim::OneOf(hosts) => {
                let index = random.between(0, hosts.len() as u64 - 1);
                vec![hosts[index as usize]]
            }
            Victim::Leader => vec![0],
            Victim::Majority => sample_majority(count, random),
            Victim::All => (0..count).collect(),
        };
        fault.aim.is_at_leader = *victim == Victim::Leader;
        match &mut fault.action {
            FaultAction::Links { links, .. } => {
                *links = self.links_of(&targets);
                fault.partition = Some(Partition::isolating(targets));
            }
            FaultAction::Nodes { nodes, .. } => *nodes = targets,
            FaultAction::Connections { .. } | FaultAction::Hold(_) => {}
        }
    }

    /// Returns all links that lead to or from one of the hosts `targets`.
    pub(super) fn links_of(&self, targets: &[usize]) -> Vec<(usize, usize)> {
        let hosts = self.linked_hosts();
        let mut links = Vec::new();
        for &from in &hosts {
            for &to in &hosts {
                if from != to && (targets.contains(&from) || targets.contains(&to)) {
                    links.push((from, to));
                }
            }
        }
        links
    }
}

impl PlannedFault {
    /// Returns this fault with node 0 and the node `target` exchanged.
    #[must_use]
    pub fn at_node(&self, target: usize, selection: Selection) -> Self {
        let swap = |node| {
            if node == 0 {
                target
            } else if node == target {
                0
            } else {
                node
            }
        };

        let mut fault = self.clone();
        fault.aim.selection = Some(selection);
        fault.renumber(&swap);
        fault
    }

    /// Replaces each host that the fault has drawn with the result of `new_index`.
    pub(super) fn renumber(&mut self, new_index: &dyn Fn(usize) -> usize) {
        if let Some(partition) = &mut self.partition {
            for host in partition.groups.iter_mut().flatten() {
                *host = new_index(*host);
            }
        }

        match &mut self.action {
            FaultAction::Links { links, .. } => {
                for (from, to) in links {
                    *from = new_index(*from);
                    *to = new_index(*to);
                }
            }
            FaultAction::Nodes { nodes, .. } => {
                for node in nodes {
                    *node = new_index(*node);
                }
            }
            FaultAction::Connections { .. } | FaultAction::Hold(_) => {}
        }
    }
}
