//! The workloads that ship with Splitbrain, and those of files that were read.

use std::sync::{Mutex, PoisonError};

use crate::options::{RunOptions, unknown};
use crate::toml_file::FileErrors;
use crate::workload::Workload;
use crate::workload_file;

macro_rules! files {
    ($($name:literal,)+) => {
        /// Names and texts, in the order in which they are listed.
        const FILES: &[(&str, &str)] = &[$(
            ($name, include_str!(concat!("../files/", $name, ".toml"))),
        )+];
    };
}

files! {
    "echo",
    "unique-ids",
    "broadcast",
    "g-set",
    "g-counter",
    "pn-counter",
    "lin-kv",
    "raft",
    "kafka",
    "txn-list-append",
    "txn-rw-register",
    "lww-kv",
    "vector-kv",
    "anti-entropy",
    "seq-kv",
    "lww-kv-service",
    "lin-tso",
    "lamport-clock",
    "heartbeats",
    "leader-election",
    "lock",
    "lease",
    "two-phase-commit",
    "saga",
    "replicated-log",
    "or-set",
    "ack-queue",
    "hash-ring",
    "rate-limiter",
}

/// The names of all workloads that ship with Splitbrain.
pub fn workload_names() -> impl Iterator<Item = &'static str> + Clone {
    FILES.iter().map(|(name, _)| *name)
}

/// All workloads that ship with Splitbrain.
pub fn built_in_workloads() -> impl Iterator<Item = &'static Workload> {
    // A test keeps their files free of mistakes.
    workload_names().filter_map(|name| workload_by_name(name).ok())
}

/// The workload of this name.
///
/// # Errors
/// A sentence that names the nearest workloads.
pub fn workload_by_name(name: &str) -> Result<&'static Workload, String> {
    match FILES.iter().find(|(other, _)| *other == name) {
        Some((_, text)) => load_workload(name, text).map_err(|errors| errors.to_string()),
        None => Err(unknown("workload", name, workload_names())),
    }
}

/// The workload of a run.
///
/// # Errors
/// That there is none of its name, or what is wrong with its file.
pub fn workload_of(options: &RunOptions) -> Result<&'static Workload, String> {
    match &options.workload_text {
        Some(text) => load_workload(&options.workload, text).map_err(|errors| errors.to_string()),
        None => workload_by_name(&options.workload),
    }
}

/// The workload in a file with this path and text. It is read once, and lives as long as the
/// process.
///
/// # Errors
/// Everything that is wrong with the file, in the order of its lines.
pub fn load_workload(path: &str, text: &str) -> Result<&'static Workload, FileErrors> {
    static READ: Mutex<Vec<&'static Workload>> = Mutex::new(Vec::new());
    let read = || READ.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = read()
        .iter()
        .find(|w| w.options.workload == path && w.text == text)
    {
        return Ok(known);
    }
    let name = path
        .rsplit('/')
        .next()
        .unwrap_or(path)
        .trim_end_matches(".toml");
    let mut workload = workload_file::read(name, text, &workload_by_name)?;
    workload.base = workload
        .base
        .or(workload_names().find(|name| *name == path));
    workload.options.workload = path.to_owned();
    workload.options.workload_text = (!FILES.contains(&(path, text))).then(|| text.into());
    let workload = &*Box::leak(Box::new(workload));
    read().push(workload);
    Ok(workload)
}
