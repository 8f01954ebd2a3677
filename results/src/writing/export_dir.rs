//! Writes the exports that are a directory with a file for each student.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};

use super::Export;
use super::export::has_contents;
use super::ledger::Ledger;
use crate::run_dir::{RunDirError, remove_if_empty, remove_tree};

/// A directory that is about to get exactly these files of one format. Other files stay.
#[derive(Debug)]
pub struct ExportDir<'a> {
    format: Export,
    root: &'a Path,
}

impl<'a> ExportDir<'a> {
    /// Creates `root`, and deletes its earlier exports that are not among the relative `names`.
    ///
    /// # Errors
    ///
    /// Fails without a change if that, or writing one of the `names`, would lose a file that
    /// Splitbrain has not written, or that has been edited since.
    pub fn begin(format: Export, root: &'a Path, names: &[&Path]) -> Result<Self, RunDirError> {
        fs::create_dir_all(root).map_err(RunDirError::create(root))?;
        let ledger = Ledger(root);
        let wanted = BTreeSet::from_iter(names.iter().copied());
        let mut outdated = ledger.names(format)?;
        outdated.retain(|name| !wanted.contains(name.as_path()) && stays_inside(name));

        for name in wanted
            .into_iter()
            .chain(outdated.iter().map(PathBuf::as_path))
        {
            let file = root.join(name);
            if has_contents(&file)? && !ledger.owns(name, format)? {
                return Err(format.refusal(&file));
            }
        }

        for name in outdated {
            let file = root.join(&name);
            if has_contents(&file)? {
                remove_tree(&file).map_err(RunDirError::write(&file))?;
            }
            if let Some(dir) = file.parent().filter(|dir| *dir != root) {
                remove_if_empty(dir).map_err(RunDirError::write(dir))?;
            }
            ledger.remove(&name)?;
        }
        Ok(Self { format, root })
    }

    /// Writes the file `name`, which was passed to [`Self::begin`]. Returns its path.
    pub fn write(&self, name: &Path, bytes: &[u8]) -> Result<PathBuf, RunDirError> {
        let file = self.root.join(name);
        // Most files of a large class stay the same.
        if has_contents(&file)? && fs::read(&file).is_ok_and(|old| old == bytes) {
            return Ok(file);
        }

        let dir = file.with_file_name("");
        fs::create_dir_all(&dir).map_err(RunDirError::create(&dir))?;
        let export = self.format.create_below(self.root, name)?;
        export.write_all(bytes)?;
        Ok(file)
    }
}

/// Returns whether a stored path, which is untrusted, is below the directory that it is joined to.
fn stays_inside(name: &Path) -> bool {
    name.components()
        .all(|part| matches!(part, Component::Normal(_)))
}
