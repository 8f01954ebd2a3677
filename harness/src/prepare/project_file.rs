//! `splitbrain.toml`, with which a project overrides the detection of its programs.

use std::collections::BTreeMap;
use std::path::Path;

use results::run_dir::open_regular_file;
use sandbox::lookup;
use schemars::JsonSchema;
use serde::Deserialize;
use workloads::syntax::TomlFile;

use super::error::{PrepareError, PrepareErrorKind};

/// The name of the file, which is in the top directory of the project.
pub const PROJECT_FILE: &str = "splitbrain.toml";

/// The contents of the file.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ProjectFile {
    /// A shell command that builds all programs.
    pub build: Option<String>,
    /// A glob for the program of each item, workload or suite.
    pub program: BTreeMap<String, String>,
}

impl ProjectFile {
    /// Reads the file in `root`. A missing file sets nothing.
    pub(super) fn load(root: &Path) -> Result<Self, PrepareError> {
        let path = root.join(PROJECT_FILE);
        let text = match lookup::ok(&path, open_regular_file(&path, u64::MAX)) {
            Some(file) => {
                checker::text::read(file).map_err(|error| Self::error(&error.to_string()))?
            }
            None => String::new(),
        };
        TomlFile::parse(&text, |_, project| project).map_err(|invalid| {
            // The reason must fit into a row of the class's table.
            let first = &invalid.errors[0];
            Self::error(&format!("line {}: {}", first.line, first.message))
        })
    }

    /// Returns the error for a mistake in the file.
    #[must_use]
    pub fn error(reason: &str) -> PrepareError {
        PrepareError::new(
            PrepareErrorKind::Unreadable,
            format!("invalid {PROJECT_FILE}: {reason}"),
        )
    }
}
