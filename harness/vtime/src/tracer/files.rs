//! The names under which programs see their directories, and the files that they have used.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::World;
use crate::aliases::PathAliases;

/// The maximum number of paths in [`World::opened_files`].
const MAX_OPENED_FILES: usize = 20_000;

impl World {
    /// Sets the names of directories. Call this before starting a node.
    pub fn set_aliases(&mut self, aliases: PathAliases) {
        self.aliases = aliases;
    }

    /// Returns the names of directories.
    #[must_use]
    pub fn aliases(&self) -> &PathAliases {
        &self.aliases
    }

    /// Returns the real, absolute paths that programs have tried to read or execute.
    #[must_use]
    pub fn opened_files(&self) -> &BTreeSet<PathBuf> {
        &self.opened_files
    }

    pub(super) fn record_opened_file(&mut self, path: PathBuf) {
        if self.opened_files.len() < MAX_OPENED_FILES {
            self.opened_files.insert(path);
        }
    }

    /// Returns a name for a real path, or for a link target such as `pipe:[123]`, that is the same
    /// in every run.
    pub(super) fn visible_name(&self, real: &[u8]) -> String {
        let name = self.aliases.visible_path(real);
        match &*String::from_utf8_lossy(name.as_deref().unwrap_or(real)) {
            path if path.starts_with("/proc/") || self.stubs.contains(path) => "proc".to_owned(),
            path if let Some((_, rest)) = path.split_once("/.shm/tmp-") => self.visible_name(
                ["/tmp", rest.trim_start_matches(|it| it != '/')]
                    .concat()
                    .as_bytes(),
            ),
            // The name of an `O_TMPFILE` is its inode number.
            path if let Some((dir, _)) = path.split_once("/#") => format!("{dir}/#"),
            path if path.starts_with('/') => path.to_owned(),
            _ => "anonymous".to_owned(),
        }
    }

    /// Records a source of nondeterminism if a node left files outside its working directory, which
    /// is possible unless a sandbox confines its files.
    pub(super) fn record_leftover_files(&mut self, node: usize) {
        let written = std::mem::take(&mut self.nodes[node].external_files);
        if let Some(leftover) = written
            .iter()
            .find(|path| !self.nodes[node].is_confined && path.exists())
        {
            let reason = format!(
                "left files outside its working directory, such as {}, which can affect the next \
                 run",
                leftover.display()
            );
            self.diagnostics.record_nondeterminism(Some(node), reason);
            if self.settings.simulates_disks {
                let reason = "a power loss cannot undo writes outside the working directory";
                self.diagnostics.record_blind_spot(node, reason);
            }
        }
    }
}
