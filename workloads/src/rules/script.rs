//! A rule that a program of the user checks.

use schemars::JsonSchema;
use serde::Deserialize;

/// The program of a rule.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Script {
    /// The path of the program, relative to this file.
    Path(String),
    /// The form in which a run stores a script, so that it replays on another machine.
    Stored {
        /// The absolute path of the script.
        path: String,
        /// Its contents.
        text: String,
    },
}

impl Script {
    /// Returns the path of the program.
    #[must_use]
    pub fn path(&self) -> &str {
        let (Self::Path(path) | Self::Stored { path, .. }) = self;
        path
    }
}

/// A rule with the key `script`.
#[derive(Debug, Clone)]
pub(crate) struct ScriptRule {
    /// The statement of the rule, without a period.
    pub(crate) title: String,
    pub(crate) script: Script,
}
