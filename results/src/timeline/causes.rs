//! Selects what happened before the end of an operation, in the sense of Lamport (1978).

use std::collections::BTreeSet;

use checker::history::Invocation;
use workloads::Event;
use workloads::event::MessageEventKind::{Deliver, Drop, Send};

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
        .rfind(|it| Some(it.id) == op.message);
    let client = request.map_or(String::new(), |it| it.src.to_string());
    let mut reached = BTreeSet::from([op.node.clone(), client.clone()]);
    let (mut delivered, mut peers, mut healed) =
        (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    let is_cause = |entry: &Entry| {
        let is_recent = entry.time_ns() >= from_ns;
        match entry {
            Entry::Event(Event::Invoke(it)) => it.index == op.index,
            Entry::Event(Event::Complete(it)) => it.invocation.index == op.index,
            Entry::Event(Event::Fault(it)) => is_recent || healed.insert(it.id) && it.is_start,
            Entry::Event(Event::Message(it)) => match it.kind {
                Deliver if !is_recent => {
                    it.is_internal && *it.dest == op.node && peers.insert(it.src.clone())
                }
                _ if !is_recent || !it.is_internal && *it.src != client && *it.dest != client => {
                    false
                }
                Deliver => reached
                    .contains(&*it.dest)
                    .then(|| delivered.insert(it.id))
                    .is_some(),
                Drop => reached.contains(&*it.src) || reached.contains(&*it.dest),
                Send => {
                    reached.extend(delivered.contains(&it.id).then(|| entry.place().to_owned()));
                    reached.contains(entry.place())
                }
            },
            _ => is_recent && reached.contains(entry.place()),
        }
    };
    let mut causes = Vec::from_iter(entries.into_iter().rev().filter(is_cause));
    causes.reverse();
    causes
}
