//! `grade` and `test` shrink a failure before they report it, and then show the whole run.

use std::process::Stdio;

use results::document::{GradeDocument, ItemResult};
use serde_json::Value;
use support::require;
use support::test_env::{NODES_DIR, TestEnv};

/// Returns an environment in which failures are shrunk, as they are by default.
fn shrinking_env() -> Result<TestEnv, support::Skip> {
    Ok(TestEnv::with_exact_replay()?.with_shrinking())
}

/// Grades one item that must fail, and returns its failed run.
fn failed_run(env: &TestEnv, args: &str) -> Value {
    let grade = env.run_json(&format!("grade {args}"));
    let item = grade["items"].as_array().and_then(|items| items.last());
    let runs = item.expect("an item")["runs"].as_array().expect("runs");
    let run = runs.iter().find(|run| run["verdict"] == "invalid");
    run.unwrap_or_else(|| panic!("{grade:#}")).clone()
}

/// Returns the rows of the smallest run whose text starts with `prefix`.
fn rows<'a>(run: &'a Value, prefix: &str) -> Vec<&'a Value> {
    let sequence = run["reduction"]["smallest"]["evidence"]["sequence"].as_array();
    let mut rows = Vec::from_iter(sequence.unwrap_or_else(|| panic!("{run:#}")));
    rows.retain(|row| row["text"].as_str().expect("text").starts_with(prefix));
    rows
}

#[test]
fn lost_message_is_shown_with_one_add() {
    let env = require!(shrinking_env());

    let run = failed_run(
        &env,
        "counter --item unreliable --bin $ROOT/examples/counter.py",
    );

    assert_eq!(run["reduction"]["ops"], 1, "{run:#}");
    assert_eq!(run["reduction"]["without_faults"], "passes");
    let replay = run["reduction"]["smallest"]["replay"].as_str();
    let replay = replay.expect("a command");
    env.assert_prints(replay, 0, "The replay is identical");
    let after_fix = format!("{replay} --max-runs 3 --bin splitbrain -- node g-counter");
    env.assert_prints(&after_fix, 0, "PASS");
}

#[test]
fn late_message_is_shown_where_it_arrives() {
    let env = require!(shrinking_env());
    let program = format!("{NODES_DIR}/counter_mistakes.py -- overwrites-count");

    let run = failed_run(&env, &format!("counter --item reordered --bin {program}"));

    assert!(rows(&run, "add").len() <= 2, "{run:#}");
    let counts = rows(&run, "count");
    let arrival = counts.iter().position(|row| row["outcome"] == "arrives");
    let (earlier, late) = counts.split_at(arrival.expect("a late message"));
    let is_newer = |row: &&Value| row["src"] == late[0]["src"] && row["text"] != late[0]["text"];
    assert!(earlier.iter().any(is_newer), "{counts:#?}");
}

#[test]
fn all_puts_of_the_smallest_run_are_shown() {
    const REMOVES_DOMINATED: &str = r#"[s for s in siblings if not dominates(clock, s["clock"])]"#;
    const KEEPS_DOMINATED: &str =
        r#"[] if all(dominates(clock, s["clock"]) for s in siblings) else siblings"#;
    let env = require!(shrinking_env());
    let correct = env.stdout("cat $FIXTURES/students/vector-kv/right_minimal.py");
    env.write(
        "node.py",
        &correct.replace(REMOVES_DOMINATED, KEEPS_DOMINATED),
    );

    let run = failed_run(&env, "vector-kv --item alone --bin node.py");

    assert_eq!(rows(&run, "kv_put").len(), 3, "{run:#}");
    assert_eq!(run["reduction"].get("without_faults"), None);
    let page = env.stdout("cat runs/latest/report.html");
    assert!(
        page.contains("Repeated messages share a row."),
        "the page has no diagram"
    );
}

#[test]
fn fault_that_the_failure_does_not_need_is_not_named() {
    let env = require!(shrinking_env());
    let program = format!("{NODES_DIR}/counter_mistakes.py -- dedupes-by-number");

    let command = format!("splitbrain grade counter --item partition --bin {program}");
    let report = env.assert_exits(&command, 1).stdout;

    let words = Vec::from_iter(report.split_whitespace()).join(" ");
    assert!(words.contains("also fails without faults"), "{report}");
    assert!(!words.contains("dropped"), "{report}");
}

#[test]
fn stale_response_is_shown_but_never_given_as_the_cause() {
    let env = require!(shrinking_env());
    let test = "test -w g-counter --node-count 3 --time-limit 5 --rate 20 --seed 2";
    let command = format!("{test} --bin {NODES_DIR}/stored_counts.py");

    let too_low = env.run_json(&command);
    let too_high = env.run_json(&format!("{command} -- counts-itself-twice"));

    let is_stale = |row: &&Value| row["outcome"].to_string().contains("stale");
    assert!(rows(&too_low, "read").iter().any(is_stale), "{too_low:#}");
    for run in [&too_high, &too_high["reduction"]["smallest"]] {
        assert_eq!(run["verdict"], "invalid");
        assert!(!run["summary"].to_string().contains("stale"), "{run:#}");
    }
}

