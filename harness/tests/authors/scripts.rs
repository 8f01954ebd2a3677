//! The script of a rule in each command and on each transport, and its failures.

use support::require;
use support::test_env::TestEnv;

use super::{set_up, write_mistake};

const MISSING_MARK: (&str, &str) = ("]), 0))", "]), -1))");

/// Blames the first add and the first message between nodes, and quotes what it has read.
const QUOTING_SCRIPT: &str = r#"
import json, sys
run = json.load(sys.stdin)
add = next(op for op in run["operations"] if op["request"]["type"] == "add" and op["response"])
message = next(message for message in run["messages"] if message["arrivals"])
assert add["start"] < add["arrival"] < add["end"] and message["sent"] < message["arrivals"][0]
fault = run["faults"][0]
text = f"saw {add['response']['type']} and {fault['kind']} on {run['nodes']}"
violation = {"text": text, "events": [add["id"], message["id"], fault["id"]]}
print(json.dumps({"examined": 1, "violations": [violation]}))
"#;

#[test]
fn script_gets_the_same_run_on_every_transport() {
    let env = require!(TestEnv::with_exact_replay());
    env.assert_succeeds("cp -r $FIXTURES/matrix/files/. .");
    env.write("quote.py", QUOTING_SCRIPT);

    for transport in ["stdio", "http", "adapter"] {
        let scenario = env.stdout(&format!("sed s/BUG/none/ {transport}.toml"));
        env.write(
            "s.toml",
            &format!("{scenario}\n[rule.quote]\nscript = 'quote.py'"),
        );
        env.assert_prints(
            "splitbrain test s.toml --seed 1 --nemesis partition",
            1,
            "Rule \"quote\" violated: saw add_ok and partition on ['n0', 'n1'].",
        );
    }
}

#[test]
fn item_of_a_suite_can_add_a_script_in_any_language() {
    let env = require!(TestEnv::with_tools(&["node"]));
    let script = "const { operations } = JSON.parse(require('fs').readFileSync(0));
        const violations = [{ text: 'from Node.js', events: [operations[0].id] }];
        console.log(JSON.stringify({ examined: 1, violations }, null, 2));";
    env.write("course/check.js", script);
    env.write(
        "course/suite.toml",
        "suite = { name = 's', title = 't' }
        [[item]]\nid = 'a'\nkind = 'run'\nworkload = 'echo'\ntime_limit = 1
        rule.mine.script = 'check.js'",
    );

    let grade = "splitbrain grade course/suite.toml --bin splitbrain -- node echo";
    env.assert_prints(grade, 1, "from Node.js");
}

#[test]
fn failure_in_an_early_round_shrinks_to_that_round() {
    let env = require!(set_up("bookmarks", &[])).with_shrinking();
    write_mistake(&env, "broken.py", MISSING_MARK);

    let run = env.run_json("test -w task.toml --seed 1 --rounds 8 --out run --bin broken.py");

    assert_eq!(run["stats"]["rounds"], 8);
    let plan: serde_json::Value =
        serde_json::from_str(&env.stdout("cat run/shrunk/plan.json")).expect("a plan");
    let rounds = plan["rounds"].as_array().expect("rounds");
    assert_eq!(
        Vec::from_iter(rounds.iter().map(|round| &round["number"])),
        [1]
    );
}

#[test]
fn campaign_finds_what_only_the_script_sees() {
    let env = require!(set_up("bookmarks", &[]));
    write_mistake(&env, "broken.py", MISSING_MARK);

    let campaign = "splitbrain campaign -w task.toml --jobs 1 --fail-fast --bin broken.py";
    env.assert_prints(campaign, 1, "broken-rule");
}

#[test]
fn bundle_replays_without_the_script_but_only_with_trust() {
    let env = require!(set_up("bookmarks", &[]));
    write_mistake(&env, "broken.py", MISSING_MARK);
    env.assert_exits(
        "splitbrain test -w task.toml --seed 1 --out run --bin broken.py",
        1,
    );
    env.assert_succeeds("splitbrain report run --bundle run.tar.zst && rm check.py task.toml");
    let stranger = "XDG_STATE_HOME=$PWD/stranger splitbrain";

    env.assert_prints(&format!("{stranger} check run"), 3, "was not started");
    let replay = format!("{stranger} replay run.tar.zst --bin broken.py");
    env.assert_prints(&replay, 2, "--trust");
    env.assert_prints(
        &format!("{replay} --trust"),
        0,
        "Both runs FAIL: broken-rule",
    );
}

#[test]
fn crash_of_a_script_is_undecided_and_only_the_teacher_sees_its_error() {
    let env = require!(set_up("bookmarks", &[]));
    env.write("check.py", "raise ValueError('SECRET')");
    env.assert_succeeds("mkdir -p class/pat && mv solution.py class/pat");

    let grade = "splitbrain grade task.toml --item last --seed 1";
    env.assert_prints(&format!("{grade} --bin class/pat"), 3, "ValueError: SECRET");
    let autograder = format!("{grade} --bin class/pat --gradescope results.json --out one");
    env.assert_prints(&autograder, 3, "For the teacher");
    env.assert_exits(&format!("{grade} --all class --out graded"), 3);

    env.assert_exits("grep -r SECRET results.json one graded --include=*.html", 1);
    env.assert_exits("grep SECRET results.json", 1);
    env.assert_prints("splitbrain check one/last/0x1", 3, "ValueError: SECRET");
}

#[test]
fn submission_can_neither_read_nor_replace_the_script() {
    let env = require!(set_up("bookmarks", &[]));
    let script = env.file_path("check.py");
    let snoop = format!(
        "import os, sys
for mode in 'ra':
    try: open({script:?}, mode)
    except OSError: continue
    sys.exit('the script is exposed')
"
    );
    write_mistake(&env, "class/pat/node.py", ("import sys\n", &snoop));

    let grade = "splitbrain grade task.toml --item last --all class --out graded";
    env.assert_prints(grade, 0, "pat 90");
}
