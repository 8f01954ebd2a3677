//! Tests of `grade --all` with the submissions and accidents of a real class.

use std::os::unix::process::CommandExt;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Skip, host, require, sample};

/// A correct echo node.
pub(crate) const ECHO: &str = r#"import json, sys
for m in map(json.loads, sys.stdin):
    b = m["body"]
    body = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], "echo": b.get("echo")}
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": body}), flush=True)
"#;

/// Returns a suite item with one short run on one node. `more` is appended to it.
fn item(id: &str, workload: &str, more: &str) -> String {
    format!(
        "[[item]]
        id = '{id}'
        points = 10
        kind = 'run'
        workload = '{workload}'
        node_count = 1
        time_limit = 1
        {more}
        "
    )
}

fn write_suite(env: &TestEnv, name: &str, items: &str) {
    let text = format!("[suite]\nname = '{name}'\ntitle = 't'\n{items}");
    env.write(&format!("{name}.toml"), &text);
}

/// Returns an environment with `s.toml`, a suite of one echo item.
fn echo_env() -> Result<TestEnv, Skip> {
    let env = TestEnv::new()?;
    write_suite(&env, "s", &item("a", "echo", ""));
    Ok(env)
}

/// Runs a command that writes `p.csv`, and returns its rows as `name,points,verdict`.
fn csv_rows(env: &TestEnv, command: &str) -> Vec<String> {
    let output = env.run_shell(&format!("rm -f p.csv; {command}"));
    let rows = env.run_shell("tail -n +2 p.csv | cut -d, -f1,2,4").stdout;
    assert!(!rows.is_empty(), "{output}");
    rows.lines().map(str::to_owned).collect()
}

const GRADE: &str = "splitbrain grade s.toml --all class --csv p.csv";

#[test]
fn exported_class_gets_full_points_without_flags() {
    let env = require!(TestEnv::with_tools(&[
        "node", "go", "javac", "cc", "c++", "ruby"
    ]));
    write_suite(&env, "unique-ids", &item("a", "unique-ids", "rate = 50"));
    let export = "splitbrain new java unique-ids starter &&
        python3 -B $FIXTURES/class/export.py";
    env.assert_succeeds(export);

    let class = env.run_json("grade unique-ids.toml --all export.zip");

    let submissions = class["submissions"].as_array().expect("submissions");
    assert_eq!(submissions.len(), 30);
    for submission in submissions {
        let item = &submission["grade"]["items"][0];
        assert_eq!(
            item["points"], 10,
            "{}: {}",
            submission["name"], item["note"]
        );
    }
}

#[test]
fn only_the_students_own_failures_score_zero() {
    let env = require!(echo_env());
    env.write("class/a;=1+1/main.py", ECHO);
    env.write("class/ambiguous/one.py", ECHO);
    env.write("class/ambiguous/two.py", ECHO);
    env.write("class/compile/main.c", "int main() { return x; }");
    env.write("class/damaged.zip", "PK\x03\x04 and nothing else");
    env.write("class/guess/main.py", "import sys; sys.stdin");
    env.write("class/guess/real.py", ECHO);
    env.write(
        "class/library/main.c",
        "#include <no/such.h>\nint main() {}",
    );
    env.write("class/tool/main", "#!/usr/bin/env no-such-interpreter\n");
    env.assert_succeeds("cp -r class/a\\;* $(printf 'class/m\\374ller')");

    let rows = csv_rows(&env, &format!("{GRADE} --gradescope scores"));

    let expected = [
        "\"a;=1+1\",10,valid",
        "ambiguous,,unknown",
        "compile,0,invalid",
        "damaged.zip,,unknown",
        "guess,,unknown",
        "library,,unknown",
        "müller,10,valid",
        "tool,,unknown",
    ];
    assert_eq!(rows, expected);

    let score = |name: &str| {
        let text = env.stdout(&format!("cat scores/{name}.json"));
        let results: Value = serde_json::from_str(&text).expect("a Gradescope file");
        results["score"].as_u64()
    };
    assert_eq!(score("müller"), Some(10));
    assert_eq!(score("compile"), Some(0));
    assert_eq!(score("ambiguous"), None);

    env.write("fix.toml", "ambiguous.program = 'two.py'");
    let plan = env.run_json("grade s.toml --all class --dry-run --overrides fix.toml");
    let ambiguous = &plan["submissions"][1];
    let compile = &plan["submissions"][2];
    let damaged = &plan["submissions"][3];
    assert_eq!(
        ambiguous["command"],
        serde_json::json!(["python3", "two.py"])
    );
    assert_eq!(compile["build"], "cc");
    assert!(damaged["error"].is_string());

    let rows = csv_rows(&env, &format!("{GRADE} --overrides fix.toml"));
    assert_eq!(rows[1], "ambiguous,10,valid");
}

