//! Counts the messages of a node that has stopped making progress, and those of a peer.

use std::collections::{BTreeMap, BTreeSet};

use checker::EventKind;
use workloads::Event;
use workloads::event::MessageEventKind;

use super::header::LineHeader;
use super::{RunDir, RunDirError};
use crate::document::TrafficSummary;
use crate::quote::escape_and_truncate_middle;

/// The number of message types after which all others share one row.
const MAX_TYPES: usize = 20;

/// Summarizes the traffic of the first of the `stuck` nodes, or returns `None` if there was none.
pub(super) fn summarize(
    dir: &RunDir,
    stuck: &[String],
) -> Result<Option<TrafficSummary>, RunDirError> {
    let Some(node) = stuck.first() else {
        return Ok(None);
    };
    let (mut history, mut last_ok_ns) = (dir.read_history()?, BTreeMap::new());
    while let Some(line) = history.next_line()? {
        let header = serde_json::from_slice::<LineHeader>(line).ok();
        last_ok_ns.extend(
            header
                .filter(|it| it.kind == EventKind::Ok)
                .map(|it| (it.node, it.time)),
        );
    }
    let since = last_ok_ns.get(node).copied();
    let healthy = last_ok_ns
        .into_iter()
        .filter(|(id, ns)| !stuck.contains(id) && Some(*ns) > since);
    let peer = healthy.max_by_key(|it| it.1).map(|it| it.0);
    let mut summary = TrafficSummary {
        node: node.clone(),
        since,
        peer,
        counts: BTreeMap::new(),
    };
    let (mut journal, mut types, mut known) =
        (dir.read_journal()?, BTreeMap::new(), BTreeSet::new());
    while let Some(line) = journal.next_parsed()? {
        let Event::Message(message) = line.event else {
            continue;
        };
        // Only a send is marked as internal.
        if message.is_internal && Some(message.time_ns) >= since {
            let name = escape_and_truncate_middle(&message.type_path(), 60);
            known.extend((known.len() < MAX_TYPES).then(|| name.clone()));
            types.insert(
                message.id,
                if known.contains(&name) {
                    name
                } else {
                    "(others)".to_owned()
                },
            );
        }
        let (place, column) = match message.kind {
            MessageEventKind::Deliver => (&*message.dest, 0),
            MessageEventKind::Send => (message.actual_sender(), 1),
            MessageEventKind::Drop => continue,
        };
        let side = [Some(&**node), summary.peer.as_deref()]
            .iter()
            .position(|it| *it == Some(place));
        if let Some((side, name)) = side.zip(types.get(&message.id)) {
            summary.counts.entry(name.clone()).or_default()[side][column] += 1;
        }
    }
    Ok(Some(summary).filter(|it| !it.counts.is_empty()))
}
