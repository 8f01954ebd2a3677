//! Tests of server scenarios and client adapters. They edit the starter, which needs only Python.

use std::collections::BTreeSet;
use std::ops::Range;

use serde_json::{Value, json};
use support::test_env::TestEnv;
use support::{Skip, require, sample};

use super::fixture::{check_summaries, find_check, read_journal};

/// A copy of the starter of `splitbrain new python server`.
struct Starter {
    env: TestEnv,
}

impl Starter {
    fn new() -> Result<Self, Skip> {
        let env = TestEnv::new()?;
        env.assert_succeeds("splitbrain new python server db");

        let starter = Self { env };
        starter.edit(
            "scenario.toml",
            "rate = 50\ntime_limit = 10",
            "rate = 20\ntime_limit = 4",
        );
        Ok(starter)
    }

    /// Replaces the first occurrence of `old` in one of the starter's files.
    fn edit(&self, file: &str, old: &str, new: &str) -> &Self {
        let name = format!("db/{file}");
        let text = std::fs::read_to_string(self.env.file_path(&name)).expect("a starter file");
        assert!(text.contains(old), "{file} has no `{old}`");
        self.env.write(&name, &text.replacen(old, new, 1));
        self
    }

    /// Adds tables to the scenario, and removes its random faults.
    fn with_tables(&self, tables: &str) -> &Self {
        self.edit("scenario.toml", "nemesis = [\"kill\", \"pause\"]", "")
            .edit("scenario.toml", "# [each]", &format!("{tables}\n# [each]"))
    }

    /// Adds a `case` to the adapter, before the others.
    fn with_case(&self, case: &str) -> &Self {
        self.edit(
            "adapter.py",
            "case \"init\":",
            &format!("case {case}\n        case \"init\":"),
        )
    }

    fn run(&self, flags: &str) -> Value {
        self.env
            .run_json(&format!("test db/scenario.toml --seed 1 --out run {flags}"))
    }

    fn history(&self) -> Vec<Value> {
        let text = self.env.stdout("cat run/history.jsonl");
        text.lines()
            .map(|line| serde_json::from_str(line).expect("JSON"))
            .collect()
    }
}

/// Returns how often the process `id` was started.
fn starts(verdict: &Value, id: &str) -> u64 {
    let nodes = verdict["nodes"].as_array().expect("nodes");
    let node = nodes
        .iter()
        .find(|node| node["id"] == id)
        .expect("the process");
    node["starts"].as_u64().expect("a count")
}

#[test]
fn starter_passes_replays_and_rechecks() {
    let starter = require!(Starter::new());

    let verdict = starter.run("");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert!(find_check(&verdict, "coverage")["stats"]["faults"].as_u64() >= Some(2));
    assert!(starter.env.run_shell("splitbrain replay run").is_success());
    assert_eq!(
        starter.env.run_json("check run")["checks"],
        verdict["checks"]
    );
}

#[test]
fn campaign_finds_a_server_that_forgets() {
    let starter = require!(Starter::new());
    starter.edit("server.py", "\"a+\"", "\"w+\"");
    let campaign = "
        [campaign]
        name = 'c'
        seeds = 2
        swarm = false

        [[run]]
        workload = 'db/scenario.toml'";
    starter.env.write("campaign.toml", campaign);

    let output = starter.env.run_shell("splitbrain campaign campaign.toml");

    let text = &output.stdout;
    assert_eq!(output.exit_code, Some(1), "{output}");
    assert!(text.contains("stale-read under kill: 2 runs"), "{text}");
}

/// Asserts that the starter, with one edit to `file`, gives `unknown` and mentions `expected`.
fn assert_unknown(file: &str, old: &str, new: &str, expected: &str) {
    let starter = require!(Starter::new());

    let verdict = starter
        .edit(file, old, new)
        .run("--init-timeout 1000 --time-limit 2 --nemesis=");

    assert_eq!(check_summaries(&verdict), ["setup unknown"], "{new}");
    assert_eq!(verdict["verdict"], "unknown", "{new}");
    let summary = verdict["summary"].as_str().expect("a summary");
    assert!(summary.contains(expected), "{new}: {summary}");
}

