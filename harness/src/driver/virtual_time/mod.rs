//! Runs real processes under a virtual clock.
//!
//! Time does not advance while any node is runnable. A node writes each line at its own local time,
//! which may be slightly ahead of the global virtual clock. The global clock is then advanced to
//! that time, so that no message arrives before it was sent.

mod backend;
pub(crate) mod capture;
mod computation;
pub(crate) mod debugger;
mod gdb;
mod stacks;
mod switches;
mod wipe;

use std::io;

use checker::Verdict;
use engine::{
    Computation, ComputeLimits, EngineOutcome, Input, MAX_LINES_PER_VIRTUAL_SECOND, TimeNs,
};
use results::document::{NodeStacks, StopReason, ThreadSwitch};
use vtime::{Event as WorldEvent, EventKind, Failure, Progress, TimeSlice, World};
use workloads::Event;

use super::executor::Driver;
use super::{NodeReport, RunSpec, StopHandle, WorkDirs};
use crate::program::diagnose::stop_reason;
use crate::program::sandbox_policy::host_user;
use crate::supervisor::{OutputSegment, traced_process};
use backend::VirtualBackend;
pub(crate) use stacks::find_hang;

/// The instruments that observe a run, and their results.
#[derive(Default)]
pub(crate) struct Probes {
    pub(crate) capture: Option<capture::Capture>,
    pub(crate) debugger: Option<(debugger::Request, debugger::Session)>,
    /// Whether the run's report will be discarded.
    pub(crate) is_trial: bool,
    /// The number of messages after which the run is of no interest, and is stopped.
    pub(crate) max_messages: Option<u64>,
    /// The stacks of the first node that crashed or hung.
    pub(crate) stacks: Option<NodeStacks>,
    /// The switches that were forced in a run that failed, oldest first.
    pub(crate) switches: Vec<ThreadSwitch>,
    /// A note about a node that has made the run slow, because it keeps reading the clock.
    pub(crate) clock_loop: Option<String>,
    /// The timeouts that the programs have set, in seconds, if the plan watches events.
    pub(crate) timeouts_s: Vec<u64>,
    /// The features that the tracer has refused to any program.
    pub(crate) refusals: Vec<String>,
    /// The number of times that a thread has run.
    pub(crate) time_slices: u64,
}

impl Probes {
    /// Returns the instruments of a run whose report will be discarded.
    pub(crate) fn for_trial() -> Self {
        Self {
            is_trial: true,
            ..Self::default()
        }
    }

    fn wants_stacks(&self) -> bool {
        !self.is_trial && self.debugger.is_none() && self.stacks.is_none()
    }
}

/// Executes a run in virtual time, and passes each event to `sink` as it happens. A stop request
/// ends the run early. Returns after all processes have exited. `world` then holds the diagnostics.
///
/// # Errors
///
/// Fails if the nodes' logs cannot be created.
pub(crate) async fn run(
    spec: &RunSpec<'_>,
    world: &mut World,
    work_dirs: &WorkDirs,
    sink: &mut dyn FnMut(&Event),
    stop: &mut StopHandle<'_>,
    probes: &mut Probes,
) -> io::Result<(Vec<NodeReport>, EngineOutcome)> {
    let cpu_limit = spec.limits.max_cpu_time;
    tracing::debug!(bin = ?spec.plan.bin, ?cpu_limit, "running in virtual time");
    if let Some((request, _)) = &probes.debugger
        && matches!(request.tool, None | Some(debugger::Tool::Pdb))
    {
        world.enable_pdb(|text| crate::os::terminal::Stream::Stdout.print(text));
    }

    let backend = VirtualBackend::new(spec, world, work_dirs, probes)?;
    // Startup takes no virtual time, and a host-specific limit on starts would break determinism.
    let engine = spec
        .engine(usize::MAX, Some(MAX_LINES_PER_VIRTUAL_SECOND))
        .with_event_batches(backend.probes.debugger.is_none());
    let files = spec.open_files(&|node| backend.work_dir(node).to_owned())?;
    let _tracer = host_user::impersonate(spec.settings)?;
    let mut driver = Driver::start(engine, backend, files, sink);
    let compute_limits = stop.cancellation.limits.compute_limits(&spec.plan.options);
    driver.run(stop, compute_limits).await;

    let is_graceful = stop.reason.is_none() && driver.ends_gracefully();
    let (mut backend, outcome) = driver.finish();
    for diagnostic in backend.world.diagnostics().iter() {
        if diagnostic.impact == vtime::Impact::Refusal {
            backend.probes.refusals.push(diagnostic.message);
        }
    }
    backend.probes.timeouts_s = backend.world.timeouts_s().iter().copied().collect();
    backend.probes.time_slices = backend.world.stats().time_slices;
    if !stop.is_interrupted() {
        if let Some(node) = find_hung_node(&outcome, &spec.plan.layout.ids) {
            backend.world.break_into_gdb();
            if backend.probes.wants_stacks() {
                backend.probes.stacks = backend.take_stacks(node, false);
            }
        }

        if let Some(reason) = &stop.reason
            && backend.probes.debugger.is_some()
        {
            debugger::print_notice(&format!("The replay was cut short: {reason}"));
        }
    }

    let has_failed = outcome
        .report
        .checks
        .iter()
        .any(|check| check.verdict() == Verdict::Invalid);
    if has_failed && !backend.probes.is_trial {
        backend.probes.switches = backend.describe_switches();
    }
    if !backend.probes.is_trial {
        backend.probes.clock_loop = backend.describe_clock_loop();
    }

    backend.inspect(TimeNs::MAX);
    let reports = backend.finish(is_graceful);

    if let Some(failure @ Failure::Host(_)) = world.failure()
        && !stop.is_interrupted()
    {
        stop.record(traced_process::stop_reason(failure));
    }
    Ok((reports, outcome))
}

