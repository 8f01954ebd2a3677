//! Slow threads, the wall clock, and commands as tests.

use std::collections::BTreeSet;

use support::require;

use super::set_up;

#[test]
fn slow_thread_fails_a_test_that_sleeps_but_not_one_that_joins() {
    let env = require!(set_up());
    let test = "splitbrain test slow-thread/app.toml --seed 1 --explore 2 --seeds 10";
    env.assert_prints(test, 1, "the thread has not finished");

    env.assert_succeeds(
        "sed -i 's/^time.sleep.*/[t.join() for t in threading.enumerate()[1:]]/' slow-thread/t.py",
    );
    env.assert_succeeds(test);
}

#[test]
fn campaign_without_servers_searches_schedules() {
    let env = require!(set_up());
    env.assert_succeeds(
        "sed -i 's/time_budget = 0.1/seeds = 4\\nvary = true/' slow-thread/campaign.toml",
    );
    env.assert_prints(
        "splitbrain campaign slow-thread/campaign.toml -j1",
        1,
        "of 4 runs failed.",
    );
}

#[test]
fn stalls_reach_seconds_and_extend_the_timeout() {
    let env = require!(set_up());
    env.write(
        "sleep.toml",
        "scenario.name = 'sleep'
        [[process]]
        name = 'test'
        phase = 'test'
        command = ['sh', '-c', 'sleep 0.1; sleep 0.1']
        timeout = 0.3",
    );

    let tests = env.run_json("test sleep.toml --explore 1 --seed 1 --seeds 20");

    assert_eq!(tests["verdict"], "valid");
    let runs = tests["runs"].as_array().expect("runs");
    assert!(
        runs.iter()
            .any(|run| run["stats"]["virtual_s"].as_f64() > Some(2.0))
    );
    assert!(
        runs.iter()
            .any(|run| run["stats"]["virtual_s"].as_f64() < Some(0.25))
    );
}

#[test]
fn request_that_times_out_during_a_stall_is_excused() {
    let env = require!(set_up());
    let tests = env.run_json(
        "test -w unique-ids --node-count 1 --timeout 50 --rate 50 --time-limit 4 --explore 1 \
         --seed 1 --seeds 6 --bin splitbrain -- node unique-ids",
    );

    assert_eq!(tests["verdict"], "valid");
    let runs = tests["runs"].as_array().expect("runs");
    assert!(
        runs.iter()
            .any(|run| run["stats"]["ops"]["fail"].as_u64() > Some(0))
    );
}

#[test]
fn wall_clock_starts_at_any_fraction_of_a_second() {
    let env = require!(set_up());
    env.assert_succeeds(
        "splitbrain test --explore --option max_stall=1 --seed 1 --seeds 10 --out runs/all \
         -- date +%1N",
    );
    let output = env.stdout("cat runs/all/*/nodes/test.stdout.log");
    assert!(
        output.lines().collect::<BTreeSet<_>>().len() > 3,
        "{output}"
    );
}

#[test]
fn command_runs_verbatim_in_a_copy() {
    let env = require!(set_up());
    let script = r#"rm locked.py && printf %s "$0"; false"#;
    let word = r#"{node} {{a}} ${b} "\"#;

    env.assert_exits(
        &format!("splitbrain test --out runs/1 --seed 1 -- sh -c '{script}' '{word}'"),
        1,
    );

    assert_eq!(env.stdout("cat runs/1/nodes/test.stdout.log"), word);
    assert!(env.file_path("locked.py").exists());
    env.assert_prints("splitbrain replay runs/1", 0, "identical");
}

#[test]
fn guide_to_flaky_tests_is_true() {
    let env = require!(set_up());
    env.check_doc_page("guides/test-your-application.md");
}
