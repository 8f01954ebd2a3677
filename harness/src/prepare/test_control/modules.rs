//! Lists the modules that a course's tests import, and the libraries that the course declares.
//!
//! A library and the student's own work look the same in an import. Only a manifest among the
//! teacher's files can tell them apart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use workloads::language::Language;

use super::imports::{Import, Loader, normalize};

/// The teacher's files in one language.
pub(super) struct TestFiles<'a> {
    loader: &'a Loader,
    given: &'a BTreeMap<PathBuf, String>,
    imports: Vec<Import>,
}

impl<'a> TestFiles<'a> {
    pub(super) fn new(
        loader: &'a Loader,
        command: &[String],
        given: &'a BTreeMap<PathBuf, String>,
    ) -> Self {
        let mut imports = Vec::new();
        for (path, text) in given {
            if Language::of_source(path) == Some(loader.language) {
                imports.extend(loader.imports(text));
            }
        }

        // `python3 -m NAME` imports that module before any file.
        if let [_, flag, module, ..] = command
            && flag == "-m"
            && loader.language == Language::Python
        {
            imports.extend(loader.imports(&format!("import {module}")));
        }
        Self {
            loader,
            given,
            imports,
        }
    }

    /// Returns the modules that must come from the machine or from the submission.
    pub(super) fn required_modules(&self) -> Vec<String> {
        let is_given = |name: &str| {
            let mut entries = self.given.keys().flat_map(|path| path.ancestors());
            entries.any(|entry| is_module(entry, name))
        };
        let names: BTreeSet<_> = self
            .imports
            .iter()
            .filter(|import| import.is_required && !is_given(&import.name))
            .map(|import| import.name.clone())
            .collect();
        Vec::from_iter(names)
    }

    /// Returns the libraries in the teacher's manifests, or `None` if there is no manifest.
    pub(super) fn declared_libraries(&self) -> Option<Vec<String>> {
        let mut libraries = None;
        for (path, text) in self.given {
            if path.ends_with(self.loader.manifest) {
                let known: &mut Vec<String> = libraries.get_or_insert_default();
                known.extend(self.loader.libraries(text));
            }
        }
        libraries
    }
}

/// Returns whether `module` is the library of a manifest, or a part of it.
pub(super) fn belongs_to(module: &str, library: &str) -> bool {
    Path::new(&normalize(module)).starts_with(library)
}

/// Returns whether the file or directory at `path` is the module `name` for some search path.
pub(super) fn is_module(path: &Path, name: &str) -> bool {
    !name.is_empty() && (path.ends_with(name) || path.with_extension("").ends_with(name))
}
