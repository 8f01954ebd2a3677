//! The degree to which the sandbox isolated programs from each other and from the host.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The sandbox that the programs ran in.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SandboxInfo {
    /// The degree of isolation that the sandbox provided.
    pub sandbox: SandboxLevel,
    /// The resources that programs could still access, as named in `docs/reference/sandbox.md`.
    pub sandbox_open: Vec<String>,
}

/// The degree of isolation that the sandbox provided.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SandboxLevel {
    /// All sandbox layers were active.
    Full,
    /// Only the layers that this machine supports were active.
    Partial,
    /// No sandbox. Programs ran with the user's permissions.
    #[default]
    None,
}

impl fmt::Display for SandboxInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.sandbox {
            SandboxLevel::Full => "full",
            SandboxLevel::Partial => "partial",
            SandboxLevel::None => "none",
        })?;
        if !self.sandbox_open.is_empty() {
            write!(f, " (not isolated: {})", self.sandbox_open.join(", "))?;
        }
        Ok(())
    }
}
