//! The logic that all drivers share: stepping the engine and executing its outputs.

use std::collections::BTreeMap;

use checker::formatting::truncate;
use engine::{Engine, EngineOutcome, ExitInfo, Input, Output, TimeNs};
use hardware::{ClockSkew, DiskFault, LostChange};
use tracing::debug;
use vtime::SocketCommand;
use workloads::Event;
use workloads::event::{ExitStatus, OutputTail, SelfReport};

use super::spec::{RunFiles, redact_stderr};
use crate::program::Settings;
use crate::program::diagnose::{
    RunnerOutput, TestRecords, assertions, find_known_error, summarize_exit,
};
use crate::supervisor::StderrLog;

const MIN_POLL_INTERVAL_NS: TimeNs = 10_000_000;
/// The numbers of lines at the end of a task's output that are searched for a failed test.
const TASK_STDOUT_LINES: usize = 2000;
const TASK_STDERR_LINES: usize = 2000;

const MAX_LAST_OUTPUT_CHARS: usize = 280;

/// A backend that runs the nodes. Those of the tests run state machines instead of processes.
pub trait NodeBackend {
    /// The time by which the run's clock advances for each line written to a node.
    const LINE_COST_NS: TimeNs;

    /// Observes an event of the run.
    fn on_event(&mut self, _event: &Event) {}

    /// Calls `read` with a node's stderr log. By default, there is none.
    fn with_stderr(&mut self, _node: usize, _read: impl FnOnce(&mut StderrLog)) {}

    /// Starts a node's process.
    fn start(&mut self, node: usize);

    /// Writes a line, including its newline, to a node. Returns false the first time that the
    /// node's stdin backlog is found to be full.
    fn send(&mut self, node: usize, line: &[u8], now_ns: TimeNs) -> bool;

    /// Closes a node's stdin after the lines that have been sent.
    fn close_stdin(&mut self, node: usize);
    /// Acts on a TCP socket.
    fn socket(&mut self, command: SocketCommand, now_ns: TimeNs);
    /// Kills a node's process.
    fn kill(&mut self, node: usize);

    /// Stops a task that has timed out. If possible, it is kept for its stacks until it is killed.
    fn abandon(&mut self, node: usize) {
        self.kill(node);
    }

    /// Sends SIGTERM to a node's processes.
    fn terminate(&mut self, node: usize);

    /// Switches a node to its `upgrade` command. Only virtual time has that fault.
    fn upgrade(&mut self, _node: usize) {}

    /// Resets the files of a host that is down. Plans with that fault are refused in real time.
    fn wipe(&mut self, _host: usize) {}

    /// Undoes unsynced changes to the files of a killed node, and returns them. The default does
    /// nothing, because plans that lose power are refused in real time.
    fn lose_power(&mut self, _node: usize, _now_ns: TimeNs) -> Vec<LostChange> {
        Vec::new()
    }

    /// Empties the page cache of a killed node, and returns the changes that failed syncs have
    /// lost.
    fn remount(&mut self, _node: usize) -> Vec<LostChange> {
        Vec::new()
    }

    /// Makes all changes to the nodes' files durable. By default, there are none to lose.
    fn sync_disks(&mut self) {}
    /// Starts or ends a disk fault. By default it has no effect, which the `coverage` check
    /// reports.
    fn set_disk_fault(&mut self, _node: usize, _id: usize, _fault: Option<DiskFault>) {}

    /// Pauses a node's process.
    fn pause(&mut self, node: usize);

    /// Resumes a paused node's process.
    fn resume(&mut self, node: usize, now_ns: TimeNs);

    /// Applies a clock offset and drift to a node, starting at `now_ns`.
    fn skew(&mut self, node: usize, change: ClockSkew, now_ns: TimeNs);
}

/// A run in progress, which connects the engine to a node backend and an event sink.
pub struct Driver<'a, H> {
    /// The nodes.
    pub backend: H,
    /// The current time, measured from the start of the run.
    pub now_ns: TimeNs,
    /// Whether the engine has ended the run.
    pub is_done: bool,
    engine: Engine<'a>,
    files: RunFiles,
    sink: &'a mut dyn FnMut(&Event),
    out: Vec<Output>,
    /// The time at which the programs are next checked for reports.
    next_poll_ns: TimeNs,
    /// The records of tests from each task, since its last start.
    test_records: BTreeMap<usize, TestRecords>,
}

