//! Tests that the `files` of an item replace those of a submission.

use support::require;
use support::test_env::TestEnv;

use super::{scores, write_suite};

#[test]
fn directory_replaces_whatever_the_student_has_there() {
    let env = require!(TestEnv::new());
    write_suite(
        &env,
        "points = 1
        command = ['sh', 'check.sh']
        dir = 'lab/tests'
        files = ['./lab/tests/', 'answer']",
    );
    env.write(
        "lab/tests/check.sh",
        "test $(find .. -type f | wc -l) = 2 && test -f ../../answer && test -f ../../own/file",
    );
    env.write("lab/tests/data/input", "");
    env.write("answer", "");
    for (name, setup) in [
        (
            "extra-files",
            "touch own/old own/data/old; mkdir lab; cp -R own lab/tests",
        ),
        (
            "file-and-directory",
            "mkdir lab answer; touch lab/tests answer/old",
        ),
        ("link", "mkdir lab; ln -s ../own lab/tests"),
        (
            "linked-parent",
            "mkdir own/tests; touch own/tests/old; ln -s own lab",
        ),
        ("nothing", "mkdir lab"),
    ] {
        env.write(&format!("class/{name}/main.py"), "");
        env.write(&format!("class/{name}/own/file"), "");
        env.write(&format!("class/{name}/own/data/file"), "");
        env.assert_succeeds(&format!("set -e; cd class/{name}; {setup}"));
    }

    let class = env.run_json("grade lab.toml --all class");

    assert_eq!(scores(&class), [Some(1); 5], "{class:#}");
}

#[test]
fn build_and_replay_leave_out_the_students_files() {
    let env = require!(TestEnv::with_tools(&["go"]));
    write_suite(
        &env,
        "points = 1
        command = ['go', 'test']
        files = ['lab_test.go', 'net']",
    );
    env.write(
        "lab_test.go",
        "package lab; import (`testing`; `course/net`)
        func TestSum(t *testing.T) { if sum != net.Want { t.Fail() } }",
    );
    env.write("net/net.go", "package net; var Want = 5");
    env.write("eve/go.mod", "module course");
    env.write("eve/lab.go", "package lab; var sum = 0");
    env.write("eve/net/old.go", "package net; func init() { Want = 0 }");

    let grade = env.run_json("grade lab.toml --dir eve");

    assert_eq!(grade["verdict"], "invalid", "{grade:#}");
    env.assert_prints("splitbrain replay", 0, "The replay is identical");
}
