//! Checks that the Raft checker accepts every correct execution, whatever its index conventions,
//! and detects bugs beyond those in the zoo.

use std::sync::Arc;

use checker::Verdict;
use checker::report::CheckResult;
use protocol::RawValue;
use support::sample;
use workloads::checks::RunChecks;
use workloads::{Event, Workload, scenario_of, workload_by_name};

use super::raft_model::{RaftBug, generate_events};
use crate::zoo::trial::trial_options;

fn check_raft(node_count: usize, events: &[Event]) -> CheckResult {
    let workload = workload_by_name("raft").expect("built in");
    check_workload(workload, node_count, events)
}

/// Returns the result of the `raft` check of `workload`.
pub(super) fn check_workload(
    workload: &Arc<Workload>,
    node_count: usize,
    events: &[Event],
) -> CheckResult {
    let options = trial_options("raft", node_count, &[]);
    let scenario = scenario_of(workload);
    let layout = scenario.layout(&options).expect("a layout");

    let mut checks = RunChecks::new(&scenario, &options, &layout);
    for event in events {
        checks.on_event(event);
    }

    let report = checks.finish();
    report
        .checks
        .into_iter()
        .find(|check| check.name == "raft")
        .expect("a check")
}

#[test]
fn every_interleaving_of_correct_raft_passes() {
    let seeds = sample::seeds(24, 600);

    let mut valid = 0;
    for seed in seeds.clone() {
        let node_count = 2 + seed as usize % 4;
        let result = check_raft(node_count, &generate_events(seed, node_count, None));

        let is_idle = result.summary.starts_with("Not tested: no ");
        if !is_idle {
            assert_eq!(result.verdict(), Verdict::Valid, "{seed}: {result:?}");
            valid += 1;
        }
    }

    assert!(
        valid > seeds.count() / 2,
        "only {valid} runs committed an entry"
    );
}

#[test]
fn model_bugs_are_detected() {
    // The search starts at a seed that is known to show the anomaly.
    for (bug, node_count, kind, first_seed) in [
        (RaftBug::CountsVotesTwice, 5, "unelected-leader", 0),
        (RaftBug::AlwaysTruncates, 3, "forgotten-entry", 0),
        (RaftBug::ChangesOps, 3, "log-mismatch", 0),
        (RaftBug::IgnoresLogs, 3, "outdated-candidate", 0),
        (RaftBug::IgnoresLogs, 3, "lost-commit", 413),
    ] {
        let is_detected = (first_seed..first_seed + 500)
            .map(|seed| generate_events(seed, node_count, Some(bug)))
            .flat_map(|events| check_raft(node_count, &events).anomalies)
            .any(|anomaly| anomaly.kind.as_str() == kind);

        assert!(is_detected, "{bug:?}: {kind}");
    }
}

#[test]
fn unrecognized_message_names_give_unknown_verdict() {
    for name in [
        "request_vote_res",
        "append_entries_res",
        "leader_commit",
        "success",
        "prev_log_term",
    ] {
        let mut events = generate_events(1, 3, None);
        assert_eq!(check_raft(3, &events).verdict(), Verdict::Valid);

        for event in &mut events {
            if let Event::Message(message) = event {
                let body = message.body.get().replace(name, "other");
                message.body = RawValue::from_string(body).expect("JSON").into();
            }
        }

        let result = check_raft(3, &events);
        assert_eq!(result.verdict(), Verdict::Unknown, "{name}");
        assert!(result.summary.contains(name), "{}", result.summary);
    }
}