/// The first build is mostly idle, as on a busy machine, and takes longer than the limit.
#[test]
fn build_limit_counts_cpu_time() {
    let env = require!(echo_env());
    let slow = "import time
for _ in range(8):
    start = time.process_time()
    while time.process_time() < start + 0.05: pass
    time.sleep(0.3)";
    let builds = [
        ("a", slow),
        ("b", "while True: pass"),
        ("c", "import time; time.sleep(999)"),
    ];
    for (name, build) in builds {
        env.write(&format!("class/{name}/make"), build);
        env.write(&format!("class/{name}/main.py"), ECHO);
    }

    let rows = csv_rows(
        &env,
        &format!("{GRADE} -j3 --build 'python3 make' --build-limit 2"),
    );

    assert_eq!(rows, ["a,10,valid", "b,,unknown", "c,,unknown"]);
}

#[test]
fn submissions_cannot_run_reference_nodes() {
    let env = require!(echo_env());
    let binary = support::binary();
    for (name, command) in [
        ("by-name", "splitbrain".to_owned()),
        ("by-path", format!("env -i {binary}")),
        ("own-copy", "env -i \"$(dirname \"$0\")/copy\"".to_owned()),
    ] {
        let script = format!("#!/bin/sh\nulimit -x unlimited\nexec {command} node \"$@\"\n");
        env.write(&format!("class/{name}/main.sh"), &script);
    }
    env.assert_succeeds(&format!("cp {binary} class/own-copy/copy"));

    let flags = "--program main.sh -- echo";
    let rows = csv_rows(&env, &format!("{GRADE} {flags}"));

    assert_eq!(
        rows,
        [
            "by-name,0,invalid",
            "by-path,0,invalid",
            "own-copy,0,invalid"
        ]
    );
    assert_eq!(
        csv_rows(&env, &format!("{GRADE} --sandbox off {flags}")),
        rows
    );

    let points = |args: &str| env.run_json(&format!("grade s.toml {args}"))["points"].take();
    assert_eq!(points("--gradescope r.json --bin class/by-name -- echo"), 0);
    assert_eq!(
        points("--gradescope r.json --bin splitbrain -- node echo"),
        10
    );
    assert_eq!(points("--bin class/by-name -- echo"), 10);
}

#[test]
fn one_submission_cannot_fill_the_disk() {
    let env = require!(echo_env());
    require!(host::root());
    let on_small_disk = |command: &str| {
        format!("mkdir -p small; unshare -m sh -c 'mount -t tmpfs -o size=8m x small && {command}'")
    };
    let probe = env.run_shell(&on_small_disk("true"));
    require!(Skip::unless(
        probe.is_success(),
        "it needs to mount a file system"
    ));

    let files = "for n in range(12): open(str(n), 'wb').write(b'x' * 2**20)\n";
    let logs = "import sys; sys.stderr.write(('x' * 999 + '\\n') * 5000)\n";
    let programs = [
        ("a", ""),
        ("b-files", files),
        ("c-logs", logs),
        ("d-logs", logs),
        ("e", ""),
    ];
    for (name, start) in programs {
        env.write(&format!("class/{name}/main.py"), &format!("{start}{ECHO}"));
    }

    let rows = csv_rows(
        &env,
        &on_small_disk(&format!("{GRADE} -j2 --out small/out")),
    );

    assert_eq!(rows, programs.map(|(name, _)| format!("{name},10,valid")));
}

#[test]
fn disk_limit_stops_a_node() {
    let env = require!(echo_env());
    let hoard = "import time, os
kept = []
while True:
    kept.append(open('file', 'wb', 0))
    kept[-1].write(b'x' * 2**16)
    os.remove('file')
    sum(range(10**5))";
    env.write("hoard.py", hoard);

    for clock in ["virtual", "real"] {
        let flags = format!("--node-count 1 --time {clock} --disk-limit 1");
        let run = env.run_json(&format!("test -w echo {flags} --seed 1 --bin hoard.py"));

        let limit = run["stop_reason"]["message"].as_str().unwrap_or_default();
        assert!(limit.contains("--disk-limit"), "{}", run["summary"]);
    }
}

