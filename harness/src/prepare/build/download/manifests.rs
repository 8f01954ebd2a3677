//! Finds and reads the files of a project that declare dependencies.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use results::untrusted::UntrustedDir;

use crate::prepare::upload::{MAX_ENTRIES, walk};

/// Maximum size of a manifest or a lock file.
const MAX_FILE_BYTES: u64 = 4 << 20;
/// Maximum number of manifests with the same name.
const MAX_MANIFESTS: usize = 50;

/// The files of a project. All paths are relative to its root.
pub(super) struct Manifests {
    root: UntrustedDir,
    files: Vec<PathBuf>,
}

impl Manifests {
    /// Lists the files below `root`.
    pub(super) fn scan(root: &Path) -> io::Result<Self> {
        let mut files = Vec::new();
        for entry in walk(root).take(MAX_ENTRIES).flatten() {
            if !entry.file_type().is_dir()
                && let Ok(relative) = entry.path().strip_prefix(root)
            {
                files.push(relative.to_owned());
            }
        }

        Ok(Self {
            root: UntrustedDir::open(root)?,
            files,
        })
    }

    /// Converts the absolute path of a file or directory in the project.
    pub(super) fn relative<'a>(&self, dir: &'a Path) -> &'a Path {
        dir.strip_prefix(self.root.path()).unwrap_or(Path::new(""))
    }

    pub(super) fn contains(&self, file: &Path) -> bool {
        self.root.metadata(file).is_ok()
    }

    pub(super) fn files_with_extension(&self, extension: &str) -> impl Iterator<Item = &PathBuf> {
        self.files
            .iter()
            .filter(move |file| file.extension() == Some(extension.as_ref()))
    }

    /// Returns the directories that have a file with this name, except those of installed packages.
    pub(super) fn dirs_with(&self, name: &str) -> Vec<&Path> {
        let is_installed = |dir: &Path| {
            dir.iter()
                .any(|part| part == "node_modules" || part == "vendor")
        };
        self.files
            .iter()
            .filter(|file| file.ends_with(name))
            .filter_map(|file| file.parent())
            .filter(|dir| !is_installed(dir))
            .take(MAX_MANIFESTS)
            .collect()
    }

    /// Returns the text of a file. One that cannot be read is empty here, and the build reports it.
    pub(super) fn read(&self, file: &Path) -> String {
        let bytes = self.root.read(file, MAX_FILE_BYTES).unwrap_or_default();
        checker::text::decode_lossy(&bytes).into_owned()
    }

    /// Returns the text of each file in and below `top` that has one of `names`.
    pub(super) fn read_all(&self, top: &Path, names: &[&str]) -> BTreeMap<PathBuf, String> {
        let mut texts = BTreeMap::new();
        for name in names {
            for dir in self.dirs_with(name) {
                if dir.starts_with(top) {
                    texts.insert(dir.join(name), self.read(&dir.join(name)));
                }
            }
        }
        texts
    }
}
