//! The data model of a trace.

use std::collections::BTreeMap;

use checker::EventKind;
use checker::report::{Anomaly, AnomalyKind};
use serde::Serialize;
use workloads::fault::ProcessState;

use crate::run_dir::{JournalEvent, OutputLine};

/// The events of a run, loaded for display. A trace built from a standalone history has operations
/// but no messages.
#[derive(Debug, Default)]
pub struct Trace {
    /// The names of all participants: nodes first, then clients and services in order of
    /// appearance.
    pub(crate) names: Vec<String>,
    /// Maps each name to its index in `names`. Used only while the trace is loaded.
    pub(crate) name_indices: BTreeMap<String, usize>,
    pub(crate) node_count: usize,
    /// The messages, sorted by ID.
    pub(crate) messages: Vec<Message>,
    /// The events, in journal order.
    pub(crate) events: Vec<TraceEvent>,
    /// The index in `events` of the first problem of each kind, by node index.
    pub(crate) first_problems: BTreeMap<(usize, AnomalyKind), usize>,
    /// The same for the last failure of each test, and without a name for the last exit.
    pub(crate) last_failures: BTreeMap<(usize, Option<String>), usize>,
    pub(crate) faults: Vec<Fault>,
    /// The output of all processes.
    pub(crate) logs: Vec<OutputLine>,
    /// Number of messages that were not loaded because the run is too long.
    pub(crate) omitted_messages: u64,
    /// The IDs of the messages that the account of the first anomaly shows.
    pub(crate) account_messages: Vec<u64>,
    /// The start of each round, in microseconds.
    pub(crate) round_starts_us: Vec<u64>,
    /// The timing of every operation, including those that `ops` omits.
    pub timings: Timings,
    /// The operations, in order of invocation.
    pub ops: Vec<Op>,
    /// The anomalies that the checks found. They refer to an operation by its 0-based history
    /// index, which is `Op::line - 1`.
    pub anomalies: Vec<Anomaly>,
}

/// A sent message. `src` and `dest` are indices into `Trace::names`.
#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) id: u64,
    pub(crate) src: usize,
    pub(crate) dest: usize,
    pub(crate) kind: String,
    pub(crate) body: String,
}

/// An event from the journal.
#[derive(Debug)]
pub(crate) struct TraceEvent {
    pub(crate) time_ns: u64,
    pub(crate) event: JournalEvent,
    /// An index into `Trace::messages`, `Trace::faults` or `Trace::names`, depending on `event`.
    pub(crate) subject: usize,
    pub(crate) description: String,
}

/// The interval during which a fault was active. `end_us` is `None` if it was never healed.
#[derive(Debug, Serialize)]
pub(crate) struct Fault {
    /// The ID that the start and the end of the fault share.
    #[serde(skip)]
    pub(crate) id: usize,
    /// The kind of fault, such as `partition` or `kill`.
    pub(crate) kind: String,
    /// The description to display.
    pub(crate) text: String,
    /// The affected nodes.
    pub(crate) nodes: Vec<String>,
    /// The nodes on the smaller side of a two-sided partition.
    pub(crate) minority: Vec<String>,
    /// The state of `nodes` during the fault.
    pub(crate) process_state: ProcessState,
    pub(crate) begin_us: u64,
    pub(crate) end_us: Option<u64>,
}

