//! Runs the Python nodes of the built-in exercises. The correct node must pass, and each bug must
//! fail the check that the workload file names.

use std::sync::Arc;

use support::test_env::TestEnv;
use support::{require, sample};
use workloads::{Workload, built_in_workloads};

use crate::workloads::{collect_failures, is_caught};

fn exercises() -> impl Iterator<Item = &'static Arc<Workload>> {
    built_in_workloads().filter(|workload| nodes::exercise_program(&workload.name).is_some())
}

#[test]
fn exercises_pass_correct_nodes_and_catch_bugs() {
    let env = require!(TestEnv::with_exact_replay());

    let mut failures = Vec::new();
    for workload in sample::select(exercises(), 3) {
        let Workload { name, bugs, .. } = workload.as_ref();
        let args = format!("-w {name} --bin splitbrain -- node {name}");
        failures.extend(collect_failures(&env, &args));

        assert!(bugs.len() >= 3, "{name} needs at least three bugs");
        for bug in sample::select(bugs, 3) {
            let check = bug.fails.as_ref().expect("every bug names a check");
            if !is_caught(&env, &format!("{args} --bug {}", bug.name), check) {
                failures.push(format!("{name}: {} is not caught by {check}", bug.name));
            }
        }
    }

    assert!(failures.is_empty(), "{failures:#?}");
}