/// Returns the index of the node that the first hang is attributed to.
fn find_hung_node(outcome: &EngineOutcome, ids: &[String]) -> Option<usize> {
    let hang = find_hang(&outcome.report.checks)?;
    let hung_id = hang.nodes.first()?;
    ids.iter().position(|id| id == hung_id)
}

impl Driver<'_, VirtualBackend<'_>> {
    async fn run(&mut self, stop: &mut StopHandle<'_>, limits: ComputeLimits) {
        while !self.is_done {
            let allowance = if self.is_starting() {
                limits.init
            } else {
                limits.request
            };
            self.backend.world.set_compute_allowance(allowance);
            let result = self.run_time_slice();
            self.backend.world.keep_ticking(false);
            self.backend.flush_logs();
            if let Err(failure) = result {
                stop.record(failure);
                self.step(Input::Interrupt);
            }

            if !self.is_done {
                self.check_for_infinite_loops(limits);
            }
            if !self.is_done && self.poll_stop(stop).await {
                self.step(Input::Interrupt);
            }
        }
    }

    /// Runs the world for one time slice. Fails if the tracer cannot go on.
    fn run_time_slice(&mut self) -> Result<(), StopReason> {
        let time_slice = TimeSlice::start();
        let mut events = Vec::new();
        while !self.is_done && !time_slice.is_expired() {
            self.report_starts()?;
            self.inspect(self.now_ns)?;
            self.backend.unmute_all();
            let stall_deadline_ns = self.stall_deadline_ns();
            self.backend
                .world
                .allow_long_stalls_until(stall_deadline_ns);
            // Routing messages is not disturbed by a signal. Anything else blocks it first.
            self.backend
                .world
                .keep_ticking(self.backend.probes.debugger.is_none());
            let progress = self.backend.world.run(&mut events);
            if let Some(failure) = self.backend.world.failure() {
                return Err(traced_process::stop_reason(failure));
            }
            // Log output goes to its file, and only the other events reach the engine.
            events.retain(|event| !self.write_log(event));
            if events.is_empty() && progress == Progress::Unfinished {
                continue;
            }

            if progress == Progress::Quiescent {
                self.poll_reports();
            }
            if events.is_empty() {
                self.advance_to_next_deadline()?;
            } else {
                // The sort is stable, so simultaneous events stay in node order.
                events.sort_by_key(|event| event.time_ns);
                for event in events.drain(..) {
                    self.on_node_event(event)?;
                }
            }

            if progress == Progress::Quiescent {
                self.backend.world.advance_to(self.now_ns);
            }
            if let Some(limit) = self.backend.probes.max_messages
                && self.message_count() > limit
                && !self.is_done
            {
                return Err(StopReason::Limit(format!("it sent over {limit} messages")));
            }
        }
        Ok(())
    }

    /// Returns whether the run must stop now, and records the reason: a signal such as Ctrl-C, the
    /// wall-clock limit, or a node's CPU or disk limit.
    async fn poll_stop(&mut self, stop: &mut StopHandle<'_>) -> bool {
        if poll_stop_request(stop).await {
            return true;
        }
        if let Some(cause) = self.backend.poll_limits() {
            stop.record(cause);
            return true;
        }
        false
    }

    fn check_for_infinite_loops(&mut self, limits: ComputeLimits) {
        for (node, is_awaited) in self.awaited_nodes().into_iter().enumerate() {
            self.backend.world.set_awaited(node, is_awaited);
            let time = self.backend.world.take_compute_time(node);
            if !time.is_zero() {
                let computation = Computation {
                    time,
                    is_self_contained: self.backend.world.is_self_contained(node),
                    limits,
                };
                self.step(Input::Computing(node, computation));
            }
        }
    }

    /// Advances the clock to the next deadline of the engine or the world.
    fn advance_to_next_deadline(&mut self) -> Result<(), StopReason> {
        let world_ns = self.backend.world.next_deadline_ns();
        match self.earliest_deadline_ns(world_ns) {
            Some(at_ns) => {
                self.inspect(at_ns)?;
                self.now_ns = self.now_ns.max(at_ns);
                self.step(Input::Tick);
            }
            None => self.step(Input::Idle),
        }
        Ok(())
    }

