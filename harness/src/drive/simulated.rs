//! Runs reference nodes in this process under a simulated clock.
//!
//! Time jumps from event to event. Handling a line takes a node a microsecond, so that events have
//! an order in time and an endless exchange of messages cannot stop the clock.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use nodes::{Instance, Outputs, Setup};
use workloads::{Event, Workload};

use super::driver::{Driver, Hosts};
use super::node_clock::NodeClock;
use crate::core::{Core, HostLimits, Input, Judged, LINES_PER_VIRTUAL_SECOND, TimeNs};
use crate::plan::{ClockChange, Plan};

/// Runs a plan with a reference node, broken on purpose when a bug is named, and judges it. Hands
/// every event to the sink.
///
/// # Errors
/// When there is no such node or bug.
pub fn run(
    plan: &Plan,
    workload: &'static Workload,
    node: &str,
    bug: Option<&str>,
    sink: &mut dyn FnMut(&Event),
) -> Result<Judged, nodes::UnknownNode> {
    // A name that does not exist must not wait for the first start.
    nodes::build(node, bug, Setup::default())?;
    let limits = HostLimits {
        starting_at_once: usize::MAX,
        language: None,
        lines_per_second: Some(LINES_PER_VIRTUAL_SECOND),
    };
    let hosts = (0..plan.node_ids.len()).map(|index| Host::new(plan, index));
    let simulation = Simulation {
        hosts: hosts.collect(),
        node,
        bug,
        inputs: VecDeque::new(),
        deadlines: BTreeSet::new(),
    };
    let core = Core::new(plan, workload, limits);
    let mut driver = Driver::begin(core, simulation, sink);
    while !driver.is_done {
        let waiting = driver.hosts.inputs.pop_front();
        let input = match &waiting {
            Some(Owned::Started(node)) => Input::Started(*node),
            Some(Owned::Line(node, line)) => Input::Line(*node, line),
            None if driver.jump() => Input::Tick,
            None => Input::Idle,
        };
        driver.step(input);
    }
    Ok(driver.finish().1)
}

/// The place where a node lives: its disk outlives it.
struct Host {
    instance: Option<Instance>,
    clock: NodeClock,
    storage: Vec<u8>,
    paused: bool,
    seed: u64,
    starts: u64,
    /// Its entry in [`Simulation::deadlines`].
    due_ns: Option<TimeNs>,
}

impl Host {
    fn new(plan: &Plan, index: usize) -> Self {
        let seed = plan.seed.stream(&format!("node/{index}")).bits();
        Self {
            instance: None,
            clock: NodeClock::default(),
            storage: Vec::new(),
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
            let shown_ns = self.instance.as_ref()?.next_deadline_ns()?;
            Some(self.clock.when_shown_ns(shown_ns))
        }
    }
}

/// An input that waits for its turn.
enum Owned {
    Started(usize),
    Line(usize, Bytes),
}

/// Reference nodes in this process.
struct Simulation<'a> {
    hosts: Vec<Host>,
    node: &'a str,
    bug: Option<&'a str>,
    inputs: VecDeque<Owned>,
    /// The next timer of each node that has one.
    deadlines: BTreeSet<(TimeNs, usize)>,
}

impl Driver<'_, Simulation<'_>> {
    /// Advances the clock to the next deadline, and runs the timers of nodes. Returns false if
    /// there is no deadline.
    fn jump(&mut self) -> bool {
        let nodes_ns = self.hosts.deadlines.first().map(|(at_ns, _)| *at_ns);
        let Some(at_ns) = nodes_ns.into_iter().chain(self.next_deadline_ns()).min() else {
            return false;
        };
        self.now_ns = self.now_ns.max(at_ns);
        self.hosts.run_timers(self.now_ns);
        true
    }
}

impl Simulation<'_> {
    fn run_timers(&mut self, now_ns: TimeNs) {
        let due = self.deadlines.range(..=(now_ns, usize::MAX));
        for node in due.map(|(_, node)| *node).collect::<BTreeSet<_>>() {
            let host = &mut self.hosts[node];
            if let Some(instance) = &mut host.instance {
                let outputs = instance.on_timer(host.clock.shown_ns(now_ns));
                self.take(node, &outputs);
            }
        }
    }

    /// Must follow every change of a node. O(log nodes).
    fn reschedule(&mut self, node: usize) {
        let host = &mut self.hosts[node];
        let due_ns = host.deadline_ns();
        if let Some(old_ns) = std::mem::replace(&mut host.due_ns, due_ns) {
            self.deadlines.remove(&(old_ns, node));
        }
        self.deadlines.extend(due_ns.map(|at_ns| (at_ns, node)));
    }

    fn take(&mut self, node: usize, outputs: &Outputs) {
        self.hosts[node].storage.extend_from_slice(&outputs.stored);
        let lines = outputs
            .lines()
            .map(|line| Owned::Line(node, Bytes::copy_from_slice(line)));
        self.inputs.extend(lines);
        self.reschedule(node);
    }
}

impl Hosts for Simulation<'_> {
    const LINE_NS: TimeNs = 1_000;

    fn start(&mut self, node: usize) {
        let host = &mut self.hosts[node];
        host.starts += 1;
        host.paused = false;
        let seed = host.seed.wrapping_add(host.starts);
        let setup = Setup {
            seed,
            wall_offset_ns: host.clock.wall_offset_ns(),
            storage: &host.storage,
        };
        // That it can be built was tried before the run.
        host.instance = nodes::build(self.node, self.bug, setup).ok();
        self.inputs.push_back(Owned::Started(node));
        self.reschedule(node);
    }

    fn send(&mut self, node: usize, line: &[u8], now_ns: TimeNs) -> bool {
        let host = &mut self.hosts[node];
        let shown_ns = host.clock.shown_ns(now_ns);
        if let Some(instance) = &mut host.instance {
            let outputs = instance.on_line(shown_ns, line);
            self.take(node, &outputs);
        }
        true
    }

    fn kill(&mut self, node: usize) {
        self.hosts[node].instance = None;
        self.reschedule(node);
    }

    fn pause(&mut self, node: usize) {
        self.hosts[node].paused = true;
        self.reschedule(node);
    }

    fn resume(&mut self, node: usize) {
        self.hosts[node].paused = false;
        self.reschedule(node);
    }

    fn skew(&mut self, node: usize, change: ClockChange, now_ns: TimeNs) {
        let host = &mut self.hosts[node];
        host.clock.set(change, now_ns);
        if let Some(instance) = &mut host.instance {
            instance.set_wall_offset_ns(host.clock.wall_offset_ns());
        }
        self.reschedule(node);
    }
}
