//! The data model of a trace.

use std::collections::BTreeMap;

use checker::EventKind;
use serde::Serialize;

use crate::run_dir::JournalEvent;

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
    /// The positions of node events in `events`, by node index and the name of the reported
    /// problem, if any.
    pub(crate) node_events: BTreeMap<(usize, Option<String>), Vec<usize>>,
    pub(crate) faults: Vec<Fault>,
    /// The stderr lines of each node, with their timestamps in microseconds.
    pub(crate) logs: Vec<Vec<(u64, String)>>,
    /// Number of messages that were not loaded because the run is too long.
    pub(crate) omitted_messages: u64,
    /// The operations, in order of invocation.
    pub ops: Vec<Op>,
    /// The anomalies that the checks found.
    pub findings: Vec<Finding>,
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
    /// The kind of fault, such as `partition` or `kill`.
    pub(crate) kind: String,
    /// The description to display.
    pub(crate) text: String,
    /// The affected nodes.
    pub(crate) nodes: Vec<String>,
    /// The nodes on the smaller side of a two-sided partition.
    pub(crate) minority: Vec<String>,
    pub(crate) begin_us: u64,
    pub(crate) end_us: Option<u64>,
}

/// A client operation, with its invocation and completion.
#[derive(Debug, Clone, Default)]
pub struct Op {
    /// The 1-based history line of the invocation.
    pub line: u64,
    /// The history line and the type of the completion, if there is one.
    pub end: Option<(u64, EventKind)>,
    /// The times of the invocation and the completion.
    pub times_ns: [u64; 2],
    /// The message IDs of the request and the response.
    pub messages: [Option<u64>; 2],
    /// The client process and the node that it contacted, such as `3 on n1`.
    pub process: String,
    /// The key as JSON, or an empty string if there is none.
    pub key: String,
    /// The function name, such as `read` (Jepsen's `:f`).
    pub f: String,
    /// The argument and the result (or error), as display strings.
    pub values: [String; 2],
    /// The 1-based position in the longest linearization of the key. It is -1 for the operation
    /// that cannot be linearized, and 0 if the operation has no position.
    pub order: i32,
}

impl Op {
    /// Formats the operation on one line, such as `read "a" → 3`.
    pub(crate) fn describe(&self) -> String {
        let [argument, result] = &self.values;
        let words = [&self.f, &self.key, argument].map(String::as_str);
        let invocation: Vec<&str> = words
            .into_iter()
            .filter(|word| !["", "null"].contains(word))
            .collect();
        let shows_result = result != argument || argument == "null";
        let result = match self.end {
            Some((_, EventKind::Ok)) if shows_result => result,
            Some((_, EventKind::Ok)) => "ok",
            Some((_, EventKind::Fail)) => "failed",
            _ => "?",
        };
        format!("{} → {result}", invocation.join(" "))
    }
}

/// An anomaly with its evidence.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Finding {
    /// The name of the anomaly type.
    pub kind: String,
    /// A description of this occurrence.
    pub summary: String,
    /// A general explanation of the anomaly type.
    pub meaning: String,
    /// The history lines of the invocations of the operations involved.
    pub lines: Vec<u64>,
    /// The IDs of the messages involved.
    pub messages: Vec<u64>,
    /// The IDs of further messages that show how the written values propagated.
    pub related: Vec<u64>,
    /// The positions of the node events that report the anomaly.
    pub node_events: Vec<usize>,
}
