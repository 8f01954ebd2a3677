//! Tests that a machine without the teacher's runner or libraries costs no points, and that a
//! submission cannot pretend to be on one.

use support::require;
use support::test_env::TestEnv;

use super::{scores, write_suite};

/// Grades the class, asserts its scores, and returns its document as text.
#[track_caller]
fn assert_scores(env: &TestEnv, expected: &[Option<u64>]) -> String {
    let class = env.run_json("grade lab.toml --all class");
    assert_eq!(scores(&class), expected, "{class:#}");
    class.to_string()
}

#[test]
fn runner_that_does_not_start_is_not_a_score() {
    let env = require!(TestEnv::new()).with_path_dir("tools/bin");
    env.assert_succeeds("python3 -m venv --without-pip tools");
    env.write(
        "tools/bin/rspec",
        "#!/bin/sh\necho 'no license' >&2; exit 1",
    );
    env.write("run.sh", "set -e\nrspec");
    env.write("class/amy/clock.txt", "");

    for (command, cause) in [
        ("'python3', '-m', 'pytest'", "No module named pytest"),
        ("'sh', 'run.sh'", "no license"),
        ("'no-such-runner'", "`no-such-runner` does not start"),
    ] {
        let keys = format!("command = [{command}]\nfiles = ['run.sh']\npoints = 1");
        write_suite(&env, &keys);

        let class = assert_scores(&env, &[None]);
        assert!(class.contains(cause), "{class}");
    }
}

#[test]
fn only_the_teachers_missing_library_excuses_a_submission() {
    let env = require!(TestEnv::new()).with_path_dir("tools/bin");
    env.assert_succeeds("python3 -m venv --without-pip tools");
    let command = "command = ['python3', 'test_clock.py']\npoints = 1";
    write_suite(&env, &format!("{command}\nfiles = ['test_clock.py']"));
    env.write("test_clock.py", "import oracle\nimport clock");
    env.write("class/correct/clock.py", "");
    env.write("class/misnamed/Clock.py", "");

    let class = assert_scores(&env, &[None, None]);
    assert!(class.contains("tests import `oracle`"), "{class}");

    env.write("requirements.txt", "oracle==1.0");
    let files = "files = ['test_clock.py', 'requirements.txt']";
    write_suite(&env, &format!("{command}\n{files}"));
    assert_scores(&env, &[None, None]);

    env.write("class/own-library/clock.py", "import not_installed");
    env.assert_succeeds("cd tools/lib/*/site-packages && touch oracle.py");
    assert_scores(&env, &[Some(1), Some(0), Some(0)]);
}

#[test]
fn libraries_of_node_and_ruby_have_a_control() {
    let env = require!(TestEnv::with_tools(&["node", "ruby"]));

    for (interpreter, extension) in [("node", "js"), ("ruby", "rb")] {
        let test = format!("clock_test.{extension}");
        let keys = format!("command = ['{interpreter}', '{test}']\nfiles = ['{test}']\npoints = 1");
        write_suite(&env, &keys);
        env.assert_succeeds("rm -rf class");
        env.write(&test, "require('not_installed')\nrequire('./clock')");
        env.write(&format!("class/correct/clock.{extension}"), "");
        env.write(&format!("class/misnamed/lock.{extension}"), "");

        assert_scores(&env, &[None, None]);
    }
}

#[test]
fn module_of_unknown_origin_leaves_the_item_undecided() {
    let env = require!(TestEnv::new()).with_path_dir("tools/bin");
    env.assert_succeeds("python3 -m venv --without-pip tools");
    let test = "import subprocess, yaml\nsubprocess.run('./server', check=True)";
    env.write("test_server.py", test);
    env.write("class/amy/server", "#!/bin/sh\n");
    env.write("requirements.txt", "PyYAML");

    for files in ["'test_server.py'", "'test_server.py', 'requirements.txt'"] {
        let keys = format!("command = ['python3', 'test_server.py']\nfiles = [{files}]");
        write_suite(&env, &keys);

        let class = assert_scores(&env, &[None]);
        assert!(class.contains("tests import `yaml`"), "{class}");
    }
}
