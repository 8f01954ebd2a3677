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
    fs::read_to_string(repo_root().join(path)).unwrap_or_else(|e| panic!("{path}: {e}"))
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
    let entries = fs::read_dir(repo_root().join(dir)).unwrap_or_else(|e| panic!("{dir}: {e}"));
    let mut names: Vec<String> = entries
        .map(|entry| {
            entry
                .expect("an entry")
                .file_name()
                .into_string()
                .expect("UTF-8")
        })
        .filter(|name| !name.starts_with('.') && name != "target")
        .collect();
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
        let name = module.rsplit('/').next()?;
        (!matches!(module, "lib" | "main")).then(|| format!("mod {name};"))
    }

    /// Returns the paths of the files that could contain this file's `mod` declaration.
    pub(crate) fn possible_parents(&self) -> Vec<String> {
        let module_path = self.path.strip_suffix("/mod.rs").unwrap_or(&self.path);
        let dir = module_path.rsplit_once('/').map_or("", |(dir, _)| dir);
        let mut parents: Vec<String> = ["mod", "lib", "main"]
            .map(|name| format!("{dir}/{name}.rs"))
            .to_vec();
        parents.push(format!("{dir}.rs"));
        parents
    }
}
