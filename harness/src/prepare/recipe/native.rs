//! The builds of Go, Rust, C and C++ programs.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;
use workloads::language::Language;

use super::{Recipe, Target, describe_ignored};
use crate::prepare::build::{Blame, Dependencies, Step};
use crate::prepare::project::{Project, SourceFile};
use crate::program::Program;

/// Maximum number of directories that a C compiler searches for headers.
const MAX_HEADER_DIRS: usize = 50;

const GO_SCRIPT: &str = concat!(
    include_str!("scripts/go_module.sh"),
    include_str!("scripts/go.sh")
);
/// The start of [`GO_SCRIPT`], for the `go build` commands of scenarios.
pub(in crate::prepare) const GO_MODULE_SCRIPT: &str = include_str!("scripts/go_module.sh");
const CARGO_SCRIPT: &str = include_str!("scripts/cargo.sh");
const RUSTC_SCRIPT: &str = concat!(
    include_str!("scripts/standards.sh"),
    include_str!("scripts/rustc.sh")
);
const C_SCRIPT: &str = concat!(
    include_str!("scripts/standards.sh"),
    include_str!("scripts/c.sh")
);
const CMAKE_SCRIPT: &str = include_str!("scripts/cmake.sh");
const MAKE_SCRIPT: &str = include_str!("scripts/make.sh");

/// The standards of C, newest first. Compilers accept the names of drafts also after their release.
const C_STANDARDS: &str = "gnu2x gnu17 gnu90";
/// Like [`C_STANDARDS`], for C++.
const CPP_STANDARDS: &str = "gnu++2c gnu++2b gnu++2a gnu++17 gnu++14";

pub(super) fn go_recipe(target: Target<'_>) -> Recipe {
    let Target { project, entry, .. } = target;
    let module = project.find_manifest(&entry.path, "go.mod");
    let is_sibling = |file: &SourceFile| file.language == Language::Go && file.dir() == entry.dir();
    let is_other_program = |file| is_sibling(file) && file.has_main() && file.path != entry.path;
    // Building the package respects build constraints, but fails if it has two `main` functions.
    let files = if module.is_none() || project.files.iter().any(is_other_program) {
        target.with_modules(is_sibling)
    } else {
        vec![target.absolute(entry.dir())]
    };

    let dir = module.unwrap_or(entry.dir());
    let workspace = project.find_manifest(&entry.path, "go.work");
    let env = Vec::from_iter(workspace.map(|_| ("HAS_WORKSPACE", "1")));
    let step = target.compiling(Step {
        dependencies: Some(Dependencies::Go(project.root.join(dir))),
        tools: vec!["go"],
        is_self_contained: !project.files.iter().any(uses_cgo),
        ..target.step(GO_SCRIPT, dir, files, &env)
    });
    executable_recipe(target, vec![step])
}

fn uses_cgo(file: &SourceFile) -> bool {
    file.language == Language::Go && file.text.contains("\"C\"")
}

/// Returns the recipe of a program that `steps` build as `$OUT/node`.
fn executable_recipe(target: Target<'_>, steps: Vec<Step>) -> Recipe {
    target.recipe(steps, Program::new(target.out().join("node"), &[]))
}

pub(super) fn rust_recipe(target: Target<'_>) -> Recipe {
    let Target { project, entry, .. } = target;
    let Some(dir) = project.find_manifest(&entry.path, "Cargo.toml") else {
        let files = vec![target.absolute(&entry.path)];
        let step = target.compiling(Step {
            tools: vec!["rustc"],
            ..target.step(RUSTC_SCRIPT, Path::new(""), files, &[])
        });
        return executable_recipe(target, vec![step]);
    };

    let manifest = project.read_toml(&dir.join("Cargo.toml"));
    let path = entry.path.strip_prefix(dir).unwrap_or(&entry.path);
    let name = cargo_binary_name(&manifest, path)
        .unwrap_or("node")
        .trim_end_matches(".rs");
    let step = target.compiling(Step {
        dependencies: Some(Dependencies::Cargo),
        tools: vec!["cargo"],
        ..target.step(CARGO_SCRIPT, dir, Vec::new(), &[("NAME", name)])
    });

    let mut recipe = executable_recipe(target, vec![step]);
    // `cargo run` also gives these variables to the program.
    if let Some(dir) = project.find_manifest(&entry.path, ".cargo/config.toml") {
        let config = dir.join(".cargo/config.toml");
        let has_variables = project.read_toml(&config)["env"].is_object();
        recipe.program.guess = has_variables.then(|| describe_ignored(&config));
    }
    recipe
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

pub(super) fn c_recipe(target: Target<'_>) -> Recipe {
    let Target { project, entry, .. } = target;
    let (language, standards) = match entry.language {
        Language::C => ("c", C_STANDARDS),
        _ => ("c++", CPP_STANDARDS),
    };
    let compiler = entry.language.facts().tools[0];
    let env = [
        ("COMPILER", compiler),
        ("SOURCE_KIND", language),
        ("STANDARDS", standards),
        ("HEADERS", &header_search_path(project)),
    ];
    let files =
        target.with_modules(|file| file.language == entry.language || file.language == Language::C);
    let plain = Step {
        tools: vec![compiler],
        ..target.step(C_SCRIPT, Path::new(""), files, &env)
    };

    let Some((manifest, mut own)) = own_c_build(target) else {
        return executable_recipe(target, vec![target.compiling(plain)]);
    };
    own.tools.push(compiler);
    // If the project's own build has not made the program, the compiler alone is often enough.
    let fallback = Step {
        remedy: describe_ignored(&manifest),
        skip_if_exists: vec![target.out().join("node")],
        ..plain
    };
    executable_recipe(target, vec![own, fallback])
}

/// Returns the manifest of the project's own build, and the step that uses it.
fn own_c_build(target: Target<'_>) -> Option<(PathBuf, Step)> {
    let Target { project, entry, .. } = target;
    let step = |tool, script, variable, dir, blame| {
        let args = vec![target.absolute(&entry.path)];
        Step {
            blame,
            tools: vec![tool],
            is_optional: true,
            ..target.step(
                script,
                Path::new(""),
                args,
                &[(variable, &target.absolute(dir))],
            )
        }
    };

    if let Some(dir) = project.find_top_manifest(&entry.path, "CMakeLists.txt") {
        // Splitbrain chooses the options and the target.
        let cmake = step("cmake", CMAKE_SCRIPT, "CMAKE_DIR", dir, Blame::SourceLine);
        return Some((dir.join("CMakeLists.txt"), cmake));
    }
    ["GNUmakefile", "makefile", "Makefile"]
        .iter()
        .find_map(|name| {
            let dir = project.find_manifest(&entry.path, name)?;
            let make = step("make", MAKE_SCRIPT, "MAKE_DIR", dir, Blame::Always);
            Some((dir.join(name), make))
        })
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
