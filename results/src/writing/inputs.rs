//! `inputs.json`: what a grade, a class or a campaign was made from.

use std::collections::BTreeMap;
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
    /// The fingerprint of the inputs that all submissions of a class share.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub shared: String,
    /// The fingerprint of all inputs of each item of a submission, as of the time it was graded.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub items: BTreeMap<String, String>,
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

    /// Atomically writes the inputs of the result in `dir`.
    pub fn write(&self, dir: &Path) -> Result<(), RunDirError> {
        write_json(&dir.join(INPUTS_FILE), self)
    }
}
