//! Runs real processes under a virtual clock.
//!
//! Time stands still while a node can run. A line leaves a node at the node's own time, which may
//! be a little ahead; the world's clock follows, so that no message arrives before it was sent.

use std::io;
use std::path::Path;

use vtime::{Event as WorldEvent, Progress, Stretch, What, World};
use workloads::{Event, Workload};

use super::Stop;
use super::driver::Driver;
use super::virtual_nodes::{Nodes, VirtualRun};
use crate::core::{
    Computation, ComputingLimits, Core, HostLimits, Input, Judged, LINES_PER_VIRTUAL_SECOND,
};
use crate::plan::Plan;
use crate::stop::Cause;
use crate::supervisor::{End, ExitStatus, Piece, Program};

/// Runs a plan with this program in this world. Every event goes to the sink as it happens; a
/// request to stop ends the run early. Returns when no process is left.
///
/// # Errors
/// When the nodes' directories cannot be made.
pub(crate) async fn run(
    world: World,
    plan: &Plan,
    workload: &'static Workload,
    program: &Program,
    nodes_dir: &Path,
    sink: &mut dyn FnMut(&Event),
    stop: &mut Stop<'_>,
) -> io::Result<(VirtualRun, Judged)> {
    let limits = HostLimits {
        // Starting takes no virtual time, and must not depend on the machine.
        starting_at_once: usize::MAX,
        language: program.language(),
        lines_per_second: Some(LINES_PER_VIRTUAL_SECOND),
    };
    let cpu_limit = stop.stops.budget.cpu_limit(plan.options.time_limit);
    let nodes = Nodes::new(world, program, nodes_dir, plan, cpu_limit)?;
    let mut driver = Driver::begin(Core::new(plan, workload, limits), nodes, sink);
    let computing = stop.stops.budget.computing(&plan.options);
    driver.run(stop, computing).await;
    let is_graceful = stop.cause.is_none() && !driver.was_aborted();
    let (nodes, judged) = driver.finish();
    Ok((nodes.finish(is_graceful), judged))
}

impl Driver<'_, Nodes> {
    async fn run(&mut self, stop: &mut Stop<'_>, limits: ComputingLimits) {
        while !self.is_done {
            if let Err(failure) = self.run_a_stretch() {
                self.step(Input::Interrupt(stop.remember(failure)));
            }
            if !self.is_done {
                self.look_for_loops(limits);
            }
            if !self.is_done
                && let Some(reason) = self.reason_to_stop(stop).await
            {
                self.step(Input::Interrupt(reason));
            }
        }
    }

    /// Fails if the machine is out of a resource.
    fn run_a_stretch(&mut self) -> Result<(), Cause> {
        let (stretch, mut events) = (Stretch::begin(), Vec::new());
        while !self.is_done && !stretch.is_over() {
            self.tell_of_starts()?;
            self.hosts.hear_all();
            let progress = self.hosts.world.run(&mut events);
            if let Some(error) = self.hosts.world.resource_error() {
                return Err(Cause::Machine(format!("tracing the nodes failed: {error}")));
            }
            if events.is_empty() && progress == Progress::Unfinished {
                continue;
            }
            if events.is_empty() {
                self.jump();
            } else {
                // In the order of their times, then of the nodes.
                events.sort_by_key(|event| event.time_ns);
                events.drain(..).for_each(|event| self.node_event(event));
            }
            if progress == Progress::Quiescent {
                self.hosts.world.advance_to(self.now_ns);
            }
        }
        Ok(())
    }

    /// Why the run must stop now, if it must: a signal such as Ctrl-C, the limit of wall-clock
    /// time, or a node's limit of processor time.
    async fn reason_to_stop(&mut self, stop: &mut Stop<'_>) -> Option<String> {
        if let Some(reason) = requested(stop).await {
            return Some(reason);
        }
        let cause = self.hosts.out_of_processor_time()?;
        Some(stop.remember(cause))
    }

    fn look_for_loops(&mut self, limits: ComputingLimits) {
        for node in 0..self.hosts.count() {
            let is_asked = self.is_asked(node);
            self.hosts.world.set_awaited(node, is_asked);
            let time = self.hosts.world.take_computing_time(node);
            if !time.is_zero() {
                let computation = Computation {
                    time,
                    is_self_contained: self.hosts.world.is_self_contained(node),
                    limits,
                };
                self.step(Input::Computing(node, computation));
            }
        }
    }

    /// Goes to the next moment at which something is due.
    fn jump(&mut self) {
        let world_ns = self.hosts.world.next_deadline_ns();
        match world_ns.into_iter().chain(self.next_deadline_ns()).min() {
            Some(at_ns) => {
                self.now_ns = self.now_ns.max(at_ns);
                self.step(Input::Tick);
            }
            None => self.step(Input::Idle),
        }
    }

    fn tell_of_starts(&mut self) -> Result<(), Cause> {
        while let Some((node, started)) = self.hosts.started.pop_front() {
            match started {
                Ok(()) => self.step(Input::Started(node)),
                Err(error) => {
                    Cause::of_start(&error).map_or(Ok(()), Err)?;
                    let hint = error.hint().unwrap_or_default();
                    self.step(Input::StartFailed(node, error.to_string(), hint));
                }
            }
        }
        Ok(())
    }

    fn node_event(&mut self, event: WorldEvent) {
        let node = event.node;
        if self.hosts.is_deaf(node) {
            return;
        }
        self.now_ns = self.now_ns.max(event.time_ns);
        match event.what {
            What::Stdout(bytes) => {
                for piece in self.hosts.split(node, &bytes) {
                    self.piece(node, &piece);
                }
                if let Some(text) = self.hosts.unterminated(node) {
                    self.note_unterminated(node, &text);
                }
            }
            What::Stderr(bytes) => self.hosts.log(node, &bytes, self.now_ns),
            What::Exited(exit) => {
                if let Some(half) = self.hosts.half_line(node) {
                    self.step(Input::HalfLine(node, &half));
                }
                let status = match exit {
                    vtime::Exit::Code(code) => ExitStatus::Code(code),
                    vtime::Exit::Signal(signal) => ExitStatus::Signal(signal),
                };
                let End { how, error } = self.hosts.exited(node, status);
                self.step(Input::Exited(node, how, error));
            }
        }
    }

    fn piece(&mut self, node: usize, piece: &Piece) {
        match piece {
            Piece::Lines(block) => {
                let body = block.strip_suffix(b"\n").unwrap_or(block);
                for line in body.split(|byte| *byte == b'\n') {
                    if !self.hosts.is_deaf(node) {
                        self.step(Input::Line(node, line));
                    }
                }
            }
            Piece::TooLong(prefix) => {
                let limit_bytes = self.hosts.limits.line_bytes;
                self.step(Input::LineTooLong(node, prefix, limit_bytes));
            }
        }
    }
}

/// Lets signals in, and looks whether the run shall stop.
async fn requested(stop: &mut Stop<'_>) -> Option<String> {
    // Once for the task that hears signals, once for its message to arrive.
    tokio::task::yield_now().await;
    tokio::select! {
        biased;
        reason = stop.requested() => Some(reason),
        () = tokio::task::yield_now() => None,
    }
}
