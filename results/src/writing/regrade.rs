//! Replaces the files of a grade as a whole, like a transaction with a rollback journal.
//!
//! Verdicts and pages contain their own paths, so a new grade is written in place. Until it is
//! complete, [`REPLACED_DIR`] has hard links to the old files, and a directory for each item that
//! is being graded. That is enough to undo a regrade that was killed at any point.
//!
//! [`GRADE_FILE`] is the first file to go and the last to come, so it proves that all are there.

use std::path::Path;
use std::{fs, io};

use crate::run_dir::names::{GRADE_FILE, REPLACED_DIR, REPLACED_DRAFT_DIR};
use crate::run_dir::{
    OwnFiles, RunDirError, is_present, link_tree, list, remove_if_empty, remove_tree,
};

/// A handle to the directory of a grade.
#[derive(Debug, Clone, Copy)]
pub struct Regrade<'a>(pub &'a Path);

impl Regrade<'_> {
    /// Sets aside the grade, its pages and the items with these IDs. An earlier regrade must have
    /// been committed or rolled back.
    pub fn begin(self, ids: &[String]) -> Result<(), RunDirError> {
        let begin = || -> io::Result<()> {
            let draft = self.0.join(REPLACED_DRAFT_DIR);
            remove_tree(&draft)?;
            let own = OwnFiles::of_items(self.0, ids)?;
            own.link_into(&draft)?;
            for id in ids {
                fs::create_dir_all(draft.join(id))?;
            }

            fs::rename(draft, self.0.join(REPLACED_DIR))?;
            remove_tree(&self.0.join(GRADE_FILE))?;
            own.remove()
        };
        begin().map_err(RunDirError::write(self.0))
    }

    /// Returns whether a regrade has begun, and has been neither committed nor rolled back.
    #[must_use]
    pub fn is_open(self) -> bool {
        is_present(&self.0.join(REPLACED_DIR))
    }

    /// Deletes what was set aside. The new grade must be complete.
    pub fn commit(self) -> Result<(), RunDirError> {
        self.discard_backup().map_err(RunDirError::write(self.0))
    }

    /// Deletes the files of an unfinished regrade, if there is one, and restores the old ones.
    pub fn roll_back(self) -> Result<(), RunDirError> {
        let backup = self.0.join(REPLACED_DIR);
        let roll_back = || -> io::Result<()> {
            match backup.symlink_metadata() {
                Ok(metadata) if metadata.is_dir() => {}
                Ok(_) => return remove_tree(&backup),
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
                Err(error) => return Err(error),
            }

            let mut entries = list(&backup)?;
            entries.sort_by_key(|entry| entry.file_name() == GRADE_FILE);
            let mut ids = Vec::new();
            for entry in &entries {
                if entry.file_type()?.is_dir() {
                    ids.push(entry.file_name().to_string_lossy().into_owned());
                }
            }

            remove_tree(&self.0.join(GRADE_FILE))?;
            OwnFiles::of_items(self.0, &ids)?.remove()?;
            for entry in entries {
                link_tree(&entry.path(), &self.0.join(entry.file_name()))?;
            }
            for id in ids {
                remove_if_empty(&self.0.join(id))?;
            }
            self.discard_backup()
        };
        roll_back().map_err(RunDirError::write(self.0))
    }

    /// Renames the backup first, so that no part of it is ever taken for the whole.
    fn discard_backup(self) -> io::Result<()> {
        let draft = self.0.join(REPLACED_DRAFT_DIR);
        remove_tree(&draft)?;
        fs::rename(self.0.join(REPLACED_DIR), &draft)?;
        remove_tree(&draft)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(dir: &Path, names: &[&str], text: &str) {
        for name in names {
            let path = dir.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
    }

    fn contents(dir: &Path) -> Vec<String> {
        let mut lines = Vec::new();
        for entry in crate::run_dir::walk_tree(dir).sort_by_file_name() {
            let path = entry.unwrap().into_path();
            if let Ok(text) = fs::read_to_string(&path) {
                lines.push(format!(
                    "{} {text}",
                    path.strip_prefix(dir).unwrap().display()
                ));
            }
        }
        lines
    }

    /// Returns a grade with the items `a` and `b`, in which `a` and `c` have been graded again.
    fn unfinished_regrade() -> (tempfile::TempDir, Vec<String>) {
        let dir = tempfile::tempdir().unwrap();
        let old = ["a/notes", "a/n.stderr.log", "b/n.stderr.log", "grade.json"];
        write(dir.path(), &old, "old");
        let before = contents(dir.path());

        Regrade(dir.path())
            .begin(&["a".into(), "c".into()])
            .unwrap();
        write(
            dir.path(),
            &["a/n.stderr.log", "c/n.stderr.log", "report.html"],
            "new",
        );
        (dir, before)
    }

    #[test]
    fn rollback_restores_every_file() {
        let (dir, before) = unfinished_regrade();

        Regrade(dir.path()).roll_back().unwrap();

        assert_eq!(contents(dir.path()), before);
    }

    #[test]
    fn commit_keeps_other_items_and_the_files_of_the_user() {
        let (dir, _) = unfinished_regrade();

        Regrade(dir.path()).commit().unwrap();
        Regrade(dir.path()).roll_back().unwrap();

        let expected = [
            "a/n.stderr.log new",
            "a/notes old",
            "b/n.stderr.log old",
            "c/n.stderr.log new",
            "report.html new",
        ];
        assert_eq!(contents(dir.path()), expected);
    }
}
