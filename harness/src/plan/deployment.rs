//! Compiles a server scenario to the processes and faults of a plan.
//!
//! The processes are ordered as follows. Only the first two groups are hosts with an address.
//!
//! 1. The first process of each node, which has the node's name: `n0`, `n1`, ...
//! 2. The adapter of each client, which has the client's name: `c1`, `c2`, ...
//! 3. The other processes of each node, such as `n0.sentinel`.

use serde::{Deserialize, Serialize};
use workloads::options::{Fault, NemesisTarget};
use workloads::random::RandomStream;
use workloads::scenario::deployment::{Deployment, TimedFault, Victim};

use super::names::format_nodes;
use super::nemesis::sample_action;
use super::{
    FaultAction, Plan, PlanError, PlannedFault, ProcessSpec, Role, Trigger, Until, validate_fault,
};

/// Maximum number of clients, each of which is a process.
const MAX_ADAPTERS: usize = 100;
/// Maximum number of repetitions of one `[[fault]]`.
const MAX_REPETITIONS: u32 = 100_000;

/// The part of a fault's target that is not a fixed set of nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Aim {
    /// Whether the action is written for node 0, and applies to the current leader instead.
    pub is_at_leader: bool,
    /// The name of the only process that is killed or paused on each node.
    pub process: Option<String>,
}

impl Plan {
    /// Sets the processes from `deployment`.
    pub(super) fn deploy(&mut self, deployment: &Deployment) -> Result<(), PlanError> {
        let clients = self.options.client_count();
        if clients > MAX_ADAPTERS {
            return Err(PlanError::Invalid(format!(
                "every client is an adapter process, so --concurrency can be at most \
                 {MAX_ADAPTERS}, but it is {clients}"
            )));
        }
        let spec = |role, name: Option<&String>, host| ProcessSpec {
            role,
            ports: Vec::new(),
            peers: Vec::new(),
            timeout_ms: self.options.init_timeout,
            may_time_out: false,
            name: name.cloned(),
            host,
        };
        let (mut all, mut others) = (Vec::new(), Vec::new());
        for (node, id) in self.options.node_ids().into_iter().enumerate() {
            let mut names = deployment.processes_on(node).map(|process| &process.name);
            let first = names.next().ok_or_else(|| {
                PlanError::Invalid(format!(
                    "no [[process]] runs on {id}. Lower the node count, or add {id} to `on`."
                ))
            })?;
            let other = |name| {
                (
                    format!("{id}.{name}"),
                    spec(Role::Server, Some(name), Some(node)),
                )
            };
            others.extend(names.map(other));
            all.push((id, spec(Role::Server, Some(first), None)));
        }
        all.extend((1..=clients).map(|n| (format!("c{n}"), spec(Role::Client, None, None))));
        (self.node_ids, self.processes) = all.into_iter().chain(others).unzip();
        Ok(())
    }

    /// Chooses the targets of the nemesis's faults, and adds the `[[fault]]` tables.
    pub(super) fn add_deployment_faults(
        &mut self,
        deployment: &Deployment,
    ) -> Result<(), PlanError> {
        let mut random = self.seed.stream("faults/targets");
        let mut faults = std::mem::take(&mut self.faults);
        for fault in &mut faults {
            let victim = self.sample_victim(fault.fault, &mut random);
            let takes_one = matches!(fault.fault, Fault::Kill | Fault::Pause)
                && !matches!(victim, Victim::Client(_))
                && self.processes.iter().any(|it| it.host.is_some())
                && random.random_ratio(1, 2);
            self.retarget(fault, victim, &mut random);
            if takes_one {
                let on_target = self.processes_on(fault.action.nodes()[0]);
                let names: Vec<_> = on_target
                    .map(|it| self.processes[it].name.clone())
                    .collect();
                fault.restrict_to_process(random.choose(&names).cloned().flatten());
            }
        }
        for (index, timed) in deployment.faults.iter().enumerate() {
            self.validate_timed_fault(timed)?;
            let mut random = self.seed.stream(&format!("faults/timed/{index}"));
            let count = timed.every_s.map_or(1, |_| MAX_REPETITIONS);
            let starts =
                (0..count).map(|n| timed.at_s + f64::from(n) * timed.every_s.unwrap_or(0.0));
            let starts = starts.take_while(|at_s| *at_s < self.options.time_limit);
            faults.extend(starts.map(|at_s| self.compile_timed_fault(timed, at_s, &mut random)));
        }
        self.faults = faults;
        Ok(())
    }

    /// Draws one of the entries of `nemesis_target` that apply to this kind of fault.
    fn sample_victim(&self, kind: Fault, random: &mut RandomStream) -> Victim {
        let victim = |target: &NemesisTarget| match target {
            NemesisTarget::Node => Some(Victim::Random),
            NemesisTarget::Leader => kind.has_target().then_some(Victim::Leader),
            NemesisTarget::Client => (kind == Fault::Pause).then_some(Victim::Client(None)),
        };
        let victims: Vec<Victim> = self
            .options
            .nemesis_target
            .iter()
            .filter_map(victim)
            .collect();
        random.choose(&victims).copied().unwrap_or_default()
    }

    /// Checks a `[[fault]]` against the options of this run, which flags may have changed.
    fn validate_timed_fault(&self, timed: &TimedFault) -> Result<(), PlanError> {
        validate_fault(timed.kind, self.options.node_count)?;
        let missing = match timed.victim {
            Victim::Node(node) if node >= self.options.node_count => format!("n{node}"),
            Victim::Client(Some(slot)) if self.adapter(slot).is_none() => format!("c{}", slot + 1),
            _ => return Ok(()),
        };
        let error = format!("a [[fault]] targets {missing}, which does not exist in this run");
        Err(PlanError::Invalid(error))
    }

