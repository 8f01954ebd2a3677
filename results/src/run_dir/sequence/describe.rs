//! The words for the events of processes, for operations, and for the fate of a message.

use checker::history::Invocation;
use workloads::event::{DropReason, MessageNote, NodeEvent, NodeEventKind};

use super::body::shorten;
use super::exchanges::{Message, Moment};

/// The delay from which a message counts as late.
pub(super) const LATE_NS: u64 = 50_000_000;

/// Describes the start or the end of a process, unless it is the first start.
pub(super) fn describe_change(event: &NodeEvent) -> Option<String> {
    use NodeEventKind::{Exited, Killed, RecoveryCheck, Starting, Stopped};
    match &event.kind {
        // The report has its error.
        Exited(exit) => Some(format!("exited with {}", exit.describe_status())),
        Starting(2..) | Killed | Stopped(_) | RecoveryCheck => Some(event.describe()),
        _ => changes_data(event).then(|| event.describe()),
    }
}

pub(super) fn changes_data(event: &NodeEvent) -> bool {
    match &event.kind {
        NodeEventKind::LostChanges { .. } => true,
        NodeEventKind::DiskFault(hit) => !hit.is_text_log,
        _ => false,
    }
}

/// Describes what happened to a message, unless it simply arrived.
pub(super) fn describe_fate(message: &Message<'_>) -> String {
    let send = message.send;
    let fate = match (&message.deliveries[..], message.drop) {
        ([], Some(drop)) => match &drop.event.note {
            Some(MessageNote::Dropped(DropReason::LinkCut | DropReason::RandomLoss)) | None => {
                "dropped".to_owned()
            }
            Some(
                MessageNote::Dropped(reason)
                | MessageNote::Closed {
                    reason: Some(reason),
                    ..
                },
            ) => reason.to_string(),
            Some(_) => "closed".to_owned(),
        },
        ([], None) => "has not arrived by the end".to_owned(),
        ([delivery], _) if is_late(send, *delivery) => "delayed".to_owned(),
        ([_], _) => String::new(),
        (_, _) => "duplicated".to_owned(),
    };

    let is_stale = matches!(send.event.note, Some(MessageNote::Stale(_)));
    let staleness = send.event.describe_note().filter(|_| is_stale);
    join(&[&shorten(&staleness.unwrap_or_default()), &fate])
}

pub(super) fn describe_op(op: &Invocation) -> String {
    let mut text = op.f.clone();
    for value in op.key.iter().chain([&op.value]) {
        if !value.is_null() {
            text += &format!(" {value}");
        }
    }
    text
}

pub(super) fn op_label(op: &Invocation) -> String {
    let phase = if op.is_final { " (final)" } else { "" };
    format!("{}{phase}", op.index + 1)
}

pub(super) fn is_late(start: Moment<'_>, end: Moment<'_>) -> bool {
    end.event.time_ns.saturating_sub(start.event.time_ns) >= LATE_NS
}

/// Joins the phrases that are not empty with commas.
pub(super) fn join(phrases: &[&str]) -> String {
    let mut phrases = phrases.to_vec();
    phrases.retain(|phrase| !phrase.is_empty());
    phrases.join(", ")
}
