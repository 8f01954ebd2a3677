//! Decides whether a module that the machine lacks is a library, or the student's own work.
//!
//! Both look the same in an import. But every test file tests some part of the submission. If the
//! submission has nothing that a file names, the student has left out that part. If it has, a
//! module that is still missing may be a library.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::imports::{Import, Loader};
use crate::prepare::language::Language;
use crate::prepare::project::static_regex;

/// A module that the tests need, and that neither the machine nor the submission has.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct MissingLibrary {
    pub(super) name: String,
    /// Whether the teacher's manifest lists it. Otherwise it may be the student's work.
    pub(super) is_declared: bool,
}

/// The teacher's files in one language.
pub(super) struct TestFiles<'a> {
    loader: &'a Loader,
    given: &'a BTreeMap<PathBuf, String>,
    sources: Vec<Source<'a>>,
}

struct Source<'a> {
    path: &'a Path,
    text: &'a str,
    imports: Vec<Import>,
}

impl<'a> TestFiles<'a> {
    pub(super) fn new(
        loader: &'a Loader,
        command: &[String],
        given: &'a BTreeMap<PathBuf, String>,
    ) -> Self {
        let mut sources = Vec::new();
        for (path, text) in given {
            if Language::from_extension(path) == Some(loader.language) {
                sources.push(Source {
                    path,
                    text,
                    imports: loader.imports(text),
                });
            }
        }

        // `python3 -m NAME` imports that module before any file.
        if let [_, flag, module, ..] = command
            && flag == "-m"
            && loader.language == Language::Python
        {
            sources.push(Source {
                path: Path::new(""),
                text: "",
                imports: loader.imports(&format!("import {module}")),
            });
        }
        Self {
            loader,
            given,
            sources,
        }
    }

    /// Returns the modules that must come from the machine or from the submission.
    pub(super) fn required_modules(&self) -> Vec<String> {
        let is_given = |name: &str| {
            let mut entries = self.given.keys().flat_map(|path| path.ancestors());
            entries.any(|entry| is_module(entry, name))
        };
        let names: BTreeSet<_> = self
            .imports()
            .filter(|import| import.is_required && !is_given(&import.name))
            .map(|import| import.name.clone())
            .collect();
        Vec::from_iter(names)
    }

    /// Returns a `missing` module that may be a library. The submission has `entries`.
    pub(super) fn find_missing_library(
        &self,
        missing: &[String],
        entries: &[PathBuf],
    ) -> Option<MissingLibrary> {
        let mut missing = Vec::from_iter(missing);
        missing.retain(|name| !entries.iter().any(|entry| is_module(entry, name)));
        if let Some(name) = missing.iter().find(|name| self.is_declared(name)) {
            return Some(MissingLibrary {
                name: (*name).clone(),
                is_declared: true,
            });
        }

        let import = self
            .groups()
            .into_iter()
            .filter(|group| group.iter().any(|source| source.names_any_of(entries)))
            .flatten()
            .flat_map(|source| &source.imports)
            .find(|import| import.is_required && missing.contains(&&import.name))?;
        Some(MissingLibrary {
            name: import.name.clone(),
            is_declared: false,
        })
    }

    fn imports(&self) -> impl Iterator<Item = &Import> {
        self.sources.iter().flat_map(|source| &source.imports)
    }

    fn is_declared(&self, module: &str) -> bool {
        self.given.iter().any(|(path, text)| {
            path.ends_with(self.loader.manifest) && self.loader.declares(text, module)
        })
    }

    /// Returns each test file together with all helpers, such as `conftest.py`.
    fn groups(&self) -> Vec<Vec<&Source<'a>>> {
        let (tests, helpers): (Vec<_>, Vec<_>) =
            self.sources.iter().partition(|source| self.is_test(source));
        if tests.is_empty() {
            return vec![helpers];
        }
        tests
            .into_iter()
            .map(|test| [&[test], &helpers[..]].concat())
            .collect()
    }

    fn is_test(&self, source: &Source<'_>) -> bool {
        let test_name = static_regex!(r"^test|[._](test|spec)$");
        let stem = source.path.file_stem().unwrap_or_default();
        let is_imported = self
            .imports()
            .any(|import| is_module(source.path, &import.name));
        test_name.is_match(&stem.to_string_lossy()) && !is_imported
    }
}

impl Source<'_> {
    /// Returns whether it imports one of `entries`, or has the name of one, as to start a server.
    fn names_any_of(&self, entries: &[PathBuf]) -> bool {
        let is_separator =
            |character: char| !character.is_alphanumeric() && !"._-".contains(character);
        let mut file_names = BTreeSet::from_iter(self.text.split(is_separator));
        file_names.retain(|word| word.contains('.'));

        entries.iter().any(|entry| {
            let name = entry.file_name().unwrap_or_default().to_string_lossy();
            let is_entry = |import: &Import| is_module(entry, &import.name);
            file_names.contains(&*name) || self.imports.iter().any(is_entry)
        })
    }
}

/// Returns whether the file or directory at `path` is the module `name` for some search path.
fn is_module(path: &Path, name: &str) -> bool {
    !name.is_empty() && (path.ends_with(name) || path.with_extension("").ends_with(name))
}
