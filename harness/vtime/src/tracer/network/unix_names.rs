//! The names of programs' own Unix sockets.
//!
//! Without a network namespace, all programs on a machine share one set of abstract names. If
//! another host or another run holds a name, the socket is bound to a substitute.

use std::collections::{BTreeMap, BTreeSet};

/// An abstract name with its leading null byte, or a key that identifies a socket file.
type Name = Vec<u8>;

/// The names that each host has bound. Hosts are given by their indices.
#[derive(Default)]
pub(crate) struct UnixNames {
    /// The host, real name and inode number of every socket that was bound. Sockets of different
    /// types can have the same abstract name.
    bindings: BTreeSet<(usize, Name, u64)>,
    /// The real name, by host and the abstract name that programs see.
    substitutes: BTreeMap<(usize, Name), Name>,
}

impl UnixNames {
    /// Records that the socket `inode` was bound on `host`.
    pub(crate) fn bind(&mut self, host: usize, name: Name, inode: u64) {
        self.bindings.insert((host, name, inode));
    }

    /// Removes `name` from all hosts except `host`.
    pub(crate) fn remove_from_others(&mut self, host: usize, name: &[u8]) {
        self.bindings
            .retain(|(owner, other, _)| *owner == host || other != name);
    }

    /// Returns the sockets that `host` has bound to `name`, including closed ones.
    pub(crate) fn inodes(&self, host: usize, name: &[u8]) -> impl Iterator<Item = u64> {
        let range = (host, name.to_vec(), 0)..=(host, name.to_vec(), u64::MAX);
        self.bindings.range(range).map(|(_, _, inode)| *inode)
    }

    /// Returns whether any host has bound `name`.
    pub(crate) fn is_known(&self, name: &[u8]) -> bool {
        self.bindings.iter().any(|(_, other, _)| other == name)
    }

    /// Records that `real` replaces `taken`, which may itself be a substitute.
    pub(crate) fn substitute(&mut self, host: usize, taken: &[u8], real: Name) {
        let visible = self.visible_name(host, taken).unwrap_or(taken).to_vec();
        self.substitutes.insert((host, visible), real);
    }

    /// Returns the substitute for `visible`, if it has one.
    pub(crate) fn real_name(&self, host: usize, visible: &[u8]) -> Option<&[u8]> {
        let real = self.substitutes.get(&(host, visible.to_vec()))?;
        Some(real)
    }

    /// Returns the name that `real` replaces, if it is a substitute.
    pub(crate) fn visible_name(&self, host: usize, real: &[u8]) -> Option<&[u8]> {
        let ((_, visible), _) = self
            .substitutes
            .iter()
            .find(|((owner, _), substitute)| *owner == host && *substitute == real)?;
        Some(visible)
    }

    /// Returns whether any name of `host` has a substitute.
    pub(crate) fn has_substitutes(&self, host: usize) -> bool {
        self.substitutes.keys().any(|(owner, _)| *owner == host)
    }

    /// Returns the number of entries, which count toward the limit on the tracer's memory.
    pub(crate) fn entry_count(&self) -> usize {
        self.bindings.len() + self.substitutes.len()
    }
}
