//! Replaces a program by one that hangs, exits or stays silent. No check or rule may then pass.

use support::{require, sample};

use super::{RULES, rules_table, set_up, verdict_of};
use crate::scenarios::composition::run;

/// Checks of every kind that pass with the correct server.
const SERVER_CHECKS: [&str; 9] = [
    "node = 'bank'; file = 'state'; equals = 'early'",
    "node = 'bank'; file = 'state'; contains = 'error'; not = true",
    "node = 'bank'; file = 'state'; matches = '^error'; not = true",
    "node = 'bank'; file = 'state'; lines_sorted = 'error'; not = true",
    "node = 'bank'; get = '/state'",
    "node = 'bank'; get = '/state'; status = 500; not = true",
    "node = 'bank'; get = '/state'; status = 200; contains = 'error'; not = true",
    "traffic = [{ from = ['client'], to = ['bank'], request = 'pay' }]",
    "traffic = [{ from = ['bank'], to = ['idle'] }]; not = true",
];

/// Checks of every kind that pass with the correct task.
const TASK_CHECKS: [&str; 5] = [
    "process = 'client'; file = 'log'; equals = 'done'",
    "process = 'client'; file = 'log'; contains = 'error'; not = true",
    "traffic = [{ from = ['client'], to = ['bank'] }]",
    "traffic = [{ from = ['client'], to = ['idle'] }]; not = true",
    "traffic = [{ from = ['client'], to = ['bank'], request = 'DELETE' }]; not = true",
];

const CORRECT_TASK: &str = "python3 -S bank.py call bank none:0; echo done > log";

/// Returns a scenario with all rules and with `checks`, which are named `check0` and so on.
fn scenario(server_mode: &str, task: &str, checks: &[&str]) -> String {
    let mut text = format!(
        "[[process]]
        name = 'bank'
        listen = [8000]
        on_exit = 'ignore'
        dir = '.'
        command = ['python3', '-S', 'bank.py', 'serve', '{server_mode}', '99', 'none:0']

        [[process]]
        name = 'idle'
        listen = [8000]
        dir = '.'
        command = ['python3', '-S', 'bank.py', 'serve', 'hangs', '99', 'none:0']

        [[process]]
        name = 'client'
        dir = '.'
        command = ['sh', '-c', '{task}']
        "
    );
    for (index, check) in checks.iter().enumerate() {
        text += &format!(
            "[[check]]\nname = 'check{index}'\n{}\n",
            check.replace("; ", "\n")
        );
    }
    text + &rules_table()
}

/// Returns the checks and rules of such a scenario that have passed.
fn passed(result: &serde_json::Value, checks: &[&'static str]) -> Vec<&'static str> {
    assert_eq!(verdict_of(result, "start"), "valid");

    let mut passed = Vec::new();
    for (prefix, definitions) in [("check", checks), ("rule", &RULES)] {
        for (index, definition) in definitions.iter().enumerate() {
            if verdict_of(result, &format!("{prefix}{index}")) == "valid" {
                passed.push(*definition);
            }
        }
    }
    passed
}

#[test]
fn live_programs_pass() {
    let env = require!(set_up());
    let checks = [&SERVER_CHECKS[..], &TASK_CHECKS].concat();

    let result = run(&env, &scenario("correct", CORRECT_TASK, &checks), "");

    assert_eq!(
        passed(&result, &checks),
        [&checks[..], &RULES].concat(),
        "{result:#}"
    );
}

#[test]
fn dead_server_passes_nothing() {
    let env = require!(set_up());
    for mode in ["hangs", "exits", "silent"] {
        let result = run(&env, &scenario(mode, CORRECT_TASK, &SERVER_CHECKS), "");
        assert_eq!(passed(&result, &SERVER_CHECKS), [""; 0], "{mode}");
    }
}

#[test]
fn dead_task_passes_nothing() {
    let env = require!(set_up());
    for task in ["true", "exit 1", ": > log; exit 1", ": > log; sleep 9999"] {
        let result = run(&env, &scenario("correct", task, &TASK_CHECKS), "");
        assert_eq!(passed(&result, &TASK_CHECKS), [""; 0], "{task}");
    }
}

#[test]
fn task_without_an_exit_code_passes_no_exit_check() {
    let env = require!(set_up());
    let checks = [
        "process = 'client'; exit = 0",
        "process = 'client'; exit = 1; not = true",
    ];
    for task in ["sleep 9999", "kill -ABRT $$"] {
        let result = run(&env, &scenario("correct", task, &checks), "");
        assert_eq!(passed(&result, &checks), [""; 0], "{task}");
    }
}

/// A node that responds to the requests of the harness, and then does what its argument says.
const DEAD_NODE: &str = "
import json, sys, time
for message in map(json.loads, sys.stdin):
    request = message['body']
    if request['type'] in ('init', 'topology'):
        body = {'type': request['type'] + '_ok', 'in_reply_to': request['msg_id']}
        reply = {'src': message['dest'], 'dest': message['src'], 'body': body}
        print(json.dumps(reply), flush=True)
    elif sys.argv[1] == 'exits':
        break
    elif sys.argv[1] == 'hangs':
        time.sleep(10**6)";

#[test]
fn dead_node_passes_no_check_of_any_workload() {
    let env = require!(set_up());
    env.write("dead.py", DEAD_NODE);
    let mut cases = Vec::new();
    for workload in workloads::workload_names() {
        cases.extend(["hangs", "exits", "silent"].map(|mode| (workload, mode)));
    }

    let mut passes = Vec::new();
    for (workload, mode) in sample::select(cases, 10) {
        let result = env.run_json(&format!(
            "test -w {workload} --seed 1 --time-limit 2 --bin dead.py -- {mode}"
        ));
        assert_ne!(result["verdict"], "valid", "{workload}, {mode}");
        for check in result["checks"].as_array().expect("checks") {
            if check["category"] == "workload" && check["verdict"] == "valid" {
                passes.push(format!("{workload}, {mode}: {}", check["name"]));
            }
        }
    }
    assert_eq!(passes, [""; 0]);
}
