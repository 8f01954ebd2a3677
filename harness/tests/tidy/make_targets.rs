//! Checks that every Makefile target and every test executable is run by the CI script (`.ci/run`)
//! or by the nightly job.

use std::collections::BTreeSet;

use super::sources::{read_repo_file, rust_sources};

/// Returns the words after `target:` in the Makefile, without the help text.
fn prerequisites<'a>(makefile: &'a str, target: &str) -> Vec<&'a str> {
    let prefix = format!("{target}:");
    let rule = makefile.lines().find_map(|line| line.strip_prefix(&prefix));
    let words = rule.unwrap_or_default().split_whitespace();
    words.take_while(|word| *word != "##").collect()
}

#[test]
fn every_target_is_run_by_ci_or_nightly_job() {
    let (makefile, ci_script) = (read_repo_file("Makefile"), read_repo_file(".ci/run"));
    let steps = ci_script
        .lines()
        .filter_map(|l| l.strip_prefix("step make ")?.split(' ').next());
    let mut pending: Vec<&str> = steps.chain(["nightly"]).collect();
    let mut reached = BTreeSet::new();
    while let Some(target) = pending.pop() {
        if reached.insert(target) {
            pending.extend(prerequisites(&makefile, target));
        }
    }
    let mut targets = prerequisites(&makefile, ".PHONY");
    assert!(targets.contains(&"test"), "found no targets");
    targets.retain(|target| !reached.contains(target));
    assert!(targets.is_empty(), "nothing runs {targets:?}");
}

#[test]
fn nightly_workflow_matches_make_nightly() {
    let makefile = read_repo_file("Makefile");
    let targets = prerequisites(&makefile, "nightly").join(", ");
    let matrix = format!("target: [{targets}]");
    let workflow = read_repo_file(".github/workflows/nightly.yml");
    assert!(workflow.contains(&matrix), "nightly.yml needs `{matrix}`");
}

#[test]
fn every_test_executable_belongs_to_a_tier() {
    let makefile = read_repo_file("Makefile");
    let recipes = makefile.lines().filter(|line| line.contains("@.ci/test "));
    let selected: BTreeSet<&str> = recipes.flat_map(str::split_whitespace).collect();
    for source in rust_sources() {
        let Some((crate_dir, path)) = source.path.split_once("/tests/") else {
            continue;
        };
        let name = path.trim_end_matches("/main.rs").trim_end_matches(".rs");
        let is_executable = crate_dir == source.crate_dir() && !name.contains('/');
        assert!(
            !is_executable || selected.contains(name),
            "neither `make test` nor `make test-all` runs {}",
            source.path
        );
    }
}
