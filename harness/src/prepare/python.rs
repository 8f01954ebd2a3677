//! The version and the packages that a Python project declares.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::language::Language;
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
        let read = |name: &str| {
            let dir = project.find_manifest(&entry.path, name)?;
            Some((dir, project.read(&dir.join(name))))
        };
        let (dir, text) = read("pyproject.toml").unwrap_or((Path::new(""), String::new()));
        // Python does not read this file, so an invalid one cannot be held against the program.
        let manifest: Value = toml::from_str(&text).unwrap_or_default();
        let poetry = &manifest["tool"]["poetry"]["dependencies"];
        let version = manifest["project"]["requires-python"]
            .as_str()
            .or(poetry["python"].as_str());
        let listed = manifest["project"]["dependencies"]
            .as_array()
            .into_iter()
            .flatten();
        let names = poetry
            .as_object()
            .into_iter()
            .flat_map(|it| it.keys().map(String::as_str));
        let packages = listed
            .filter_map(Value::as_str)
            .chain(names.filter(|it| *it != "python"));
        let (dir, requirements) =
            read("requirements.txt").unwrap_or((dir, Vec::from_iter(packages).join("\n")));
        let sources = project
            .files
            .iter()
            .filter(|it| it.language == Language::Python && !it.is_auxiliary());
        let imports = sources
            .chain([entry])
            .flat_map(|it| python_top_level_imports(&it.text));
        let needs = Self {
            dir,
            min_minor: version.and_then(parse_min_minor).unwrap_or(0),
            // PowerShell's `pip freeze >` writes UTF-16.
            requirements: requirements
                .replace(['\0', '\u{fffd}'], "")
                .trim()
                .to_owned(),
            imports: imports.filter(|it| !project.has_module(it)).collect(),
        };
        (needs.min_minor > 0 || !needs.requirements.is_empty()).then_some(needs)
    }
}

/// Returns the minor version of the lower bound in a specifier such as `<3.14, >=3.12`.
fn parse_min_minor(specifier: &str) -> Option<u32> {
    let bound = specifier
        .split(',')
        .map(str::trim)
        .find(|it| !it.starts_with(['<', '!']))?;
    bound.split_once("3.")?.1.split('.').next()?.parse().ok()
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
