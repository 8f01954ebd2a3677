//! A submission gets the same grade alone and in a class, for each kind of suite and layout.

use serde_json::{Value, json};
use support::test_env::TestEnv;
use support::{require, sample};

use super::course::{list, set_up, text};

/// Turns the correct solution in `class/plain` into the other forms that students hand in.
const LAYOUTS: &str = "mkdir -p class/nested/work class/unrelated && \
                       cp -r class/plain class/nested/work/final && \
                       tar -C class -czf class/archive.tar.gz plain && \
                       echo notes > class/unrelated/notes.txt";

/// A suite with a plain run, and a scenario whose command needs its argument.
const MIXED_SUITE: &str = r#"
suite = { name = "mixed", title = "Mixed" }

[[item]]
id = "scenario"
kind = "run"
scenario = "arguments/scenario.toml"

[[item]]
id = "workload"
kind = "run"
workload = "unique-ids"
node_count = 1
time_limit = 2
nemesis = []
"#;

/// Returns the parts of a grade that do not depend on its location.
fn essence(grade: &Value) -> Vec<Value> {
    list(&grade["items"])
        .iter()
        .map(|item| json!([item["id"], item["verdict"], item["points"], item["cause"]]))
        .collect()
}

/// Grades all layouts of the correct `solution` as a class, and compares some with single grades.
fn assert_same_grades(env: &TestEnv, suite: &str, solution: &str) {
    env.assert_succeeds(&format!(
        "mkdir -p class/plain && cp -r {solution} class/plain && {LAYOUTS}"
    ));
    let class = env.run_json(&format!("grade {suite} --all class"));

    let mut singles = Vec::new();
    for submission in list(&class["submissions"]) {
        let name = text(&submission["name"]);
        let grade = &submission["grade"];
        let verdict = if name == "unrelated" {
            "unknown"
        } else {
            "valid"
        };
        assert_eq!(grade["verdict"], verdict, "{name}: {grade:#}");

        singles.push(("--bin", name, grade));
        if env.file_path("class").join(name).is_dir() {
            singles.push(("--dir", name, grade));
        }
    }

    assert_eq!(singles.len(), 7);
    for (flag, name, grade) in sample::select(singles, 4) {
        let single = env.run_json(&format!("grade {suite} {flag} class/{name}"));
        assert_eq!(essence(&single), essence(grade), "{flag} {name}");
    }
}

#[test]
fn transcript() {
    let env = require!(set_up());
    assert_same_grades(&env, "vector-kv --item siblings", "vector_error20.py");
}

#[test]
fn program_for_each_item() {
    let env = require!(set_up());
    assert_same_grades(&env, "gossip-glomers --item 1", "storm-class/floods.py");
}

#[test]
fn command_with_arguments() {
    let env = require!(set_up());
    assert_same_grades(&env, "arguments/suite.toml", "arguments/class/ada/main.py");
}

#[test]
fn commands_next_to_a_detected_program() {
    let env = require!(set_up());
    env.write("mixed.toml", MIXED_SUITE);
    env.assert_succeeds(r"sed 's/argv\[1\]/argv[1:]/' arguments/class/ada/main.py > main.py");
    assert_same_grades(&env, "mixed.toml", "main.py");
}

#[test]
fn nested_suite() {
    let env = require!(set_up());
    env.write(
        "outer.toml",
        "suite = { name = 'outer', title = 'Outer' }\n\
         item = [{ id = 'inner', kind = 'suite', suite = 'arguments/suite.toml' }]",
    );
    assert_same_grades(&env, "outer.toml", "arguments/class/ada/main.py");
}

#[test]
fn udp_with_a_judge() {
    let env = require!(set_up());
    assert_same_grades(
        &env,
        "$ROOT/examples/udp-broadcast/suite.toml --item calm",
        "$ROOT/examples/udp-broadcast/class/correct/main.py",
    );
}

#[test]
fn http_with_clients() {
    let env = require!(set_up());
    env.assert_succeeds("cp -r $ROOT/examples/causal-store store");
    env.assert_succeeds("sed -i 's/time_limit = 4/time_limit = 1.5/' store/store.toml");
    assert_same_grades(
        &env,
        "store/suite.toml --item sticky",
        "store/class/correct/server.py",
    );
}

#[test]
fn flags_that_would_replace_a_command_are_refused() {
    let env = require!(set_up());
    for flag in ["--program main.py", "-- 7"] {
        env.assert_exits(
            &format!("splitbrain grade arguments/suite.toml --all arguments/class {flag}"),
            2,
        );
    }
}

#[test]
fn unusable_layout_is_not_graded_and_described() {
    let env = require!(set_up());
    env.assert_succeeds("mv quorum-flat/peer.go quorum-flat/other.go");
    let grade = env.run_json("grade quorum-kv --dir quorum-flat");
    assert_eq!(grade["verdict"], "unknown");
    for item in list(&grade["items"]) {
        assert_eq!(item["cause"], "wrong-layout");
        assert!(
            text(&item["note"]).ends_with("client/, peer0/, peer1/, peer2/"),
            "{item:#}"
        );
    }
}
