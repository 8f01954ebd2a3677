//! Enforces the project conventions that neither the compiler nor Clippy checks.

mod cpu_arch;
mod idioms;
mod layers;
mod manifests;
mod sources;
mod suggestions;

use std::collections::BTreeSet;

use manifests::{CRATES, HARNESS_ONLY_PACKAGES, Manifest, NETWORK_DIR, NETWORK_PACKAGES};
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
            if columns > MAX_COLUMNS {
                violations.push(format!("{}:{number}: {columns} columns", source.path));
            }
        }
    }

    assert_no_violations(&violations);
}

#[test]
fn files_are_within_line_limit() {
    let mut violations = Vec::new();
    for source in rust_sources() {
        let limit = if source.is_test() {
            MAX_TEST_LINES
        } else {
            MAX_LINES
        };
        let lines = source.text.lines().count();
        if lines > limit {
            violations.push(format!(
                "{}: {lines} lines are more than {limit}",
                source.path
            ));
        }
    }

    assert_no_violations(&violations);
}

#[test]
fn every_file_has_module_docs() {
    let mut violations = Vec::new();
    for SourceFile { path, text } in rust_sources() {
        if !text.starts_with("//! ") {
            violations.push(format!(
                "{path}: does not begin with `//! ` and its purpose"
            ));
        }
    }

    assert_no_violations(&violations);
}

#[test]
fn every_file_belongs_to_a_module() {
    let sources = rust_sources();

    let mut violations = Vec::new();
    for source in &sources {
        let Some(declaration) = source.mod_declaration() else {
            continue;
        };
        let is_declared = source
            .possible_parents(&sources)
            .iter()
            .any(|parent| parent.text.contains(&declaration));
        if !is_declared {
            violations.push(format!("{}: nobody says `{declaration}`", source.path));
        }
    }

    assert_no_violations(&violations);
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

/// The sans-I/O parts of the workspace, apart from [`NETWORK_DIR`].
const PURE_DIRS: &[&str] = &[
    "checker/src",
    "workloads/src",
    "workloads/hardware/src",
    "workloads/protocol/src",
    "harness/engine/src",
    "nodes/src/quorum",
    "nodes/src/reference",
];

#[test]
fn pure_modules_do_no_io() {
    let mut violations = Vec::new();
    for source in rust_sources() {
        let is_pure = PURE_DIRS.iter().any(|dir| source.path.starts_with(dir))
            && !source.path.starts_with(NETWORK_DIR);
        if !is_pure || source.is_test() {
            continue;
        }

        for module in IO_MODULES {
            if source.without_tests().contains(module) {
                violations.push(format!("{}: uses {module}", source.path));
            }
        }
    }

    assert_no_violations(&violations);
}

#[test]
fn output_passes_through_the_terminal_module() {
    // The last two run as nodes, whose stdout is a pipe to the harness.
    const WRITERS: [&str; 3] = [
        "harness/src/os/terminal.rs",
        "harness/src/grade/mutation/wrapper/process.rs",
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
        for dependency in member.allowed_deps {
            assert!(
                earlier.contains(dependency),
                "{dependency} must come before {} in CRATES",
                member.name
            );
        }
        earlier.insert(member.name);

        let dependencies = Manifest::read(member.dir).dependencies();
        for other in CRATES {
            if dependencies.contains(other.name) && !member.allowed_deps.contains(&other.name) {
                violations.push(format!("{} must not depend on {}", member.name, other.name));
            }
        }

        let has_network_dir = NETWORK_DIR.starts_with(&format!("{}/", member.dir));
        for package in HARNESS_ONLY_PACKAGES {
            let is_allowed = member.dir.starts_with("harness")
                || (has_network_dir && NETWORK_PACKAGES.contains(package));
            if dependencies.contains(*package) && !is_allowed {
                violations.push(format!("{} must not depend on {package}", member.name));
            }
        }
    }

    assert_no_violations(&violations);
}

#[test]
fn networking_in_nodes_is_confined_to_one_directory() {
    let (inside, outside): (Vec<SourceFile>, Vec<SourceFile>) = rust_sources()
        .into_iter()
        .filter(|source| source.path.starts_with("nodes/"))
        .partition(|source| source.path.starts_with(NETWORK_DIR));
    assert!(inside.len() > 3, "too few source files in {NETWORK_DIR}");

    let mut violations = Vec::new();
    for package in NETWORK_PACKAGES {
        let path = format!("{}::", package.replace('-', "_"));
        for source in outside.iter().filter(|source| source.text.contains(&path)) {
            violations.push(format!("{}: uses {package}", source.path));
        }
    }

    assert_no_violations(&violations);
}

#[test]
fn every_dependency_is_documented() {
    let mut used: BTreeSet<String> = BTreeSet::new();
    for dir in manifests::member_dirs() {
        used.extend(Manifest::read(&dir).dependencies());
    }
    used.retain(|name| CRATES.iter().all(|member| member.name != name));

    let mut declared = manifests::workspace_dependencies();
    declared.retain(|name| CRATES.iter().all(|member| member.name != name));
    assert_eq!(
        used, declared,
        "Cargo.toml must list exactly the dependencies that the crates use"
    );

    let page = sources::read_repo_file("docs/internals/dependencies.md");
    let documented: BTreeSet<String> = page
        .lines()
        .filter_map(|line| line.strip_prefix("| `")?.split_once('`'))
        .map(|(name, _)| name.to_owned())
        .collect();
    assert_eq!(
        documented, declared,
        "docs/internals/dependencies.md must have one row for each dependency"
    );
}

#[test]
fn releases_use_the_toolchain_of_the_gate() {
    let image = format!("rust:{}-", env!("CARGO_PKG_RUST_VERSION"));
    for file in [
        ".github/workflows/ci.yml",
        ".github/workflows/nightly.yml",
        ".github/workflows/release.yml",
        "packaging/Dockerfile",
    ] {
        assert!(sources::read_repo_file(file).contains(&image), "{file}");
    }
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
    let code: String = rust_sources()
        .into_iter()
        .filter(|source| !source.is_test())
        .map(|source| source.text)
        .collect();
    let page = sources::read_repo_file("docs/guides/troubleshooting.md");

    let missing_quotes: Vec<String> = page
        .lines()
        .filter_map(|line| line.strip_prefix("### `"))
        .filter(|quote| !code.contains(quote.trim_end_matches('`')))
        .map(str::to_owned)
        .collect();

    assert_no_violations(&missing_quotes);
}
