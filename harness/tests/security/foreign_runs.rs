//! A foreign run is data: it executes nothing, reaches no other file, and controls no terminal.

use std::fs;

use serde_json::{Value, json};
use support::test_env::TestEnv;
use support::{Skip, require};

use crate::replay::read_json;

const CANARY: &str = "CANARY";
/// A node that fails the workload `echo`.
const BIN: &str = "--bin app/main.py";
const SHORT: &str = "--node-count 1 --time-limit 1 --seed 1";
/// Runs Splitbrain with the key of another user.
const STRANGER: &str = "XDG_STATE_HOME=$PWD/stranger splitbrain";

const SCENARIO: &str = r#"
[scenario]
name = "echo"
workload = "echo"

[[file]]
path = "planted.py"
text = "harmless"
"#;

const SUITE: &str = r#"
[suite]
name = "homework"
title = "Homework"

[[item]]
id = "one"
points = 10
kind = "run"
workload = "echo"
node_count = 1
time_limit = 1
"#;

const CAMPAIGN: &str = r#"
[campaign]
name = "nightly"
seeds = 1

[[program]]
name = "app"
bin = "./app/main.py"

[[run]]
workload = "echo"
node_count = 1
time_limit = 1
"#;

/// Runs `command`, which must record a failure.
fn record(command: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.write("scenario.toml", SCENARIO);
    env.write("suite.toml", SUITE);
    env.write("campaign.toml", CAMPAIGN);
    env.write("private/secret", CANARY);
    expect(&env, "cp -r $FIXTURES/replay app", 0);

    expect(&env, command, 1);
    Ok(env)
}

fn foreign_run() -> Result<TestEnv, Skip> {
    record(&format!("{STRANGER} test -w echo {SHORT} {BIN} --out sent"))
}

/// Asserts that a command exits with `code` and does not print the canary. Returns its output.
fn expect(env: &TestEnv, command: &str, code: i32) -> String {
    let output = env.run_shell(&format!("ulimit -t 60; ({command}) 2>&1"));
    let printed = output.stdout;
    assert_eq!(output.exit_code, Some(code), "{command}\n{printed}");
    assert!(!printed.contains(CANARY), "{command}\n{printed}");
    printed
}

fn assert_asks_for_trust(env: &TestEnv, args: &str) {
    let printed = expect(env, &format!("splitbrain {args}"), 2);
    assert!(printed.contains("was not recorded by you"), "{printed}");
}

/// Sets the value at a JSON `pointer` in `file`.
fn edit(env: &TestEnv, file: &str, pointer: &str, value: Value) {
    let mut document = read_json(&env.file_path(file));
    *document.pointer_mut(pointer).expect(pointer) = value;
    fs::write(env.file_path(file), document.to_string()).expect("write failed");
}

#[test]
fn bin_replaces_trust_only_for_a_built_in_workload() {
    let env = require!(foreign_run());
    expect(&env, &format!("splitbrain replay sent {BIN}"), 0);

    expect(
        &env,
        &format!("{STRANGER} test scenario.toml {SHORT} {BIN} --out sent"),
        1,
    );
    expect(&env, "splitbrain report sent --bundle bundle", 0);
    for args in [
        "replay sent",
        "replay sent/plan.json",
        "replay bundle",
        "shrink sent",
        "debug sent",
    ] {
        assert_asks_for_trust(&env, &format!("{args} {BIN}"));
    }
    expect(&env, &format!("splitbrain replay sent {BIN} --trust"), 0);
}

#[test]
fn an_edited_run_is_foreign() {
    let command = format!("splitbrain test scenario.toml {SHORT} {BIN} --out own");
    let env = require!(record(&command));

    for (file, pointer, value) in [
        ("plan.json", "/options/workload", json!("other.toml")),
        ("plan.json", "/options/time_limit", json!(2)),
        ("environment.json", "/variables/PATH", json!("/")),
        ("environment.json", "/parent_dir", json!("/")),
    ] {
        expect(&env, "rm -rf copy; cp -r own copy", 0);
        edit(&env, &format!("copy/{file}"), pointer, value);
        assert_asks_for_trust(&env, "replay copy");
    }

    expect(
        &env,
        "rm -r copy; cp -r own copy; splitbrain replay copy",
        0,
    );
    expect(&env, "sed -i s/harmless/hostile/ copy/scenario.toml", 0);
    assert_asks_for_trust(&env, "replay copy");
}

#[test]
fn links_and_pipes_are_bad_data() {
    let env = require!(foreign_run());

    for (file, command) in [
        ("scenario.toml", "replay"),
        ("workload.toml", "log"),
        ("plan.json", "check"),
        ("verdict.json", "report"),
        ("environment.json", "shrink"),
        ("journal.jsonl.zst", "log"),
        ("history.jsonl", "check --model counter"),
    ] {
        for create in ["ln -s ../private/secret", "mkfifo"] {
            expect(&env, "rm -rf copy; cp -r sent copy", 0);
            expect(&env, &format!("rm -f copy/{file}; {create} copy/{file}"), 0);
            expect(&env, &format!("timeout 60 splitbrain {command} copy"), 65);
        }
    }
}

