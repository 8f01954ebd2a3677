//! What all drivers share: they step the core and carry out what it decides.

use workloads::Event;

use crate::core::{Core, Input, Judged, Output, TimeNs};
use crate::plan::ClockChange;

/// The nodes of a run: processes, or state machines in this process.
pub(super) trait Hosts {
    /// Time that it takes to write a line to a node.
    const LINE_NS: TimeNs;

    /// Starts a node's process.
    fn start(&mut self, node: usize);

    /// Writes a line, with its newline, to a node. Returns false if the node does not read, the
    /// first time that this is noticed.
    fn send(&mut self, node: usize, line: &[u8], now_ns: TimeNs) -> bool;

    /// Kills a node's process.
    fn kill(&mut self, node: usize);

    /// Stops a node's process.
    fn pause(&mut self, node: usize);

    /// Continues a node's process.
    fn resume(&mut self, node: usize);

    /// Changes the clocks of a node.
    fn skew(&mut self, node: usize, change: ClockChange, now_ns: TimeNs);
}

/// A run in progress.
pub(super) struct Driver<'a, H> {
    pub(super) hosts: H,
    /// Time of the run.
    pub(super) now_ns: TimeNs,
    pub(super) is_done: bool,
    core: Core<'a>,
    sink: &'a mut dyn FnMut(&Event),
    out: Vec<Output>,
}

impl<'a, H: Hosts> Driver<'a, H> {
    /// Begins a run. Every event goes to the sink.
    pub(super) fn begin(core: Core<'a>, hosts: H, sink: &'a mut dyn FnMut(&Event)) -> Self {
        let mut driver = Self {
            hosts,
            now_ns: 0,
            is_done: false,
            core,
            sink,
            out: Vec::new(),
        };
        driver.core.begin(&mut driver.out);
        driver.carry_out();
        driver
    }

    /// When the next [`Input::Tick`] is needed at the latest.
    pub(super) fn next_deadline_ns(&self) -> Option<TimeNs> {
        self.core.next_deadline_ns()
    }

    /// Returns whether a request is waiting for this node.
    pub(super) fn is_asked(&self, node: usize) -> bool {
        self.core.is_asked(node)
    }

    /// Returns whether a node's behaviour ended the run early, such as an endless loop or a storm.
    pub(super) fn was_aborted(&self) -> bool {
        self.core.was_aborted()
    }

    /// Hands an input to the core.
    pub(super) fn step(&mut self, input: Input<'_>) {
        self.core.step(self.now_ns, input, &mut self.out);
        self.carry_out();
    }

    /// See [`Core::note_unterminated`].
    pub(super) fn note_unterminated(&mut self, node: usize, text: &[u8]) {
        self.core.note_unterminated(node, text);
    }

    fn carry_out(&mut self) {
        let mut not_reading = None;
        for output in self.out.drain(..) {
            match output {
                Output::Event(event) => (self.sink)(&event),
                Output::Start(node) => self.hosts.start(node),
                Output::Send(node, line) => {
                    self.now_ns += H::LINE_NS;
                    if !self.hosts.send(node, &line, self.now_ns) {
                        not_reading = Some(node);
                    }
                }
                Output::Kill(node) => self.hosts.kill(node),
                Output::Pause(node) => self.hosts.pause(node),
                Output::Resume(node) => self.hosts.resume(node),
                Output::Skew(node, change) => self.hosts.skew(node, change, self.now_ns),
                Output::Done => self.is_done = true,
            }
        }
        if let Some(node) = not_reading {
            self.step(Input::NotReading(node));
        }
    }

    /// The nodes as they are in the end, and the judgement.
    pub(super) fn finish(self) -> (H, Judged) {
        (self.hosts, self.core.finish())
    }
}
