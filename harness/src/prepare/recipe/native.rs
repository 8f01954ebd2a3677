//! The builds of Go, Rust, C and C++ programs.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;
use workloads::language::Language;

use super::{BuildStep, is_installed, with_modules};
use crate::prepare::build::Dependencies;
use crate::prepare::project::{Project, SourceFile};
use crate::program::Settings;

/// Maximum number of directories that a C compiler searches for headers.
const MAX_HEADER_DIRS: usize = 50;

const GO_SCRIPT: &str = concat!(
    include_str!("scripts/go_module.sh"),
    include_str!("scripts/go.sh")
);
/// The start of [`GO_SCRIPT`], for the `go build` commands of scenarios.
pub(in crate::prepare) const GO_MODULE_SCRIPT: &str = include_str!("scripts/go_module.sh");
const CARGO_SCRIPT: &str = include_str!("scripts/cargo.sh");
const RUSTC_SCRIPT: &str =
    r#"rustc --edition 2021 -O -g --cap-lints warn --crate-name node -o "$OUT/node" "$1""#;
const C_SCRIPT: &str = include_str!("scripts/c.sh");

pub(super) fn go_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let module = project.find_manifest(&entry.path, "go.mod");
    let is_sibling = |file: &SourceFile| file.language == Language::Go && file.dir() == entry.dir();
    let is_other_program = |file| is_sibling(file) && file.has_main() && file.path != entry.path;
    // Building the package respects build constraints, but fails if it has two `main` functions.
    let files = if module.is_none() || project.files.iter().any(is_other_program) {
        with_modules(project, entry, is_sibling)
    } else {
        vec![project.root.join(entry.dir())]
    };

    let dir = project.root.join(module.unwrap_or(entry.dir()));
    let mut step = BuildStep::new("go", GO_SCRIPT, dir.clone(), files);
    step.dependencies = Some(Dependencies::Go(dir));
    if project.find_manifest(&entry.path, "go.work").is_some() {
        step.env.push(("HAS_WORKSPACE", "1".to_owned()));
    }
    step
}

pub(super) fn rust_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let Some(dir) = project.find_manifest(&entry.path, "Cargo.toml") else {
        let file = project.root.join(&entry.path);
        return BuildStep::new("rustc", RUSTC_SCRIPT, project.root.clone(), vec![file]);
    };

    // Cargo reports the error if the manifest is invalid.
    let manifest: Value =
        toml::from_str(&project.read(&dir.join("Cargo.toml"))).unwrap_or_default();
    let path = entry.path.strip_prefix(dir).unwrap_or(&entry.path);
    let name = cargo_binary_name(&manifest, path)
        .unwrap_or("node")
        .trim_end_matches(".rs");
    BuildStep {
        env: vec![("NAME", name.to_owned())],
        dependencies: Some(Dependencies::Cargo),
        ..BuildStep::new("cargo", CARGO_SCRIPT, project.root.join(dir), Vec::new())
    }
}

/// Returns the name of the binary whose source is at `path`, relative to its `Cargo.toml`.
fn cargo_binary_name<'a>(manifest: &'a Value, path: &'a Path) -> Option<&'a str> {
    if let Some(bins) = manifest["bin"].as_array() {
        for bin in bins {
            if let Some(bin_path) = bin["path"].as_str()
                && Path::new(bin_path.trim_start_matches("./")) == path
            {
                return bin["name"].as_str();
            }
        }
    }

    match path.strip_prefix("src/bin") {
        Ok(rest) => rest.iter().next()?.to_str(),
        Err(_) => manifest["package"]["name"].as_str(),
    }
}

pub(super) fn c_step(project: &Project, entry: &SourceFile, settings: &Settings) -> BuildStep {
    let files = with_modules(project, entry, |file| {
        file.language == entry.language || file.language == Language::C
    });
    let (compiler, command) = match entry.language {
        Language::C => ("cc", "cc"),
        _ => ("c++", "c++ -std=gnu++20"),
    };
    let mut step = BuildStep::new(compiler, C_SCRIPT, project.root.clone(), files);
    step.env = vec![
        ("COMPILER", command.to_owned()),
        ("HEADERS", header_search_path(project)),
    ];

    let cmake_dir = project.find_top_manifest(&entry.path, "CMakeLists.txt");
    let make_dir = ["Makefile", "makefile"]
        .iter()
        .find_map(|name| project.find_manifest(&entry.path, name));
    let absolute = |dir: &Path| project.root.join(dir).display().to_string();

    // Without the tool, the compiler alone is enough for most projects.
    if let Some(dir) = cmake_dir
        && is_installed("cmake", settings)
    {
        step.tools.insert(0, "cmake");
        step.env.push(("CMAKE_DIR", absolute(dir)));
    } else if let Some(dir) = make_dir
        && is_installed("make", settings)
    {
        step.tools.insert(0, "make");
        step.env.push(("MAKE_DIR", absolute(dir)));
    }
    step
}

/// Returns the directories in which the compiler looks for headers, separated by colons.
fn header_search_path(project: &Project) -> String {
    // Both `#include "a.h"` and `#include "lib/a.h"` must work. Deeper directories are not searched
    // directly, because a library's own `string.h` would shadow the system's.
    let dirs: BTreeSet<&Path> = project
        .header_dirs
        .iter()
        .flat_map(|dir| dir.ancestors())
        .filter(|dir| {
            dir.components().count() == 1 || dir.ends_with("include") || dir.ends_with("src")
        })
        .collect();

    let names: Vec<_> = dirs
        .iter()
        .take(MAX_HEADER_DIRS)
        .filter_map(|dir| dir.to_str())
        .collect();
    names.join(":")
}
