//! Tests that campaigns find bugs, and that sharding, parallel jobs and kills do not change their
//! results.

mod nights;
mod regressions;

use std::collections::BTreeSet;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Skip, require, sample};
use workloads::Bug;

use crate::grading::submissions::ECHO;
use crate::zoo::trial::workload_bugs;

/// Returns a campaign file with a correct and a buggy counter. `settings` is inserted into
/// `[campaign]`.
pub(crate) fn counter_campaign(settings: &str) -> String {
    format!(
        "[campaign]
        name = 'c'
        {settings}

        [[program]]
        name = 'right'
        bin = 'splitbrain'
        args = ['node', 'g-counter']

        [[program]]
        name = 'wrong'
        bin = 'splitbrain'
        args = ['node', 'g-counter', '--bug', 'local-only']

        [[run]]
        workload = 'g-counter'
        node_count = 2
        time_limit = 1
        rate = 20
        recovery = 3
        nemesis = ['partition', 'loss']
        "
    )
}

/// Returns an environment with a store whose writes get as far as `mode`: `buffer` loses them at a
/// kill, `flush` at a power loss, and `sync` never.
fn set_up_store(mode: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds("cp -r $FIXTURES/nightly/. .");
    set_mode(&env, mode);
    Ok(env)
}

fn set_mode(env: &TestEnv, mode: &str) {
    env.assert_succeeds(&format!(
        "sed -i 's/^text = .*/text = \"{mode}\"/' store.toml"
    ));
}

/// Returns one `ID VERDICT JOURNAL_HASH` string for each run in the `results.jsonl` of the campaign
/// in `dir`.
fn records(env: &TestEnv, dir: &str) -> BTreeSet<String> {
    let text = env.run_shell(&format!("cat {dir}/results.jsonl")).stdout;
    text.lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .map(|run| format!("{} {} {}", run["id"], run["verdict"], run["journal_hash"]))
        .collect()
}

/// Returns a campaign that tests only `bugs`, with the runs that `zoo_campaign` has for them.
fn campaign_for_bugs(zoo_campaign: &str, bugs: &[&Bug]) -> String {
    let without_zoo = zoo_campaign.replace("zoo = true", "shrink = false");
    let mut campaign: toml::Table = without_zoo.parse().expect("TOML");

    let has_bug = |workload: &toml::Value| {
        let name = workload.as_str().expect("the name of a workload");
        bugs.iter().any(|bug| bug.node == name)
    };
    let runs = campaign["run"].as_array_mut().expect("runs");
    runs.retain_mut(|run| match &mut run["workload"] {
        toml::Value::Array(workloads) => {
            workloads.retain(has_bug);
            !workloads.is_empty()
        }
        workload => has_bug(workload),
    });

    let mut text = campaign.to_string();
    for Bug { node, name, .. } in bugs {
        text += &format!(
            "[[program]]
            name = '{node}-{name}'
            bin = 'splitbrain'
            workloads = ['{node}']
            args = ['node', '{node}', '--bug', '{name}']
            "
        );
    }
    text
}

/// Returns whether the program with `bug` failed in one of the `cells` of a campaign.
fn is_detected(bug: &Bug, cells: &[Value]) -> bool {
    let full_name = format!("{}-{}", bug.node, bug.name);
    cells
        .iter()
        .filter(|cell| cell["workload"] == bug.node)
        .filter(|cell| cell["program"] == full_name)
        .any(|cell| cell["verdict"] == "invalid")
}

/// The first seed finds most bugs, so only the remaining bugs are retried with all seeds.
#[test]
#[ignore = "slow"]
fn zoo_campaign_finds_every_bug() {
    let env = require!(TestEnv::new());
    let bugs = nodes::NODES
        .iter()
        .filter(|node| node.name != "raft")
        .flat_map(|node| workload_bugs(node.name));
    let mut undetected = sample::at_most(30, bugs);
    let full_campaign = env.stdout("cat $ROOT/nodes/zoo.toml");
    let one_seed = full_campaign.replace("seeds = 8", "seeds = 1");

    for (name, campaign) in [("first", one_seed), ("others", full_campaign)] {
        env.write("zoo.toml", &campaign_for_bugs(&campaign, &undetected));
        let report = env.run_json(&format!("campaign zoo.toml --out {name}"));
        assert_eq!(report["void"], false, "{}", report["summary"]);

        let cells = report["cells"].as_array().expect("cells");
        undetected.retain(|bug| !is_detected(bug, cells));
        if undetected.is_empty() {
            break;
        }
    }

    assert!(undetected.is_empty(), "{undetected:?}");
}

