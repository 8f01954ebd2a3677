//! Tests that a campaign continues the previous one, and can gate CI night after night.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::{records, set_mode, set_up_store};

const CAMPAIGN: &str = "splitbrain campaign nightly.toml";

/// The commands of the template's two shards and of its merge. Only the cache outlives a night.
const NIGHT: &str = r#"export CAMPAIGN=nightly.toml CI_NODE_TOTAL=2
    job() { sed -n "/^.splitbrain-$1:/,/^$/s/^    - //p" $ROOT/integrations/gitlab.yml; }
    rm -rf runs/shards runs/merged junit.xml
    for index in 1 2; do job shards | CI_NODE_INDEX=$index sh >/dev/null & done; wait
    job merge | head -n 1 | sh; status=$?
    job merge | tail -n +2 | sh -e && exit $status"#;

/// Returns each change of the campaign in `dir`, as in `new power`.
fn changes(env: &TestEnv, dir: &str) -> Vec<String> {
    let file = env.run_shell(&format!("cat {dir}/changes.json")).json();
    let describe = |change: &Value| format!("{} {}", change["status"], change["faults"][0]);
    let list = file["changes"].as_array().expect("changes");
    list.iter()
        .map(|change| describe(change).replace('"', ""))
        .collect()
}

#[test]
fn five_nights_with_the_gitlab_template() {
    let env = require!(set_up_store("flush"));
    let accept = format!(
        "{CAMPAIGN} --fail-fast | sed -n '/^..finding/,/^reason/p' |
         sed 's/^reason.*/reason = \"Issue 7\"/' >nightly.accepted.toml"
    );
    env.assert_succeeds(&accept);

    // A known bug.
    env.assert_prints(
        NIGHT,
        0,
        "lost-element under power: ... (known\nAccepted: Issue 7",
    );
    env.assert_prints("cat junit.xml", 0, "failures=\"0\"");

    // A second bug behind it.
    set_mode(&env, "buffer");
    env.assert_prints(NIGHT, 1, "lost-element under kill");
    assert_eq!(changes(&env, "runs/merged"), ["new kill", "known power"]);
    env.assert_prints(
        "cat junit.xml",
        0,
        "failures=\"1\" ... lost-element under kill",
    );

    // A fix of both.
    set_mode(&env, "sync");
    env.assert_prints(
        NIGHT,
        0,
        "Accepted, but not found: lost-element under power.",
    );
    assert_eq!(changes(&env, "runs/merged"), ["fixed kill", "fixed power"]);

    // A quiet night.
    env.assert_succeeds("rm nightly.accepted.toml");
    env.assert_prints(NIGHT, 0, "0 new, 0 still failing, 0 fixed.");

    // A regression.
    set_mode(&env, "flush");
    env.assert_prints(NIGHT, 1, "To accept a finding");
    assert_eq!(changes(&env, "runs/merged"), ["new power"]);
}

#[test]
fn table_is_completed_over_several_nights_unless_a_seed_is_given() {
    let env = require!(set_up_store("sync"));
    env.assert_succeeds("sed -i 's/seeds = 4/seeds = 1/' nightly.toml");

    env.assert_prints(
        &format!("{CAMPAIGN} --out a"),
        3,
        "not tried: kill of store",
    );
    env.assert_prints(
        &format!("{CAMPAIGN} --out b --compare a"),
        0,
        "store power not tried not tried passed 1/1 (20...) ... tested by earlier campaigns",
    );
    env.assert_exits(&format!("{CAMPAIGN} --out c --compare b --seed 1"), 3);

    assert_eq!(records(&env, "c"), records(&env, "a"));
    assert!(records(&env, "b").is_disjoint(&records(&env, "a")));
}

#[test]
fn shards_of_different_predecessors_do_not_merge() {
    let env = require!(TestEnv::with_any_clock());
    env.write("c.toml", &super::counter_campaign("seeds = 1"));
    let shards = "splitbrain campaign c.toml --out first
        splitbrain campaign c.toml --shard 1/2 --out one --compare first
        splitbrain campaign c.toml --shard 2/2 --out two
        splitbrain campaign --merge one two";

    env.assert_prints(shards, 65, "different plan ... the previous campaign");
}

#[test]
fn mistake_in_the_accepted_findings_is_named() {
    let env = require!(set_up_store("flush"));
    let entry = "[[finding]]\nanomaly = 'lost-element'\nfaults = ['pwer']\nreason = ''";
    env.write("nightly.accepted.toml", entry);

    env.assert_prints(
        CAMPAIGN,
        78,
        "nightly.accepted.toml ... pwer ... `reason` is empty",
    );
}

/// The fourth run is 400 times as long as the others.
#[test]
fn run_that_cannot_fit_into_the_budget_is_left_out() {
    let env = require!(set_up_store("sync"));

    env.assert_prints_with_any_verdict(
        "splitbrain campaign budget.toml --time-budget 6s -j1 --out c",
        "0 of ... runs failed",
    );

    env.assert_exits("grep '\"cell\":0,\"number\":3,' c/results.jsonl", 1);
}

#[test]
fn random_names_make_no_new_kinds_of_event() {
    let env = require!(set_up_store("sync"));
    env.assert_prints_with_any_verdict(
        "splitbrain campaign uuids.toml --time-budget 0.001s --rate 150 2>&1",
        "2 s of work, 5 kinds of event",
    );
}

#[test]
fn rates_count_only_the_faults_that_took_effect() {
    let env = require!(TestEnv::new());
    env.write(
        "c.toml",
        "campaign = { name = 'c', seeds = 1, vary = true }
        run = [{ workload = 'g-counter' }]
        [[program]]
        name = 'p'
        bin = 'splitbrain'
        args = ['node', 'g-counter', '--bug', 'local-only']",
    );
    env.assert_exits("splitbrain campaign c.toml --out c", 1);

    let record = env.run_shell("head -n 1 c/results.jsonl").json();
    let page = env.stdout("cat c/report.html");

    let effective = record["effective_faults"]
        .as_array()
        .expect("some had no effect");
    assert!(effective.len() < record["faults"].as_array().expect("faults").len());
    assert_eq!(page.matches("100%</b> 1/1").count(), effective.len().max(1));
}

#[test]
fn command_can_name_the_absolute_directory_of_its_node() {
    let env = require!(set_up_store("sync"));
    env.write("same.sh", "test \"$1\" = \"$PWD\" && shift && exec \"$@\"");
    env.assert_succeeds(r#"sed -i 's/command = ./&"sh", "same.sh", "{dir}", /' store.toml"#);

    env.assert_succeeds("splitbrain test store.toml --seed 1");
    env.assert_prints("splitbrain replay", 0, "identical");

    set_mode(&env, "{dir}");
    env.assert_prints("splitbrain test store.toml", 78, "unknown variable `dir`");
}