#[test]
fn broken_adapters_are_unknown_and_show_the_error() {
    let write = "db.put(key, request[\"value\"])";
    let read = "{\"value\": value}";
    let refusal = "\"code\": 10}";
    let unsupported = "return {'type': 'error', 'code': 10}";
    let stdout_log = "not a valid message (not JSON: expected value at column 1): `debug`";

    let edits = [
        (write, "request.value", "AttributeError"),
        (write, "raise OSError('typo')", "OSError('typo')"),
        (write, unsupported, "no write request"),
        (write, "pass", "no response from a server"),
        (write, "print('debug', flush=True)", stdout_log),
        (read, "{'value': str(value)}", "returned the string"),
        (read, "{'val': value}", "`value`"),
        (refusal, "'code': 11, 'text': 'KeyError'}", "no cas request"),
        ("import json, sys", "import nonesuch", "nonesuch"),
        (", flush=True", "", "flush"),
        (":7000", ":7001", "ConnectionRefusedError"),
    ];
    for (old, new, expected) in sample::select(edits, 2) {
        assert_unknown("adapter.py", old, new, expected);
    }
}

#[test]
fn broken_scenarios_are_unknown_and_show_the_error() {
    let command = "[\"python3\", \"server.py\", \"{address}\"]";
    let prepare = "
        [[prepare]]
        command = ['sh', '-c', 'echo no space >&2; false']

        [adapter]";
    let leader = "
        [[fault]]
        kind = 'kill'
        node = 'leader'
        at = 1

        [adapter]";
    let sizes = "node_count = 1\nconcurrency = 3";

    for (old, new, expected) in [
        (sizes, "node_count = 2\nconcurrency = 1", "n1 never"),
        (command, "['sh', '-c', 'echo bad flag; exit 2']", "bad flag"),
        (command, "['nonesuch']", "nonesuch"),
        ("[adapter]", prepare, "no space"),
        ("[adapter]", leader, "did not name a leader"),
    ] {
        assert_unknown("scenario.toml", old, new, expected);
    }
}

#[test]
fn server_that_exits_fails_unless_it_may() {
    for (policy, expected) in [("fail", "invalid"), ("restart", "valid")] {
        let starter = require!(Starter::new());
        let exit = "if not data: import signal; signal.alarm(1)\nserver.serve";
        let name = "name = \"server\"";

        let verdict = starter
            .with_tables("")
            .edit("server.py", "server.serve", exit)
            .edit(
                "scenario.toml",
                name,
                &format!("{name}\non_exit = '{policy}'"),
            )
            .run("");

        assert_eq!(verdict["verdict"], expected, "{verdict:#}");
        assert_eq!(find_check(&verdict, "crash")["verdict"], expected);
    }
}

#[test]
fn adapter_that_stays_disconnected_is_replaced() {
    let starter = require!(Starter::new());
    let broken =
        "db = xmlrpc.client.ServerProxy('http://n0:1')\n        body = {\"type\": \"error\"";

    let verdict = starter
        .with_tables("[[fault]]\nkind = 'kill'\nat = 1\nfor = 1")
        .edit("adapter.py", "body = {\"type\": \"error\"", broken)
        .edit(
            "adapter.py",
            "\"code\": 13",
            "'code': 13 if request['type'] == 'write' else 14",
        )
        .edit(
            "adapter.py",
            "db.get(key)\n",
            "xmlrpc.client.ServerProxy('http://n0:7000').get(key)\n",
        )
        .run("");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert_eq!(starts(&verdict, "c1"), 2);
}

#[test]
fn write_that_timed_out_can_still_take_effect() {
    let starter = require!(Starter::new());

    let verdict = starter
        .with_tables("[[fault]]\nkind = 'pause'\nnode = 'n0'\nat = 1\nfor = 2")
        .with_case("'read' if 1 < time.monotonic() - START < 3: return dict(type='error', code=11)")
        .edit(
            "adapter.py",
            "import json, sys",
            "import json, sys, time; START = time.monotonic()",
        )
        .run("--timeout 500 --concurrency 1");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert!(starts(&verdict, "c1") > 1);

    let history = starter.history();
    let late = history
        .iter()
        .find(|op| op["type"] == "info")
        .expect("a timeout");
    let entry = format!("[\"{}\", {}]", late["key"], late["value"]);
    assert!(
        starter
            .env
            .stdout("cat run/nodes/n0/log.saved")
            .contains(&entry),
        "{entry}"
    );
}

/// Returns the number of entries that `process` has in `history` during `period_ms`.
fn count_entries(history: &[Value], process: u64, period_ms: Range<u64>) -> usize {
    history
        .iter()
        .filter(|op| op["process"] == process)
        .filter_map(|op| op["time"].as_u64())
        .filter(|time_ns| period_ms.contains(&(time_ns / 1_000_000)))
        .count()
}

#[test]
fn paused_client_sends_nothing_and_does_not_time_out() {
    let starter = require!(Starter::new());

    let verdict = starter
        .with_tables("[[fault]]\nkind = 'pause'\nnode = 'c1'\nat = 1\nfor = 2")
        .run("--timeout 500 --concurrency 2 --rate 100");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert_eq!(starts(&verdict, "c1"), 1);

    let history = starter.history();
    let paused_client = 0;
    let other_client = 1;
    assert_eq!(count_entries(&history, paused_client, 1500..2900), 0);
    assert!(count_entries(&history, other_client, 1500..2900) > 0);
    assert!(count_entries(&history, paused_client, 3500..4000) > 0);
}