/// Starts `splitbrain` with `args`, and kills it at a time that depends on `trial`. Odd trials also
/// kill its workers.
fn start_and_kill(env: &TestEnv, args: &str, trial: u64) {
    let mut harness = env
        .command(&format!("exec splitbrain {args}"))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("failed to spawn the campaign");

    let delay = Duration::from_micros(trial * 61_803 % 200_000);
    #[expect(
        clippy::disallowed_methods,
        reason = "the sleep varies the time of the kill and is not for synchronization"
    )]
    std::thread::sleep(delay);

    let pid = harness.id();
    let mut kill = format!("kill -9 {pid}");
    if trial % 2 == 1 {
        kill += &format!(" $(cat /proc/{pid}/task/{pid}/children)");
    }
    env.run_shell(&kill);
    harness.wait().expect("failed to wait for the campaign");
}

/// Every second kill also targets the workers.
#[test]
fn killed_parallel_campaign_resumes_with_same_results() {
    const KILLS_PER_ROUND: u64 = 5;

    let env = require!(TestEnv::new());
    env.write("c.toml", &counter_campaign("seeds = 5"));
    let serial = env.run_json("campaign c.toml --seed 1 --jobs 1 --out alone");
    let kills = sample::count(5, 25);

    for round in 0..kills / KILLS_PER_ROUND {
        let dir = format!("runs/{round}");
        let args = format!("campaign c.toml --seed 1 --jobs 3 --out {dir}");
        let mut earlier_records = BTreeSet::new();

        for trial in round * KILLS_PER_ROUND..(round + 1) * KILLS_PER_ROUND {
            start_and_kill(&env, &args, trial);

            let current_records = records(&env, &dir);
            assert!(
                current_records.is_superset(&earlier_records),
                "trial {trial}"
            );
            earlier_records = current_records;

            let listing = env.run_json("list runs");
            let listed_count = listing["count"].as_u64().expect("a count");
            let grep = env.run_shell("cat runs/*/results.jsonl | grep -c '\"cell\":[01],'");
            assert_eq!(
                listed_count.to_string(),
                grep.stdout.trim(),
                "trial {trial}"
            );
        }

        assert_eq!(env.run_json(&args), serial);
        assert_eq!(records(&env, &dir), records(&env, "alone"));
    }
}

/// In most runs the node drops one request. In a few it loses writes instead.
#[test]
fn timeouts_do_not_hide_safety_violations() {
    let env = require!(TestEnv::new());
    env.write(
        "c.toml",
        "campaign = { name = 'c', seeds = 8 }
        program = [{ name = 'mixed', bin = './two-faults.py', args = ['mixed'] }]
        [[run]]
        workload = 'lin-kv'
        node_count = 1
        rate = 30
        time_limit = 2
        timeout = 200
        availability = 'total'",
    );

    let run = "cp $FIXTURES/nodes/two-faults.py .
        splitbrain campaign c.toml --seed 12 --out c";
    env.assert_prints(
        run,
        1,
        "stale-read: ... replay c/runs/ ... unavailable: ... replay c/runs/",
    );

    let report = env.run_json("report c");
    let anomalies = report["anomalies"].as_array().expect("anomalies");
    assert_eq!(anomalies[0]["category"], "safety");
    assert!(anomalies.len() >= 2);

    let list_ids = "grep '\"cell\":0,' c/results.jsonl | cut -d'\"' -f8";
    for anomaly in anomalies {
        let kind = &anomaly["kind"];
        let example_id = anomaly["example"]["id"].as_str().expect("an id");
        let find_verdicts = format!(
            "for id in $({list_ids}); do grep -l '\"type\": {kind}' c/runs/$id/verdict.json; done"
        );
        let verdict_files = env.run_shell(&find_verdicts).stdout;

        assert_eq!(anomaly["runs"], verdict_files.lines().count(), "{kind}");
        assert!(verdict_files.contains(example_id), "{kind}");
    }

    env.assert_prints("cat c/report.html", 0, "...stale-read...unavailable");
}

