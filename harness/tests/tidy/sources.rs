//! Loads the repository's source files and documentation.

use std::fs;

use support::repo_root;

/// A source or text file, with its path relative to the repository root.
pub(crate) struct SourceFile {
    pub(crate) path: String,
    pub(crate) text: String,
}

/// Reads a file, given its path relative to the repository root.
pub(crate) fn read_repo_file(path: &str) -> String {
    fs::read_to_string(repo_root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Loads all Rust files except the starter templates.
pub(crate) fn rust_sources() -> Vec<SourceFile> {
    let mut files = Vec::new();
    for dir in ["checker", "harness", "nodes", "results", "workloads"] {
        collect_files(dir, ".rs", &mut files);
    }
    assert!(files.len() > 100, "found too few source files");
    files
}

/// Recursively appends the files under `dir` whose names end with `suffix`, in sorted order.
pub(crate) fn collect_files(dir: &str, suffix: &str, files: &mut Vec<SourceFile>) {
    let mut names = Vec::new();
    for entry in fs::read_dir(repo_root().join(dir)).expect(dir) {
        let file_name = entry.expect("an entry").file_name();
        names.push(file_name.into_string().expect("UTF-8"));
    }
    names.retain(|name| !name.starts_with('.') && name != "target");
    names.sort_unstable();

    for name in names {
        let path = format!("{dir}/{name}");
        if path == "nodes/starters" {
            continue;
        }
        if repo_root().join(&path).is_dir() {
            collect_files(&path, suffix, files);
        } else if path.ends_with(suffix) {
            let text = read_repo_file(&path);
            files.push(SourceFile { path, text });
        }
    }
}

impl SourceFile {
    /// Returns whether the file contains only tests.
    pub(crate) fn is_test(&self) -> bool {
        self.path.contains("/tests/") || self.path.ends_with("/tests.rs")
    }

    /// Returns the text that precedes the inline `tests` module.
    pub(crate) fn without_tests(&self) -> &str {
        let end = self.text.find("#[cfg(test)]\nmod tests {");
        &self.text[..end.unwrap_or(self.text.len())]
    }

    /// Returns the `mod name;` line that must declare this file, or `None` for a crate root or a
    /// file outside `src/`.
    pub(crate) fn mod_declaration(&self) -> Option<String> {
        let (_, relative) = self.path.split_once("/src/")?;
        let module = relative
            .strip_suffix("/mod.rs")
            .or(relative.strip_suffix(".rs"))?;
        if matches!(module, "lib" | "main") {
            return None;
        }

        let name = module.rsplit('/').next()?;
        Some(format!("mod {name};"))
    }

    /// Returns the files among `sources` that could contain this file's `mod` declaration.
    pub(crate) fn possible_parents<'a>(&self, sources: &'a [Self]) -> Vec<&'a Self> {
        let module_path = self.path.strip_suffix("/mod.rs").unwrap_or(&self.path);
        let dir = module_path.rsplit_once('/').map_or("", |(dir, _)| dir);
        let paths = [
            format!("{dir}/mod.rs"),
            format!("{dir}/lib.rs"),
            format!("{dir}/main.rs"),
            format!("{dir}.rs"),
        ];

        sources
            .iter()
            .filter(|source| paths.contains(&source.path))
            .collect()
    }
}
