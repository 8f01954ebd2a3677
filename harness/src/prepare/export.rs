//! Unpacks the archive of a whole class. A bad entry spoils only the submission that it belongs to.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use results::run_dir::remove_tree;
use sandbox::lookup;

use super::archive::{Entry, read_archive};
use super::nesting::has_document_name;
use super::stage::{Quota, Stager};
use super::upload::{MAX_BYTES, MAX_ENTRIES};
use crate::os::list_dir;
use crate::program::files::classify_by_path;

/// The limits of an export, as a multiple of those of one submission.
const LIMIT_FACTOR: usize = 16;

/// An unpacked archive of a class.
pub(crate) struct Export {
    /// The files and folders of the class. Every entry of the archive belongs to one of them.
    pub(crate) paths: Vec<PathBuf>,
    /// The `paths` that are incomplete, with the reason.
    pub(crate) damage: BTreeMap<PathBuf, String>,
}

impl Export {
    /// Unpacks `archive` into `to`, which is replaced. A folder that holds everything else is left
    /// out of the paths, unless its name `is_submission`.
    ///
    /// # Errors
    ///
    /// Fails if the archive is malformed or too large, or has a bad entry outside any submission.
    pub(crate) fn unpack(
        archive: &Path,
        to: &Path,
        is_submission: &dyn Fn(&str) -> bool,
    ) -> io::Result<Self> {
        remove_tree(to)?;
        let mut wrapper = find_wrapper(archive)?;
        if is_submission(&wrapper.to_string_lossy()) {
            wrapper.clear();
        }
        let mut unpacker = Unpacker {
            stager: Stager::with_limits(to, MAX_BYTES, MAX_ENTRIES)?,
            root: to,
            dir: to.join(wrapper),
            quotas: BTreeMap::new(),
            total: Quota::new(LIMIT_FACTOR as u64 * MAX_BYTES, LIMIT_FACTOR * MAX_ENTRIES),
            damage: BTreeMap::new(),
        };
        read_archive(archive, &mut |name, entry| unpacker.add(name, entry))?;
        let Unpacker {
            stager,
            dir,
            quotas,
            mut damage,
            ..
        } = unpacker;
        stager.finish()?;

        for submission in quotas.into_keys().flatten() {
            if submission.metadata().is_err() {
                let reason = "it is a link or a special file, or has a reserved name";
                damage.entry(submission).or_insert(reason.to_owned());
            }
        }

        // A student must be listed even if none of their files could be unpacked.
        let mut paths: BTreeSet<PathBuf> = damage.keys().cloned().collect();
        paths.extend(list_dir(to)?);
        if lookup::is_dir(&dir) {
            paths.extend(list_dir(&dir)?);
        }
        paths.remove(&dir);
        Ok(Self {
            paths: paths.into_iter().collect(),
            damage,
        })
    }
}

/// Gives each submission of an archive a quota of its own.
struct Unpacker<'a> {
    stager: Stager,
    root: &'a Path,
    /// The directory that contains the submissions.
    dir: PathBuf,
    /// The quota of each submission, and that of all other entries.
    quotas: BTreeMap<Option<PathBuf>, Quota>,
    total: Quota,
    damage: BTreeMap<PathBuf, String>,
}

impl Unpacker<'_> {
    fn add(&mut self, name: &str, entry: Entry<'_>) -> io::Result<()> {
        let path = self.root.join(leading_path(name));
        let first = path
            .strip_prefix(&self.dir)
            .ok()
            .and_then(|rest| rest.iter().next());
        let owner = first.map(|first| self.dir.join(first));
        if owner
            .as_ref()
            .is_some_and(|dir| self.damage.contains_key(dir))
        {
            return Ok(());
        }

        let before = *self
            .quotas
            .entry(owner.clone())
            .or_insert_with(|| Quota::new(MAX_BYTES, MAX_ENTRIES));
        self.stager.quota = before;
        let result = self.stager.add_entry(name, entry);
        let after = self.stager.quota;
        self.quotas.insert(owner.clone(), after);

        self.total.spend_bytes(after.bytes - before.bytes)?;
        self.total.spend_entries(after.entries - before.entries)?;
        match (result, owner) {
            (Err(error), Some(owner)) if !lookup::is_machine_failure(&error) => {
                self.damage.insert(owner, error.to_string());
                self.total.spend_entries(1)
            }
            (result, _) => result,
        }
    }
}

/// Returns the folder that holds all submissions, or an empty path. The names of the entries decide
/// that, because a student can keep their own from being unpacked.
fn find_wrapper(archive: &Path) -> io::Result<PathBuf> {
    // Whether each name at the top is a folder.
    let mut tops: BTreeMap<PathBuf, bool> = BTreeMap::new();
    read_archive(archive, &mut |name, entry| {
        let path = leading_path(name);
        let Some(top) = path.iter().next().map(PathBuf::from) else {
            return Ok(());
        };
        let is_dir = path != top || matches!(entry, Entry::Dir);
        let is_hidden = top.to_string_lossy().starts_with('.') || classify_by_path(&top).is_some();
        if !is_hidden && (is_dir || !has_document_name(&top)) && tops.len() < 2 {
            tops.insert(top, is_dir);
        }
        Ok(())
    })?;

    match tops.pop_first() {
        Some((top, true)) if tops.is_empty() => Ok(top),
        _ => Ok(PathBuf::new()),
    }
}

/// Returns the part of an entry's name that stays inside the archive.
fn leading_path(name: &str) -> PathBuf {
    name.split(['/', '\\'])
        .filter(|part| *part != ".")
        .take_while(|part| !["", ".."].contains(part))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Unpacks a class of `amy` and of these further files. Returns each name, and whether it is
    /// damaged.
    fn unpack_with(files: &[String]) -> Vec<(String, bool)> {
        let temp = tempfile::tempdir().unwrap();
        let archive = temp.path().join("class.tar");
        let mut builder = tar::Builder::new(std::fs::File::create(&archive).unwrap());
        for name in files.iter().map(String::as_str).chain(["amy/node.py"]) {
            let mut header = tar::Header::new_gnu();
            header.set_size(0);
            header.set_mode(0o644);
            builder.append_data(&mut header, name, io::empty()).unwrap();
        }
        builder.finish().unwrap();

        let export = Export::unpack(&archive, &temp.path().join("class"), &|_| false).unwrap();
        let describe = |path: &PathBuf| {
            let name = path.file_name().unwrap().to_string_lossy();
            (
                name.chars().take(3).collect(),
                export.damage.contains_key(path),
            )
        };
        export.paths.iter().map(describe).collect()
    }

    #[test]
    fn no_name_spoils_a_classmate() {
        for name in [
            "eve/journal.jsonl.zst".to_owned(),
            format!(r"eve{}\.git", "e".repeat(300)),
        ] {
            let expected = [("amy".to_owned(), false), ("eve".to_owned(), true)];
            assert_eq!(unpack_with(&[name]), expected);
        }
    }

    #[test]
    fn each_submission_has_its_own_quota() {
        // An entry that replaces another counts again.
        let files = vec!["eve/a.txt".to_owned(); MAX_ENTRIES + 1];

        let expected = [("amy".to_owned(), false), ("eve".to_owned(), true)];
        assert_eq!(unpack_with(&files), expected);
    }
}