#[test]
fn students_see_nothing_of_hidden_items() {
    let env = require!(echo_env());
    let hidden = item("secret-item", "unique-ids", "visibility = 'hidden'");
    let visible_inner = item("b", "echo", "");
    write_suite(&env, "inner", &format!("{hidden}{visible_inner}"));
    let visible_outer = item("a", "echo", "");
    let nested = "
        [[item]]
        id = 'part'
        points = 20
        kind = 'suite'
        suite = 'inner.toml'";
    write_suite(&env, "s", &format!("{visible_outer}{hidden}{nested}"));
    env.write("class/ada/main.py", ECHO);

    let rows = csv_rows(&env, &format!("{GRADE} --out o --gradescope g"));

    assert_eq!(rows, ["ada,20,invalid"]);

    let page = |name: &str| env.stdout(&format!("cat o/submissions/ada/{name}.html"));
    let is_revealing = |text: &str| text.contains("secret-item") || text.contains("unique-ids");
    assert!(!is_revealing(&page("report")));
    assert!(page("report").contains("20 of 20"));
    assert!(is_revealing(&page("staff")));

    let gradescope: Value = serde_json::from_str(&env.stdout("cat g/ada.json")).expect("JSON");
    let tests = gradescope["tests"].as_array().expect("tests");
    let visible: Vec<_> = tests
        .iter()
        .filter(|test| test["visibility"] == "visible")
        .collect();
    assert_eq!(gradescope["score"], 20);
    assert_eq!(tests.len(), 4);
    assert_eq!(visible.len(), 2);
    assert!(!is_revealing(&format!("{visible:?}")));
}

/// Starts grading into `o`, and kills the grader after a fraction of `full_duration_ns` that
/// depends on `trial`. Odd trials also kill its workers.
fn start_and_kill_grader(env: &TestEnv, full_duration_ns: u64, trial: u64) {
    let mut grader = env
        .command(&format!("exec {GRADE} --out o"))
        .process_group(0)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("failed to spawn the grader");

    // Multiples of the golden ratio spread the kills evenly.
    let per_mille = trial * 618 % 1000;
    #[expect(
        clippy::disallowed_methods,
        reason = "the sleep varies the time of the kill"
    )]
    std::thread::sleep(Duration::from_nanos(full_duration_ns * per_mille / 1000));

    let pid = grader.id();
    let mut kill = format!("kill -9 {pid}");
    if trial % 2 == 1 {
        kill += &format!(" $(cat /proc/{pid}/task/{pid}/children)");
    }
    env.run_shell(&kill);
    grader.wait().expect("failed to wait for the grader");
}

/// Kills `grade --all` repeatedly, and every second time also its workers.
#[test]
fn killed_class_resumes_with_the_same_csv() {
    let env = require!(echo_env());
    let correct_echo = "b.get(\"echo\")";
    let echoes = [correct_echo, "0", "1/0"];
    for number in 0..6 {
        let program = ECHO.replace(correct_echo, echoes[number % echoes.len()]);
        env.write(&format!("class/{number}/main.py"), &program);
    }

    let script = format!("date +%s%N; {GRADE} --out whole >&2; date +%s%N; mv p.csv whole.csv");
    let times_ns: Vec<u64> = env.stdout(&script).lines().flat_map(str::parse).collect();
    let full_duration_ns = times_ns[1] - times_ns[0];

    let list_grade_inodes = || env.run_shell("ls -i o/submissions/*/grade.json").stdout;
    let kills = sample::count(2, 10);
    for trial in 1..=kills {
        env.assert_succeeds("rm -rf o");
        start_and_kill_grader(&env, full_duration_ns, trial);

        let grades_before = list_grade_inodes();
        let count_rows = "splitbrain report o --csv /dev/stdout | grep -c ',10,.*valid,'";
        let row_count = env.run_shell(count_rows).stdout;
        let grade_count = grades_before.lines().count();
        assert_eq!(row_count.trim(), grade_count.to_string(), "trial {trial}");

        env.run_shell(&format!("{GRADE} --out o"));

        env.assert_succeeds("diff p.csv whole.csv");
        let grades_after = list_grade_inodes();
        for grade in grades_before.lines() {
            assert!(grades_after.contains(grade), "trial {trial}");
        }
    }
}

/// Grades the class of ada and bea, and returns those who did not keep an earlier grade.
fn regrade(env: &TestEnv, flags: &str) -> Vec<&'static str> {
    env.run_shell(&format!("rm -f events; {GRADE} --events events {flags}"));

    let events = env.run_shell("grep '\"event\":\"submission\"' events");
    ["ada", "bea"]
        .into_iter()
        .filter(|name| events.stdout.contains(name))
        .collect()
}

#[test]
fn rerun_grades_only_what_changed() {
    let env = require!(echo_env());
    env.write("class/ada/main.py", ECHO);
    env.write("class/bea/main.py", "import sys");

    assert_eq!(regrade(&env, ""), ["ada", "bea"]);
    assert!(regrade(&env, "").is_empty());

    env.write("class/bea/main.py", ECHO);
    assert_eq!(regrade(&env, ""), ["bea"]);
    assert_eq!(regrade(&env, "--seed 2"), ["ada", "bea"]);

    write_suite(&env, "s", &item("a", "echo", "rate = 9"));
    assert_eq!(regrade(&env, ""), ["ada", "bea"]);
}
