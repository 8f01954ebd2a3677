//! The workspace's crates and their allowed dependencies.

use std::collections::BTreeSet;

use super::sources::read_repo_file;

/// A crate of the workspace.
pub(crate) struct WorkspaceCrate {
    pub(crate) name: &'static str,
    pub(crate) dir: &'static str,
    /// The workspace crates that this one may depend on. They must all precede it in [`CRATES`],
    /// which rules out cycles.
    pub(crate) allowed_deps: &'static [&'static str],
}

const fn workspace_crate(
    name: &'static str,
    dir: &'static str,
    allowed_deps: &'static [&'static str],
) -> WorkspaceCrate {
    WorkspaceCrate {
        name,
        dir,
        allowed_deps,
    }
}

/// All workspace crates, in dependency order.
pub(crate) const CRATES: &[WorkspaceCrate] = &[
    workspace_crate("support", "harness/tests/support", &[]),
    workspace_crate("checker", "checker", &[]),
    workspace_crate("protocol", "workloads/protocol", &[]),
    workspace_crate("hardware", "workloads/hardware", &[]),
    workspace_crate(
        "workloads",
        "workloads",
        &["checker", "hardware", "protocol"],
    ),
    workspace_crate("nodes", "nodes", &["protocol", "support"]),
    workspace_crate(
        "engine",
        "harness/engine",
        &["checker", "hardware", "nodes", "protocol", "workloads"],
    ),
    workspace_crate("results", "results", &["checker", "workloads"]),
    workspace_crate("sandbox", "harness/sandbox", &[]),
    workspace_crate(
        "vtime",
        "harness/vtime",
        &["hardware", "sandbox", "support"],
    ),
    workspace_crate(
        "harness",
        "harness",
        &[
            "checker",
            "engine",
            "hardware",
            "protocol",
            "workloads",
            "nodes",
            "results",
            "sandbox",
            "support",
            "vtime",
        ],
    ),
];

/// Packages that access the operating system or the terminal. Only the harness may use them, except
/// for the [`NETWORK_PACKAGES`] in [`NETWORK_DIR`].
pub(crate) const HARNESS_ONLY_PACKAGES: &[&str] = &[
    "clap",
    "clap_complete",
    "clap_mangen",
    "indicatif",
    "nix",
    "tokio",
];

/// The only directory outside the harness that may use the network.
pub(crate) const NETWORK_DIR: &str = "nodes/src/quorum/http/";

/// The packages that [`NETWORK_DIR`] uses for the network. The rest of its crate must not use them.
pub(crate) const NETWORK_PACKAGES: &[&str] = &["axum", "hyper-util", "tokio"];

/// A parsed `Cargo.toml`.
pub(crate) struct Manifest {
    table: toml::Table,
}

impl Manifest {
    /// Reads the manifest in `dir`, which is relative to the repository root.
    pub(crate) fn read(dir: &str) -> Self {
        let text = read_repo_file(&format!("{dir}/Cargo.toml"));
        let table = text
            .parse()
            .unwrap_or_else(|error| panic!("{dir}/Cargo.toml: {error}"));
        Self { table }
    }

    /// Returns the names of all normal, dev, build and target-specific dependencies.
    pub(crate) fn dependencies(&self) -> BTreeSet<String> {
        let mut sections = vec![
            self.table.get("dependencies"),
            self.table.get("dev-dependencies"),
            self.table.get("build-dependencies"),
        ];
        if let Some(toml::Value::Table(targets)) = self.table.get("target") {
            for target in targets.values() {
                sections.push(target.get("dependencies"));
            }
        }

        let mut names = BTreeSet::new();
        for section in sections {
            if let Some(toml::Value::Table(dependencies)) = section {
                names.extend(dependencies.keys().cloned());
            }
        }
        names
    }
}

/// Returns the directories of all members of the workspace, including fuzz targets and fixtures.
pub(crate) fn member_dirs() -> Vec<String> {
    let manifest = Manifest::read(".");
    let members = manifest.table["workspace"]["members"].clone();
    members.try_into().expect("the members are strings")
}

/// Returns the keys of `[workspace.dependencies]`.
pub(crate) fn workspace_dependencies() -> BTreeSet<String> {
    let manifest = Manifest::read(".");
    let section = &manifest.table["workspace"]["dependencies"];
    section
        .as_table()
        .expect("a table")
        .keys()
        .cloned()
        .collect()
}
