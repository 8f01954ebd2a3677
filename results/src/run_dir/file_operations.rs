//! Finds the operations on the files that a fault has damaged.

use checker::formatting::format_seconds;
use workloads::event::{LostChange, NodeEvent, NodeEventKind};

use super::{NODES_DIR, RunDir, read_timestamped_log};
use crate::document::FileOperations;

/// The number of operations that are shown before the fault, and after it.
const MAX_BEFORE: usize = 8;
const MAX_AFTER: usize = 4;
/// Maximum number of bytes of a log that are searched.
const MAX_LOG_BYTES: u64 = 64 << 20;

/// Returns the path of the log of a process's file operations, relative to the run directory.
pub(super) fn log_name(id: &str) -> String {
    format!("{NODES_DIR}/{id}.disk.log")
}

/// Returns the operations around `damage` on the files that it names, if there are any.
pub(super) fn around(dir: &RunDir, damage: &NodeEvent) -> Option<FileOperations> {
    let names = Vec::from_iter(paths(damage).iter().map(|path| format!("{path:?}")));
    let log = log_name(&damage.node);
    let mut operations = read_timestamped_log(dir, &log, MAX_LOG_BYTES, usize::MAX);
    operations.retain(|(_, text)| names.iter().any(|name| text.contains(name)));
    if operations.is_empty() {
        return None;
    }

    let damage_us = damage.time_ns / 1000;
    let position = operations.partition_point(|(time_us, _)| *time_us <= damage_us);
    operations.truncate(position + MAX_AFTER);
    operations.insert(position, (damage_us, format!("({})", damage.describe())));

    let shown = &operations[position.saturating_sub(MAX_BEFORE)..];
    let lines = shown
        .iter()
        .map(|(time_us, text)| format!("{}  {text}", format_seconds(time_us * 1000)));
    Some(FileOperations {
        node: damage.node.to_string(),
        lines: lines.collect(),
    })
}

fn paths(damage: &NodeEvent) -> Vec<&String> {
    match &damage.kind {
        NodeEventKind::DiskFault(hit) => vec![&hit.path],
        NodeEventKind::LostChanges { changes, .. } => changes.iter().map(path_of).collect(),
        _ => Vec::new(),
    }
}

fn path_of(change: &LostChange) -> &String {
    match change {
        LostChange::Bytes { path, .. }
        | LostChange::Truncation(path)
        | LostChange::Creation(path)
        | LostChange::Removal(path)
        | LostChange::Rename { from: path, .. } => path,
    }
}
