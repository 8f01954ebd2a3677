//! Lists the faults before an anomaly, with the changes that they made to stored data.

use checker::report::Anomaly;
use workloads::Event;
use workloads::event::{FaultEvent, NodeEvent, NodeEventKind};
use workloads::fault::Fault;

use super::{RunDir, RunDirError, file_operations};
use crate::document::{Evidence, FaultHistory, PastFault};

/// Maximum number of listed faults that changed stored data, and of other ones.
const MAX_FAULTS: usize = 100;
/// Maximum number of effects of one fault.
const MAX_EFFECTS: usize = 5;

struct Entry {
    start: FaultEvent,
    fault: PastFault,
    /// Its first effect on stored data.
    damage: Option<NodeEvent>,
}

/// Returns the faults before `anomaly`, unless there were none.
pub(super) fn collect(
    dir: &RunDir,
    anomaly: &Anomaly,
    evidence: &Evidence,
) -> Result<Option<FaultHistory>, RunDirError> {
    let failure_ns = last_time_ns(anomaly, evidence).unwrap_or(u64::MAX);
    let mut entries: Vec<Entry> = Vec::new();
    let mut journal = dir.read_journal()?;
    while let Some(line) = journal.next_parsed()? {
        if line.event.time_ns() > failure_ns {
            break;
        }
        match line.event {
            Event::Fault(start) if start.is_start => entries.push(Entry::new(start)),
            Event::Fault(end) => {
                if let Some(entry) = entries.iter_mut().rfind(|entry| entry.start.id == end.id) {
                    entry.fault.end = Some(end.time_ns);
                }
            }
            Event::Node(event) => record_effect(&mut entries, &event),
            _ => {}
        }
    }

    if entries.is_empty() {
        return Ok(None);
    }

    let faults = entries.iter().map(|entry| entry.fault.clone());
    let (mut listed, others): (Vec<_>, Vec<_>) = faults.partition(|fault| fault.changes_data);
    listed.truncate(MAX_FAULTS);
    let mut history = FaultHistory {
        listed: others,
        total: entries.len(),
        ..FaultHistory::default()
    };
    let nearest = history.by_suspicion(anomaly, evidence);
    listed.extend(nearest.into_iter().take(MAX_FAULTS).cloned());
    listed.sort_by_key(|fault| fault.time);
    history.listed = listed;

    let suspect = history.by_suspicion(anomaly, evidence)[0];
    let entry = entries.iter().find(|entry| entry.fault == *suspect);
    let damage = entry.and_then(|entry| entry.damage.as_ref());
    history.file_operations = damage.and_then(|event| file_operations::around(dir, event));
    Ok(Some(history))
}

impl Entry {
    fn new(start: FaultEvent) -> Self {
        let fault = PastFault {
            time: start.time_ns,
            end: None,
            kind: start.spec.kind.to_string(),
            text: start.spec.to_string(),
            changes_data: start.spec.kind == Fault::Wipe,
            effects: Vec::new(),
        };
        Self {
            start,
            fault,
            damage: None,
        }
    }
}

/// Returns the time by which the operations of an anomaly were complete, if it has any.
fn last_time_ns(anomaly: &Anomaly, evidence: &Evidence) -> Option<u64> {
    let end_ns = |index: &u64| {
        let end = evidence.op(*index).and_then(|op| op.end.as_ref());
        end.map_or(u64::MAX, |end| end.time)
    };
    anomaly.ops.iter().map(end_ns).max()
}

/// Adds a change of files to the last fault of its node that can cause one.
fn record_effect(entries: &mut [Entry], event: &NodeEvent) {
    let kinds: &[Fault] = match event.kind {
        NodeEventKind::LostChanges { .. } => &[Fault::Power],
        NodeEventKind::DiskFault(_) => &[Fault::Corrupt, Fault::DiskError],
        _ => return,
    };
    // A further process of a node has a name such as `n0.sentinel`.
    let host = event.node.split('.').next().unwrap_or_default();
    let cause = entries.iter_mut().rfind(|entry| {
        let spec = &entry.start.spec;
        kinds.contains(&spec.kind) && spec.nodes.iter().any(|node| node == host)
    });

    if let Some(Entry { fault, damage, .. }) = cause {
        let is_text_log = matches!(&event.kind, NodeEventKind::DiskFault(hit) if hit.is_text_log);
        if !is_text_log {
            damage.get_or_insert_with(|| event.clone());
        }
        fault.changes_data = true;
        if fault.effects.len() < MAX_EFFECTS {
            fault
                .effects
                .push(format!("{}: {}", event.node, event.describe()));
        }
    }
}
