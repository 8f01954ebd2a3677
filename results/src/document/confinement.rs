//! How far programs were shut off from each other and from the machine.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The sandbox that programs ran in. Earlier versions had none, and say nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Confinement {
    /// How much of the sandbox was in force.
    pub sandbox: SandboxLevel,
    /// What programs could still reach, in the words of `docs/concepts/sandbox.md`.
    pub sandbox_open: Vec<String>,
}

/// How much of the sandbox was in force.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SandboxLevel {
    /// All of it.
    Full,
    /// What the machine allows.
    Partial,
    /// Nothing: programs had the rights of the user.
    #[default]
    None,
}

impl fmt::Display for Confinement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.sandbox {
            SandboxLevel::Full => "full",
            SandboxLevel::Partial => "partial",
            SandboxLevel::None => "none",
        })?;
        match self.sandbox_open.is_empty() {
            true => Ok(()),
            false => write!(f, " (open: {})", self.sandbox_open.join(", ")),
        }
    }
}
