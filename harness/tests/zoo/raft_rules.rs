//! The rules of Raft accuse no right program, whatever its conventions, and find further mistakes.

use checker::Verdict;
use checker::run::CheckResult;
use protocol::RawValue;
use workloads::run_checks::RunChecks;
use workloads::{Event, Setup, workload_by_name};

use super::raft_model::{Mistake, events};
use super::trial::options;

fn judge(node_count: usize, events: &[Event]) -> CheckResult {
    let options = &options("raft", node_count, &[]);
    let setup = Setup {
        options,
        node_ids: &options.node_ids(),
    };
    let mut checks = RunChecks::new(workload_by_name("raft").expect("built in"), &setup);
    events.iter().for_each(|event| checks.on_event(event));
    let mut results = checks.finish().checks.into_iter();
    results.find(|check| check.name == "raft").expect("a check")
}

/// With as many seeds as `SEEDS` says.
#[test]
fn no_interleaving_of_a_right_raft_is_accused() {
    let seeds = std::env::var("SEEDS").map_or(120, |seeds| seeds.parse().expect("a number"));
    let mut valid = 0;
    for seed in 0..seeds {
        let node_count = 2 + seed as usize % 4;
        let result = judge(node_count, &events(seed, node_count, None));
        let is_idle = result.summary.starts_with("Not tested: no ");
        assert!(
            result.verdict == Verdict::Valid || is_idle,
            "{seed}: {result:?}"
        );
        valid += u64::from(!is_idle);
    }
    assert!(valid > seeds / 2, "{valid} runs have committed");
}

#[test]
fn mistakes_beside_those_of_the_zoo_are_named() {
    for (mistake, node_count, kind) in [
        (Mistake::CountsVotesTwice, 5, "unelected-leader"),
        (Mistake::AlwaysTruncates, 3, "forgotten-entry"),
        (Mistake::ChangesOps, 3, "log-mismatch"),
        (Mistake::IgnoresLogs, 3, "outdated-candidate"),
        (Mistake::IgnoresLogs, 3, "lost-commit"),
    ] {
        let results =
            (0..500).map(|seed| judge(node_count, &events(seed, node_count, Some(mistake))));
        let mut anomalies = results.flat_map(|result| result.anomalies);
        assert!(anomalies.any(|one| one.kind == kind), "{mistake:?}: {kind}");
    }
}

#[test]
fn other_names_in_messages_give_no_verdict() {
    for name in [
        "request_vote_res",
        "append_entries_res",
        "leader_commit",
        "success",
    ] {
        let mut events = events(1, 3, None);
        assert_eq!(judge(3, &events).verdict, Verdict::Valid);
        for event in &mut events {
            if let Event::Message(message) = event {
                let body = message.body.get().replace(name, "other");
                message.body = RawValue::from_string(body).expect("JSON").into();
            }
        }
        let result = judge(3, &events);
        assert_eq!(result.verdict, Verdict::Unknown, "{name}");
        assert!(result.summary.contains(name), "{}", result.summary);
    }
}