/// All adapters call n0. The leader moves from n2 to n1, although n0 never notices.
#[test]
fn faults_follow_the_leader_and_cut_adapters_like_their_nodes() {
    let starter = require!(Starter::new());
    let isolate_leader = "
        [[fault]]
        kind = 'isolate'
        node = 'leader'
        at = 0
        for = 1
        every = 3";
    let leader_case = "'leader': return {'node': 'n2' if time.monotonic() < START + 1.5 \
                       or sys.argv[1] == '10.0.0.1' else '10.0.0.2'}";

    let verdict = starter
        .with_tables(isolate_leader)
        .with_case(leader_case)
        .edit(
            "adapter.py",
            "import json, sys",
            "import json, sys, time; START = time.monotonic()",
        )
        .edit("adapter.py", "{sys.argv[1]}", "n0")
        .edit(
            "adapter.py",
            "db.get(key)\n",
            "xmlrpc.client.ServerProxy(f'http://{sys.argv[1]}:7000').get(key)\n",
        )
        .edit("scenario.toml", "node_count = 1", "node_count = 3")
        .run("--rate 60");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert_eq!(
        find_check(&verdict, "coverage")["stats"]["leader_changes"],
        1
    );

    let journal = read_journal(&json!({"run_dir": starter.env.file_path("run")}));
    let faults: Vec<_> = journal
        .iter()
        .filter(|line| line["state"] == "start")
        .collect();
    for (fault, leader) in faults.iter().zip(["n2", "n1"]) {
        assert_eq!(fault["effect"]["partition"]["groups"][0], json!([leader]));
        assert_eq!(fault["selection"], "leader");
    }
    assert!(faults.len() >= 2, "{faults:?}");

    let start_ns = faults[0]["time"].as_u64().expect("a time");
    let end_ns = start_ns + 1_000_000_000;
    let history = starter.history();
    let serving_nodes: BTreeSet<&str> = history
        .iter()
        .filter(|op| op["type"] == "ok" && op["time"].as_u64() < Some(end_ns))
        .filter_map(|op| op["node"].as_str())
        .collect();
    assert_eq!(Vec::from_iter(serving_nodes), ["n0", "n1"]);
}

#[test]
fn node_has_files_a_cached_preparation_and_several_processes() {
    let starter = require!(Starter::new());
    starter.with_tables(
        "[[file]]
        path = 'conf/id'
        text = '{node} {number}'

        [[prepare]]
        command = ['sh', '-c', 'cp conf/id id; date +%N > stamp']

        [[process]]
        name = 'side'
        command = ['sh', '-c', 'cat id >> starts; cp stamp seen; exec sleep 99']

        [[fault]]
        kind = 'kill'
        process = 'side'
        at = 1
        for = 0.5

        [[fault]]
        kind = 'kill'
        at = 2
        for = 0.5",
    );

    let verdict = starter.run("");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert_eq!(starts(&verdict, "n0"), 2);
    assert_eq!(starts(&verdict, "n0.side"), 3);

    let read = |name: &str| {
        starter
            .env
            .stdout(&format!("cat run/nodes/n0/{name}.saved"))
    };
    assert_eq!(read("starts"), "n0 1".repeat(3));
    let stamp = read("seen");
    assert!(!stamp.is_empty());

    starter.run("");

    assert_eq!(read("seen"), stamp);
}

#[test]
fn own_operations_reach_the_adapter() {
    let starter = require!(Starter::new());
    let workload = "
        [workload]
        model = 'kv'
        level = 'linearizable'

        [draw]
        key = 'index'

        [op.read]
        [op.write]
        [op.add_member]
        model = 'none'";
    starter.env.write("db/members.toml", workload);

    let verdict = starter
        .edit("scenario.toml", "\"lin-kv\"", "'members.toml'")
        .with_case("'add_member': db.get(key)")
        .run("");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert!(verdict["stats"]["by_f"]["add_member"]["ok"].as_u64() > Some(0));
}

#[test]
fn missing_package_is_named() {
    let starter = require!(Starter::new());
    starter.with_tables("[packages]\ndash = 'sh'\nnonesuch-server = 'nonesuchd'");

    let output = starter.env.run_shell("splitbrain test db/scenario.toml");

    let error = output.stderr.replace('\n', " ");
    assert_eq!(output.exit_code, Some(66));
    assert!(error.contains("install nonesuch-server"), "{error}");
}
