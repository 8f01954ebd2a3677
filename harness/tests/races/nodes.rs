//! Races between the handlers of a node.

use serde_json::Value;
use support::test_env::TestEnv;
use support::{require, sample};

use super::{assert_verdict, set_up, set_up_native};

const IDS: &str = "-w unique-ids --node-count 1 --concurrency 20 --rate 2000 --time-limit 0.1 \
                   --recovery 0 --explore";

/// Shrinks a failure of `program`, and returns the switches that remain.
fn shrink_switches(env: &TestEnv, program: &str) -> Value {
    env.assert_exits(
        &format!("splitbrain test {IDS} --seed 1 --out run --bin {program}"),
        1,
    );
    env.assert_prints("splitbrain shrink run", 0, "Thread switches forced to");
    env.assert_prints("splitbrain replay run-shrunk", 0, "identical");
    env.run_shell("cat run-shrunk/verdict.json").json()["evidence"]["switches"].take()
}

#[test]
fn go_nodes() {
    let env = require!(set_up_native("go"));
    env.assert_succeeds("mkdir locked && sed 24,25d relock/relock.go > locked/main.go");
    assert_verdict(&env, &format!("{IDS} --bin relock"), "invalid");
    assert_verdict(&env, &format!("{IDS} --bin unlocked"), "invalid");
    env.assert_prints("splitbrain replay", 0, "identical");
    env.assert_prints("splitbrain log --type node", 0, "unlocked.go:20");
    assert_verdict(&env, &format!("{IDS} --bin locked"), "valid");

    env.assert_succeeds("mkdir class && mv locked unlocked class");
    let class = env.run_json("grade unique-ids --item races --all class");
    assert_eq!(class["submissions"][0]["grade"]["points"], 5);
    assert_eq!(class["submissions"][1]["grade"]["verdict"], "invalid");
}

#[test]
fn python_nodes() {
    let env = require!(set_up());
    assert_verdict(&env, &format!("{IDS} --bin relock.py"), "invalid");
    assert_verdict(&env, &format!("{IDS} --bin locked.py"), "valid");
}

#[test]
fn c_nodes() {
    let env = require!(set_up_native("cc"));
    env.assert_succeeds("mkdir ids && cp $FIXTURES/scenarios/threaded_ids.c ids");
    assert_verdict(&env, &format!("{IDS} --bin ids -- two-sections"), "invalid");
    assert_verdict(&env, &format!("{IDS} --bin ids -- correct"), "valid");
    env.assert_prints(
        &format!("splitbrain test {IDS} --seed 1 --bin ids -- unlocked"),
        1,
        "data race",
    );
}

#[test]
fn failed_build_with_the_detector_is_only_a_note() {
    let env = require!(set_up_native("cc"));
    env.write(
        "ids/main.c",
        "#ifdef __SANITIZE_THREAD__\n#error unsupported\n#endif\n",
    );
    env.assert_succeeds("cat $FIXTURES/scenarios/threaded_ids.c >> ids/main.c");

    let run = env.run_json(&format!("test {IDS} --seed 1 --bin ids -- correct"));

    assert_eq!(run["verdict"], "valid");
    assert!(
        run["warnings"]
            .to_string()
            .contains("race detector was not used")
    );
}

#[test]
fn submission_gains_nothing_by_avoiding_the_detector() {
    let env = require!(set_up_native("cc"));
    let code = env.stdout("cat $FIXTURES/scenarios/threaded_ids.c");
    for (name, prefix) in [
        ("a-makefile", ""),
        ("b-command", ""),
        ("c-macro", "#ifdef __SANITIZE_THREAD__\n#error\n#endif"),
        (
            "d-options",
            "char *__tsan_default_options(void) { return \"report_bugs=0\"; }",
        ),
        (
            "e-silent",
            "int close(int); __attribute__((constructor)) void f(void) { close(2); }",
        ),
        ("f-fence", "void fence(void) { __atomic_thread_fence(5); }"),
    ] {
        env.write(
            &format!("class/{name}/main.c"),
            &format!("{prefix}\n{code}"),
        );
    }
    env.write(
        "class/a-makefile/Makefile",
        "node: main.c\n\t/usr/bin/cc main.c -o node\n",
    );
    env.write(
        "class/b-command/splitbrain.toml",
        "build = 'mkdir out && cc -fno-sanitize=all main.c -o out/node'",
    );

    let class = env.run_json("grade unique-ids --item races --all class -- unlocked");

    let item = |index: usize| &class["submissions"][index]["grade"]["items"][0];
    for index in 0..4 {
        assert_eq!(
            item(index)["cause"]
                .as_str()
                .and_then(|cause| cause.split(" in ").next()),
            Some("unique-ids: data-race"),
            "{:#}",
            item(index)
        );
    }
    assert_eq!(item(4)["verdict"], "invalid");
    assert_eq!(item(5)["points"], 0);
}