#[test]
fn correct_program_passes_a_plan_with_only_reads() {
    let env = require!(shrinking_env());
    let grade = "splitbrain grade lww-kv --item partition --out o --no-shrink";
    env.assert_exits(
        &format!("{grade} --bin splitbrain -- node lww-kv --bug needs-peers"),
        1,
    );

    env.assert_succeeds("splitbrain shrink o/partition --out small --max-runs 25");

    env.assert_succeeds("splitbrain replay small --max-runs 1 --bin splitbrain -- node lww-kv");
}

#[test]
#[ignore = "slow"]
fn zoo_bugs_shrink_to_plans_that_the_reference_passes() {
    const SUITES: [(&str, &str); 4] = [
        ("g-counter", "counter"),
        ("lww-kv", "lww-kv"),
        ("vector-kv", "vector-kv"),
        ("anti-entropy", "anti-entropy"),
    ];
    let env = require!(shrinking_env());

    let mut sizes = Vec::new();
    for (node, suite) in SUITES {
        for bug in &workloads::workload_by_name(node).expect("built in").bugs {
            let reference = format!("--bin splitbrain -- node {node}");
            let grade = env.run_json(&format!("grade {suite} {reference} --bug {}", bug.name));
            let grade: GradeDocument = serde_json::from_value(grade).expect("a grade");
            let mut failed_runs = grade.items.iter().filter_map(ItemResult::failed_run);
            let Some(run) = failed_runs.find(|run| run.reduction.is_some()) else {
                continue;
            };

            let replay = &run.reported().replay;
            env.assert_succeeds(&format!("{replay} --max-runs 1 {reference}"));
            sizes.extend(run.reduction.iter().map(|found| (found.ops, &bug.name)));
        }
    }

    assert!(sizes.len() >= 30, "{sizes:?}");
    sizes.retain(|(ops, _)| *ops > 8);
    // The first needs 20 requests, and the second needs two rounds. The others waste bandwidth only
    // with 100 elements.
    assert_eq!(
        Vec::from_iter(sizes.iter().map(|(_, name)| name.as_str())),
        [
            "stops-reading",
            "hides-peers",
            "digest-of-order",
            "digest-is-list",
            "always-sends"
        ]
    );
}

#[test]
fn hidden_items_are_not_shrunk_and_points_do_not_change() {
    const SUITE: &str = r#"
        suite = { name = "two", title = "One hidden and one visible item" }
        [[item]]
        id = "secret"
        visibility = "hidden"
        points = 3
        kind = "run"
        workload = "unique-ids"
        node_count = 2
        time_limit = 2
        [[item]]
        id = "open"
        points = 2
        kind = "run"
        workload = "unique-ids"
        node_count = 3
        time_limit = 2
    "#;
    let env = require!(shrinking_env());
    env.write("two.toml", SUITE);
    let program = "--bin splitbrain -- node unique-ids --bug no-node";

    let shrunk = env.run_json(&format!("grade two.toml --out shrunk {program}"));
    let plain = env.run_json(&format!("grade two.toml --out plain --no-shrink {program}"));

    assert_eq!(shrunk["points"], plain["points"]);
    assert_eq!(
        env.stdout("find shrunk plain -mindepth 1 -name 'shrunk*'"),
        "shrunk/open/shrunk\n"
    );
}

#[test]
fn interruption_keeps_the_original_run() {
    // The first run has two nodes. A further one blocks, after it has reported its start.
    const NODE: &str = "#!/bin/sh
        if ! mkdir \"$MARKS/1\" && ! mkdir \"$MARKS/2\"; then
            echo started > \"$MARKS/pipe\"
            while :; do :; done
        fi 2>/dev/null
        exec splitbrain node unique-ids --bug no-node";
    let env = require!(shrinking_env());
    env.write("node.sh", NODE);
    env.assert_succeeds("mkfifo pipe");
    let test = "MARKS=$PWD exec splitbrain test -w unique-ids --node-count 2 --time-limit 1 \
                --seed 1 --sandbox off --env MARKS --out run --bin ./node.sh";
    let mut command = env.command(test);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let child = child.spawn().expect("failed to run sh");

    env.assert_succeeds(&format!("timeout 60 cat pipe && kill -INT {}", child.id()));
    let output = child.wait_with_output().expect("failed to wait");

    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.starts_with("FAIL"), "{output:?}");
    assert_eq!(env.stdout("find run -name 'shrunk*'"), "");
    let stored = env.run_json("report run");
    assert_eq!(stored["verdict"], "invalid");
    assert_eq!(stored.get("reduction"), None);
}
