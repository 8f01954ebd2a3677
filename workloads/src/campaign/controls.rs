//! The default controls of a campaign: programs with a known verdict that serve as a self-check.
//! For each workload, these are the reference node, which must pass, and a buggy node that must
//! fail even without faults.

use std::collections::BTreeSet;

use checker::Verdict;

use super::plan::{MatrixCell, ProgramSpec};
use super::{Guidance, Timing};
use crate::loader::registry::workload_by_name;
use crate::loader::scenarios::{resolve_scenario, resolve_workload};
use crate::options::RunOptions;
use crate::workload::Bug;

/// Number of runs of a known-bad control. At least one of them must fail.
const KNOWN_BAD_RUNS: u32 = 5;
/// Number of runs of a known-good control. None of them may fail.
const KNOWN_GOOD_RUNS: u32 = 3;
/// A duration in which a known-bad node fails without faults.
const SHORT_TIME_LIMIT_S: f64 = 3.0;

/// Returns the program that runs the built-in reference node `node`, optionally with an injected
/// bug.
pub(super) fn reference_program(node: &str, bug: Option<&str>) -> ProgramSpec {
    let mut args = vec!["node".to_owned(), node.to_owned()];
    if let Some(bug) = bug {
        args.extend(["--bug".to_owned(), bug.to_owned()]);
    }

    ProgramSpec {
        name: bug.unwrap_or("reference").to_owned(),
        bin: "splitbrain".to_owned(),
        dir: None,
        args,
        workloads: Vec::new(),
        max_failure_rate: None,
    }
}

/// Returns the bugs that the workload lists and that a built-in reference node implements,
/// except the rare ones.
pub(super) fn reference_bugs(options: &RunOptions) -> impl Iterator<Item = &Bug> {
    let bugs: &[Bug] = match resolve_scenario(options) {
        Ok(scenario) if scenario.needs_bin() => &scenario.workload.bugs,
        _ => &[],
    };
    bugs.iter()
        .filter(|bug| !bug.rare)
        .filter(|bug| workload_by_name(&bug.node).is_ok_and(|built_in| built_in.bugs.contains(bug)))
}

impl MatrixCell {
    /// Returns the options on which the controls of this cell are based. A cell that draws its
    /// options has none of its own, so its controls are short and leave the time to the search.
    fn control_options(&self) -> RunOptions {
        let mut options = self.options.clone();
        if self.fixed_options.is_some() {
            options.time_limit = options.time_limit.min(SHORT_TIME_LIMIT_S);
            options.nemesis.clear();
            options.rounds = None;
        }
        options
    }
}

/// Returns the default control for runs with the `given` options. A control is a built-in program
/// that must reach the `expected` verdict.
///
/// A workload without a reference node falls back to `echo`, which shows only that programs run
/// and can fail on this machine.
fn default_control(given: &RunOptions, expected: Verdict) -> Option<MatrixCell> {
    let echo = &RunOptions {
        node_count: 1,
        rate: 20.0,
        time_limit: 1.0,
        ..workload_by_name("echo").ok()?.options.clone()
    };
    // The verdict of a transactional store depends on the isolation level, so use `echo` instead.
    let is_transactional =
        resolve_workload(given).is_ok_and(|workload| workload.is_transactional());
    let given = if is_transactional { echo } else { given };

    let bug = reference_bugs(given)
        .chain(reference_bugs(echo))
        .find(|bug| bug.nemesis.is_empty())?;
    let mut options = options_for_bug(bug, given, echo)?;
    let must_fail = expected == Verdict::Invalid;
    if must_fail {
        options.node_count = options.node_count.max(bug.node_count);
    }

    // Every run of these nodes has the same verdict.
    let is_fallback = options == *echo;
    Some(MatrixCell {
        program: reference_program(&bug.node, must_fail.then_some(&bug.name)),
        options,
        variant: String::new(),
        control: Some(expected),
        swarm_testing: bug.fails.is_none(),
        fixed_options: None,
        timing: Timing::default(),
        profile: None,
        guidance: Guidance::default(),
        has_own_recovery: false,
        planned_runs: if is_fallback {
            1
        } else if must_fail {
            KNOWN_BAD_RUNS
        } else {
            KNOWN_GOOD_RUNS
        },
    })
}

/// Returns the options with which a control runs the reference node that has `bug`.
fn options_for_bug(bug: &Bug, given: &RunOptions, echo: &RunOptions) -> Option<RunOptions> {
    if bug.fails.is_none() && given.workload_text.is_none() {
        // Performance limits apply only to the programs under test, not to controls.
        let mut options = RunOptions {
            availability: None,
            max_msgs_per_op: None,
            max_latency_median: None,
            max_latency_max: None,
            without: Vec::new(),
            lenient: false,
            ..given.clone()
        };
        // These faults need virtual time, which a self-check must not depend on.
        options.nemesis.retain(|fault| !fault.needs_virtual_time());
        return Some(options);
    }
    if bug.node == "echo" {
        return Some(echo.clone());
    }

    // A file may change the messages, so the control runs the workload that it extends. The
    // reference nodes of exercises are only guaranteed to work with their default options.
    let mut options = workload_by_name(&bug.node).ok()?.options.clone();
    if bug.fails.is_none() {
        let max_time_limit = given.time_limit.max(SHORT_TIME_LIMIT_S);
        options.time_limit = options.time_limit.min(max_time_limit);
    }
    Some(options)
}

/// Adds a default known-bad and known-good control for each workload that lacks one.
pub(super) fn add_controls(cells: &mut Vec<MatrixCell>) {
    let mut covered = BTreeSet::new();
    for cell in cells.iter() {
        if let Some(expected) = cell.control {
            covered.insert((cell.options.workload.clone(), expected));
        }
    }

    for index in 0..cells.len() {
        let given = cells[index].control_options();
        for expected in [Verdict::Invalid, Verdict::Valid] {
            let needs_control = covered.insert((given.workload.clone(), expected));
            if needs_control && let Some(control) = default_control(&given, expected) {
                // The control may fall back to another workload, which may already have one.
                let workload = &control.options.workload;
                let is_new_fallback = covered.insert((workload.clone(), expected));
                if *workload == given.workload || is_new_fallback {
                    cells.push(control);
                }
            }
        }
    }
}
