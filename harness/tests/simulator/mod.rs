//! Runs reference nodes in this process under a simulated clock.
//!
//! Time jumps from event to event. Each line costs a node one microsecond, so that events are
//! ordered in time and an endless exchange of messages cannot stall the clock.

mod node_clock;
mod storage;

use std::collections::{BTreeSet, VecDeque};
use std::error::Error;

use bytes::Bytes;
use engine::plan::Plan;
use engine::{Engine, HostLimits, Input, MAX_LINES_PER_VIRTUAL_SECOND, TimeNs};
use hardware::{ClockSkew, LostChange};
use harness::driver::{Driver, NodeBackend, RunFiles};
use nodes::{Instance, InstanceConfig, Outputs};
use workloads::checks::RunReport;
use workloads::random::Seed;
use workloads::{Event, RunOptions, resolve_scenario};

use node_clock::NodeClock;
use storage::Storage;

/// Runs the reference node `node` and checks the history. `bug` names a bug to inject into the
/// node. Every event is passed to `sink`, and no files are written.
pub(crate) fn simulate(
    node: &str,
    bug: Option<&str>,
    seed: Seed,
    options: RunOptions,
    sink: &mut dyn FnMut(&Event),
) -> Result<RunReport, Box<dyn Error>> {
    let plan = Plan::generate(vec![node.to_owned()], seed, options)?;
    simulate_plan(&plan, node, bug, sink)
}

/// Like [`simulate`], but follows an existing plan.
pub(crate) fn simulate_plan(
    plan: &Plan,
    node: &str,
    bug: Option<&str>,
    sink: &mut dyn FnMut(&Event),
) -> Result<RunReport, Box<dyn Error>> {
    let scenario = resolve_scenario(&plan.options)?;
    // Validate the node and bug names before the run starts.
    nodes::build(node, bug, InstanceConfig::default())?;
    let limits = HostLimits {
        max_concurrent_starts: usize::MAX,
        language: None,
        max_lines_per_second: Some(MAX_LINES_PER_VIRTUAL_SECOND),
    };

    let hosts = (0..plan.layout.ids.len()).map(|index| Host::new(plan, index));
    let simulation = Simulation {
        hosts: hosts.collect(),
        node,
        bug,
        reports_syncs: plan.can_lose_power(),
        inputs: VecDeque::new(),
        deadlines: BTreeSet::new(),
    };

    let engine = Engine::new(plan, scenario, limits);
    let mut driver = Driver::start(engine, simulation, RunFiles::default(), sink);
    while !driver.is_done {
        let pending = driver.backend.inputs.pop_front();
        let input = match &pending {
            Some(QueuedInput::Started(node)) => Input::Started(*node),
            Some(QueuedInput::Line(node, line)) => Input::Line(*node, line),
            Some(QueuedInput::Sync(node, end_ns)) => Input::Sync(*node, *end_ns),
            None => advance_to_next_deadline(&mut driver),
        };
        driver.step(input);
    }

    let (_simulation, outcome) = driver.finish();
    Ok(outcome.report)
}

/// A simulated machine. Its storage and clock survive restarts of its node.
struct Host {
    instance: Option<Instance>,
    clock: NodeClock,
    storage: Storage,
    paused: bool,
    seed: u64,
    starts: u64,
    /// The time of this host's entry in [`Simulation::deadlines`], if it has one.
    due_ns: Option<TimeNs>,
}

impl Host {
    fn new(plan: &Plan, index: usize) -> Self {
        let seed = plan.seed.stream(&format!("node/{index}")).next_u64();
        Self {
            instance: None,
            clock: NodeClock::default(),
            storage: Storage::default(),
            paused: false,
            seed,
            starts: 0,
            due_ns: None,
        }
    }

    fn deadline_ns(&self) -> Option<TimeNs> {
        if self.paused {
            None
        } else {
            let local_ns = self.instance.as_ref()?.next_deadline_ns()?;
            Some(self.clock.global_time_ns(local_ns))
        }
    }
}

/// An owned input that is queued for the engine.
enum QueuedInput {
    Started(usize),
    Line(usize, Bytes),
    Sync(usize, TimeNs),
}

/// The backend that runs reference nodes in this process.
struct Simulation<'a> {
    hosts: Vec<Host>,
    node: &'a str,
    bug: Option<&'a str>,
    reports_syncs: bool,
    inputs: VecDeque<QueuedInput>,
    /// The next timer of each node that has one, as (deadline, node index).
    deadlines: BTreeSet<(TimeNs, usize)>,
}

