//! Compiles a scenario to the processes, clients and faults of a plan.

use workloads::options::Fault;
use workloads::scenario::{
    FaultTrigger, LinkFault, Process, Scenario, ScenarioFault, ScheduledFault, Signal,
};

use super::{
    Aim, ClientSpec, FaultAction, Plan, PlanError, PlannedFault, ProcessSpec, Role, Trigger, Until,
};

impl Plan {
    /// Sets the nodes and clients from `scenario`.
    pub(super) fn set_processes(&mut self, scenario: &Scenario) -> Result<(), PlanError> {
        if let Some(deployment) = &scenario.deployment {
            return self.deploy(deployment);
        }
        let servers = scenario.options.node_count;
        if self.options.node_count != servers {
            return Err(PlanError::Invalid(format!(
                "{} has {servers} background processes, so --node-count cannot be {}",
                scenario.name, self.options.node_count
            )));
        }
        let names: Vec<String> = scenario
            .processes
            .iter()
            .map(|it| it.name.clone())
            .collect();
        let index = |name: &str| names.iter().position(|other| other == name);
        let spec = |(at, process): (usize, &Process)| {
            let links = scenario.links().filter(|(from, _)| *from == process.name);
            let (role, timeout_s) = match process.is_background {
                true => (Role::Server, process.ready_s),
                false => (Role::Task, process.timeout_s),
            };
            ProcessSpec {
                role,
                ports: scenario.ports(at),
                peers: links.filter_map(|(_, to)| index(to)).collect(),
                timeout_ms: (timeout_s * 1e3).round() as u64,
                may_time_out: process.may_time_out,
                name: None,
                host: None,
            }
        };
        self.processes = scenario.processes.iter().enumerate().map(spec).collect();
        let clients = scenario.clients_for(&self.options).into_iter();
        let clients = clients.map(|client| ClientSpec {
            servers: client.to.iter().filter_map(|name| index(name)).collect(),
            name: client.name,
        });
        self.clients = clients.collect();
        self.node_ids = names;
        Ok(())
    }

    /// Compiles a fault of the scenario. Returns `None` if it refers to a client that this run does
    /// not have.
    pub(super) fn compile_fault(&self, scheduled: &ScheduledFault) -> Option<PlannedFault> {
        let names = self.endpoint_names();
        let index = |name: &str| names.iter().position(|other| *other == name);
        let (fault, action) = match &scheduled.fault {
            ScenarioFault::Signal { process, signal } => {
                let nodes = vec![index(process)?];
                match signal {
                    Signal::Kill => (Fault::Kill, FaultAction::Kill(nodes)),
                    Signal::Pause => (Fault::Pause, FaultAction::Pause(nodes)),
                }
            }
            ScenarioFault::Link { from, to, flaw } => {
                let fault = match flaw {
                    LinkFault::Cut { .. } => Fault::Partition,
                    LinkFault::Delay { .. } | LinkFault::Slow { .. } => Fault::Delay,
                    LinkFault::Loss { .. } => Fault::Loss,
                };
                let action = FaultAction::Connections {
                    link: (index(from)?, index(to)?),
                    effect: *flaw,
                };
                (fault, action)
            }
        };
        let (trigger, begin_s) = match &scheduled.trigger {
            // A process cannot be killed or paused before it has started.
            FaultTrigger::AtStart if !action.is_on_links() => (Trigger::MainPhase, 0.0),
            FaultTrigger::AtStart => (Trigger::Boot, 0.0),
            FaultTrigger::AfterSeconds(at_s) => (Trigger::MainPhase, *at_s),
            FaultTrigger::AfterResponses(count) => (Trigger::After(count.clone()), 0.0),
        };
        let to_ns = |seconds: f64| (seconds * 1e9).round() as u64;
        Some(PlannedFault {
            begin_ns: to_ns(begin_s),
            end_ns: to_ns(begin_s + scheduled.duration_s.unwrap_or(0.0)),
            trigger,
            until: match (&scheduled.until, scheduled.duration_s) {
                (Some(count), _) => Until::After(count.clone()),
                (None, Some(_)) => Until::Elapsed,
                (None, None) => Until::RunEnds,
            },
            fault,
            partition: None,
            action,
            aim: Aim::default(),
        })
    }
}
