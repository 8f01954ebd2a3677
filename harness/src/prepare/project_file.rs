//! `splitbrain.toml`, with which a project overrides the detection of its programs.

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;

use super::error::{PrepareError, PrepareErrorKind};
use super::project::read_source;

/// The name of the file, which is in the top directory of the project.
pub const PROJECT_FILE: &str = "splitbrain.toml";

/// The contents of the file.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ProjectFile {
    /// A shell command that builds all programs.
    pub build: Option<String>,
    /// A glob for the program of each item, workload or suite.
    pub program: BTreeMap<String, String>,
}

impl ProjectFile {
    /// Reads the file in `root`. A missing file sets nothing.
    pub(super) fn load(root: &Path) -> Result<Self, PrepareError> {
        let text = read_source(&root.join(PROJECT_FILE));
        toml::from_str(&text).map_err(|error| {
            let offset = error.span().map_or(0, |span| span.start);
            let newline_count = text
                .bytes()
                .take(offset)
                .filter(|byte| *byte == b'\n')
                .count();
            let line = newline_count + 1;
            Self::error(&format!("line {line}: {}", error.message()))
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
