//! Finds the synchronization operations in an executable. It needs no debugging information, and
//! no symbols other than those that the program itself needs.
//!
//! - `go`: Go's channels, locks and atomics.
//! - `native`: those of C, C++ and Rust.
//!
//! The file is untrusted. Every search takes time linear in its size.

mod go;
mod native;

use std::collections::BTreeMap;
use std::path::Path;

use object::Object;

use super::elf::{Image, name_at};
use crate::arch::{BREAKPOINT, exploration};
use crate::switch::SwitchPoint;

/// Limit on the sites of one executable.
const MAX_SITES: usize = 50_000;

/// The synchronization operations of an executable. All addresses are those at link time.
#[derive(Debug, Default)]
pub(crate) struct SyncSites {
    pub(crate) entry: u64,
    pub(crate) sites: BTreeMap<u64, Site>,
    /// The address of `runtime.asyncPreempt` in a Go program.
    pub(crate) go_preempt: Option<u64>,
}

/// An instruction before which a thread may be suspended.
#[derive(Debug)]
pub(crate) struct Site {
    /// The code that a breakpoint replaces.
    pub(crate) original: [u8; BREAKPOINT.len()],
    pub(crate) point: SwitchPoint,
}

/// The reason why the synchronization of a program cannot be explored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unexplorable {
    #[error("that needs an x86-64 processor")]
    Architecture,
    #[error("its executable is too large, or cannot be read")]
    Unreadable,
    #[error("its version of Go is unknown or older than 1.18")]
    GoVersion,
    #[error("its executable has no lock operations of its own")]
    NoSites,
    #[error("Java is not supported")]
    Java,
    #[error("the workers of Node.js are not supported")]
    NodeWorkers,
    #[error("Python did not load the hook, which -E, -I and -S prevent")]
    PythonHook,
}

impl SyncSites {
    /// Searches the contents of the executable at `path`.
    pub(crate) fn find(bytes: &[u8], path: &Path, is_go: bool) -> Result<Self, Unexplorable> {
        if !exploration::IS_SUPPORTED {
            return Err(Unexplorable::Architecture);
        }

        let image = Image::parse(bytes).ok_or(Unexplorable::Unreadable)?;
        let mut found = Self {
            entry: image.file.entry(),
            ..Self::default()
        };
        if is_go {
            go::add_sites(&image, &mut found).ok_or(Unexplorable::GoVersion)?;
        } else {
            native::add_sites(&image, &path.into(), &mut found);
        }

        match found.sites.len() {
            0 if !is_go => Err(Unexplorable::NoSites),
            MAX_SITES => Err(Unexplorable::Unreadable),
            _ => Ok(found),
        }
    }

    fn insert(&mut self, image: &Image<'_>, address: u64, point: SwitchPoint) {
        if self.sites.len() < MAX_SITES
            && let Some(original) = image.array(address)
        {
            self.sites.insert(address, Site { original, point });
        }
    }
}

fn has_prefix(name: &[u8], prefixes: &[&str]) -> bool {
    prefixes
        .iter()
        .any(|prefix| name.starts_with(prefix.as_bytes()))
}