#[test]
fn campaign_is_compared_with_the_previous_one() {
    let env = require!(TestEnv::with_tools(&["git"]));
    env.write(
        "c.toml",
        "campaign = { name = 'nightly', seeds = 2 }
        program = [{ name = 'mine', bin = './echo.py' }]
        run = [{ workload = 'echo', node_count = 1, time_limit = 1 }]",
    );
    let git = "git init -q; git -c user.name=a -c user.email=a@b commit -q --allow-empty -m a";
    env.assert_succeeds(git);

    // The directory names sort in the opposite order of the dates.
    for (dir, is_broken, expected) in [
        ("d", false, Value::Null),
        ("c", true, "new".into()),
        ("b", true, "still-failing".into()),
        ("a", false, "fixed".into()),
    ] {
        let echo = if is_broken { "0" } else { "b.get(\"echo\")" };
        env.write("echo.py", &ECHO.replace("b.get(\"echo\")", echo));
        let exit_code = if is_broken { 1 } else { 0 };

        let command = format!("splitbrain campaign c.toml --out nights/{dir}");
        let printed = env.assert_exits(&command, exit_code).stdout;

        let changes = env
            .run_shell(&format!("cat nights/{dir}/changes.json"))
            .json_or_null();
        assert_eq!(changes["changes"][0]["status"], expected);

        let page = env.stdout(&format!("cat nights/{dir}/report.html"));
        let commit = env.stdout("git rev-parse HEAD");
        for report in [printed, page] {
            assert_eq!(report.contains("previous campaign"), !expected.is_null());
            assert!(report.contains(&commit[..10]));
        }
    }
}

#[test]
fn failed_calibration_stops_the_campaign() {
    let env = require!(TestEnv::with_tools(&["flock"]));
    env.write("node.sh", "#!/bin/sh\nexec 9<\"$0\"; flock -n 9");
    env.write(
        "c.toml",
        "campaign = { name = 'c', time_budget = 1 }
        run = [{ workload = 'raft' }]
        program = [{ name = 'locking', bin = './node.sh' }]",
    );

    // A lock from outside the run is a failure of the machine.
    let output = env.run_shell("flock node.sh splitbrain campaign c.toml --out c");

    let stderr = &output.stderr;
    assert_eq!(output.exit_code, Some(70), "{stderr}");
    assert!(stderr.contains("calibration run"), "{stderr}");
}

/// The program runs Raft only in a cluster of five, and otherwise sends nothing to its peers.
#[test]
fn calibration_retries_with_five_nodes() {
    let env = require!(TestEnv::new());
    env.write(
        "node.sh",
        r#"read -r init
        case $init in *n4*) node=raft-slow ;; *) node=echo ;; esac
        { echo "$init"; cat; } | splitbrain node $node
        "#,
    );
    env.write(
        "c.toml",
        "campaign = { name = 'c', time_budget = 0.001 }
        run = [{ workload = 'raft' }]
        program = [{ name = 'five', bin = 'sh', args = ['node.sh'] }]",
    );

    env.assert_prints_with_any_verdict(
        "splitbrain campaign c.toml --out c 2>&1",
        "five: heartbeats every 50... ms",
    );
}

#[test]
fn time_budget_omits_runs_without_changing_them() {
    let env = require!(TestEnv::new());
    env.write("timed.toml", &counter_campaign("time_budget = 0.01"));

    env.assert_prints_with_any_verdict("splitbrain campaign timed.toml --out timed", "runs failed");
    let timed = env.run_json("report timed");
    let run_count = |cell: usize| timed["cells"][cell]["runs"].as_u64().expect("runs");
    let max_runs = run_count(0).max(run_count(1)).max(1);

    env.write(
        "all.toml",
        &counter_campaign(&format!("seeds = {max_runs}\nvary = true")),
    );
    env.run_json("campaign all.toml --seed 1 --out all");

    assert!(records(&env, "all").is_superset(&records(&env, "timed")));

    env.assert_prints(
        "splitbrain campaign --merge all timed",
        65,
        "has a different plan",
    );
}

