//! Checks that the starter programs run deterministically.

use std::path::{Path, PathBuf};
use std::process::Command;

use nodes::NODES;
use nodes::starters::{LANGUAGES, Language};
use support::{Skip, host, require, sample, splitbrain};

use super::programs::{Executable, assert_success};
use super::run::{first_difference, run};
use super::scratch_dir;

const SHORT_RUN_FLAGS: &[&str] = &["--node-count=3", "--rate=20", "--time-limit=5"];

#[test]
#[ignore = "slow"]
fn starters_are_deterministic() {
    require!(host::exact_replay());
    let root = scratch_dir("starters");
    // `splitbrain new` refuses to overwrite files left by an earlier run.
    if root.exists() {
        std::fs::remove_dir_all(&root).expect("failed to remove the previous starters");
    }

    let mut failures = Vec::new();
    for language in LANGUAGES {
        // A language's starters differ only in comments, so build just one if it needs compiling.
        let workloads = if language.build.is_none() {
            NODES
        } else {
            &NODES[..1]
        };
        for workload in sample::at_most(4, workloads) {
            let name = workload.name;
            let dir = root.join(format!("{}-{name}", language.name));
            let bin = require!(build_starter(language, name, &dir));
            if let Some(divergence) = find_divergence(&bin, name, &dir) {
                failures.push(format!("{}: {divergence}", bin.display()));
            }
        }
    }

    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Generates a starter in `dir`, builds it, and returns the path of its executable.
fn build_starter(language: &Language, workload: &str, dir: &Path) -> Result<PathBuf, Skip> {
    let tool = match language.name {
        "python" => "python3",
        "javascript" => "node",
        "go" => "go",
        "java" => "javac",
        _ => "cargo",
    };
    host::program(tool)?;

    assert_success(splitbrain().args(["new", language.name, workload]).arg(dir));
    if let Some(build) = language.build {
        let mut command = Command::new("sh");
        // The starter's dependencies are also this workspace's, so they are available offline.
        command
            .env("CARGO_NET_OFFLINE", "true")
            .env("GOFLAGS", "-buildvcs=false");
        assert_success(command.args(["-c", build]).current_dir(dir));
    }
    Ok(dir.join(language.bin))
}

/// Runs a starter twice and returns a failure message if it is not deterministic.
///
/// The verdict is ignored, because a starter rejects every request except `init`.
fn find_divergence(bin: &Path, workload: &str, dir: &Path) -> Option<String> {
    let executable = Executable::new(bin.to_owned());
    let flags = [&["--workload", workload], SHORT_RUN_FLAGS].concat();

    let first = run(&executable, &flags, 1, &dir.join("first"));
    let rerun = run(&executable, &flags, 1, &dir.join("again"));

    if first.determinism() != "exact" {
        return Some(first.to_string());
    }
    if first.journal_hash() != rerun.journal_hash() {
        return Some(first_difference(&first, &rerun).unwrap_or_default());
    }
    None
}
