//! Compiles a server scenario to the processes and faults of a plan.
//!
//! The processes are ordered as follows. Only the first two groups are hosts with an address.
//!
//! 1. The first process of each node, which has the node's name: `n0`, `n1`, ...
//! 2. The adapter of each client, which has the client's name: `c1`, `c2`, ...
//! 3. The other processes of each node, such as `n0.sentinel`.

use workloads::random::RandomStream;
use workloads::scenario::deployment::{Deployment, TimedFault, Victim};

use super::nemesis::sample_action;
use super::{
    Aim, Plan, PlanError, PlannedFault, ProcessSpec, Role, Trigger, Until, validate_fault,
};

/// Maximum number of clients, each of which is a process.
const MAX_ADAPTERS: usize = 100;
/// Maximum number of repetitions of one `[[fault]]`.
const MAX_REPETITIONS: u32 = 100_000;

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

    /// Returns the faults of the `[[fault]]` tables.
    pub(super) fn timed_faults(
        &self,
        deployment: &Deployment,
    ) -> Result<Vec<PlannedFault>, PlanError> {
        let mut faults = Vec::new();
        for (index, timed) in deployment.faults.iter().enumerate() {
            self.validate_timed_fault(timed)?;
            let mut random = self.seed.stream(&format!("faults/timed/{index}"));
            let count = timed.every_s.map_or(1, |_| MAX_REPETITIONS);
            let starts =
                (0..count).map(|n| timed.at_s + f64::from(n) * timed.every_s.unwrap_or(0.0));
            let starts = starts.take_while(|at_s| *at_s < self.options.time_limit);
            faults.extend(starts.map(|at_s| self.compile_timed_fault(timed, at_s, &mut random)));
        }
        Ok(faults)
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
        let (partition, action) =
            sample_action(timed.kind, &self.options, &self.options.node_ids(), random);
        let mut fault = PlannedFault {
            begin_ns: (at_s * 1e9).round() as u64,
            end_ns: (end_s * 1e9).round() as u64,
            trigger: Trigger::MainPhase,
            until: Until::Recovery,
            fault: timed.kind,
            partition,
            action,
            aim: Aim::default(),
        };
        self.retarget(&mut fault, timed.victim, random);
        fault.aim.process.clone_from(&timed.process);
        fault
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
