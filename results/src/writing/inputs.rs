//! `inputs.json`: what a grade, a class or a campaign was made from.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::exit::Exit;
use crate::run_dir::names::INPUTS_FILE;
use crate::run_dir::{RunDirError, read_json, write_json};

/// The facts from which a later command decides what it may keep. Each kind of result has only
/// those that it needs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, tag = "schema", rename = "splitbrain/inputs/1")]
pub struct Inputs {
    /// The hash of the Splitbrain binary.
    pub splitbrain: String,
    /// The paths and the arguments with which a single `grade` has named its programs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub programs: Vec<String>,
    /// The fingerprint of the options and variables that all items share.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub shared: String,
    /// The fingerprint of the program: its files, its own options and its build tools.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub program: String,
    /// The fingerprint of each item, with the files that it names.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub items: BTreeMap<String, String>,
    /// The flags with which the user has allowed the builds more than they get by default.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub consents: BTreeSet<String>,
    /// The IDs of the items that a single `grade` has always left out. Earlier versions have stored
    /// none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub omitted_items: Option<Vec<String>>,
    /// The fingerprint of each installed file that the programs have read, or have looked for.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub installed: BTreeMap<String, String>,
}

impl Inputs {
    /// Reads the inputs of the result in `dir`. If they are missing or damaged, they match nothing.
    ///
    /// # Errors
    ///
    /// Fails on an I/O error.
    pub fn read(dir: &Path) -> Result<Self, RunDirError> {
        match read_json(&dir.join(INPUTS_FILE)) {
            Err(error) if error.exit_code() != Exit::Io => Ok(Self::default()),
            result => result,
        }
    }

    /// Returns one hash of the fingerprints of a grade.
    #[must_use]
    pub fn hash(&self) -> String {
        let parts = format!("{:?}", (&self.shared, &self.program, &self.items));
        format!("blake3:{}", blake3::hash(parts.as_bytes()))
    }

    /// Atomically writes the inputs of the result in `dir`.
    pub fn write(&self, dir: &Path) -> Result<(), RunDirError> {
        write_json(&dir.join(INPUTS_FILE), self)
    }
}
