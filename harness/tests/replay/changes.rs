//! Replays failures after the program has changed or moved, and as regression tests.

use support::test_env::TestEnv;
use support::{Skip, require, sample};

const ECHO: &str = "splitbrain -q test -w echo --node-count 1 --time-limit 1 --seed 1";

/// Records the failure of `app/main.py` in `app/run`. The mistake is in a module.
fn failed_run() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_prints(
        &format!("cp -r $FIXTURES/replay app; cd app; {ECHO} --out run --bin $PWD/main.py"),
        1,
        "FAIL",
    );
    Ok(env)
}

#[test]
fn fix_in_a_module_of_a_copied_checkout_is_recognized() {
    let env = require!(failed_run());

    env.assert_prints(
        "cp -r app copy; cd copy; splitbrain shrink run --max-runs 2",
        0,
        "Shrunk",
    );

    env.assert_prints(
        "cd copy; sed -i s/wrong/echo/ logic.py; splitbrain replay run --max-runs 3 && ls 2*",
        0,
        "the failure is gone
        Tried 2 nearby schedules
        1 source file changed: logic.py
        Report:
        report.html",
    );
}

#[test]
fn committed_plans_are_regression_tests() {
    let env = require!(failed_run());
    let replay = "splitbrain replay --max-runs 2 plans";

    // Each step builds on the previous ones. `{}` stands for the replay command.
    for (line, exit_code, expected) in [
        ("mkdir plans; {}", 4, "contains no plan"),
        (
            "mv run/plan.json plans/a.json; rm -r run; {}",
            1,
            "FAIL plans/a.json\nReport:",
        ),
        (
            "XDG_STATE_HOME=$PWD/state {}",
            2,
            "not recorded by you\n--trust",
        ),
        (
            "sed s/main.py/gone.py/ plans/a.json >b.json; {} b.json",
            2,
            "not recorded by you",
        ),
        (
            "{} b.json --trust",
            66,
            "b.json needs ...gone.py, which does not exist",
        ),
        ("head -c 200 plans/a.json >b.json; {} b.json", 65, "b.json"),
        (
            "echo '{ }' >b.json; {} b.json",
            65,
            "b.json\nunsupported format",
        ),
        (
            "sed -i s/wrong/echo/ logic.py; {} plans/a.json",
            0,
            "Tried 1 nearby\n2 of 2 plans passed.",
        ),
    ] {
        let command = line.replace("{}", replay);
        env.assert_prints(&format!("cd app; {command}"), exit_code, expected);
    }
}

#[test]
fn logging_and_lookups_do_not_move_a_run() {
    let env = require!(TestEnv::with_exact_replay());
    env.write("node.py", include_str!("../fixtures/nodes/echo_after.py"));
    let noise = "'import decimal' 'print(open(__file__).read(), os.stat(\".\"), file=sys.stderr)'";

    for flags in ["", "--explore 2"] {
        let line = format!(
            "{ECHO} {flags} --out run --bin node.py -- 0 0
             splitbrain replay run --out noisy --bin node.py -- {noise}"
        );
        env.assert_prints(&line, 0, "the arguments changed");
        env.assert_succeeds("diff run/history.jsonl noisy/history.jsonl");
    }
}

#[test]
fn race_survives_logging() {
    let env = require!(TestEnv::with_exact_replay());
    let program = include_str!("../fixtures/replay/counter.py");
    env.write("quiet.py", program);
    env.write("noisy.py", &program.replace("# print", "print"));
    let wanted_failures = sample::count(3, 20);

    let mut failures = 0;
    let mut reproductions = 0;
    for seed in 1..20 * wanted_failures {
        let run = env.run_json(&format!(
            "test -w g-counter --node-count 1 --concurrency 8 --rate 3000 --time-limit 0.02 \
             --recovery 1 --explore 4 --seed {seed} --out run --bin quiet.py"
        ));
        if run["verdict"] != "invalid" {
            continue;
        }
        failures += 1;

        let replay = env.run_shell("splitbrain replay run --bin noisy.py");
        if replay.stdout.contains("the failure is still there") {
            reproductions += 1;
        }
        if failures == wanted_failures {
            break;
        }
    }

    let percent = 100 * reproductions / wanted_failures;
    assert!(percent >= 95, "{reproductions} of {wanted_failures}");
}

#[test]
fn only_a_thread_that_waits_is_preempted() {
    let env = require!(TestEnv::with_exact_replay());
    env.write("node.py", include_str!("../fixtures/nodes/echo_after.py"));

    for (code, level) in [
        ("sum(range(60_000_000))", "exact"),
        ("while not done: pass", "exact"),
        // This loop makes progress, so it cannot be stopped at a reproducible point.
        ("n = 0\nwhile not done: n += 1", "virtual"),
    ] {
        let start = format!("done = []; threading.Timer(0.01, done.append, [1]).start()\n{code}");
        let verify = if level == "exact" { "--verify" } else { "" };

        env.assert_prints(
            &format!("{ECHO} {verify} --format json --bin node.py -- '{start}'"),
            0,
            &format!("\"verdict\": \"valid\"\n\"determinism\": \"{level}\""),
        );
    }
}

#[test]
fn replay_recreates_large_files() {
    let env = require!(TestEnv::new());
    env.write(
        "node",
        "#!/bin/sh\nhead -c 9000000 /dev/zero >log; exec splitbrain node echo",
    );

    env.assert_prints(
        &format!(
            "{ECHO} --out run --bin ./node && ! test -e run/nodes/n0/log.saved \
             && cat run/removed.txt"
        ),
        0,
        "n0/log",
    );
    env.assert_prints(
        "splitbrain replay run --out all && wc -c all/nodes/n0/log.saved",
        0,
        "9000000",
    );
    env.assert_prints(&format!("{ECHO} --out run --bin ./node"), 0, "PASS");
}
