//! The version and the packages that a Python project declares.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;
use workloads::language::Language;

use super::project::{Project, SourceFile, python_top_level_imports};

/// The needs in the nearest `pyproject.toml` and `requirements.txt`.
pub(super) struct PythonNeeds<'a> {
    /// The directory of the file that lists the packages, relative to the project's root.
    pub(super) dir: &'a Path,
    /// The lowest minor version of Python 3, or 0.
    pub(super) min_minor: u32,
    /// The packages, in the format of `requirements.txt`.
    pub(super) requirements: String,
    /// The modules that the project imports but does not contain.
    pub(super) imports: BTreeSet<&'a str>,
}

impl<'a> PythonNeeds<'a> {
    /// Returns `None` if the project declares neither a version nor a package.
    pub(super) fn find(project: &'a Project, entry: &'a SourceFile) -> Option<Self> {
        let mut dir = Path::new("");
        let mut min_minor = 0;
        let mut requirements = String::new();
        if let Some(manifest) = project.read_manifest(&entry.path, "pyproject.toml") {
            // Python does not read this file, so an invalid one cannot be held against the program.
            let pyproject: Value = toml::from_str(&manifest.text).unwrap_or_default();
            dir = manifest.dir;
            min_minor = declared_min_minor(&pyproject).unwrap_or(0);
            requirements = declared_packages(&pyproject).join("\n");
        }

        if let Some(manifest) = project.read_manifest(&entry.path, "requirements.txt") {
            dir = manifest.dir;
            requirements = manifest.text;
        }

        let requirements = requirements.trim().to_owned();
        if min_minor == 0 && requirements.is_empty() {
            return None;
        }

        let imports = project
            .files
            .iter()
            .filter(|file| file.language == Language::Python && !file.is_auxiliary())
            .chain([entry])
            .flat_map(|file| python_top_level_imports(&file.text))
            .filter(|name| !project.has_module(name))
            .collect();
        Some(Self {
            dir,
            min_minor,
            requirements,
            imports,
        })
    }
}

/// Returns the lowest minor version that a `pyproject.toml` allows.
fn declared_min_minor(pyproject: &Value) -> Option<u32> {
    let standard = pyproject["project"]["requires-python"].as_str();
    let poetry = pyproject["tool"]["poetry"]["dependencies"]["python"].as_str();
    standard.or(poetry).and_then(parse_min_minor)
}

/// Returns the packages that a `pyproject.toml` lists, in the standard table or in Poetry's.
fn declared_packages(pyproject: &Value) -> Vec<&str> {
    let mut packages = Vec::new();
    if let Some(list) = pyproject["project"]["dependencies"].as_array() {
        packages.extend(list.iter().filter_map(Value::as_str));
    }
    if let Some(table) = pyproject["tool"]["poetry"]["dependencies"].as_object() {
        let names = table.keys().map(String::as_str);
        packages.extend(names.filter(|name| *name != "python"));
    }
    packages
}

/// Returns the minor version of the lower bound in a specifier such as `<3.14, >=3.12`.
fn parse_min_minor(specifier: &str) -> Option<u32> {
    let bound = specifier
        .split(',')
        .map(str::trim)
        .find(|bound| !bound.starts_with(['<', '!']))?;
    let (_, after_major) = bound.split_once("3.")?;
    after_major.split('.').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_lower_bounds_count() {
        let specifiers = ["<3.14, >= 3.9.1", "^3.13", "==3.12.*", "<3.12", ">=2.7"];
        assert_eq!(
            specifiers.map(super::parse_min_minor),
            [Some(9), Some(13), Some(12), None, None]
        );
    }
}