#[test]
fn logs_outside_the_run_are_not_read() {
    let env = require!(foreign_run());
    env.write("private/n0.stderr.log", CANARY);

    edit(
        &env,
        "sent/verdict.json",
        "/nodes/0/id",
        json!("../../private/n0"),
    );
    let report = "splitbrain report sent && cat sent/report.html";
    let page = expect(&env, report, 0);
    env.write("private/n0.stderr.log", &format!("more {CANARY}"));
    assert!(expect(&env, report, 0) == page, "the page has the log");

    expect(&env, "rm -r sent/nodes; ln -s ../private sent/nodes", 0);
    expect(&env, "splitbrain log sent", 0);
    expect(
        &env,
        "splitbrain report sent --bundle bundle && splitbrain log bundle",
        0,
    );
}

#[test]
fn report_replaces_a_received_page() {
    let env = require!(foreign_run());
    env.write("sent/report.html", &format!("<script>{CANARY}</script>"));

    expect(&env, "splitbrain report sent", 0);

    let page = expect(&env, "cat sent/report.html", 0);
    assert!(page.contains("FAIL"), "{page}");
}

#[test]
fn output_does_not_follow_links() {
    let env = require!(foreign_run());
    env.write("victim/plan.json", CANARY);
    expect(
        &env,
        "ln -s victim sent-shrunk; ln -s victim sent-shrunk~",
        0,
    );
    expect(&env, "ln -sf ../victim/plan.json sent/report.html", 0);

    expect(&env, "splitbrain report sent", 0);
    expect(
        &env,
        &format!("splitbrain shrink sent {BIN} --max-runs 1"),
        0,
    );

    assert_eq!(env.stdout("cat victim/*"), CANARY);
}

#[test]
fn campaign_cannot_point_outside() {
    let campaign = "splitbrain campaign campaign.toml --jobs 1 --out sent";
    let env = require!(record(campaign));

    // A resume reuses the verdicts of unrecorded runs, and writes their reports.
    for file in env.stdout("ls sent/runs/*/verdict.json").lines() {
        edit(&env, file, "/run_dir", json!("private"));
    }
    expect(&env, &format!("rm sent/results.jsonl; {campaign}"), 1);
    assert_eq!(env.stdout("ls private"), "secret\n");

    expect(
        &env,
        "mv sent/runs elsewhere; ln -s ../elsewhere sent/runs",
        0,
    );
    for command in [
        campaign,
        "splitbrain report sent",
        "splitbrain campaign --merge sent",
    ] {
        expect(&env, command, 65);
    }
}

#[test]
fn suggested_commands_are_derived() {
    let command = format!("splitbrain grade suite.toml {BIN} --out sent");
    let env = require!(record(&command));
    for (file, pointer) in [
        ("sent/grade.json", "/replay"),
        ("sent/grade.json", "/items/0/runs/0/replay"),
        ("sent/grade.json", "/items/0/runs/0/run_dir"),
        ("sent/one/verdict.json", "/replay"),
        ("sent/one/verdict.json", "/run_dir"),
    ] {
        edit(&env, file, pointer, json!(CANARY));
    }

    for (args, code) in [
        ("check sent/one", 1),
        ("report sent/one && cat sent/one/report.html", 0),
        ("report sent && cat sent/report.html", 0),
        ("report sent --junit junit.xml && cat junit.xml", 0),
        ("report sent --format json", 0),
    ] {
        let printed = expect(&env, &format!("splitbrain {args}"), code);
        assert!(printed.contains("splitbrain replay sent/one"), "{args}");
    }

    edit(&env, "sent/grade.json", "/items/0/id", json!("../private"));
    expect(&env, "splitbrain report sent", 65);
}

/// Runs `splitbrain` with colours, and asserts that it prints the hostile title without its control
/// sequences. Returns the output.
fn expect_escaped(env: &TestEnv, args: &str, code: i32) -> String {
    let printed = expect(env, &format!("CLICOLOR_FORCE=1 splitbrain {args}"), code);

    assert!(printed.contains("]0;title"), "{printed:?}");
    assert!(!printed.contains("\u{1b}]"), "{printed:?}");
    assert!(!printed.contains('\u{9b}'), "{printed:?}");
    printed
}

#[test]
fn control_sequences_are_escaped_but_colours_remain() {
    const HOSTILE: &str = "\u{1b}]0;title\u{7}\u{9b}2J";
    const RED: &str = "\u{1b}[31m";

    let env = require!(foreign_run());

    expect(&env, &format!("cp -r sent '{HOSTILE}'"), 0);
    let printed = expect_escaped(&env, "check *title*", 1);
    assert!(printed.contains(RED));
    expect_escaped(&env, "report *title* --format json", 0);
    expect_escaped(&env, "log sent *title*", 2);

    edit(&env, "sent/verdict.json", "/verdict", json!(HOSTILE));
    expect_escaped(&env, "log sent", 65);
}

#[test]
fn malformed_events_are_bad_data() {
    let env = require!(foreign_run());

    for damage in [
        r#"sed -i 's/"index":2,/"index":4294967295,/' history.jsonl"#,
        r#"sed -i 's/"time":[0-9]*/"time":18446744073709551615/' history.jsonl"#,
        "truncate -s 3G history.jsonl",
        "echo garbage > journal.jsonl.zst",
    ] {
        expect(
            &env,
            &format!("rm -rf copy; cp -r sent copy; cd copy; {damage}"),
            0,
        );
        expect(&env, "splitbrain check copy", 65);
        expect(&env, "splitbrain log copy", 65);
        expect(&env, "splitbrain report copy", 65);
    }

    expect(&env, r#"sed -i 's/"ok"/"invoke"/' sent/history.jsonl"#, 0);
    expect(&env, "splitbrain check sent", 65);
}