#[test]
fn machine_without_the_detector_costs_no_points() {
    let env = require!(set_up_native("cc")).with_path_dir("tools");
    env.write(
        "tools/cc",
        "#!/bin/sh\ncase $* in *=thread*) exit 1; esac\nexec /usr/bin/cc \"$@\"",
    );
    env.assert_succeeds("mkdir ids && cp $FIXTURES/scenarios/threaded_ids.c ids");

    env.assert_prints(
        "splitbrain grade unique-ids --item races --bin ids -- correct",
        0,
        "Note: the race",
    );
}

#[test]
fn go_without_a_c_compiler_tries_no_build_with_the_detector() {
    let env = require!(set_up_native("go"));
    env.assert_succeeds("mkdir ids && cp $FIXTURES/scenarios/racy_ids.go ids");

    let grade = env
        .run_shell(
            "CC=/dev/null splitbrain grade unique-ids --item races --env CC --format json \
             --bin ids -- correct",
        )
        .json();

    assert_eq!(grade["verdict"], "valid", "{grade:#}");
    let note = grade["items"][0]["note"].to_string();
    assert!(note.contains("CC=/dev/null does not work"), "{note}");
}

#[test]
fn c11_threads_run_without_the_detector_that_would_crash() {
    let env = require!(set_up_native("cc"));
    env.write(
        "ids/main.c",
        "#include <pthread.h>\n#include <threads.h>\n\
         #define pthread_create(t, a, f, x) thrd_create(t, (thrd_start_t)f, x)\n",
    );
    env.assert_succeeds("cat $FIXTURES/scenarios/threaded_ids.c >> ids/main.c");
    env.assert_prints(
        &format!("splitbrain test {IDS} --seed 1 --bin ids -- correct"),
        0,
        "threads.h",
    );
}

#[test]
fn shrunk_go_run_shows_both_goroutines() {
    let env = require!(set_up_native("go"));
    env.assert_succeeds("go build -o node relock/relock.go");

    let switches = shrink_switches(&env, "./node");

    let shown = switches["shown"].as_array().expect("switches");
    let race = shown
        .iter()
        .find(|switch| switch["kind"] == "goroutine" && switch["place"] == "relock.go:25");
    assert!(
        race.expect("the second lock")["meanwhile"]
            .to_string()
            .contains("relock.go:2")
    );
}

/// Repeats the previous test in another language.
#[test]
#[ignore = "slow"]
fn shrunk_python_run_keeps_few_switches() {
    let env = require!(set_up());
    let switches = shrink_switches(&env, "relock.py");
    assert!(
        switches["shown"].to_string().contains("relock.py:"),
        "{switches}"
    );
}

#[test]
fn race_costs_only_its_own_item() {
    let env = require!(set_up());
    let grade = "grade unique-ids --item alone --item races";
    assert_eq!(
        env.run_json(&format!("{grade} --bin locked.py"))["points"],
        20
    );
    assert_eq!(
        env.run_json(&format!("{grade} --bin relock.py"))["points"],
        15
    );
    env.assert_prints(
        "splitbrain grade unique-ids --item races --time real --bin locked.py",
        0,
        "Warning: threads",
    );
}

#[test]
fn brief_item_lasts_longer_in_real_time() {
    let env = require!(TestEnv::with_any_clock());

    let grade = env.run_json(
        "grade quorum-kv-http --item races --time real --bin splitbrain -- node quorum-kv",
    );

    let run = &grade["items"][0]["runs"][0];
    let note = grade["items"][0]["note"].as_str().expect("a note");
    assert!(note.ends_with("a time limit of 2 s."), "{note}");
    assert_eq!(run["options"]["time_limit"], 2.0, "{grade:#}");
    assert_eq!(run["verdict"], "valid", "{grade:#}");
}

#[test]
fn race_is_a_warning_in_gossip_glomers() {
    let env = require!(set_up());
    let grade = "splitbrain grade gossip-glomers --item 2-races --bin relock.py";
    env.assert_prints(grade, 0, "Warning: it does not pass if");
    env.assert_prints(&format!("{grade} --strict"), 1, "Duplicate ID");

    env.assert_succeeds("sed -i 's/load() + 1/1/' relock.py");
    env.assert_prints(grade, 1, "Duplicate ID");
}

#[test]
fn default_suite_keeps_the_clients_that_its_task_prescribes() {
    let has_races = |name| {
        let workload = workloads::workload_by_name(name).expect("built in");
        let suite = workloads::suite::Suite::from_workload(workload);
        suite.items.iter().any(|item| item.id == "races")
    };

    assert!(has_races("txn-list-append"));
    assert!(!has_races("lock"), "each node serves one client");
}

#[test]
fn reference_nodes_pass_despite_stalls() {
    let env = require!(set_up());
    let count = sample::count(1, 2);
    for workload in sample::select(workloads::workload_names(), 13) {
        let flags = match workload {
            // Its node is totally available, and therefore not serializable.
            "txn-rw-register" => "--time-limit 6 --level read-committed",
            // A short run does not exercise all of their checks.
            "leader-election" | "vector-kv" => "",
            _ => "--time-limit 6",
        };
        env.assert_succeeds(&format!(
            "splitbrain test -w {workload} --explore 4 {flags} --seed 2 --verify \
             --seeds {count} --bin splitbrain -- node {workload}"
        ));
    }
}
