//! What viewers show.

use std::collections::BTreeMap;

use checker::EventKind;
use serde::Serialize;

use crate::run_dir::JournalEvent;

/// A run, or a history without messages.
#[derive(Debug, Default)]
pub struct Trace {
    /// Nodes first, then clients and services as they appear.
    pub(crate) names: Vec<String>,
    /// The positions in `names`, while the journal is read.
    pub(crate) numbers: BTreeMap<String, usize>,
    pub(crate) node_count: usize,
    /// By id.
    pub(crate) messages: Vec<Message>,
    /// In the order of the journal.
    pub(crate) steps: Vec<Step>,
    pub(crate) faults: Vec<Fault>,
    /// By node: lines of stderr with their times in microseconds.
    pub(crate) logs: Vec<Vec<(u64, String)>>,
    /// Number of messages that were left out.
    pub(crate) left_out: u64,
    /// By invocation.
    pub ops: Vec<Op>,
    /// The anomalies.
    pub findings: Vec<Finding>,
}

#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) id: u64,
    pub(crate) src: usize,
    pub(crate) dest: usize,
    pub(crate) kind: String,
    pub(crate) body: String,
}

/// A line of the journal.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) time_ns: u64,
    pub(crate) event: JournalEvent,
    /// The position of its message, fault or node.
    pub(crate) about: usize,
    pub(crate) why: String,
}

#[derive(Debug, Serialize)]
pub(crate) struct Fault {
    pub(crate) text: String,
    pub(crate) begin_us: u64,
    pub(crate) end_us: Option<u64>,
}

/// An operation.
#[derive(Debug, Clone, Default)]
pub struct Op {
    /// The line of its invocation in the history, from 1.
    pub line: u64,
    /// The line and the type of its completion.
    pub end: Option<(u64, EventKind)>,
    /// The times of both.
    pub times_ns: [u64; 2],
    /// The ids of its request and of the answer.
    pub messages: [Option<u64>; 2],
    /// Its process, and the node that it asked.
    pub process: String,
    /// Its key, as JSON.
    pub key: String,
    /// Its function.
    pub f: String,
    /// Its argument and its result or error.
    pub values: [String; 2],
    /// Its place in the longest linearization of its key, from 1; -1 if that ends before it.
    pub order: i32,
}

impl Op {
    /// In a line: `read "a" → 3`.
    pub(crate) fn text(&self) -> String {
        let [argument, result] = &self.values;
        let words = [&self.f, &self.key, argument].map(String::as_str);
        let asked: Vec<&str> = words
            .into_iter()
            .filter(|word| !["", "null"].contains(word))
            .collect();
        let is_news = result != argument || argument == "null";
        let result = match self.end {
            Some((_, EventKind::Ok)) if is_news => result,
            Some((_, EventKind::Ok)) => "ok",
            Some((_, EventKind::Fail)) => "failed",
            _ => "?",
        };
        format!("{} → {result}", asked.join(" "))
    }
}

/// An anomaly with its evidence.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Finding {
    /// Its type.
    pub kind: String,
    /// What happened.
    pub summary: String,
    /// What anomalies of this type mean.
    pub meaning: String,
    /// Its operations, by the lines of their invocations.
    pub lines: Vec<u64>,
    /// Its messages, by id.
    pub messages: Vec<u64>,
    /// Messages that show how far its values got.
    pub related: Vec<u64>,
}
