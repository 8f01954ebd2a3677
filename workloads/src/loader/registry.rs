//! The built-in workloads, and a cache of the workloads loaded from files.

use std::sync::{Mutex, PoisonError};

use crate::loader;
use crate::options::unknown_name_message;
use crate::syntax::toml_file::FileErrors;
use crate::workload::Workload;

macro_rules! files {
    ($($name:literal,)+) => {
        /// The name and file contents of each built-in workload, in display order.
        const FILES: &[(&str, &str)] = &[$(
            ($name, include_str!(concat!("../../files/", $name, ".toml"))),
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
    "bank",
    "lww-kv",
    "vector-kv",
    "anti-entropy",
    "quorum-kv",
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

/// Returns the names of all built-in workloads.
pub fn workload_names() -> impl Iterator<Item = &'static str> + Clone {
    FILES.iter().map(|(name, _)| *name)
}

/// Returns all built-in workloads.
pub fn built_in_workloads() -> impl Iterator<Item = &'static Workload> {
    // A test ensures that the built-in files are valid, so nothing is filtered out.
    workload_names().filter_map(|name| workload_by_name(name).ok())
}

/// Returns the names of the `[bug.NAME]` tables in the file of the built-in workload `name`.
///
/// Reference nodes call this, so it does not load the workload. That would make system calls that
/// depend on the machine, and each of them advances virtual time.
pub fn built_in_bug_names(name: &str) -> impl Iterator<Item = &'static str> + Clone {
    let file = FILES.iter().filter(move |(other, _)| *other == name);
    let lines = file.flat_map(|(_, text)| text.lines());
    lines.filter_map(|line| line.strip_prefix("[bug.")?.strip_suffix(']'))
}

/// Resolves an alias of a built-in workload. Returns any other name unchanged.
#[must_use]
pub fn canonical_workload_name(name: &str) -> &str {
    match name {
        "counter" => "g-counter",
        other => other,
    }
}

/// Returns the built-in workload with this name or alias.
///
/// # Errors
///
/// Returns a message that suggests similar names if there is no such workload.
pub fn workload_by_name(name: &str) -> Result<&'static Workload, String> {
    let name = canonical_workload_name(name);
    match FILES.iter().find(|(other, _)| *other == name) {
        Some((_, text)) => load_workload(name, text).map_err(|errors| errors.to_string()),
        None => Err(unknown_name_message("workload", name, workload_names())),
    }
}

/// Parses the workload file at `path`, whose contents are `text`. The result is
/// cached for the life of the process.
///
/// # Errors
///
/// Returns all errors in the file, in line order.
pub fn load_workload(path: &str, text: &str) -> Result<&'static Workload, FileErrors> {
    static CACHE: Mutex<Vec<&'static Workload>> = Mutex::new(Vec::new());
    let cache = || CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(cached) = cache()
        .iter()
        .find(|w| w.options.workload == path && w.text == text)
    {
        return Ok(cached);
    }
    let name = path
        .rsplit('/')
        .next()
        .unwrap_or(path)
        .trim_end_matches(".toml");
    let mut workload = loader::parse(name, text, &workload_by_name)?;
    workload.base = workload
        .base
        .or(workload_names().find(|name| *name == path));
    workload.options.workload = path.to_owned();
    workload.options.workload_text = (!FILES.contains(&(path, text))).then(|| text.into());
    let workload = &*Box::leak(Box::new(workload));
    cache().push(workload);
    Ok(workload)
}
