//! Checks that the built-in workloads are complete. Every requirement has a check, every check has
//! a requirement, and some suite item fails a program that violates the requirement.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::Verdict;
use support::{CommandExt, sample};
use workloads::random::Seed;
use workloads::scenario::{FaultRequest, ScheduledFault};
use workloads::suite::{BUILT_IN, ItemKind, Suite, built_in};
use workloads::{Bug, Requirement, RunOptions, Workload, built_in_workloads};

use crate::simulator::simulate;
use crate::zoo::trial::trial_options;

/// The maximum number of seeds with which a suite item may try to detect a bug.
const MAX_SEEDS: u64 = 5;

/// Words that state a requirement. They must not appear in a workload's description, where no check
/// would enforce them.
const NORMATIVE_WORDS: [&str; 4] = ["must", "never", "always", "shall"];

/// The `(workload, requirement)` pairs whose bug cannot fail the requirement's check without also
/// failing another check of the workload.
const OVERLAPPING_REQUIREMENTS: &[(&str, &str)] = &[
    // A wrongly stored entry also affects the final reads or the count that a merge returns.
    ("lww-kv", "exact-keys"),
    ("lww-kv", "merge-keeps-newer"),
    ("lww-kv", "merge-keeps-timestamp"),
    // A sync compares digests, and a digest counts the elements of earlier syncs.
    ("anti-entropy", "equal-digests"),
    ("anti-entropy", "union"),
    // A second leader implies either a missing majority or a double vote.
    ("raft", "one-leader"),
    // A stale replica also rejects a `cas` from the current value, or causes a client to send one
    // from a stale value.
    ("lin-kv", "one-store"),
    ("lin-kv", "fresh-reads"),
];

/// Returns the requirements that the workload defines itself rather than inherits, each with its
/// bug.
fn own_requirements(workload: &Workload) -> Vec<(&Requirement, &Bug)> {
    let mut requirements = Vec::new();
    for requirement in &workload.requirements {
        let Some(bug) = &requirement.bug else {
            panic!("{}/{}: no bug", workload.name, requirement.name);
        };
        if bug.node == workload.name {
            requirements.push((requirement, bug));
        }
    }
    requirements
}

fn suite_runs(suite: Suite) -> Vec<RunOptions> {
    let mut runs = Vec::new();
    for item in suite.items {
        if let ItemKind::Run(run) = item.kind {
            runs.push(run.options);
        }
    }
    runs
}

/// Returns the runs of the built-in suites that grade only this workload, or of its default suite.
fn graded_runs(workload: &Arc<Workload>, suites: &[Vec<RunOptions>]) -> Vec<RunOptions> {
    let mut runs = Vec::new();
    for suite in suites {
        if suite.iter().all(|run| run.workload == workload.name) {
            runs.extend_from_slice(suite);
        }
    }
    if runs.is_empty() {
        return suite_runs(Suite::from_workload(workload));
    }

    // Some suites test a check only with transcripts, which `points` runs.
    let is_unused = |check: &str| runs.iter().all(|run| !run.is_check_enabled(check));
    if workload.checks.iter().any(|check| is_unused(&check.name)) {
        runs.push(trial_options(&workload.name, 3, &[]));
    }
    runs
}

/// Returns whether a scheduled fault affects nodes rather than links.
fn targets_nodes(fault: &ScheduledFault) -> bool {
    match fault.effect {
        FaultRequest::Nemesis(kind, _) => kind.targets_nodes(),
        FaultRequest::Links { .. } => false,
    }
}

/// Returns whether `run` could expose `bug`: it enables `check`, has enough nodes, and injects the
/// first fault in `bug.nemesis` or schedules a similar one.
fn can_expose(run: &RunOptions, check: &str, bug: &Bug) -> bool {
    let scenario = workloads::resolve_scenario(run).expect("a scenario");
    if !run.is_check_enabled(check) || run.node_count < bug.node_count {
        return false;
    }
    let Some(needed_fault) = bug.nemesis.first() else {
        return true;
    };

    let schedules_similar_fault = scenario
        .faults
        .iter()
        .any(|fault| targets_nodes(fault) == needed_fault.targets_nodes());
    run.nemesis.contains(needed_fault) || schedules_similar_fault
}

/// Returns whether a simulated run of the requirement's bug fails the requirement's check. No other
/// check of the workload may fail, unless the requirement is in [`OVERLAPPING_REQUIREMENTS`].
fn exposes_bug(
    run: &RunOptions,
    seed: u64,
    workload: &Workload,
    requirement: &Requirement,
) -> bool {
    let bug = requirement.bug.as_ref().map(|bug| bug.name.as_str());
    let may_overlap =
        OVERLAPPING_REQUIREMENTS.contains(&(workload.name.as_str(), requirement.name.as_str()));
    let run = RunOptions {
        stop_on_violation: !may_overlap,
        lenient: false,
        ..run.clone()
    };

    let report =
        simulate(&workload.name, bug, Seed(seed), run, &mut |_| {}).expect("the run starts");

    let has_failed = |name: &str| {
        report
            .checks
            .iter()
            .any(|check| check.name == name && check.verdict() == Verdict::Invalid)
    };
    let fails_other_check = workload
        .checks
        .iter()
        .any(|check| check.name != requirement.check && has_failed(&check.name));
    has_failed(&requirement.check) && (may_overlap || !fails_other_check)
}

