//! Tests that campaigns find bugs, and that sharding, parallel jobs and kills do not change their
//! results.

use std::collections::BTreeSet;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;
use support::test_env::TestEnv;

use crate::zoo::trial::workload_bugs;

/// Returns a campaign file with a correct and a buggy counter. `settings` is inserted into
/// `[campaign]`.
pub(crate) fn counter_campaign(settings: &str) -> String {
    format!(
        "[campaign]\nname = 'c'\n{settings}\n\
         [[program]]\nname = 'right'\nbin = 'splitbrain'\nargs = ['node', 'g-counter']\n\
         [[program]]\nname = 'wrong'\nbin = 'splitbrain'\n\
         args = ['node', 'g-counter', '--bug', 'local-only']\n\
         [[run]]\nworkload = 'g-counter'\nnode_count = 2\ntime_limit = 1\nrate = 20\nrecovery = 3\n\
         nemesis = ['partition', 'loss']\n"
    )
}

/// Returns one `ID VERDICT JOURNAL_HASH` string for each run in the `results.jsonl` of the campaign
/// in `dir`.
fn records(env: &TestEnv, dir: &str) -> BTreeSet<String> {
    let text = env.run_shell(&format!("cat {dir}/results.jsonl")).stdout;
    let all = text
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok());
    all.map(|run| format!("{} {} {}", run["id"], run["verdict"], run["journal_hash"]))
        .collect()
}

/// Returns the campaign file with only the workloads that satisfy `is_needed`.
fn retain_workloads(text: &str, is_needed: impl Fn(&str) -> bool) -> String {
    let mut file: toml::Table = text.parse().expect("TOML");
    file["run"]
        .as_array_mut()
        .expect("runs")
        .retain_mut(|run| match &mut run["workload"] {
            toml::Value::Array(names) => {
                names.retain(|it| it.as_str().is_some_and(&is_needed));
                !names.is_empty()
            }
            name => name.as_str().is_some_and(&is_needed),
        });
    file.to_string()
}

/// The first seed finds most bugs, so only the remaining bugs are retried with all seeds.
#[test]
#[ignore = "slow"]
fn zoo_campaign_finds_every_bug() {
    let Some(env) = TestEnv::new() else { return };
    let nodes = nodes::NODES.iter().filter(|node| node.name != "raft");
    let mut undetected = Vec::from_iter(nodes.flat_map(|node| workload_bugs(node.name)));
    let full_campaign = env.stdout("cat $ROOT/nodes/zoo.toml");
    let mut file = full_campaign.replace("seeds = 8", "seeds = 1");
    for name in ["first", "others"] {
        env.write("zoo.toml", &file);
        let report = env.run_json(&format!("campaign zoo.toml --out {name}"));
        assert_eq!(report["void"], false, "{}", report["summary"]);
        let cells = report["cells"].as_array().expect("cells");
        undetected.retain(|bug| {
            let names = [bug.name.to_owned(), format!("{}-{}", bug.node, bug.name)];
            let mut bug_cells = cells.iter().filter(|cell| {
                cell["workload"] == bug.node && names.iter().any(|name| cell["program"] == **name)
            });
            !bug_cells.any(|cell| cell["verdict"] == "invalid")
        });
        let is_needed = |name: &str| undetected.iter().any(|bug| bug.node == name);
        file = retain_workloads(
            &full_campaign.replace("zoo = true", "shrink = false"),
            is_needed,
        );
        for workloads::Bug { node, name, .. } in &undetected {
            file += &format!(
                "[[program]]\nname = '{node}-{name}'\nbin = 'splitbrain'\nworkloads = ['{node}']\n\
                 args = ['node', '{node}', '--bug', '{name}']\n"
            );
        }
    }
    assert!(undetected.is_empty(), "{undetected:?}");
}

/// Kills the campaign `$KILLS` times (default 5). Every second kill also targets the workers.
#[test]
fn killed_parallel_campaign_resumes_with_same_results() {
    let Some(env) = TestEnv::new() else { return };
    env.write("c.toml", &counter_campaign("seeds = 5"));
    let serial = env.run_json("campaign c.toml --jobs 1 --out alone");
    let kills: u64 = std::env::var("KILLS").map_or(5, |kills| kills.parse().expect("bad KILLS"));
    for round in 0..kills / 5 {
        let (dir, mut done) = (format!("runs/{round}"), BTreeSet::new());
        let args = format!("campaign c.toml --jobs 3 --out {dir}");
        for trial in round * 5..(round + 1) * 5 {
            let mut command = env.command(&format!("exec splitbrain {args}"));
            let mut harness = command
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .expect("failed to spawn the campaign");
            #[expect(
                clippy::disallowed_methods,
                reason = "the sleep varies the time of the kill and is not for synchronization"
            )]
            std::thread::sleep(Duration::from_micros(trial * 61_803 % 200_000));
            let workers = format!("$(cat /proc/{0}/task/{0}/children)", harness.id());
            env.run_shell(&format!(
                "kill -9 {} {}",
                harness.id(),
                if trial % 2 == 0 { "" } else { &workers }
            ));
            harness.wait().expect("failed to wait for the campaign");
            let before = std::mem::replace(&mut done, records(&env, &dir));
            assert!(done.is_superset(&before), "trial {trial}");
            let listed = env.run_json("list runs")["count"]
                .as_u64()
                .expect("a count");
            let counted = env
                .run_shell("cat runs/*/results.jsonl | grep -c '\"cell\":[01],'")
                .stdout;
            assert_eq!(listed.to_string(), counted.trim(), "trial {trial}");
        }
        assert_eq!(env.run_json(&args), serial);
        assert_eq!(records(&env, &dir), records(&env, "alone"));
    }
}

