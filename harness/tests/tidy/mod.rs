//! Enforces the project conventions that neither the compiler nor Clippy checks.

mod cpu_arch;
mod idioms;
mod layers;
mod manifests;
mod sources;
mod suggestions;

use std::collections::BTreeSet;

use manifests::{CRATES, Manifest};
use sources::{SourceFile, rust_sources};

/// The maximum line length. Lines that contain a string literal are exempt, so that messages need
/// not be split.
const MAX_COLUMNS: usize = 100;
/// The maximum number of lines in a source file.
const MAX_LINES: usize = 500;
/// The maximum number of lines in a test file.
const MAX_TEST_LINES: usize = 800;

/// Panics with the list of violations, unless it is empty.
fn assert_no_violations(violations: &[String]) {
    assert!(violations.is_empty(), "\n{}\n", violations.join("\n"));
}

#[test]
fn lines_are_within_column_limit() {
    let mut violations = Vec::new();
    for source in rust_sources() {
        for (number, line) in (1..).zip(source.text.lines()) {
            let columns = line.chars().count();
            if columns > MAX_COLUMNS && !line.contains('"') {
                violations.push(format!("{}:{number}: {columns} columns", source.path));
            }
        }
    }
    assert_no_violations(&violations);
}

#[test]
fn files_are_within_line_limit() {
    let too_long = |source: SourceFile| {
        let limit = if source.is_test() {
            MAX_TEST_LINES
        } else {
            MAX_LINES
        };
        let lines = source.text.lines().count();
        (lines > limit).then(|| format!("{}: {lines} lines are more than {limit}", source.path))
    };
    assert_no_violations(
        &rust_sources()
            .into_iter()
            .filter_map(too_long)
            .collect::<Vec<_>>(),
    );
}

#[test]
fn every_file_has_module_docs() {
    let missing_docs = |source: SourceFile| {
        (!source.text.starts_with("//! ")).then(|| {
            format!(
                "{}: does not begin with `//! ` and its purpose",
                source.path
            )
        })
    };
    assert_no_violations(
        &rust_sources()
            .into_iter()
            .filter_map(missing_docs)
            .collect::<Vec<_>>(),
    );
}

#[test]
fn every_file_belongs_to_a_module() {
    let all = rust_sources();
    let orphan = |source: &SourceFile| {
        let declaration = source.mod_declaration()?;
        let declared = source
            .possible_parents()
            .iter()
            .filter_map(|path| all.iter().find(|s| s.path == *path))
            .any(|parent| parent.text.contains(&declaration));
        (!declared).then(|| format!("{}: nobody says `{declaration}`", source.path))
    };
    assert_no_violations(&all.iter().filter_map(orphan).collect::<Vec<_>>());
}

/// Standard library modules that perform I/O or are otherwise impure. They are forbidden in the
/// sans-I/O parts of the workspace.
const IO_MODULES: &[&str] = &[
    "std::fs",
    "std::net",
    "std::process",
    "std::thread",
    "std::env",
];

#[test]
fn pure_modules_do_no_io() {
    let mut violations = Vec::new();
    for source in rust_sources() {
        let pure = [
            "checker/src",
            "workloads/src",
            "workloads/hardware/src",
            "workloads/protocol/src",
            "harness/src/engine",
            "nodes/src/quorum",
            "nodes/src/reference",
        ]
        .iter()
        .any(|dir| source.path.starts_with(dir));
        let pure = pure && !source.path.starts_with(manifests::NETWORK_EXCEPTION.0);
        if !pure || source.is_test() {
            continue;
        }
        for module in IO_MODULES
            .iter()
            .filter(|module| source.without_tests().contains(**module))
        {
            violations.push(format!("{}: uses {module}", source.path));
        }
    }
    assert_no_violations(&violations);
}

#[test]
fn output_passes_through_the_terminal_module() {
    // The last two run as nodes, whose stdout is a pipe to the harness.
    const WRITERS: [&str; 3] = [
        "harness/src/terminal.rs",
        "harness/src/batch/mutation/wrapper/process.rs",
        "harness/src/cli/commands/node.rs",
    ];
    let stream = regex::Regex::new(r"(io|anstream)::std(out|err)").unwrap();

    let mut violations = Vec::new();
    for source in rust_sources() {
        let is_exempt = source.is_test() || WRITERS.contains(&source.path.as_str());
        if is_exempt || !source.path.starts_with("harness/src") {
            continue;
        }
        for line in source.without_tests().lines() {
            let is_query = line.contains("is_terminal()") || line.contains("AutoStream::choice");
            if stream.is_match(line) && !is_query {
                violations.push(format!("{}: {line}", source.path));
            }
        }
    }
    assert_no_violations(&violations);
}