/// A client operation, with its invocation and completion.
#[derive(Debug, Clone, Default)]
pub struct Op {
    /// The 1-based history line of the invocation.
    pub line: u64,
    /// The position of the invocation among the events, in real-time order.
    pub position: u64,
    /// The position and the type of the completion, if there is one.
    pub end: Option<(u64, EventKind)>,
    /// The time of the invocation, in nanoseconds since the start of the run.
    pub start_ns: u64,
    /// The time of the completion, in nanoseconds since the start of the run.
    pub end_ns: u64,
    /// The message ID of the request.
    pub request: Option<u64>,
    /// The message ID of the response.
    pub response: Option<u64>,
    /// The client process and the node that it contacted, such as `3 on n1`.
    pub process: String,
    /// The key as JSON, or an empty string if there is none.
    pub key: String,
    /// The function name, such as `read` (Jepsen's `:f`).
    pub f: String,
    /// The argument, as a display string.
    pub argument: String,
    /// The result or the error, as a display string.
    pub result: String,
    /// The 1-based position in the longest partial linearization of the operations on this key. It
    /// is -1 for the operation that cannot be linearized, and 0 if the operation has no position.
    pub order: i32,
    /// The model's state after this operation in the linearization, or an empty string.
    pub state: String,
}

/// The start, end and outcome of each operation, for plots.
#[derive(Debug, Default)]
pub struct Timings {
    /// The distinct function names.
    pub(crate) functions: Vec<String>,
    pub(crate) samples: Vec<Sample>,
}

/// The timing of one operation.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sample {
    /// An index into `Timings::functions`.
    pub(crate) function: usize,
    pub(crate) start_ns: u64,
    /// The time and the type of the completion, if there is one.
    pub(crate) end: Option<(u64, EventKind)>,
}

impl Sample {
    /// Returns the time of the completion, if there is one.
    pub(crate) fn end_ns(&self) -> Option<u64> {
        self.end.map(|(time_ns, _)| time_ns)
    }

    /// Returns the type of the completion. An operation without one is indeterminate.
    pub(crate) fn outcome(&self) -> EventKind {
        self.end.map_or(EventKind::Info, |(_, kind)| kind)
    }
}

impl Timings {
    /// Maximum number of distinct function names. Further ones are merged into the last.
    const MAX_FUNCTIONS: usize = 30;

    /// Adds an operation, and returns its index. Times are in nanoseconds.
    pub fn push(&mut self, function: &str, start_ns: u64, end: Option<(u64, EventKind)>) -> usize {
        let sample = Sample {
            function: self.intern_function(function),
            start_ns,
            end,
        };
        self.samples.push(sample);
        self.samples.len() - 1
    }

    /// Returns the index of `name` in `functions`, after adding it if it is new.
    fn intern_function(&mut self, name: &str) -> usize {
        if let Some(index) = self.functions.iter().position(|known| known == name) {
            return index;
        }

        if self.functions.len() == Self::MAX_FUNCTIONS {
            self.functions[Self::MAX_FUNCTIONS - 1] = "others".to_owned();
        } else {
            self.functions.push(name.to_owned());
        }
        self.functions.len() - 1
    }
}

impl Trace {
    /// Adds a fault of a standalone history. Times are in nanoseconds.
    pub fn add_fault(&mut self, kind: &str, start_ns: u64, end_ns: Option<u64>) {
        let kind = if kind.is_empty() { "fault" } else { kind };
        self.faults.push(Fault {
            id: self.faults.len(),
            kind: kind.to_owned(),
            text: kind.to_owned(),
            nodes: Vec::new(),
            minority: Vec::new(),
            process_state: ProcessState::Running,
            begin_us: start_ns / 1000,
            end_us: end_ns.map(|ns| ns / 1000),
        });
    }
}

impl Op {
    /// Formats the operation on one line, such as `read key="a" → 3`.
    pub(crate) fn describe(&self) -> String {
        let is_present = |text: &str| !text.is_empty() && text != "null";
        let key = if is_present(&self.key) {
            format!("key={}", self.key)
        } else {
            String::new()
        };
        let mut invocation: Vec<&str> = vec![&self.f, &key, &self.argument];
        invocation.retain(|word| is_present(word));

        let shows_result = self.result != self.argument || self.argument == "null";
        let result = match self.end {
            Some((_, EventKind::Ok)) if shows_result => &self.result,
            Some((_, EventKind::Ok)) => "ok",
            Some((_, EventKind::Fail)) => "failed",
            _ => "?",
        };
        format!("{} → {result}", invocation.join(" "))
    }
}