impl<'a, H: NodeBackend> Driver<'a, H> {
    /// Starts a run. Every event is passed to `sink`.
    pub fn start(
        engine: Engine<'a>,
        backend: H,
        files: RunFiles,
        sink: &'a mut dyn FnMut(&Event),
    ) -> Self {
        let mut driver = Self {
            backend,
            now_ns: 0,
            is_done: false,
            engine,
            files,
            sink,
            out: Vec::new(),
            next_poll_ns: 0,
            test_records: BTreeMap::new(),
        };
        driver.engine.start(&mut driver.out);
        driver.execute_outputs();
        driver
    }

    /// Returns the time by which the engine needs the next [`Input::Tick`].
    pub(super) fn next_deadline_ns(&self) -> Option<TimeNs> {
        self.engine.next_deadline_ns()
    }

    /// Returns the engine's next deadline or that of the backend, whichever comes first.
    pub fn earliest_deadline_ns(&self, backend_ns: Option<TimeNs>) -> Option<TimeNs> {
        match (self.next_deadline_ns(), backend_ns) {
            (Some(engine_ns), Some(backend_ns)) => Some(engine_ns.min(backend_ns)),
            (engine_ns, backend_ns) => engine_ns.or(backend_ns),
        }
    }

    /// Returns for each node whether a request is waiting for its response.
    pub(super) fn awaited_nodes(&self) -> Vec<bool> {
        self.engine.awaited_nodes()
    }

    /// Returns the time by which a long stall that starts now must end.
    pub(super) fn stall_deadline_ns(&self) -> TimeNs {
        self.engine.stall_deadline_ns()
    }

    /// Returns whether a node is starting.
    pub(super) fn is_starting(&self) -> bool {
        self.engine.is_starting()
    }

    /// Returns the number of messages so far.
    pub(super) fn message_count(&self) -> u64 {
        self.engine.message_count()
    }

    /// Returns whether the nodes should get time to exit on EOF.
    pub(super) fn ends_gracefully(&self) -> bool {
        self.engine.ends_gracefully()
    }

    /// Appends to the stdout log of a server or a task. Returns false for a node or an adapter,
    /// whose output is meant for the engine.
    pub(super) fn log_stdout(&mut self, node: usize, bytes: &[u8], time_ns: TimeNs) -> bool {
        let Some(Some(log)) = self.files.stdout.get_mut(node) else {
            return false;
        };
        log.record_timestamp(time_ns);
        log.append(bytes);
        true
    }

    /// Passes an input to the engine and executes the resulting outputs.
    pub fn step(&mut self, input: Input<'_>) {
        if let Input::Line(_, line) = input
            && line.starts_with(assertions::BANNER)
        {
            return;
        }

        self.engine.step(self.now_ns, input, &mut self.out);
        self.execute_outputs();
    }

    /// Passes new assertions and sanitizer reports to the engine. Programs that have made no
    /// assertion are checked less often as the run gets longer.
    pub(super) fn poll_reports(&mut self) {
        let is_due = self.now_ns >= self.next_poll_ns;
        if is_due {
            self.next_poll_ns = self.now_ns + MIN_POLL_INTERVAL_NS.max(self.now_ns / 8);
        }
        for node in 0..self.files.assertions.len() {
            if is_due || self.files.assertions[node].is_open() {
                self.collect_reports(node, false);
            }
        }
        self.execute_outputs();
    }

    /// Queues the events for the new reports of a node.
    fn collect_reports(&mut self, node: usize, has_ended: bool) {
        let mut reports = match self.files.assertions.get_mut(node) {
            Some(file) => file.read(has_ended),
            None => Vec::new(),
        };
        self.backend
            .with_stderr(node, |log| reports.extend(log.sanitizer.take(has_ended)));
        for report in reports {
            self.engine.record_report(node, report, &mut self.out);
        }
    }

    /// Passes a record from the test runner of a task to the engine.
    pub(super) fn on_test_record(&mut self, node: usize, record: &str) {
        if self.files.is_task[node]
            && let Some(test) = self.test_records.entry(node).or_default().on_record(record)
        {
            self.engine
                .record_report(node, SelfReport::Test(test), &mut self.out);
        }
    }

    /// Passes the remaining reports of the test runner of a task that has ended to the engine.
    fn collect_tests(&mut self, node: usize, stderr_tail: &[String]) {
        if let Some(Some(stdout)) = self.files.stdout.get(node)
            && self.files.is_task[node]
        {
            let records = self.test_records.entry(node).or_default();
            let output = RunnerOutput::collect(records, &stdout.tail(), stderr_tail);
            let tests = output.tests.into_iter().map(SelfReport::Test);
            for report in tests.chain(output.summary.map(SelfReport::Runner)) {
                self.engine.record_report(node, report, &mut self.out);
            }
        }
    }