/// In most runs the node drops one request. In a few it loses writes instead.
#[test]
fn timeouts_do_not_hide_safety_violations() {
    let Some(env) = TestEnv::new() else { return };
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
    let anomalies = env.run_json("report c")["anomalies"].take();
    let anomalies = anomalies.as_array().expect("anomalies");
    assert!(anomalies[0]["category"] == "safety" && anomalies.len() >= 2);
    for anomaly in anomalies {
        let cell_runs = "grep '\"cell\":0,' c/results.jsonl | cut -d'\"' -f8";
        let (kind, id) = (
            &anomaly["kind"],
            anomaly["example"]["id"].as_str().expect("an id"),
        );
        let with_kind = env.run_shell(&format!(
            "for id in $({cell_runs}); do grep -l '\"type\": {kind}' c/runs/$id/verdict.json; done"
        )).stdout;
        assert_eq!(anomaly["runs"], with_kind.lines().count(), "{kind}");
        assert!(with_kind.contains(id), "{kind}");
    }
    env.assert_prints("cat c/report.html", 0, "stale-read ... unavailable");
}

#[test]
fn campaign_is_compared_with_the_previous_one() {
    let Some(env) = TestEnv::with_tools(&["git"]) else {
        return;
    };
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
        env.write(
            "echo.py",
            &crate::grading::submissions::ECHO.replace("b.get(\"echo\")", echo),
        );
        let exit_code = if is_broken { 1 } else { 0 };
        let printed = env
            .assert_exits(
                &format!("splitbrain campaign c.toml --out nights/{dir}"),
                exit_code,
            )
            .stdout;
        let changes = env
            .run_shell(&format!("cat nights/{dir}/changes.json"))
            .stdout;
        let changes: Value = serde_json::from_str(&changes).unwrap_or_default();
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
    let Some(env) = TestEnv::new() else { return };
    env.write(
        "c.toml",
        "campaign = { name = 'c', minutes = 1 }\nrun = [{ workload = 'raft' }]\n\
         program = [{ name = 'slow', bin = 'splitbrain', args = ['node', 'raft-slow'] }]",
    );
    let output = env.run_shell("TMPDIR=$PWD/missing splitbrain campaign c.toml --out c");
    let stderr = &output.stderr;
    assert_eq!(output.exit_code, Some(70), "{stderr}");
    assert!(stderr.contains("calibration run"), "{stderr}");
}

/// The program runs Raft only in a cluster of five, and otherwise sends nothing to its peers.
#[test]
fn calibration_retries_with_five_nodes() {
    let Some(env) = TestEnv::new() else { return };
    env.write(
        "node.sh",
        "read -r init\ncase $init in *n4*) node=raft-slow ;; *) node=echo ;; esac\n\
         { echo \"$init\"; cat; } | splitbrain node $node\n",
    );
    env.write(
        "c.toml",
        "campaign = { name = 'c', minutes = 0.001 }\nrun = [{ workload = 'raft' }]\n\
         program = [{ name = 'five', bin = 'sh', args = ['node.sh'] }]",
    );
    env.assert_prints_with_any_verdict(
        "splitbrain campaign c.toml --out c 2>&1",
        "five: heartbeats every 50... ms",
    );
}

#[test]
fn time_budget_omits_runs_without_changing_them() {
    let Some(env) = TestEnv::new() else { return };
    env.write("timed.toml", &counter_campaign("minutes = 0.01"));
    env.assert_prints_with_any_verdict("splitbrain campaign timed.toml --out timed", "runs failed");
    let timed = env.run_json("report timed");
    let max_runs = [0, 1]
        .map(|cell| timed["cells"][cell]["runs"].as_u64().expect("runs"))
        .into_iter()
        .fold(1, u64::max);
    env.write(
        "all.toml",
        &counter_campaign(&format!("seeds = {max_runs}\nvary = true")),
    );
    env.run_json("campaign all.toml --out all");
    assert!(records(&env, "all").is_superset(&records(&env, "timed")));
    env.assert_prints(
        "splitbrain campaign --merge all timed",
        65,
        "has a different plan",
    );
}

#[test]
fn controls_are_not_counted_but_can_void_campaign() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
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
    let Some(env) = TestEnv::new() else { return };
    let once = format!(
        "#!/bin/sh\nmkdir {} && exit 1\nexec splitbrain node g-counter\n",
        env.file_path("once").display()
    );
    env.write("once.sh", &once);
    env.write(
        "c.toml",
        &counter_campaign(
            "seeds = 1\nshrink = true\n[[program]]\nname = 'once'\nbin = './once.sh'",
        ),
    );
    let cells = env.run_json("campaign c.toml --sandbox off --out c")["cells"].take();
    assert_eq!(
        [0, 1, 2].map(|at| format!("{} {}", cells[at]["invalid"], cells[at]["flaky"])),
        ["1 1", "0 0", "1 0"]
    );
    env.assert_prints(
        "splitbrain replay c/runs/*-shrunk",
        0,
        "The replay is identical",
    );
}

#[test]
fn gitlab_template_shards_and_merges() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    env.write("c.toml", &counter_campaign("seeds = 2"));
    let script = "export CAMPAIGN=c.toml CI_NODE_TOTAL=2
        job() { grep -o \"splitbrain $1 .*\" $ROOT/integrations/gitlab.yml | CI_NODE_INDEX=$2 sh; }
        job 'campaign .* --shard' 1; job 'campaign .* --shard' 2; job 'campaign --merge'
        cat junit.xml";
    env.assert_prints(script, 0, "FAIL: 2 of 4 runs failed. ... failures=\"1\"");
}

#[test]
fn untrusted_shard_cannot_escape_its_directory() {
    let Some(env) = TestEnv::new() else { return };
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