/// Returns whether one of `candidates` exposes the requirement's bug.
fn any_exposes_bug(
    candidates: &[&RunOptions],
    workload: &Workload,
    requirement: &Requirement,
) -> bool {
    for seed in 0..MAX_SEEDS {
        for run in candidates {
            if exposes_bug(run, seed, workload, requirement) {
                return true;
            }
        }
    }
    false
}

/// Returns whether a transcript of the workload's suite fails the node with `bug`. Some bugs need
/// values that random requests hardly ever have.
fn fails_a_transcript(workload: &Workload, bug: &Bug) -> bool {
    let Some(suite) = built_in(&workload.name) else {
        return false;
    };
    let mut command = support::splitbrain();
    command.args(["grade", &workload.name, "--bin", support::binary()]);
    for item in suite.parse().expect("a suite").items {
        if let ItemKind::Transcript(_) = item.kind {
            command.args(["--item", &item.id]);
        }
    }

    let dir = tempfile::tempdir().expect("a directory");
    command.args(["--", "node", &workload.name, "--bug", &bug.name]);
    command.current_dir(&dir).capture().exit_code == Some(1)
}

#[test]
fn every_check_has_a_requirement() {
    let mut unmapped = Vec::new();
    for workload in built_in_workloads() {
        assert!(!workload.requirements.is_empty(), "{}", workload.name);
        let mapped: BTreeSet<_> = workload
            .requirements
            .iter()
            .map(|requirement| requirement.check.as_str())
            .collect();

        for check in &workload.checks {
            if !mapped.contains(check.name.as_str()) {
                unmapped.push((&workload.name, check.name.as_str()));
            }
        }
        if workload.availability.under_faults && !mapped.contains("availability") {
            unmapped.push((&workload.name, "availability"));
        }
    }

    assert_eq!(unmapped, []);
}

#[test]
fn descriptions_contain_no_normative_words() {
    let mut violations = Vec::new();
    for workload in built_in_workloads() {
        let doc = workload.doc.to_lowercase();
        for word in doc.split(|character: char| !character.is_alphabetic()) {
            if NORMATIVE_WORDS.contains(&word) {
                violations.push(format!("{}: {word}", workload.name));
            }
        }
    }

    assert_eq!(violations, [""; 0]);
}

#[test]
fn every_requirement_has_a_distinct_bug() {
    for workload in built_in_workloads() {
        let mut bug_names = BTreeSet::new();
        for (_, bug) in own_requirements(workload) {
            let is_new = bug_names.insert(&bug.name);
            assert!(is_new, "{}: {}", workload.name, bug.name);
        }
    }
}

/// Only the bugs of the Rust reference nodes are run here. For the Python programs, this checks
/// only that the bug's `fails` key names the requirement's check. `zoo::exercises` runs those
/// programs.
#[test]
fn suites_catch_every_requirement_bug() {
    let suites: Vec<_> = BUILT_IN
        .iter()
        .map(|built_in| suite_runs(built_in.parse().expect("a suite")))
        .collect();

    let mut undetected = Vec::new();
    for workload in built_in_workloads() {
        let runs = graded_runs(workload, &suites);
        let is_simulated = nodes::NODES.iter().any(|node| node.name == workload.name);
        for (requirement, bug) in sample::select(own_requirements(workload), 5) {
            let check = requirement.check.as_str();
            let candidates: Vec<&RunOptions> = runs
                .iter()
                .filter(|run| can_expose(run, check, bug))
                .collect();
            let is_caught = if is_simulated {
                any_exposes_bug(&candidates, workload, requirement)
                    || fails_a_transcript(workload, bug)
            } else {
                !candidates.is_empty() && bug.fails.as_deref() == Some(check)
            };
            if !is_caught {
                undetected.push((&workload.name, &requirement.name, &bug.name));
            }
        }
    }

    assert_eq!(undetected, []);
}

/// `grade` checks the history while it grows, and must not take a pause for the end of the run.
#[test]
fn no_reference_node_is_stopped_early() {
    let seed_count = sample::count(1, 5);
    for workload in built_in_workloads() {
        if !nodes::NODES.iter().any(|node| node.name == workload.name) {
            continue;
        }

        for seed in 1..=seed_count {
            let options = RunOptions {
                stop_on_violation: true,
                time_limit: 3.0,
                ..trial_options(&workload.name, 3, &[])
            };
            let report = simulate(&workload.name, None, Seed(seed), options, &mut |_| {})
                .expect("the run starts");
            for check in &report.checks {
                let name = &workload.name;
                assert_ne!(
                    check.verdict(),
                    Verdict::Invalid,
                    "{name}, {seed}: {}",
                    check.summary
                );
            }
        }
    }
}