#[test]
fn controls_are_not_counted_but_can_void_campaign() {
    let env = require!(TestEnv::with_any_clock());

    for (settings, exit_code, expected) in [
        ("must_fail = 'wrong'", 0, "PASS: 0 of 2 runs failed."),
        ("must_fail = 'right'", 3, "UNKNOWN: Self-check failed:"),
        ("must_pass = 'wrong'", 3, "UNKNOWN: Self-check failed:"),
        ("max_failure_rate = 1", 0, "PASS: 2 of 4 runs failed."),
    ] {
        env.write(
            "c.toml",
            &counter_campaign(&format!("seeds = 2\n{settings}")),
        );
        env.assert_prints("splitbrain campaign c.toml", exit_code, expected);
    }
}

#[test]
fn shrinks_reproducible_failure_and_flags_flaky_one() {
    let env = require!(TestEnv::new());
    let once = format!(
        "#!/bin/sh\nmkdir {} && exit 1\nexec splitbrain node g-counter\n",
        env.file_path("once").display()
    );
    env.write("once.sh", &once);
    let settings = "
        seeds = 1
        shrink = true

        [[program]]
        name = 'once'
        bin = './once.sh'";
    env.write("c.toml", &counter_campaign(settings));

    let report = env.run_json("campaign c.toml --sandbox off --out c");

    let flaky_cell = &report["cells"][0];
    assert_eq!(flaky_cell["invalid"], 1);
    assert_eq!(flaky_cell["flaky"], 1);

    let correct_cell = &report["cells"][1];
    assert_eq!(correct_cell["invalid"], 0);
    assert_eq!(correct_cell["flaky"], 0);

    let buggy_cell = &report["cells"][2];
    assert_eq!(buggy_cell["invalid"], 1);
    assert_eq!(buggy_cell["flaky"], 0);

    env.assert_prints(
        "splitbrain replay c/runs/*-shrunk",
        0,
        "The replay is identical",
    );
}

#[test]
fn untrusted_shard_cannot_escape_its_directory() {
    let env = require!(TestEnv::new());
    env.write("c.toml", &counter_campaign("seeds = 1"));
    env.write("mine/secret", "");
    env.run_json("campaign c.toml --out c");

    let linked = "for run in $(dirname c/runs/*/nodes); do
            rm -r $run/nodes; ln -s $PWD/mine $run/nodes
        done
        splitbrain report $run --bundle b; splitbrain report b
        splitbrain campaign --merge c --out m
        ls m/runs/*/plan.json runs/received/*/plan.json && ! find m runs | grep secret";
    env.assert_succeeds(linked);

    let renamed = r#"sed -i 's|"id":"[^"]*|"id":"../../mine|' c/results.jsonl
        mkdir -p n/runs; splitbrain campaign --merge c --out n; test -f mine/secret"#;
    env.assert_succeeds(renamed);

    let piped =
        "rm c/results.jsonl; mkfifo c/results.jsonl; timeout 60 splitbrain campaign --merge c";
    env.assert_prints(piped, 65, "not a regular file");
}

#[test]
fn timed_campaign_does_not_pass_until_dead_runs_are_repeated() {
    let env = require!(TestEnv::with_any_clock());
    env.write("state/armed", "");
    env.write(
        "killer/node.sh",
        "#!/bin/sh\nrm \"${0%/*}/../state/armed\" && kill -9 $PPID\nexec splitbrain node echo",
    );
    env.write(
        "c.toml",
        "campaign = { name = 'c', time_budget = 9, seeds = 2, vary = false, must_fail = 'dead' }
        run = [{ workload = 'echo', node_count = 1, rate = 100, time_limit = 0.2, nemesis = [] }]
        program = [{ name = 'p', bin = 'killer/node.sh' }, { name = 'dead', bin = 'false' }]",
    );
    let args = "campaign c.toml --time real --sandbox off --jobs 1 --out c";

    let campaign = env.run_json(args);
    assert_eq!(campaign["verdict"], "unknown");
    assert_eq!(campaign["cells"][0]["runs"], 2);
    assert_eq!(campaign["cells"][0]["machine_failed"], 1);

    assert_eq!(env.run_json(args)["verdict"], "valid");
}
