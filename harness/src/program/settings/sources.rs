//! Remembers what this process has read from the user's suite, scenario and workload files.
//!
//! A confined worker receives these texts, and loads the suite from them. It therefore needs no
//! access to the files, and an edit during a class cannot give students different suites.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::os::read_text;
use sandbox::lookup;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A fact about a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Fact {
    /// Its contents.
    Text,
    /// Its contents, with the absolute paths of the programs of its checks.
    ResolvedText,
    /// Its contents together with those of the files that it refers to.
    SelfContainedText,
    /// Its canonical path.
    Location,
}

/// A fact about the project of a test command that takes a walk of all its files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum ProjectFact {
    /// Its private files, packages and manifests.
    Checkout,
    /// The fingerprint from which its tests were built.
    Hash,
    /// The directories with its Python bytecode.
    Bytecode,
    /// The fingerprints of the files that a compiler reads.
    CompiledSources,
}

/// The definitions that a command has loaded. Its clones share them.
#[derive(Clone, Default)]
pub(crate) struct Sources(Arc<Mutex<Loaded>>);

#[derive(Default, Serialize, Deserialize)]
struct Loaded {
    files: BTreeMap<PathBuf, BTreeMap<Fact, String>>,
    /// The absolute paths of the custom models and scripts that the files name.
    models: BTreeSet<String>,
    /// The JSON of each fact that all seeds of a test command share.
    project: BTreeMap<ProjectFact, String>,
}

impl Sources {
    /// Returns a fact about the file at `path`. Calls `find` unless it is already known.
    pub(crate) fn remember<E>(
        &self,
        path: &Path,
        fact: Fact,
        find: impl FnOnce() -> Result<String, E>,
    ) -> Result<String, E> {
        if let Some(value) = self
            .lock()
            .files
            .get(path)
            .and_then(|facts| facts.get(&fact))
        {
            return Ok(value.clone());
        }
        let value = find()?;
        self.lock()
            .files
            .entry(path.to_owned())
            .or_default()
            .insert(fact, value.clone());
        Ok(value)
    }

    /// Like [`read_text`], but remembers the text.
    pub(crate) fn read_text(&self, path: &Path) -> io::Result<String> {
        self.remember(path, Fact::Text, || read_text(path))
    }

    /// Like [`std::fs::read_to_string`], but remembers the text. Programs get such a file as it is.
    pub(crate) fn read_verbatim(&self, path: &Path) -> io::Result<String> {
        self.remember(path, Fact::Text, || std::fs::read_to_string(path))
    }

    /// Returns whether `path` is a file, or was one when it was read.
    pub(crate) fn is_file(&self, path: &Path) -> bool {
        self.lock().files.contains_key(path) || lookup::is_file(path)
    }

    /// Returns the paths of the files that have been read.
    pub(crate) fn read_files(&self) -> Vec<PathBuf> {
        let mut paths = Vec::new();
        for (path, facts) in &self.lock().files {
            if facts.contains_key(&Fact::Text) && lookup::is_file(path) {
                paths.push(path.clone());
            }
        }
        paths
    }

    /// Records that a file names the custom model or script at an absolute path.
    pub(crate) fn add_model(&self, path: &str) {
        self.lock().models.insert(path.to_owned());
    }

    /// Returns the paths of [`Self::add_model`].
    pub(crate) fn models(&self) -> BTreeSet<String> {
        self.lock().models.clone()
    }

    /// Saves all later runs of this command, which must be seeds of one test, from finding `fact`.
    pub(crate) fn share(&self, fact: ProjectFact, value: &impl Serialize) {
        // JSON cannot hold a path that is not UTF-8.
        if let Ok(json) = results::json::to_line(value) {
            self.lock().project.insert(fact, json);
        }
    }

    /// Returns the value from [`Self::share`], if there is one.
    pub(crate) fn shared<T: DeserializeOwned>(&self, fact: ProjectFact) -> Option<T> {
        serde_json::from_str(self.lock().project.get(&fact)?).ok()
    }

    fn lock(&self) -> MutexGuard<'_, Loaded> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Serialize for Sources {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.lock().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Sources {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self(Arc::new(Mutex::deserialize(deserializer)?)))
    }
}