    fn inspect(&mut self, next_ns: TimeNs) -> Result<(), StopReason> {
        let should_continue = self.backend.inspect(next_ns);
        if should_continue {
            Ok(())
        } else {
            Err(StopReason::Interrupt("the debugger was closed".into()))
        }
    }

    fn report_starts(&mut self) -> Result<(), StopReason> {
        while let Some((node, result)) = self.backend.pending_starts.pop_front() {
            match result {
                Ok(()) => self.step(Input::Started(node)),
                Err(error) => {
                    if let Some(reason) = stop_reason::from_start_error(&error) {
                        return Err(reason);
                    }
                    self.step(Input::StartFailed(node, error));
                }
            }
        }
        Ok(())
    }

    /// Writes an event to a log, and returns `false` if it is not log output. Logging does not
    /// advance the clock.
    fn write_log(&mut self, event: &WorldEvent) -> bool {
        match &event.kind {
            EventKind::Stdout(bytes) => self.log_stdout(event.node, bytes, event.time_ns),
            EventKind::Stderr(bytes) => {
                self.backend.append_stderr(event.node, bytes, event.time_ns);
                true
            }
            EventKind::TestRecord(record) => {
                self.on_test_record(event.node, record);
                true
            }
            EventKind::FileOperations(lines) => {
                self.backend
                    .log_file_operations(event.node, lines, event.time_ns);
                true
            }
            _ => false,
        }
    }

    fn on_node_event(&mut self, event: WorldEvent) -> Result<(), StopReason> {
        let node = event.node;
        // The engine must learn the fate of every connection and disk, even if its node was just
        // killed.
        if self.backend.is_muted(node)
            && !matches!(event.kind, EventKind::Socket(_) | EventKind::DiskFault(_))
        {
            return Ok(());
        }

        self.now_ns = self.now_ns.max(event.time_ns);
        match event.kind {
            EventKind::Socket(event) => {
                if let Some(capture) = &mut self.backend.probes.capture {
                    capture.on_event(self.now_ns, &event);
                }
                self.step(Input::Socket(node, event));
            }
            EventKind::Stdout(bytes) => {
                for segment in self.backend.split_lines(node, &bytes) {
                    self.on_stdout_segment(node, &segment);
                }
                if let Some(text) = self.backend.unterminated_output(node) {
                    self.record_unterminated(node, &text);
                }
            }
            EventKind::Stderr(_) | EventKind::FileOperations(_) | EventKind::TestRecord(_) => {
                unreachable!("`write_log` has taken the event")
            }
            EventKind::FileEvent(action, end_ns) => {
                self.step(Input::FileEvent(node, &action, end_ns));
            }
            EventKind::DiskFault(hit) => self.step(Input::DiskFault(node, hit)),
            EventKind::Stall(duration_ns) => self.step(Input::Stall(node, duration_ns)),
            EventKind::Late(lateness_ns) => self.step(Input::Late(node, lateness_ns)),
            EventKind::Wakeup => self.step(Input::Wakeup(node)),
            EventKind::Sync(end_ns) => self.step(Input::Sync(node, end_ns)),
            EventKind::Exited(exit) => {
                if let Some(partial) = self.backend.take_partial_line(node) {
                    self.step(Input::PartialLine(node, &partial));
                }
                let status = traced_process::exit_status(exit);
                let stderr_tail = self.backend.record_exit(node, status);
                let id = &self.backend.layout.ids[node];
                if let Some(reason) = stop_reason::from_sanitizer(id, status, &stderr_tail) {
                    return Err(reason);
                }
                self.on_exit(node, status, stderr_tail, self.backend.settings);
            }
        }
        Ok(())
    }

    fn on_stdout_segment(&mut self, node: usize, segment: &OutputSegment) {
        match segment {
            OutputSegment::Lines(block) => {
                let body = block.strip_suffix(b"\n").unwrap_or(block);
                let mut start = 0;
                for end in memchr::memchr_iter(b'\n', body).chain([body.len()]) {
                    let line = &body[start..end];
                    start = end + 1;
                    if !self.backend.is_muted(node) {
                        self.step(Input::Line(node, line));
                    }
                }
            }
            OutputSegment::TooLong(prefix) => {
                let limit_bytes = self.backend.limits.max_line_bytes;
                self.step(Input::LineTooLong(node, prefix, limit_bytes));
            }
        }
    }
}

/// Yields to the signal handler, then checks for a stop request without blocking.
async fn poll_stop_request(stop: &mut StopHandle<'_>) -> bool {
    // Yield twice: once to run the signal task, and once for its message to arrive.
    tokio::task::yield_now().await;
    tokio::select! {
        biased;
        () = stop.wait() => true,
        () = tokio::task::yield_now() => false,
    }
}
