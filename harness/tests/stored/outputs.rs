//! Tests that no output replaces an input or a file of the user.

use std::process::Stdio;

use support::proc::wait_until;
use support::require;
use support::test_env::{ECHO_ARGS, TestEnv};

use super::{GRADE_ADA, GRADE_CLASS, break_submission, class_env, mounts, scores, snapshot};

const ECHO_NODE: &str = "--bin splitbrain -- node echo";

/// Returns an environment with a class, a campaign file, and the failed run `run`.
fn env_with_run() -> Result<TestEnv, support::Skip> {
    let env = class_env(&["ada"])?;
    env.write(
        "campaign.toml",
        "campaign = { name = 'c', seeds = 1, vary = false }
        program = [{ name = 'p', bin = 'class/ada/main.py' }]
        run = [{ workload = 'g-counter', node_count = 1, time_limit = 0.5 }]",
    );
    let test = "test -w g-counter --node-count 2 --time-limit 1 --seed 1 --bin class/ada/main.py";
    env.assert_exits(&format!("splitbrain {test} --out run"), 1);
    Ok(env)
}

#[test]
fn directory_with_other_files_is_refused() {
    let env = require!(env_with_run());
    env.write("mine/report.html", "mine");
    env.write("plans/plan.json", "{}");
    env.write("seeds/2/notes.txt", "mine");
    env.assert_succeeds(GRADE_CLASS);
    let before = snapshot(&env, ".");

    for command in [
        "grade suite.toml --dir class/ada --out mine",
        "grade suite.toml --all class --out mine",
        "grade --merge graded --out mine",
        "campaign campaign.toml --out mine",
        "replay run --out mine",
        "shrink run --out mine",
        &format!("{ECHO_ARGS} --out plans {ECHO_NODE}"),
        &format!("{ECHO_ARGS} --seeds 2 --out seeds {ECHO_NODE}"),
        // These directories have the results of another job.
        "grade suite.toml --dir class/ada --out graded",
        "grade suite.toml --all class --out run",
        "grade echo --all class --out graded",
        "campaign campaign.toml --out graded",
    ] {
        env.assert_prints(&format!("splitbrain {command}"), 73, "Choose another");

        assert_eq!(snapshot(&env, "."), before, "{command}");
    }
}

#[test]
fn output_is_never_an_input_or_part_of_a_result() {
    let env = require!(env_with_run());
    env.assert_succeeds(GRADE_CLASS);
    env.assert_succeeds("splitbrain report run --bundle run.tar.zst; ln -s suite.toml link.xml");
    let before = snapshot(&env, ".");

    for command in [
        "grade suite.toml --dir class/ada --junit suite.toml",
        "grade suite.toml --dir class/ada --junit link.xml",
        "grade suite.toml --dir class/ada --events class/ada/main.py",
        "grade suite.toml --all class --out class",
        "grade suite.toml --all class --out new --csv new/class.json",
        "campaign campaign.toml --csv campaign.toml",
        "check run/history.jsonl --model counter --order run/history.jsonl",
        "replay run --out run",
        "shrink run --out run",
        "report run.tar.zst --bundle run.tar.zst",
        "report run --csv same --junit same",
        "report graded --html graded/submissions/ada/report.html",
    ] {
        env.assert_prints(&format!("splitbrain {command}"), 73, "Choose another");

        assert_eq!(snapshot(&env, "."), before, "{command}");
    }
}

#[test]
fn export_replaces_only_an_export_of_its_own_format() {
    let env = require!(env_with_run());
    env.assert_succeeds(GRADE_ADA);
    env.assert_succeeds("cp $ROOT/examples/register.edn .; head -2 register.edn > valid.edn");

    let commands = [
        "report graded --csv",
        "report graded --events",
        "report graded --gradescope",
        "report graded --html",
        "report graded --junit",
        "report graded --markdown",
        "report run --bundle",
        "check register.edn --model register --dot",
        "check valid.edn --model register --order",
    ];
    for (number, command) in commands.iter().enumerate() {
        let export = |file: &str| env.run_shell(&format!("splitbrain {command} {file}"));
        let first = export(&format!("export{number}"));
        env.assert_succeeds(&format!("test -s export{number}"));
        assert_eq!(
            export(&format!("export{number}")).exit_code,
            first.exit_code,
            "{command}"
        );

        env.write("notes", "## Points\nname,points\n");
        let other_format = format!("export{}", number.saturating_sub(1));
        for file in ["notes", &other_format].iter().take(number + 1) {
            let before = snapshot(&env, file);
            assert_eq!(export(file).exit_code, Some(73), "{command} {file}");
            assert_eq!(snapshot(&env, file), before, "{command} {file}");
        }
    }
}