    /// Starts a process, after taking what the previous one has left.
    fn start_process(&mut self, node: usize) {
        self.collect_reports(node, true);
        if self.files.is_task.get(node) == Some(&true) {
            self.test_records.remove(&node);
            self.backend
                .with_stderr(node, |log| log.reset_tail(TASK_STDERR_LINES));
            if let Some(log) = &mut self.files.stdout[node] {
                log.reset_tail(TASK_STDOUT_LINES);
                log.keep_test_results();
            }
        }
        self.backend.start(node);
    }

    /// Passes the exit of a node's process to the engine.
    pub(super) fn on_exit(
        &mut self,
        node: usize,
        status: ExitStatus,
        stderr_tail: Vec<String>,
        settings: &Settings,
    ) {
        debug!(time_ns = self.now_ns, node, ?status, "node exited");
        self.collect_reports(node, true);
        self.collect_tests(node, &stderr_tail);
        let mut summary = summarize_exit(status, &stderr_tail, settings);
        let stdout = self.files.stdout.get(node).and_then(Option::as_ref);
        if let Some(log) = stdout
            && self.files.is_task[node]
            && status.is_failure()
        {
            let last_line = log.tail().into_iter().rfind(|line| !line.trim().is_empty());
            summary.last_output = last_line
                .filter(|_| stderr_tail.is_empty())
                .map(|line| truncate(&line, MAX_LAST_OUTPUT_CHARS));
        }

        let last_lines = match stdout {
            Some(log) if stderr_tail.is_empty() => log.tail(),
            _ if self.files.is_private.get(node) == Some(&true) => redact_stderr(stderr_tail),
            _ => stderr_tail,
        };
        let output = OutputTail::new(&last_lines, find_known_error(&last_lines));
        let exit = ExitInfo { summary, output };
        self.step(Input::Exited(node, exit));
    }

    /// Records a node's output after its last newline, to diagnose a missing newline on a timeout.
    pub(super) fn record_unterminated(&mut self, node: usize, text: &[u8]) {
        self.engine.record_unterminated(node, text);
    }

    fn execute_outputs(&mut self) {
        // The engine learns these results only after all of its outputs have been executed.
        let mut not_reading = None;
        let mut wanted_files = Vec::new();
        let mut losses = Vec::new();

        let mut outputs = std::mem::take(&mut self.out);
        for output in outputs.drain(..) {
            match output {
                Output::Event(event) => {
                    self.backend.on_event(&event);
                    (self.sink)(&event);
                }
                Output::Start(node) => self.start_process(node),
                Output::Send(node, line) => {
                    self.now_ns += H::LINE_COST_NS;
                    if !self.backend.send(node, &line, self.now_ns) {
                        debug!(time_ns = self.now_ns, node, "stdin backlog is full");
                        not_reading = Some(node);
                    }
                }
                Output::CloseStdin(node) => self.backend.close_stdin(node),
                Output::Socket(command) => self.backend.socket(command, self.now_ns),
                Output::ReadFile { check, host, path } => wanted_files.push((check, host, path)),
                Output::Kill(node) => self.backend.kill(node),
                Output::Abandon(node) => {
                    self.collect_tests(node, &[]);
                    self.backend.abandon(node);
                }
                Output::Terminate(node) => self.backend.terminate(node),
                Output::Upgrade(node) => self.backend.upgrade(node),
                Output::Wipe(host) => self.backend.wipe(host),
                Output::LosePower(node) => {
                    let changes = self.backend.lose_power(node, self.now_ns);
                    losses.push(Input::ChangesLost(node, changes));
                }
                Output::Remount(node) => {
                    losses.push(Input::ChangesLost(node, self.backend.remount(node)));
                }
                Output::SyncDisks => self.backend.sync_disks(),
                Output::SetDiskFault(node, id, fault) => {
                    self.backend.set_disk_fault(node, id, fault);
                }
                Output::Pause(node) => self.backend.pause(node),
                Output::Resume(node) => self.backend.resume(node, self.now_ns),
                Output::Skew(node, change) => self.backend.skew(node, change, self.now_ns),
                Output::Done => self.is_done = true,
            }
        }

        // The reports of restarted processes go out with the next step.
        outputs.append(&mut self.out);
        self.out = outputs;

        for loss in losses {
            self.step(loss);
        }
        if let Some(node) = not_reading {
            self.step(Input::NotReading(node));
        }
        for (check, host, path) in wanted_files {
            self.step(Input::File(check, self.files.read(host, &path)));
        }
    }

    /// Checks the finished run, and returns the backend with the result.
    pub fn finish(mut self) -> (H, EngineOutcome) {
        for node in 0..self.files.assertions.len() {
            self.collect_reports(node, true);
        }
        self.execute_outputs();
        (self.backend, self.engine.finish())
    }
}