    fn compile_timed_fault(
        &self,
        timed: &TimedFault,
        at_s: f64,
        random: &mut RandomStream,
    ) -> PlannedFault {
        let limit_s = self.options.time_limit;
        let end_s = timed
            .for_s
            .map_or(limit_s, |for_s| limit_s.min(at_s + for_s));
        let (what, action) = sample_action(timed.kind, &self.options.node_ids(), random);
        let mut fault = PlannedFault {
            begin_ns: (at_s * 1e9).round() as u64,
            end_ns: (end_s * 1e9).round() as u64,
            trigger: Trigger::MainPhase,
            until: Until::Recovery,
            fault: timed.kind,
            what,
            action,
            aim: Aim::default(),
        };
        self.retarget(&mut fault, timed.victim, random);
        fault.restrict_to_process(timed.process.clone());
        fault
    }

    /// Replaces the nodes that were drawn for `fault`. A partition isolates each of the new ones.
    fn retarget(&self, fault: &mut PlannedFault, victim: Victim, random: &mut RandomStream) {
        let (count, clients) = (self.options.node_count, self.options.client_count());
        let targets = match victim {
            Victim::Random => return,
            Victim::Node(node) => vec![node],
            Victim::Leader => vec![0],
            Victim::All => (0..count).collect(),
            Victim::Client(slot) => {
                vec![count + slot.unwrap_or_else(|| random.between(0, clients as u64 - 1) as usize)]
            }
        };
        let mut ids = self.node_ids.clone();
        fault.aim.is_at_leader = victim == Victim::Leader;
        if fault.aim.is_at_leader {
            ids[0] = "the leader".to_owned();
        }
        fault.what = format_nodes(&targets, &ids);
        match &mut fault.action {
            FaultAction::Links { links, .. } => {
                let all = (0..count).flat_map(|a| (0..count).map(move |b| (a, b)));
                let is_cut = |(a, b): &_| a != b && (targets.contains(a) || targets.contains(b));
                *links = all.filter(is_cut).collect();
            }
            FaultAction::Skew { nodes, change } => {
                fault.what = change.describe(&targets, &ids);
                *nodes = targets;
            }
            FaultAction::Kill(nodes) | FaultAction::Power(nodes) | FaultAction::Pause(nodes) => {
                *nodes = targets
            }
            FaultAction::Connections { .. } => {}
        }
    }

    /// Returns whether the clients use adapters.
    #[must_use]
    pub fn has_adapters(&self) -> bool {
        self.adapter(0).is_some()
    }

    /// Returns the index of the adapter of the client in `slot`, if it has one.
    #[must_use]
    pub fn adapter(&self, slot: usize) -> Option<usize> {
        let process = self.options.node_count + slot;
        (self.role(process) == Role::Client).then_some(process)
    }

    /// Returns the index of the client whose adapter is `process`, if it is an adapter.
    #[must_use]
    pub fn client_of(&self, process: usize) -> Option<usize> {
        (self.role(process) == Role::Client).then(|| process - self.options.node_count)
    }

    /// Returns the node that a process belongs to. For an adapter, this is the node that it calls.
    #[must_use]
    pub fn node_of(&self, process: usize) -> usize {
        let called = self
            .client_of(process)
            .map(|it| it % self.options.node_count);
        called.unwrap_or_else(|| self.host_of(process))
    }

    /// Returns the process whose address and directory `process` uses, which may be itself.
    #[must_use]
    pub fn host_of(&self, process: usize) -> usize {
        let host = self.processes.get(process).and_then(|it| it.host);
        host.unwrap_or(process)
    }

    /// Returns the number of processes that are hosts. They come first.
    #[must_use]
    pub fn host_count(&self) -> usize {
        self.node_ids.len() - self.processes.iter().filter_map(|it| it.host).count()
    }

    /// Iterates over the processes that run on `host`.
    pub fn processes_on(&self, host: usize) -> impl Iterator<Item = usize> {
        (0..self.node_ids.len()).filter(move |process| self.host_of(*process) == host)
    }

    /// Returns the processes on `nodes` that `aim` selects.
    #[must_use]
    pub fn select_processes(&self, nodes: &[usize], aim: &Aim) -> Vec<usize> {
        let all = nodes.iter().flat_map(|node| self.processes_on(*node));
        let name = |process: usize| self.processes.get(process)?.name.as_ref();
        all.filter(|it| aim.process.is_none() || name(*it) == aim.process.as_ref())
            .collect()
    }
}

impl PlannedFault {
    fn restrict_to_process(&mut self, name: Option<String>) {
        if let Some(name) = &name {
            self.what = format!("{name} on {}", self.what);
        }
        self.aim.process = name;
    }

    /// Returns this fault with node 0 and the node `leader` exchanged. `id` is the leader's name.
    #[must_use]
    pub fn at_leader(&self, leader: usize, id: &str) -> Self {
        let swap = |node: &mut usize| match *node {
            0 => *node = leader,
            other if other == leader => *node = 0,
            _ => {}
        };
        let mut fault = self.clone();
        fault.what = self
            .what
            .replace("the leader", &format!("{id} (the leader)"));
        match &mut fault.action {
            FaultAction::Links { links, .. } => {
                links.iter_mut().flat_map(|(a, b)| [a, b]).for_each(swap);
            }
            FaultAction::Kill(nodes)
            | FaultAction::Power(nodes)
            | FaultAction::Pause(nodes)
            | FaultAction::Skew { nodes, .. } => nodes.iter_mut().for_each(swap),
            FaultAction::Connections { .. } => {}
        }
        fault
    }
}