#[test]
fn file_that_is_edited_or_only_resembles_an_export_is_refused() {
    let env = require!(class_env(&["ada"]));
    let exports = "--csv points.csv --markdown grade.md --junit grade.xml";
    env.assert_succeeds(&format!("{GRADE_ADA} {exports}"));
    env.assert_succeeds("sed -i 's/two/one/' points.csv grade.md grade.xml");
    env.write("package.json", r#"{"scripts": {"tests": "node check.js"}}"#);
    let before = snapshot(&env, ".");

    for export in [
        "--csv points.csv",
        "--markdown grade.md",
        "--junit grade.xml",
        "--gradescope package.json",
    ] {
        env.assert_exits(&format!("{GRADE_ADA} {export}"), 73);

        assert_eq!(snapshot(&env, "."), before, "{export}");
    }
}

#[test]
fn null_device_takes_every_export() {
    let env = require!(class_env(&["ada"]));
    env.write("roster.csv", "id,name\nada,A\n");
    let flags = ["csv", "events", "gradescope", "html", "junit", "markdown"];
    let exports = flags.map(|flag| format!("--{flag} /dev/null")).join(" ");

    env.assert_succeeds(&format!("{GRADE_ADA}-alone {exports}"));
    env.assert_succeeds(&format!(
        "{GRADE_CLASS} {exports} --roster roster.csv --gradebook /dev/null --feedback /dev/null"
    ));

    assert_eq!(scores(&env, "graded"), ["A (ada) 3 3"]);
}

#[test]
fn same_command_finishes_a_class_once_the_disk_has_space() {
    let env = require!(class_env(&["ada", "bob"]));
    require!(mounts(&env));
    break_submission(&env, "bob");
    let grade = "splitbrain grade suite.toml --all class -j1 --out small/out --csv small/p.csv";

    for free_kb in support::sample::at_most(3, (0..400).step_by(20)) {
        env.write(
            "fill.sh",
            &format!(
                "mount -t tmpfs -o size=4m x small || exit
                head -c $(((4096 - {free_kb}) * 1024)) /dev/zero > small/filler
                {grade} >&2; rm small/filler; {grade} >&2; cut -d, -f1,2 small/p.csv"
            ),
        );

        let output = env.run_shell("mkdir -p small; unshare -m sh fill.sh");

        let expected = "submission,points\nada,3\nbob,0\n";
        assert_eq!(output.stdout, expected, "{free_kb} kB: {output}");
    }
}

#[test]
fn export_is_replaced_whole_or_not_at_all() {
    let env = require!(env_with_run());
    env.assert_succeeds("ln -s page.html link.html");

    for export in [
        "--html page.html",
        "--html link.html",
        "--bundle run.tar.zst",
    ] {
        let report = format!("splitbrain report run {export}");
        env.assert_succeeds(&format!("{report}; chmod 600 page.html"));
        let before = snapshot(&env, ".");

        // The limit on the size of files stands in for a full disk.
        env.assert_exits(&format!("trap '' XFSZ; ulimit -f 1; {report}"), 73);

        assert_eq!(snapshot(&env, "."), before, "{export}");
    }
    env.assert_succeeds("splitbrain report run --html link.html; test -L link.html");
    env.assert_prints("ls -l page.html", 0, "-rw-------");
}

#[test]
fn exports_and_logs_may_be_in_a_new_directory_of_results() {
    let env = require!(class_env(&["ada"]));
    let exports = "--csv graded/points.csv --html graded/report.html > graded/log 2>&1";

    env.assert_succeeds(&format!("mkdir graded; {GRADE_CLASS} {exports}"));

    env.assert_prints("cat graded/points.csv", 0, "ada,3,3");
}

#[test]
fn new_run_keeps_the_notes_next_to_the_old_one() {
    let env = require!(env_with_run());
    env.assert_succeeds("splitbrain shrink run --max-runs 2");
    for dir in ["run", "run/nodes", "run-shrunk"] {
        env.write(&format!("{dir}/notes.txt"), "mine");
    }

    env.assert_succeeds("splitbrain shrink run --max-runs 2");
    env.assert_succeeds(&format!("splitbrain {ECHO_ARGS} --out run {ECHO_NODE}"));

    env.assert_succeeds("ls run/notes.txt run/nodes/notes.txt run-shrunk/notes.txt");
    env.assert_succeeds("test ! -e run/nodes/n1.stderr.log && test -e run-shrunk/shrink.json");
    // The old run is of another workload, so it is not an earlier attempt of the new one.
    let old_run = env.run_json("report run/.previous/1");
    assert_eq!(old_run["verdict"], "invalid");
}

#[test]
fn prune_deletes_every_file_of_a_result_and_no_other() {
    let env = require!(TestEnv::with_any_clock()).with_own_cache();
    env.assert_succeeds(
        "tar --no-same-owner -xzf $FIXTURES/stored/fc4696cf.tar.gz && rm stored/bundle",
    );
    env.assert_succeeds(
        "for dir in stored/*; do
            mkdir -p runs/${dir#*/}; mv $dir runs/${dir#*/}/20260101T000000-1
        done",
    );
    env.write(
        "runs/class/20260101T000000-1/submissions/ada.py/many/notes.txt",
        "mine",
    );
    env.write("runs/mine/20260101T000000-1/report.html", "mine");

    env.assert_prints("splitbrain prune --keep 0", 0, "Deleted 7 of 7 results");

    let expected = "runs/class/20260101T000000-1/submissions/ada.py/many/notes.txt\n\
                    runs/mine/20260101T000000-1/report.html\n";
    assert_eq!(env.stdout("find runs -type f | sort"), expected);
}

#[test]
fn prune_leaves_a_result_that_a_command_is_reading() {
    let env = require!(TestEnv::new()).with_own_cache();
    env.assert_succeeds(&format!("splitbrain {ECHO_ARGS} {ECHO_NODE}; mkfifo table"));
    // The report waits for a reader of its table, after it has written the first export.
    let mut report = env
        .command("exec splitbrain report --junit first.xml --csv table")
        .stdout(Stdio::null())
        .spawn()
        .expect("failed to spawn");
    wait_until("the first export", || env.file_path("first.xml").exists());

    let while_reading = env.run_shell("splitbrain prune --keep 0; cat table");

    assert!(report.wait().expect("failed to wait").success());
    assert!(
        while_reading.stderr.contains("Deleted 0 of 1"),
        "{while_reading}"
    );
    env.assert_prints("splitbrain prune --keep 0", 0, "Deleted 1 of 1");
}
