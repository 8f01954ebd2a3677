//! Finds the place in which a Python program declares its version and its packages.

use std::path::{Path, PathBuf};

use serde_json::Value;
use workloads::language::Language;

use crate::prepare::project::{Project, SourceFile, read_source, static_regex};

/// The needs of a program.
pub(super) struct Needs<'a> {
    /// The directory of the file that declares the packages, relative to the project's root.
    pub(super) dir: &'a Path,
    /// The lowest minor version of Python 3, or 0.
    pub(super) min_minor: u32,
    pub(super) packages: Packages,
}

/// The declaration of a program's packages.
#[derive(PartialEq, Eq)]
pub(super) enum Packages {
    None,
    /// The `requirements.txt` at this relative path.
    Requirements(PathBuf),
    /// The list in the script itself, whose entries pip reads as they are.
    Inline(Vec<String>),
    /// The same list in `pyproject.toml`.
    Project(Vec<String>),
    /// The table of Poetry, which has a syntax of its own.
    Poetry,
}

impl<'a> Needs<'a> {
    /// Returns `None` if the program declares neither a version nor a package.
    pub(super) fn find(project: &Project, entry: &'a SourceFile) -> Option<Self> {
        let mut needs = Self {
            dir: entry.dir(),
            min_minor: 0,
            packages: Packages::None,
        };
        if let Some(dir) = project.find_manifest(&entry.path, "pyproject.toml") {
            needs = Self::of_pyproject(dir, &project.read_toml(&dir.join("pyproject.toml")));
        }
        if let Some(manifest) = project.read_manifest(&entry.path, "requirements.txt")
            && !manifest.text.trim().is_empty()
        {
            needs.dir = manifest.dir;
            needs.packages = Packages::Requirements(manifest.dir.join("requirements.txt"));
        }

        if let Some(metadata) = inline_metadata(&entry.text) {
            needs.min_minor = min_minor(&metadata["requires-python"]);
            if let Some(list) = dependencies(&metadata) {
                needs.packages = Packages::Inline(list);
            }
        }
        (needs.min_minor > 0 || needs.packages != Packages::None).then_some(needs)
    }

    fn of_pyproject(dir: &'a Path, pyproject: &Value) -> Self {
        let poetry = &pyproject["tool"]["poetry"]["dependencies"];
        let uses_poetry = poetry
            .as_object()
            .is_some_and(|table| table.keys().any(|name| name != "python"));
        let packages = match dependencies(&pyproject["project"]) {
            Some(list) => Packages::Project(list),
            None if uses_poetry => Packages::Poetry,
            None => Packages::None,
        };

        let versions = [&pyproject["project"]["requires-python"], &poetry["python"]];
        Self {
            dir,
            min_minor: versions.map(min_minor).into_iter().max().unwrap_or(0),
            packages,
        }
    }
}

/// Returns whether the file at `path` is a Python script that lists packages in its own text.
pub(in crate::prepare) fn has_inline_dependencies(path: &Path) -> bool {
    Language::of_source(path) == Some(Language::Python)
        && inline_metadata(&read_source(path)).is_some_and(|table| dependencies(&table).is_some())
}

/// Returns the `script` block of PEP 723.
fn inline_metadata(text: &str) -> Option<Value> {
    if !text.contains("# /// script") {
        return None;
    }
    let block = static_regex!(r"(?mR)^# /// script$\s+((?:^#(?: .*)?$\s+?)+?)^# ///$");
    let lines = block.captures(text)?.get(1)?.as_str().lines();
    let table = Vec::from_iter(lines.map(|line| line.trim_start_matches('#'))).join("\n");
    toml::from_str(&table).ok()
}

/// Returns the list `dependencies` of a table, unless it is empty.
fn dependencies(table: &Value) -> Option<Vec<String>> {
    let list = table["dependencies"].as_array()?;
    let names = Vec::from_iter(list.iter().filter_map(Value::as_str).map(str::to_owned));
    (!names.is_empty()).then_some(names)
}

/// Returns the minor version of the lower bound in a specifier such as `<3.14, >=3.12`, or 0.
fn min_minor(specifier: &Value) -> u32 {
    let parse = |text: &str| {
        let mut bounds = text.split(',').map(str::trim);
        let bound = bounds.find(|bound| !bound.starts_with(['<', '!']))?;
        let (_, after_major) = bound.split_once("3.")?;
        after_major.split('.').next()?.parse().ok()
    };
    specifier.as_str().and_then(parse).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lower_bounds_count() {
        let specifiers = ["<3.14, >= 3.9.1", "^3.13", "==3.12.*", "<3.12", ">=2.7"];
        let minors = specifiers.map(|text| min_minor(&text.into()));
        assert_eq!(minors, [9, 13, 12, 0, 0]);
    }

    #[test]
    fn inline_metadata_may_have_any_line_endings() {
        let script =
            "#!/bin/python\n# /// script\n# dependencies = [\n#\n#   'a<2',\n# ]\n# ///\n#";
        for text in [script.to_owned(), script.replace('\n', "\r\n")] {
            let metadata = inline_metadata(&text).unwrap();
            assert_eq!(dependencies(&metadata).unwrap(), ["a<2"]);
        }
    }
}
