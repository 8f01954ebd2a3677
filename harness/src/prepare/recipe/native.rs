//! The builds of Go, Rust, C and C++ programs.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::{BuildStep, is_installed, with_modules};
use crate::prepare::build::Dependencies;
use crate::prepare::language::Language;
use crate::prepare::project::{Project, SourceFile};

/// Maximum number of directories that a C compiler searches for headers.
const MAX_HEADER_DIRS: usize = 50;

const GO_SCRIPT: &str = include_str!("scripts/go.sh");
const CARGO_SCRIPT: &str = include_str!("scripts/cargo.sh");
const RUSTC_SCRIPT: &str = r#"rustc --edition 2021 -O -g --crate-name node -o "$OUT/node" "$1""#;
const C_SCRIPT: &str = include_str!("scripts/c.sh");

pub(super) fn go_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let module = project.find_manifest(&entry.path, "go.mod");
    let is_sibling = |file: &SourceFile| file.language == Language::Go && file.dir() == entry.dir();
    let is_other_program = |file| is_sibling(file) && file.has_main() && file.path != entry.path;
    // Building the package respects build constraints, but fails if it has two `main` functions.
    let files = match module.is_none() || project.files.iter().any(is_other_program) {
        true => with_modules(project, entry, is_sibling),
        false => vec![project.root.join(entry.dir())],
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
    let mut bins = manifest["bin"].as_array().into_iter().flatten();
    let declared = bins.find(|bin| {
        bin["path"]
            .as_str()
            .is_some_and(|it| Path::new(it.trim_start_matches("./")) == path)
    });
    let name = match (declared, path.strip_prefix("src/bin")) {
        (Some(bin), _) => bin["name"].as_str(),
        (None, Ok(rest)) => rest.iter().next().and_then(|name| name.to_str()),
        (None, Err(_)) => manifest["package"]["name"].as_str(),
    };
    let name = name.unwrap_or("node").trim_end_matches(".rs");
    BuildStep {
        env: vec![("NAME", name.to_owned())],
        dependencies: Some(Dependencies::Cargo),
        ..BuildStep::new("cargo", CARGO_SCRIPT, project.root.join(dir), Vec::new())
    }
}

pub(super) fn c_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let files = with_modules(project, entry, |file| {
        [entry.language, Language::C].contains(&file.language)
    });
    // Both `#include "a.h"` and `#include "lib/a.h"` must work. Deeper directories are not searched
    // directly, because a library's own `string.h` would shadow the system's.
    let dirs = project.header_dirs.iter().flat_map(|dir| dir.ancestors());
    let dirs = dirs.filter(|dir| {
        dir.components().count() == 1 || dir.ends_with("include") || dir.ends_with("src")
    });
    let dirs: BTreeSet<&Path> = dirs.collect();
    let headers: Vec<_> = dirs
        .iter()
        .take(MAX_HEADER_DIRS)
        .filter_map(|dir| dir.to_str())
        .collect();
    let (tool, command) = match entry.language {
        Language::C => ("cc", "cc"),
        _ => ("c++", "c++ -std=gnu++20"),
    };
    let mut step = BuildStep::new(tool, C_SCRIPT, project.root.clone(), files);
    step.env = vec![
        ("COMPILER", command.to_owned()),
        ("HEADERS", headers.join(":")),
    ];
    let cmake = project.find_top_manifest(&entry.path, "CMakeLists.txt");
    let make = ["Makefile", "makefile"]
        .iter()
        .find_map(|it| project.find_manifest(&entry.path, it));
    let (tool, variable, dir) = match (cmake, make) {
        // Without the tool, the compiler alone is enough for most projects.
        (Some(dir), _) if is_installed("cmake") => ("cmake", "CMAKE_DIR", dir),
        (_, Some(dir)) if is_installed("make") => ("make", "MAKE_DIR", dir),
        _ => return step,
    };
    step.tools.insert(0, tool);
    step.env
        .push((variable, project.root.join(dir).display().to_string()));
    step
}
