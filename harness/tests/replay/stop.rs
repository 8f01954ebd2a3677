//! Tests `--stop-on-violation`, which stops a run deterministically as soon as a violation is
//! certain.

use serde_json::Value;
use support::{host, require};

use super::{read_json, splitbrain, write_node};

/// Runs the `unique-ids` workload with `--stop-on-violation`. `node` holds the arguments of
/// `splitbrain node`, and `time` is the value of `--time`. Returns the temporary directory and the
/// verdict.
fn run(node: &str, time: &str, time_limit: &str) -> (tempfile::TempDir, Value) {
    let dir = tempfile::tempdir().expect("a directory");
    write_node(dir.path(), node);

    let test = "test -q -w unique-ids --bin ./node.sh --out run --node-count 3 --rate 50 --seed 7 \
                --stop-on-violation --time";
    let mut args: Vec<&str> = test.split_whitespace().collect();
    args.extend([time, "--time-limit", time_limit]);
    let output = splitbrain(dir.path(), &args);
    assert!(output.exit_code.is_some_and(|code| code < 3), "{output}");

    let verdict = read_json(&dir.path().join("run/verdict.json"));
    (dir, verdict)
}

/// Asserts that the run stopped at its first violation, well before the time limit.
fn assert_stopped_early(verdict: &Value, limit: &str) {
    let summary = verdict["summary"].as_str().expect("a summary");
    let (_, rest) = summary
        .split_once(" (stopped at the first violation, after ")
        .expect(summary);
    let seconds = rest
        .strip_suffix(&format!(" of {limit} s)"))
        .expect(summary);
    let duration_s: f64 = seconds.parse().expect("seconds");

    assert!(duration_s < 30.0, "{summary}");
    assert_eq!(verdict["verdict"], "invalid");
    assert_ne!(verdict["stop_reason"]["kind"], "interrupt", "{summary}");
}

#[test]
fn stops_at_first_violation_deterministically() {
    let (dir, verdict) = run("unique-ids --bug no-node", "auto", "600");
    let (_rerun_dir, rerun) = run("unique-ids --bug no-node", "auto", "600");

    assert_stopped_early(&verdict, "600");
    assert_stopped_early(&rerun, "600");

    require!(host::exact_replay());
    assert_eq!(verdict["journal_hash"], rerun["journal_hash"]);
    assert_eq!(verdict["replay"], "splitbrain replay run");
    let replayed = splitbrain(dir.path(), &["replay", "run"]);
    assert_eq!(replayed.exit_code, Some(0), "{replayed}");
}

#[test]
fn stops_at_first_violation_in_real_time() {
    let (_, verdict) = run("unique-ids --bug no-node", "real", "600");

    assert_stopped_early(&verdict, "600");
}

#[test]
fn correct_node_runs_to_completion() {
    let (_, verdict) = run("unique-ids", "auto", "2");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert!(!verdict["summary"].to_string().contains("stopped"));
}
