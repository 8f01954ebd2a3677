//! Checks that the built-in workloads are complete. Every requirement has a check, every check has
//! a requirement, and some suite item fails a program that violates the requirement.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::Verdict;
use harness::run::simulate;
use workloads::fault::Fault;
use workloads::random::Seed;
use workloads::scenario::{FaultRequest, ScheduledFault};
use workloads::suite::{BUILT_IN, ItemKind, Suite};
use workloads::{Bug, Requirement, RunOptions, Workload, built_in_workloads};

use crate::zoo::trial::trial_options;

/// The maximum number of seeds with which a suite item may try to detect a bug.
const MAX_SEEDS: u64 = 5;

/// A run that exposes each bug that the first candidate misses with seed 0, as
/// `(workload/requirement, index of the candidate, seed)`.
const EXPOSING_RUNS: &[(&str, usize, u64)] = &[];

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
fn own_requirements(workload: &Workload) -> impl Iterator<Item = (&Requirement, &Bug)> {
    workload.requirements.iter().filter_map(|requirement| {
        let bug = requirement.bug.as_ref();
        let bug = bug.unwrap_or_else(|| panic!("{}/{}: no bug", workload.name, requirement.name));
        (bug.node == workload.name).then_some((requirement, bug))
    })
}

fn suite_runs(suite: Suite) -> Vec<RunOptions> {
    let runs = suite.items.into_iter().filter_map(|item| match item.kind {
        ItemKind::Run(run) => Some(run.options),
        _ => None,
    });
    runs.collect()
}

/// Returns the runs of the built-in suites that grade only this workload, or of its default suite.
fn graded_runs(workload: &Arc<Workload>, suites: &[Vec<RunOptions>]) -> Vec<RunOptions> {
    let own = suites
        .iter()
        .filter(|runs| runs.iter().all(|run| run.workload == workload.name));
    let own: Vec<RunOptions> = own.flatten().cloned().collect();
    // Some suites test a check only with transcripts, which `points` runs.
    let is_unused = |check: &String| own.iter().all(|run| !run.is_check_enabled(check));
    if !own.is_empty() && workload.checks.iter().map(|it| &it.name).any(is_unused) {
        [own, vec![trial_options(&workload.name, 3, &[])]].concat()
    } else if own.is_empty() {
        suite_runs(Suite::from_workload(workload))
    } else {
        own
    }
}

/// Returns whether `run` could expose `bug`: it enables `check`, has enough nodes, and injects the
/// first fault in `bug.nemesis` or schedules a similar one.
fn can_expose(run: &RunOptions, check: &str, bug: &Bug) -> bool {
    let scheduled = &workloads::resolve_scenario(run).expect("a scenario").faults;
    let hits_node = |it: &ScheduledFault| match it.effect {
        FaultRequest::Nemesis(kind, _) => kind.targets_nodes(),
        FaultRequest::Links { .. } => false,
    };
    let is_scheduled = |fault: Fault| {
        scheduled
            .iter()
            .any(|it| hits_node(it) == fault.targets_nodes())
    };
    run.is_check_enabled(check)
        && run.node_count >= bug.node_count
        && bug
            .nemesis
            .iter()
            .take(1)
            .all(|fault| run.nemesis.contains(fault) || is_scheduled(*fault))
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
        stop_on_violation: run.stop_on_violation && !may_overlap,
        lenient: false,
        ..run.clone()
    };
    let report = simulate(&workload.name, bug, Seed(seed), run, &mut |_| {});
    let checks = report.expect("the run starts").checks;
    let has_failed = |name: &str| {
        let mut checks = checks.iter();
        checks.any(|check| check.name == name && check.verdict == Verdict::Invalid)
    };
    let names = workload.checks.iter().map(|check| check.name.as_str());
    let mut others = names.filter(|name| *name != requirement.check);
    has_failed(&requirement.check) && (may_overlap || !others.any(has_failed))
}

/// Returns whether one of `candidates` exposes the requirement's bug. Tries the stored run first.
/// An obsolete row only costs time, so it is not an error. `--nocapture` shows the rows to update.
#[expect(clippy::print_stderr, reason = "prints a hint for developers")]
fn any_exposes_bug(
    candidates: &[&RunOptions],
    workload: &Workload,
    requirement: &Requirement,
) -> bool {
    let name = format!("{}/{}", workload.name, requirement.name);
    let mut attempts = Vec::new();
    for seed in 0..MAX_SEEDS {
        for index in 0..candidates.len() {
            attempts.push((name.as_str(), index, seed));
        }
    }
    attempts.sort_by_key(|attempt| !EXPOSING_RUNS.contains(attempt));

    let found = attempts
        .iter()
        .position(|&(_, index, seed)| exposes_bug(candidates[index], seed, workload, requirement));
    if let Some(position) = found
        && position > 0
    {
        eprintln!(
            "To save a search, put {:?} into EXPOSING_RUNS.",
            attempts[position]
        );
    }
    found.is_some()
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
        let checks = workload
            .checks
            .iter()
            .filter(|check| !mapped.contains(check.name.as_str()));
        unmapped.extend(checks.map(|check| (&workload.name, check.name.as_str())));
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
        let words = doc.split(|c: char| !c.is_alphabetic());
        let found = words.filter(|word| NORMATIVE_WORDS.contains(word));
        violations.extend(found.map(|word| format!("{}: {word}", workload.name)));
    }
    assert_eq!(violations, [""; 0]);
}

#[test]
fn every_requirement_has_a_distinct_bug() {
    for workload in built_in_workloads() {
        let mut used = BTreeSet::new();
        for (_, bug) in own_requirements(workload) {
            assert!(used.insert(&bug.name), "{}: {}", workload.name, bug.name);
        }
    }
}

/// Only the bugs of the Rust reference nodes are run here. For the Python programs, this checks
/// only that the bug's `fails` key names the requirement's check. `zoo::exercises` runs those
/// programs.
#[test]
fn suites_catch_every_requirement_bug() {
    let suites = Vec::from_iter(
        BUILT_IN
            .iter()
            .map(|it| suite_runs(it.parse().expect("a suite"))),
    );
    let mut undetected = Vec::new();
    for workload in built_in_workloads() {
        let runs = graded_runs(workload, &suites);
        let is_simulated = nodes::NODES.iter().any(|node| node.name == workload.name);
        for (requirement, bug) in own_requirements(workload) {
            let check = requirement.check.as_str();
            let candidates: Vec<&RunOptions> = runs
                .iter()
                .filter(|run| can_expose(run, check, bug))
                .collect();
            let is_caught = if is_simulated {
                any_exposes_bug(&candidates, workload, requirement)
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
