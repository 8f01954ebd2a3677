//! Stub for unsupported platforms. Programs run unconfined, and the verdict records that.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{Layers, LowLimit, Policy, View};

/// Whether this platform supports sandboxing. [`Layers::probe`] detects the available layers.
pub const IS_SUPPORTED: bool = false;

/// A no-op sandbox.
#[derive(Debug)]
pub struct Sandbox(());

impl Sandbox {
    /// Creates a no-op sandbox.
    ///
    /// # Errors
    /// Never fails on this platform.
    pub fn new(_policy: &Policy, _layers: Layers) -> io::Result<Self> {
        Ok(Self(()))
    }

    /// Creates a no-op sandbox, because this platform cannot change a program's user.
    #[must_use]
    pub fn unprivileged_only(_working_dir: &Path, _is_traced: bool) -> Self {
        Self(())
    }

    /// Leaves the command unchanged.
    ///
    /// # Errors
    /// Never fails on this platform.
    pub fn wrap_supervisor(_command: &mut Command, _view: View, _layers: Layers) -> io::Result<()> {
        Ok(())
    }

    /// Leaves the command unchanged.
    pub fn wrap_command(self, _command: &mut Command) {}
}

impl Layers {
    /// Returns an empty set of layers.
    #[must_use]
    pub fn probe() -> Self {
        Self::default()
    }
}

/// Returns `None`, because this platform promises no limits.
#[must_use]
pub fn find_low_limit(_max_memory_bytes: u64, _max_file_bytes: u64) -> Option<LowLimit> {
    None
}

/// Never exists, because this platform cannot see which files a command opens.
#[derive(Debug)]
pub enum OpenLog {}

impl OpenLog {
    /// Returns `None`.
    ///
    /// # Errors
    /// Never fails on this platform.
    pub fn start(_host_user: Option<u32>) -> io::Result<Option<Self>> {
        Ok(None)
    }

    /// Stands for the function on Linux.
    ///
    /// # Errors
    /// Cannot be called on this platform.
    pub fn attach(&self, _command: &mut Command) -> io::Result<()> {
        match *self {}
    }

    /// Stands for the function on Linux.
    #[must_use]
    pub fn finish(self) -> BTreeSet<PathBuf> {
        match self {}
    }
}

/// Never exists, because this platform cannot change a program's user.
#[derive(Debug)]
pub enum Impersonation {}

impl Impersonation {
    /// Stands for the function on Linux.
    ///
    /// # Errors
    /// Always fails on this platform.
    pub fn start(_user: u32) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// Stands for the function on Linux.
///
/// # Errors
/// Always fails on this platform.
pub fn transfer_files(_path: &Path, _from: u32, _to: u32) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Stands for the function on Linux.
///
/// # Errors
/// Always fails on this platform.
pub fn freeze_files(_path: &Path, _user: u32) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Stands for the function on Linux.
///
/// # Errors
/// Always fails on this platform.
pub fn kill_processes(_user: u32, _spare: u32) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
