//! Checks that the Raft checker accepts every correct execution, whatever its index conventions,
//! and detects bugs beyond those in the zoo.

use std::sync::Arc;

use checker::Verdict;
use checker::report::CheckResult;
use protocol::RawValue;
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
    let options = &trial_options("raft", node_count, &[]);
    let scenario = &scenario_of(workload);
    let mut checks = RunChecks::new(
        scenario,
        options,
        &scenario.layout(options).expect("a layout"),
    );
    events.iter().for_each(|event| checks.on_event(event));
    let mut results = checks.finish().checks.into_iter();
    results.find(|check| check.name == "raft").expect("a check")
}

/// Runs with `$SEEDS` seeds (default 120).
#[test]
fn every_interleaving_of_correct_raft_passes() {
    let seeds = std::env::var("SEEDS").map_or(120, |seeds| seeds.parse().expect("a number"));
    let mut valid = 0;
    for seed in 0..seeds {
        let node_count = 2 + seed as usize % 4;
        let result = check_raft(node_count, &generate_events(seed, node_count, None));
        let is_idle = result.summary.starts_with("Not tested: no ");
        assert!(
            result.verdict == Verdict::Valid || is_idle,
            "{seed}: {result:?}"
        );
        valid += u64::from(!is_idle);
    }
    assert!(valid > seeds / 2, "only {valid} runs committed an entry");
}

#[test]
fn model_bugs_are_detected() {
    for (bug, node_count, kind) in [
        (RaftBug::CountsVotesTwice, 5, "unelected-leader"),
        (RaftBug::AlwaysTruncates, 3, "forgotten-entry"),
        (RaftBug::ChangesOps, 3, "log-mismatch"),
        (RaftBug::IgnoresLogs, 3, "outdated-candidate"),
        (RaftBug::IgnoresLogs, 3, "lost-commit"),
    ] {
        let results = (0..500)
            .map(|seed| check_raft(node_count, &generate_events(seed, node_count, Some(bug))));
        let mut anomalies = results.flat_map(|result| result.anomalies);
        assert!(
            anomalies.any(|anomaly| anomaly.kind.as_str() == kind),
            "{bug:?}: {kind}"
        );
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
        assert_eq!(check_raft(3, &events).verdict, Verdict::Valid);
        for event in &mut events {
            if let Event::Message(message) = event {
                let body = message.body.get().replace(name, "other");
                message.body = RawValue::from_string(body).expect("JSON").into();
            }
        }
        let result = check_raft(3, &events);
        assert_eq!(result.verdict, Verdict::Unknown, "{name}");
        assert!(result.summary.contains(name), "{}", result.summary);
    }
}