#[test]
fn crates_have_only_allowed_dependencies() {
    let mut violations = Vec::new();
    let mut earlier = BTreeSet::new();
    for member in CRATES {
        let manifest = Manifest::read(member.dir);
        for dependency in member.allowed_deps {
            assert!(
                earlier.contains(dependency),
                "{dependency} must come before {} in CRATES",
                member.name
            );
        }
        earlier.insert(member.name);
        let crate_names = CRATES.iter().map(|r| r.name);
        for other in crate_names.filter(|name| manifest.dependencies().contains(*name)) {
            if !member.allowed_deps.contains(&other) {
                violations.push(format!("{} must not depend on {other}", member.name));
            }
        }
        for os_package in manifests::HARNESS_ONLY_PACKAGES
            .iter()
            .filter(|name| manifest.dependencies().contains(**name))
        {
            let (network_dir, packages) = manifests::NETWORK_EXCEPTION;
            let has_network_dir = network_dir.starts_with(&format!("{}/", member.dir));
            let is_exempt = has_network_dir && packages.contains(os_package);
            if !is_exempt && !member.dir.starts_with("harness") {
                violations.push(format!("{} must not depend on {os_package}", member.name));
            }
        }
    }
    assert_no_violations(&violations);
}

#[test]
fn networking_in_nodes_is_confined_to_one_directory() {
    let (network_dir, packages) = manifests::NETWORK_EXCEPTION;
    let mut violations = Vec::new();
    let (inside, outside): (Vec<SourceFile>, Vec<SourceFile>) = rust_sources()
        .into_iter()
        .filter(|source| source.path.starts_with("nodes/"))
        .partition(|source| source.path.starts_with(network_dir));
    assert!(inside.len() > 3, "too few source files in {network_dir}");
    for package in packages {
        let path = format!("{}::", package.replace('-', "_"));
        for source in outside.iter().filter(|s| s.text.contains(&path)) {
            violations.push(format!("{}: uses {package}", source.path));
        }
    }
    assert_no_violations(&violations);
}

#[test]
fn every_dependency_is_documented() {
    let mut used: BTreeSet<String> = BTreeSet::new();
    for member in CRATES {
        used.extend(Manifest::read(member.dir).dependencies());
    }
    used.retain(|name| CRATES.iter().all(|member| member.name != name));
    let mut declared = manifests::workspace_dependencies();
    declared.retain(|name| CRATES.iter().all(|member| member.name != name));
    assert_eq!(
        used, declared,
        "Cargo.toml must list exactly the dependencies that the crates use"
    );

    let page = sources::read_repo_file("docs/dependencies.md");
    let documented: BTreeSet<String> = page
        .lines()
        .filter_map(|line| line.strip_prefix("| `")?.split_once('`'))
        .map(|(name, _)| name.to_owned())
        .collect();
    assert_eq!(
        documented, declared,
        "docs/dependencies.md must have one row for each dependency"
    );
}

/// The site's link check covers only `docs/`.
#[test]
fn links_of_top_level_pages_resolve() {
    let link = regex::Regex::new(r"\]\(([^)#]+)").unwrap();
    for page in ["README.md", "CHANGELOG.md", "CONTRIBUTING.md"] {
        for found in link.captures_iter(&sources::read_repo_file(page)) {
            let target = &found[1];
            let exists = target.starts_with("http") || support::repo_root().join(target).exists();
            assert!(exists, "{page}: nothing is at {target}");
        }
    }
}

#[test]
fn troubleshooting_page_quotes_existing_messages() {
    let code = rust_sources()
        .into_iter()
        .filter(|source| !source.is_test());
    let texts: String = code.map(|source| source.text).collect();
    let page = sources::read_repo_file("docs/how-to/troubleshooting.md");
    let quotes = page.lines().filter_map(|line| line.strip_prefix("### `"));
    let missing = quotes.filter(|quote| !texts.contains(quote.trim_end_matches('`')));
    assert_no_violations(&missing.map(str::to_owned).collect::<Vec<_>>());
}
