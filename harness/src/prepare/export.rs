//! Unpacks the archive of a whole class. A bad entry spoils only the submission that it belongs to.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use results::run_dir::remove_tree;

use super::nesting::only_subdirectory;
use super::stage::Stager;
use super::upload::{MAX_BYTES, MAX_ENTRIES, Upload};
use crate::os::list_dir;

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
    /// Unpacks `archive` into `to`, which is replaced.
    ///
    /// # Errors
    ///
    /// Fails if the archive is malformed or too large, or has a bad entry outside any submission.
    pub(crate) fn unpack(archive: &Path, to: &Path) -> io::Result<Self> {
        remove_tree(to)?;
        let mut stager = Stager::with_limits(
            to,
            LIMIT_FACTOR as u64 * MAX_BYTES,
            LIMIT_FACTOR * MAX_ENTRIES,
        )?;
        stager.rejected = Some(BTreeMap::new());
        stager.add_upload(&Upload::new(archive))?;
        let rejected = stager.rejected.take().unwrap_or_default();
        let prefixes = std::mem::take(&mut stager.prefixes);
        stager.finish()?;

        let dir = only_subdirectory(to).unwrap_or(to.to_owned());
        let mut damage = BTreeMap::new();
        for (name, error) in rejected {
            let Some(submission) = find_owner(&name, to, &dir) else {
                return Err(error);
            };
            damage.insert(submission, error.to_string());
        }
        for prefix in prefixes {
            if let Some(submission) = find_owner(&prefix, to, &dir)
                && !submission.try_exists()?
            {
                let reason = "it is a link or a special file, or has a reserved name";
                damage.entry(submission).or_insert(reason.to_owned());
            }
        }

        // A student must be listed even if none of their files could be unpacked.
        let mut paths: BTreeSet<PathBuf> = damage.keys().cloned().collect();
        paths.extend(list_dir(to)?);
        paths.extend(list_dir(&dir)?);
        paths.remove(&dir);
        Ok(Self {
            paths: paths.into_iter().collect(),
            damage,
        })
    }
}

/// Returns the entry of `dir` in which the path `name` starts. It is relative to `root`.
fn find_owner(name: &str, root: &Path, dir: &Path) -> Option<PathBuf> {
    let parts = name
        .split(['/', '\\'])
        .take_while(|part| !["", ".."].contains(part));
    let path = root.join(PathBuf::from_iter(parts));
    let first = path.strip_prefix(dir).ok()?.iter().next()?;
    Some(dir.join(first))
}
