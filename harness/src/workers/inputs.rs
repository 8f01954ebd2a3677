//! Remembers what this process has read from the user's suite, scenario and workload files.
//!
//! A confined worker inherits these texts, and loads the suite from them. It therefore needs no
//! access to the files, and an edit during a class cannot give students different suites.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use sandbox::lookup;
use serde::{Deserialize, Serialize};

/// A fact about a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Fact {
    /// Its contents.
    Text,
    /// Its contents together with those of the files that it refers to.
    SelfContainedText,
    /// Its canonical path.
    Location,
}

/// The known facts about each file.
pub(crate) type Inputs = BTreeMap<PathBuf, BTreeMap<Fact, String>>;

fn known() -> MutexGuard<'static, Inputs> {
    static KNOWN: Mutex<Inputs> = Mutex::new(BTreeMap::new());
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a fact about the file at `path`. Calls `find` unless it is already known.
pub(crate) fn remember<E>(
    path: &Path,
    fact: Fact,
    find: impl FnOnce() -> Result<String, E>,
) -> Result<String, E> {
    if let Some(value) = known().get(path).and_then(|facts| facts.get(&fact)) {
        return Ok(value.clone());
    }
    let value = find()?;
    known()
        .entry(path.to_owned())
        .or_default()
        .insert(fact, value.clone());
    Ok(value)
}

/// Like [`std::fs::read_to_string`], but remembers the text.
pub(crate) fn read_to_string(path: &Path) -> io::Result<String> {
    remember(path, Fact::Text, || std::fs::read_to_string(path))
}

/// Returns whether `path` is a file, or was one when it was read.
pub(crate) fn is_file(path: &Path) -> bool {
    known().contains_key(path) || lookup::is_file(path)
}

/// Returns the paths of the files that have been read.
pub(crate) fn read_files() -> Vec<PathBuf> {
    let mut inputs = snapshot();
    inputs.retain(|path, facts| facts.contains_key(&Fact::Text) && lookup::is_file(path));
    inputs.into_keys().collect()
}

/// Returns all known facts.
pub(super) fn snapshot() -> Inputs {
    known().clone()
}

/// Adopts the facts that the parent of this worker knows.
pub(super) fn inherit(inputs: Inputs) {
    *known() = inputs;
}
