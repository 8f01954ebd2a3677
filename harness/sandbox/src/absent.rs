//! A system without any layer: programs run as they are, and verdicts say so.

use std::io;
use std::process::Command;

use crate::{Layers, Policy};

/// Whether this system can have a sandbox; [`Layers::probe`] says what the machine allows.
pub const EXISTS: bool = false;

/// Confines nothing.
#[derive(Debug)]
pub struct Sandbox(());

impl Sandbox {
    /// Prepares nothing.
    ///
    /// # Errors
    /// None on this system.
    pub fn new(_policy: &Policy, _layers: Layers) -> io::Result<Self> {
        Ok(Self(()))
    }

    /// Leaves the command as it is.
    pub fn wrap(self, _command: &mut Command) {}
}

impl Layers {
    /// None of them.
    #[must_use]
    pub fn probe() -> Self {
        Self::default()
    }
}