/// Advances the clock to the next deadline, and runs the timers of nodes. Returns the input for the
/// engine, which is [`Input::Idle`] if there is no deadline.
fn advance_to_next_deadline(driver: &mut Driver<'_, Simulation<'_>>) -> Input<'static> {
    let nodes_ns = driver.backend.deadlines.first().map(|(at_ns, _)| *at_ns);
    let Some(at_ns) = driver.earliest_deadline_ns(nodes_ns) else {
        return Input::Idle;
    };

    driver.now_ns = driver.now_ns.max(at_ns);
    driver.backend.run_timers(driver.now_ns);
    Input::Tick
}

impl Simulation<'_> {
    fn run_timers(&mut self, now_ns: TimeNs) {
        let mut due_nodes = BTreeSet::new();
        for &(_, node) in self.deadlines.range(..=(now_ns, usize::MAX)) {
            due_nodes.insert(node);
        }

        for node in due_nodes {
            let host = &mut self.hosts[node];
            if let Some(instance) = &mut host.instance {
                let outputs = instance.on_timer(host.clock.local_time_ns(now_ns));
                self.apply_outputs(node, &outputs, now_ns);
            }
        }
    }

    /// Updates a node's entry in `deadlines`, in O(log nodes). Call it after every change to a
    /// node.
    fn reschedule(&mut self, node: usize) {
        let host = &mut self.hosts[node];
        if let Some(old_ns) = host.due_ns {
            self.deadlines.remove(&(old_ns, node));
        }

        host.due_ns = host.deadline_ns();
        if let Some(new_ns) = host.due_ns {
            self.deadlines.insert((new_ns, node));
        }
    }

    fn apply_outputs(&mut self, node: usize, outputs: &Outputs, now_ns: TimeNs) {
        let host = &mut self.hosts[node];
        let policy = host
            .instance
            .as_ref()
            .map(Instance::sync_policy)
            .unwrap_or_default();
        let sync_end_ns = host.storage.append(&outputs.stored, policy, now_ns);

        for line in outputs.lines() {
            self.inputs
                .push_back(QueuedInput::Line(node, Bytes::copy_from_slice(line)));
        }
        if let Some(end_ns) = sync_end_ns
            && self.reports_syncs
        {
            self.inputs.push_back(QueuedInput::Sync(node, end_ns));
        }
        self.reschedule(node);
    }
}

impl NodeBackend for Simulation<'_> {
    const LINE_COST_NS: TimeNs = 1_000;

    fn start(&mut self, node: usize) {
        let host = &mut self.hosts[node];
        host.starts += 1;
        host.paused = false;
        let seed = host.seed.wrapping_add(host.starts);
        let setup = InstanceConfig {
            seed,
            wall_offset_ns: host.clock.wall_offset_ns(),
            storage: &host.storage.bytes,
        };

        // Cannot fail, because `simulate_plan` has already built this node once.
        host.instance = nodes::build(self.node, self.bug, setup).ok();
        self.inputs.push_back(QueuedInput::Started(node));
        self.reschedule(node);
    }

    fn send(&mut self, node: usize, line: &[u8], now_ns: TimeNs) -> bool {
        let host = &mut self.hosts[node];
        let local_ns = host.clock.local_time_ns(now_ns);
        if let Some(instance) = &mut host.instance {
            let outputs = instance.on_line(local_ns, line);
            self.apply_outputs(node, &outputs, now_ns);
        }
        true
    }

    /// Does nothing, because transcripts do not run in this process.
    fn close_stdin(&mut self, _node: usize) {}

    /// Does nothing, because reference nodes in this process have no sockets.
    fn socket(&mut self, _command: vtime::SocketCommand, _now_ns: TimeNs) {}

    fn kill(&mut self, node: usize) {
        self.hosts[node].instance = None;
        self.reschedule(node);
    }

    fn lose_power(&mut self, node: usize, now_ns: TimeNs) -> Vec<LostChange> {
        match self.hosts[node].storage.lose_power(now_ns) {
            Some(change) => vec![change],
            None => Vec::new(),
        }
    }

    /// State machines ignore the signal, and are killed later.
    fn terminate(&mut self, _node: usize) {}

    fn wipe(&mut self, host: usize) {
        self.hosts[host].storage = Storage::default();
    }

    fn pause(&mut self, node: usize) {
        self.hosts[node].paused = true;
        self.reschedule(node);
    }

    fn resume(&mut self, node: usize, _now_ns: TimeNs) {
        self.hosts[node].paused = false;
        self.reschedule(node);
    }

    fn skew(&mut self, node: usize, change: ClockSkew, now_ns: TimeNs) {
        let host = &mut self.hosts[node];
        host.clock.set_skew(change, now_ns);
        if let Some(instance) = &mut host.instance {
            instance.set_wall_offset_ns(host.clock.wall_offset_ns());
        }
        self.reschedule(node);
    }
}
