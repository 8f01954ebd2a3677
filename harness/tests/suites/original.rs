//! Grades the reference nodes with the suites of the five original exercises. A correct node must
//! earn full points, and a buggy one must fail.

use support::test_env::TestEnv;
use support::{is_nightly, require};
use workloads::suite::built_in;

/// A stub for `go build`, so that the quorum suite runs the reference programs without Go. The
/// file `args` in each program's directory selects the program.
const GO_STUB: &str = r#"#!/bin/sh
printf '#!/bin/sh\nexec splitbrain node %s\n' "$(cat args)" > program.out
chmod +x program.out
"#;

/// Runs `splitbrain grade` with seed 1, and asserts the verdict and that the points agree with it.
fn assert_grade(env: &TestEnv, args: &str, verdict: &str) {
    let grade = env.run_json(&format!("grade --seed 1 {args}"));
    assert_eq!(grade["verdict"], verdict, "{args}: {grade:#}");
    let has_full_points = grade["points"] == grade["max_points"];
    assert_eq!(has_full_points, verdict == "valid", "{args}: {grade:#}");
}

/// Returns the flags that select the items of `suite`. Its long outage takes almost as long as all
/// other items together, so only the nightly job includes it.
fn item_flags(suite: &str) -> String {
    let suite = built_in(suite).expect("built in").parse().expect("a suite");
    suite
        .items
        .iter()
        .filter(|item| item.id != "long-outage" || is_nightly())
        .map(|item| format!("--item {} ", item.id))
        .collect()
}

/// Asserts that the reference node passes the suite, and fails `item` with `bug`.
fn assert_suite_grades(suite: &str, item: &str, bug: &str) {
    let env = require!(TestEnv::new());
    let args = format!("{suite} --bin splitbrain -- node {suite}");
    assert_grade(&env, &(item_flags(suite) + &args), "valid");

    let buggy_args = format!("--item {item} {args} --bug {bug}");
    assert_grade(&env, &buggy_args, "invalid");
}

#[test]
fn counter() {
    assert_suite_grades("counter", "cluster", "local-only");
}

#[test]
fn lww_kv() {
    assert_suite_grades("lww-kv", "alone", "missing-is-null");
}

#[test]
fn vector_kv() {
    assert_suite_grades("vector-kv", "alone", "last-write-wins");
}

#[test]
fn anti_entropy() {
    assert_suite_grades("anti-entropy", "cluster", "ignores-peers");
}

#[test]
fn quorum_kv() {
    let env = require!(TestEnv::new());
    env.write("bin/go", GO_STUB);
    for (dir, replica) in [
        ("correct", "quorum-kv"),
        ("buggy", "quorum-kv --bug read-one"),
    ] {
        env.write(&format!("{dir}/client/args"), "quorum-client");
        for peer in ["peer0", "peer1", "peer2"] {
            env.write(&format!("{dir}/{peer}/args"), replica);
        }
    }
    let env = env.with_path_dir("bin");

    // `suites::quorum_kv` runs the reference programs on all items.
    let items = "--item peer2-left-out --item highest-version --item coordinator-dies";
    assert_grade(&env, &format!("quorum-kv {items} --dir correct"), "valid");
    assert_grade(
        &env,
        "quorum-kv --item peer2-left-out --dir buggy",
        "invalid",
    );
}
