//! Tests that the failure of a server shrinks quickly, and that its plan stays useful.

use support::test_env::TestEnv;
use support::{Skip, require};

use super::{set_mode, set_up_store};

const REPLAY: &str = "splitbrain replay kept --max-runs 2";

/// Returns an environment with the failed run `a`, and its plan in `kept`.
fn set_up_failure() -> Result<TestEnv, Skip> {
    let env = set_up_store("flush")?;
    env.assert_exits(
        "splitbrain test store.toml --nemesis power --seed 1 --out a",
        1,
    );
    env.assert_succeeds("mkdir kept; cp a/plan.json kept/a.json");
    Ok(env)
}

#[test]
fn replay_uses_the_scenario_as_it_is_today() {
    let env = require!(set_up_failure());
    env.assert_prints(
        "echo '# A comment' >>store.toml; splitbrain replay a",
        0,
        "identical",
    );

    set_mode(&env, "sync");

    env.assert_prints(
        "splitbrain replay a --max-runs 2",
        0,
        "the failure is gone ... store.toml changed in [[file]]",
    );
}

#[test]
fn kept_plan_follows_a_renamed_program_and_says_when_it_cannot() {
    let env = require!(set_up_failure());
    env.assert_succeeds(
        r#"sed 's/if mode == "sync"/if True/' store.py >server.py; mv store.py old.py
        sed -i 's/store\.py/server.py/' store.toml"#,
    );
    env.assert_prints(
        REPLAY,
        0,
        "PASS kept/a.json store.toml changed in [[process]]",
    );

    env.assert_succeeds("sed -i 's/^name = .store./name = \"db\"/' store.toml");
    env.assert_prints(
        REPLAY,
        3,
        "UNKNOWN kept/a.json The plan no longer fits store.toml",
    );

    env.assert_succeeds("rm store.toml; mv old.py store.py");
    env.assert_prints(REPLAY, 1, "FAIL kept/a.json store.toml does not exist");
}

#[test]
fn plan_of_a_campaign_keeps_its_faults_in_a_changed_scenario() {
    let env = require!(set_up_store("flush"));
    env.assert_exits(
        "splitbrain campaign nightly.toml -j1 --fail-fast --out kept",
        1,
    );

    set_mode(&env, "buffer");
    env.assert_prints(REPLAY, 1, "changed in [[file]] ... Lost element");

    set_mode(&env, "sync");
    env.assert_prints(REPLAY, 0, "1 of 1 plan passed");
}

#[test]
fn kept_plans_run_in_parallel_and_report_to_ci() {
    let env = require!(set_up_failure());
    env.assert_succeeds("splitbrain test store.toml --seed 1 --out b; cp b/plan.json kept/b.json");

    for jobs in [1, 2] {
        env.assert_prints(
            &format!("GITHUB_STEP_SUMMARY=summary {REPLAY} -j{jobs} --junit r.xml --github"),
            1,
            "FAIL kept/a.json ... PASS kept/b.json ... 1 of 2 plans passed.\n\
             ::error title=replay%3A kept/a.json::Lost element",
        );
        env.assert_prints(
            "cat r.xml summary && rm summary",
            0,
            "tests=\"2\" ... failures=\"1\" ... splitbrain replay runs/ ... | kept/b.json |",
        );
    }
}

#[test]
fn shrinking_starts_with_the_fault_that_the_report_names() {
    let env = require!(set_up_store("flush"));
    env.assert_exits("splitbrain test many-faults.toml --seed 1 --out a", 1);

    env.assert_prints("splitbrain shrink a --max-runs 1", 0, "faults 11 1 1");
}

/// The server hides its data for its first 5 s, so it fails with the scenario's `recovery` of 2 s
/// even without a fault.
#[test]
fn short_recovery_does_not_turn_a_late_server_into_the_smallest_failure() {
    let env = require!(set_up_store("flush"));
    env.assert_succeeds(
        r#"sed -i 's/^import os/&, time/; s/^serve(/start = time.time()\n&/' store.py
        sed -i 's/sorted(items)/& * (time.time() > start + 5)/' store.py"#,
    );
    env.assert_exits(
        "splitbrain test store.toml --nemesis power --recovery 20 --seed 1 --out a",
        1,
    );

    env.assert_prints("splitbrain shrink a --max-runs 6 --out b", 0, "power: n0");

    let plan = env.run_shell("cat b/plan.json").json();
    assert_eq!(plan["options"]["recovery"], 20.0);
}
