//! Tests that a campaign reports each cause once, under a true headline.

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Skip, require};

const CAMPAIGN: &str = "splitbrain campaign campaign.toml -j1";
const TEST: &str = "splitbrain test app.toml --seed 1";

fn set_up(case: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds(&format!("cp -r $FIXTURES/findings/{case}/. ."));
    Ok(env)
}

fn run_campaign(env: &TestEnv) -> Value {
    env.run_json("campaign campaign.toml -j1 --out runs/c")
}

fn kinds(campaign: &Value) -> Vec<&Value> {
    let anomalies = campaign["anomalies"].as_array().expect("anomalies");
    anomalies.iter().map(|anomaly| &anomaly["kind"]).collect()
}

#[test]
fn late_recovery_fails_only_with_a_deadline_of_the_user() {
    let env = require!(set_up("lease"));

    env.assert_prints(CAMPAIGN, 0, "1 recovered late");
    env.assert_prints(
        &format!("{CAMPAIGN} --recovery 10"),
        1,
        "(failed test) ... recovered after 43 s",
    );
}

#[test]
fn hang_names_its_connection_and_precedes_its_consequences() {
    let env = require!(set_up("no-timeout"));

    let campaign = run_campaign(&env);

    assert_eq!(kinds(&campaign), ["timed-out"]);
    let finding = &campaign["anomalies"][0];
    assert!(
        finding["example"]
            .to_string()
            .contains("half-open connection to server")
    );
    assert!(finding["consequences"].to_string().contains("audit"));
}

#[test]
fn different_crashes_are_different_findings_in_any_sharding() {
    let env = require!(set_up("two-crashes"));
    env.assert_succeeds("sed -i 's/seeds = 8/seeds = 3/' campaign.toml");

    let campaign = run_campaign(&env);
    for shard in [1, 2] {
        env.assert_exits(
            &format!("{CAMPAIGN} --shard {shard}/2 --out runs/{shard}"),
            1,
        );
    }

    let findings = &campaign["anomalies"];
    assert_eq!(kinds(&campaign), ["exited", "exited"]);
    assert_eq!(findings[0]["subject"], "ValueError: index is missing");
    assert_eq!(findings[0]["location"], "store.py:9");
    assert_eq!(findings[1]["subject"], "RuntimeError: stale lock file");
    assert_eq!(findings[1]["location"], "store.py:5");
    assert_eq!(campaign["anomalies"][1]["triggers"][0]["faults"][0], "kill");
    assert_eq!(env.run_json("campaign --merge runs/2 runs/1"), campaign);
}

#[test]
fn lost_write_lists_the_losses_that_may_explain_it() {
    let env = require!(set_up("wrong-loss"));
    env.assert_prints(TEST, 1, "times in between ... bytes in items");
}

#[test]
fn every_run_on_a_single_node_reaches_a_verdict() {
    let env = require!(set_up("one-node"));

    let cell = &run_campaign(&env)["cells"][0];

    assert_eq!(cell["verdict"], "valid");
    assert_eq!(cell["untested"], 0);
    let entry = &cell["fault_table"][0]["results"]["long"];
    assert_eq!(entry["outcome"], "passed");
    env.assert_prints(
        &format!("splitbrain replay runs/c/runs/{}", entry["id"]),
        0,
        "identical",
    );
}

#[test]
fn setup_is_retried_and_its_failure_is_the_only_finding() {
    let env = require!(set_up("warming-up"));
    env.assert_succeeds(TEST);
    env.assert_succeeds(
        "sed -i 's/0.05/99/' app.py; sed -i 's/seeds = 1/seeds = 50/' campaign.toml",
    );

    let campaign = run_campaign(&env);

    assert_eq!(kinds(&campaign), ["build-failed"]);
    assert_eq!(campaign["summary"], "1 of 1 runs failed.");
}

#[test]
fn worker_that_never_comes_up_ends_the_run() {
    let env = require!(set_up("never-starts"));
    env.assert_prints(
        TEST,
        1,
        "FAIL: worker never came up: ... not_installed ... its 11 starts",
    );
}

#[test]
fn table_sets_apart_an_error_during_an_outage() {
    let env = require!(TestEnv::with_exact_replay());
    env.assert_succeeds(
        "cp -r $FIXTURES/unobserved/long-outage/. .
         sed -i 's/assert time.*/raise/' t.py
         sed -i 's/seeds = 40/seeds = 2/' campaign.toml",
    );

    env.assert_prints(
        &format!("{CAMPAIGN} --markdown c.md"),
        1,
        "outage-error under partition: 1 run (error while a server was down)\n\
         Fails with partition of server\n\
         [1] splitbrain replay",
    );
    env.assert_prints(
        "cat c.md",
        0,
        "| server | partition | not tried | error 1/1 \\[1\\] | not tried |",
    );
}

#[test]
fn each_assertion_is_a_finding_of_its_own() {
    let env = require!(set_up("two-assertions"));

    let output = env.assert_exits(&format!("{CAMPAIGN} --html page.html"), 1);

    for message in ["no overdraft", "ships once"] {
        assert!(output.stdout.contains(message), "{output}");
    }
    env.assert_succeeds("grep -q 'a refund is retried' page.html");
}

#[test]
fn lost_data_is_neither_an_outage_nor_excused_by_a_harmless_refusal() {
    let env = require!(set_up("forgetful"));

    let campaign = run_campaign(&env);

    assert_eq!(campaign["verdict"], "invalid");
    assert_eq!(kinds(&campaign), ["wrong-exit"]);
}

#[test]
fn finding_is_fixed_only_if_its_plan_passes() {
    let env = require!(set_up("forgetful"));
    env.assert_succeeds("sed -i 's/seeds = 4/seeds = 1/' campaign.toml");
    env.assert_exits(&format!("{CAMPAIGN} --out before"), 1);
    env.assert_succeeds("sed 's/kill/pause/' campaign.toml >pause.toml");

    env.assert_prints(
        "splitbrain campaign pause.toml --compare before",
        3,
        "not tested ... 0 fixed",
    );

    env.assert_succeeds("sed -i 's/total <= last/False/' client.py");
    env.assert_prints(&format!("{CAMPAIGN} --compare before"), 0, "1 fixed");
}

#[test]
fn faults_fall_within_work_that_mostly_syncs() {
    let env = require!(TestEnv::with_exact_replay());
    env.write(
        "app.py",
        "import os, time
with open('data', 'wb', 0) as file:
    for _ in range(200):
        file.write(b'x'); os.fsync(file); time.sleep(0.0001)",
    );
    env.write(
        "app.toml",
        "scenario.name = 'app'
        process = [
            { name = 'server', command = ['sleep', '9999'] },
            { name = 'client', phase = 'test', command = ['python3', 'app.py'] },
        ]",
    );
    env.write(
        "campaign.toml",
        "campaign = { name = 'syncs', seeds = 3, vary = true }
        run = [{ workload = 'app.toml', nemesis = ['pause'] }]",
    );

    assert_eq!(run_campaign(&env)["summary"], "0 of 3 runs failed.");
}
