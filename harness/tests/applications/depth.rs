//! Tests that a campaign on a replicated store tries hard enough, and says what it has tried.

use support::test_env::TestEnv;
use support::{Skip, require};

const CAMPAIGN: &str = "splitbrain campaign campaign.toml -j1 --fail-fast";

/// A command that makes the store forget its items.
const COMPACT: &str = r#"
[[process]]
name = "compact"
phase = "fault"
command = ["python3", "-S", "compact.py", "{n0}"]
"#;

/// Writes `store.toml` for the store with `flaw`, and a campaign of `seeds` runs on it.
fn set_up(flaw: &str, node_count: usize, seeds: usize) -> Result<TestEnv, Skip> {
    let env = super::set_up("depth")?;
    let scenario = format!(
        "scenario = {{ name = '{flaw}', workload = 'set.toml' }}
        options.node_count = {node_count}
        adapter.command = ['python3', '-S', 'adapter.py', '{{n0}}', '{{address}}']

        [[process]]
        name = 'store'
        listen = [7000]
        command = ['python3', '-S', 'store.py', '{{n0}}', '{flaw}']
        "
    );
    env.write("store.toml", &scenario);
    let campaign = format!(
        "campaign = {{ name = '{flaw}', seeds = {seeds}, vary = true }}
        run = [{{ workload = 'store.toml' }}]"
    );
    env.write("campaign.toml", &campaign);
    Ok(env)
}

fn append(env: &TestEnv, tables: &str) {
    env.write("store.toml", &(env.stdout("cat store.toml") + tables));
}

#[test]
fn cluster_that_accepts_no_write_again_fails() {
    let env = require!(set_up("read-only", 2, 1));
    env.assert_succeeds("sed -i 's/workload =/nemesis = [\"kill\"], &/' campaign.toml");
    env.assert_prints(CAMPAIGN, 1, "stuck ... read-only until the recovery ends");
}

#[test]
fn server_that_cannot_restart_fails_with_its_error() {
    let env = require!(set_up("crash", 1, 3));

    let output = env.assert_exits(CAMPAIGN, 1);

    assert!(output.stdout.contains("FileNotFoundError"), "{output}");
    assert!(!output.stdout.contains("^^^"), "{output}");
}

#[test]
fn reads_may_recover_later_than_writes() {
    let env = require!(set_up("slow", 2, 1));
    append(
        &env,
        "[[fault]]\nkind = 'kill'\nnode = 'all'\nat = '12s'\nfor = '1s'",
    );
    env.assert_succeeds("splitbrain test store.toml --seed 1");
}

#[test]
fn acknowledgment_before_the_sync_is_found_and_shown_in_the_table() {
    let env = require!(set_up("early-ack", 1, 24));

    let output = env.assert_exits(CAMPAIGN, 1);

    let is_failed_row = |line: &str| line.contains(" power ") && line.contains("failed");
    assert!(output.stdout.contains("lost-element"), "{output}");
    assert!(output.stdout.lines().any(is_failed_row), "{output}");
}

#[test]
fn campaign_that_has_not_tried_every_fault_is_unknown() {
    let env = require!(set_up("none", 1, 1));
    env.assert_prints(
        CAMPAIGN,
        3,
        "Some faults were not tried: ... set `seeds = ...\n\
         The runs covered ... successful operations, ... faults and 0 leader changes.\n\
         In 1 run, a write or a final task succeeded after the faults had healed.",
    );
}

#[test]
fn command_is_a_fault_that_has_a_row_and_replays_and_shrinks() {
    let env = require!(set_up("none", 1, 1));
    append(&env, COMPACT);
    env.assert_succeeds(
        "sed -i 's/workload =/nemesis = [\"command\"], rate = 3, &/' campaign.toml",
    );

    env.assert_prints(
        &format!("{CAMPAIGN} --out c"),
        1,
        "lost-element\n\
         Fails with command\n\
         compact command not tried failed 1/1",
    );

    let run = "$(dirname $(grep -l lost-element c/runs/*/verdict.json))";
    env.assert_prints(&format!("splitbrain replay {run}"), 0, "identical");
    env.assert_prints(&format!("splitbrain shrink {run}"), 0, "compact");
}

#[test]
fn flags_and_file_make_the_same_plan() {
    let env = require!(set_up("forgets", 2, 1));
    env.assert_succeeds(
        "sed -i 's/seeds = 1, vary = true/time_budget = 9/; s/workload =/rate = 5, &/' \
         campaign.toml
         sed -i 's/workload =/availability = 0.5, nemesis_interval = 2, &/' campaign.toml",
    );

    let from_flags = env.stdout(
        "splitbrain campaign store.toml --time-budget 9 --rate 5 --availability 0.5 \
         --nemesis-interval 2 --dry-run",
    );

    assert_eq!(from_flags, env.stdout(&format!("{CAMPAIGN} --dry-run")));
    env.assert_prints(&format!("{CAMPAIGN} --rate 6"), 2, "--rate ... [[run]]");
}

#[test]
fn campaign_needs_no_file() {
    let env = require!(set_up("forgets", 1, 1));
    for (args, finding) in [
        ("store.toml --nemesis kill --time-limit 3", "lost-element"),
        (
            "-w g-counter --bin $ROOT/examples/counter.py --time-limit 3",
            "lost-add",
        ),
    ] {
        let command = format!("splitbrain campaign {args} --fail-fast -j1");
        env.assert_prints(&command, 1, finding);
    }
    let typo = "splitbrain campaign -w g-counter --bin ./missing.py";
    env.assert_prints(typo, 66, "cannot start missing.py: ... does not exist");
}

#[test]
#[ignore = "slow"]
fn harsh_runs_find_bugs_that_need_long_outages_or_load() {
    for (flaw, node_count, seeds) in [
        ("second-resync", 2, 40),
        ("rollover", 1, 24),
        ("early-ack", 2, 16),
    ] {
        let env = require!(set_up(flaw, node_count, seeds));
        env.assert_prints(CAMPAIGN, 1, "(safety violation)");
    }
}

#[test]
#[ignore = "slow"]
fn correct_store_has_no_finding() {
    let env = require!(set_up("none", 2, 16));
    env.assert_prints(CAMPAIGN, 3, "0 of 16 runs failed ... not tried");
}
