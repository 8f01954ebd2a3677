//! Selects what happened before the end of an operation, in the sense of Lamport (1978).

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::history::Invocation;
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent, MessageEventKind};

use super::Entry;

/// Returns the entries from which a chain of messages leads to the end of `op`. `entries` must end
/// there. Takes O(n log n) time.
///
/// Other clients are left out. Of the time before `from_ns`, only the faults that are still active
/// remain, and the last message that the operation's node received from each peer.
#[must_use]
pub fn select_causes(entries: Vec<Entry>, op: &Invocation, from_ns: u64) -> Vec<Entry> {
    let request = entries
        .iter()
        .filter_map(Entry::message)
        .rfind(|message| Some(message.id) == op.message);
    let client = request.map_or("", |request| &request.src);
    let mut search = CauseSearch::new(op, client, from_ns);

    let mut causes = Vec::new();
    for entry in entries.into_iter().rev() {
        let is_cause = search.visit(&entry);
        if is_cause {
            causes.push(entry);
        }
    }
    causes.reverse();
    causes
}

/// The state of a walk backwards in time from the end of an operation.
struct CauseSearch<'a> {
    op: &'a Invocation,
    /// The client that invoked the operation.
    client: String,
    from_ns: u64,
    /// The processes from which a chain of later messages leads to the operation.
    reached: BTreeSet<String>,
    /// The IDs of the messages that were delivered to a process in `reached`.
    delivered: BTreeSet<u64>,
    /// The peers whose last message before `from_ns` has been visited.
    seen_peers: BTreeSet<Arc<str>>,
    /// The IDs of the faults whose last event before `from_ns` has been visited.
    seen_faults: BTreeSet<usize>,
}

impl<'a> CauseSearch<'a> {
    fn new(op: &'a Invocation, client: &str, from_ns: u64) -> Self {
        let mut reached = BTreeSet::new();
        reached.insert(op.node.clone());
        reached.insert(client.to_owned());
        Self {
            op,
            client: client.to_owned(),
            from_ns,
            reached,
            delivered: BTreeSet::new(),
            seen_peers: BTreeSet::new(),
            seen_faults: BTreeSet::new(),
        }
    }

    /// Steps back over `entry`, and returns whether it is a cause.
    fn visit(&mut self, entry: &Entry) -> bool {
        let is_recent = entry.time_ns() >= self.from_ns;
        match entry {
            Entry::Event(Event::Invoke(op)) => op.index == self.op.index,
            Entry::Event(Event::Complete(op)) => op.invocation.index == self.op.index,
            Entry::Event(Event::Fault(_)) if is_recent => true,
            Entry::Event(Event::Fault(fault)) => self.visit_old_fault(fault),
            Entry::Event(Event::Message(message)) if is_recent => self.visit_message(message),
            Entry::Event(Event::Message(message)) => self.visit_old_message(message),
            Entry::Event(Event::Node(_)) | Entry::Output(_) => {
                is_recent && self.reached.contains(entry.place())
            }
        }
    }

    /// Selects the start of each fault that is still active at `from_ns`.
    fn visit_old_fault(&mut self, fault: &FaultEvent) -> bool {
        let is_last_event = self.seen_faults.insert(fault.id);
        is_last_event && fault.is_start
    }

    /// Selects the last message that the operation's node received from each peer.
    fn visit_old_message(&mut self, message: &MessageEvent) -> bool {
        let is_from_peer = message.kind == MessageEventKind::Deliver
            && message.is_internal
            && *message.dest == self.op.node;
        if !is_from_peer {
            return false;
        }
        self.seen_peers.insert(Arc::clone(&message.src))
    }

    /// Selects the messages of the reached processes, and follows deliveries to their senders.
    fn visit_message(&mut self, message: &MessageEvent) -> bool {
        let involves_client = *message.src == self.client || *message.dest == self.client;
        if !message.is_internal && !involves_client {
            return false;
        }

        match message.kind {
            MessageEventKind::Deliver => {
                let is_cause = self.reached.contains(&*message.dest);
                if is_cause {
                    self.delivered.insert(message.id);
                }
                is_cause
            }
            MessageEventKind::Drop => {
                self.reached.contains(&*message.src) || self.reached.contains(&*message.dest)
            }
            MessageEventKind::Send => {
                let sender = message.actual_sender();
                if self.delivered.contains(&message.id) {
                    self.reached.insert(sender.to_owned());
                }
                self.reached.contains(sender)
            }
        }
    }
}
