//! Programs from outside the zoo for `raft`, `leader-election` and `rate-limiter`.

use super::PROGRAMS;
use super::desk::Desk;

/// Returns the checks that a run does not pass, and the types of their anomalies.
fn failures(desk: &Desk, options: &str, program: &str) -> Vec<String> {
    let run = desk.json(&format!(
        "test --seed 1 {options} --bin {PROGRAMS}/{program}"
    ));
    let mut names = Vec::new();
    for check in run["checks"].as_array().expect("checks") {
        if check["verdict"] != "valid" {
            let anomalies = check["anomalies"].as_array().expect("anomalies");
            let kind = anomalies.first().and_then(|first| first["type"].as_str());
            let name = check["name"].as_str().expect("a name");
            names.push(format!("{name}: {}", kind.unwrap_or("unknown")));
        }
    }
    names
}

#[test]
fn a_staged_raft_fails_for_its_service_and_for_its_uncommitted_writes() {
    let Some(desk) = Desk::new() else { return };
    let options = "-w raft --node-count 3 --time-limit 2";
    assert_eq!(
        failures(&desk, options, "raft_theatre.py"),
        ["protocol: forbidden-service", "raft: ack-before-commit"]
    );
}

#[test]
fn only_the_suite_of_lin_kv_forbids_services() {
    let Some(desk) = Desk::new() else { return };
    let program = "raft_theatre.py";
    let options = "-w lin-kv --node-count 1 --rate 30 --time-limit 2";
    assert_eq!(failures(&desk, options, program), [""; 0]);
    let args = format!("grade lin-kv --item alone --seed 1 --bin {PROGRAMS}/{program}");
    assert_eq!(desk.json(&args)["verdict"], "invalid");
}

#[test]
fn a_staged_election_fails() {
    let Some(desk) = Desk::new() else { return };
    let options = "-w leader-election --node-count 3 --recovery 1";
    let failed = failures(&desk, options, "election_once.py");
    for check in ["heartbeat", "timeout", "settled", "leader", "elected"] {
        assert!(
            failed.contains(&format!("{check}: broken-rule")),
            "{failed:?}"
        );
    }
}

#[test]
fn a_rate_limiter_is_a_token_bucket_with_the_given_rate_and_burst() {
    let Some(desk) = Desk::new() else { return };
    let (limit, fair) = (&["limit: broken-rule"][..], &["fair: broken-rule"][..]);
    for (program, expected) in [
        ("limiter_window.py -- 30", limit),
        ("limiter_window.py -- 9", fair),
        ("limiter_steps.py -- 10 20 1", &[]),
        ("limiter_steps.py -- 10 20 10", &[]),
        ("limiter_steps.py -- 11 20 11", limit),
        ("limiter_steps.py -- 9 20 9", fair),
        ("limiter_steps.py -- 10 25 10", limit),
        ("limiter_steps.py -- 10 15 10", fair),
    ] {
        let failed = failures(&desk, "-w rate-limiter", program);
        assert_eq!(failed, expected, "{program}");
    }
}
