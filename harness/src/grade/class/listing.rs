//! Lists the files in the directory or archive that `--all` names.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::Exit;
use results::outcome::EXPORT_DIR;
use sandbox::lookup;

use super::files::ClassFile;
use crate::error::FatalError;
use crate::os::list_dir;
use crate::prepare::{Export, decode_name, is_archive};
use crate::program::Settings;

/// Entries that learning management systems and operating systems add to an export.
const NOT_SUBMISSIONS: [&str; 5] = [
    "Thumbs.db",
    "__MACOSX",
    "desktop.ini",
    "index.html",
    "submission_metadata.yml",
];

/// The entries of a [`Source`].
#[derive(Default)]
pub(super) struct Listing {
    pub(super) files: Vec<ClassFile>,
    /// The names of those that are not submissions.
    pub(super) ignored: Vec<String>,
}

/// A handle to a directory or an archive of submissions.
#[derive(Clone, Copy)]
pub(super) struct Source<'a>(pub(super) &'a Path);

impl Source<'_> {
    /// Returns the canonical path.
    pub(super) fn location(self) -> Result<PathBuf, FatalError> {
        self.0.canonicalize().map_err(|error| {
            let message = format!("--all {}: {error}", self.0.display());
            FatalError::new(Exit::NoInput, message)
        })
    }

    /// Reads the entries. Ignores hidden files, and any entry that contains one of the `excluded`
    /// paths, such as the results directory or the CSV file.
    ///
    /// An archive is unpacked below `dir`. If it has only one folder, that holds the submissions,
    /// unless its name `is_submission`.
    pub(super) fn list(
        self,
        dir: &Path,
        excluded: &[PathBuf],
        is_submission: &dyn Fn(&str) -> bool,
        settings: &Settings,
    ) -> Result<Listing, FatalError> {
        let source = self.0.display();
        let mut export = if lookup::is_file(self.0) && is_archive(self.0) {
            let to = dir.join(EXPORT_DIR).join("named");
            Export::unpack(self.0, &to, is_submission).map_err(|error| {
                FatalError::new(Exit::BadData, format!("cannot unpack {source}: {error}"))
            })?
        } else {
            let paths = list_dir(self.0).map_err(|error| {
                let message = format!("cannot read the --all directory {source}: {error}");
                FatalError::new(Exit::NoInput, message)
            })?;
            let damage = BTreeMap::new();
            Export { paths, damage }
        };

        let location = self.location()?.to_string_lossy().into_owned();
        let excluded = Vec::from_iter(excluded.iter().filter_map(|path| real_ancestor(path)));
        let mut listing = Listing::default();
        for path in &export.paths {
            let name = decode_name(path.file_name().unwrap_or_default());
            let is_clutter = name.starts_with('.') || NOT_SUBMISSIONS.contains(&name.as_str());
            if is_clutter || contains_any(path, &excluded) {
                listing.ignored.push(name);
            } else {
                let damage = export.damage.remove(path);
                listing
                    .files
                    .push(ClassFile::read(path, &location, damage, settings));
            }
        }
        Ok(listing)
    }
}

/// Returns the canonical form of the part of `path` that exists.
fn real_ancestor(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).unwrap_or(path.to_owned());
    path.ancestors().find_map(lookup::canonicalize)
}

/// Returns whether one of the canonical `paths` is `entry` or lies inside it.
fn contains_any(entry: &Path, paths: &[PathBuf]) -> bool {
    let Some(real_entry) = lookup::canonicalize(entry) else {
        return false;
    };
    !lookup::is_symlink(entry) && paths.iter().any(|path| path.starts_with(&real_entry))
}
