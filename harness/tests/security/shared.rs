//! Files and directories that the course, its items and its submissions have in common.

use std::fs::File;

use support::require;

use super::course::{CANARY, Course, Level, User, echo_item, node};

const GRADESCOPE: &str = "--gradescope results.json --bin ./submission --out graded";
/// Fails if one of root's files is in a directory that this user can change.
const MOVABLE_FILES: &str = "
import os
for dir, _, files in os.walk('.'):
    for file in files:
        assert os.stat(f'{dir}/{file}').st_uid != 0 or not os.access(dir, os.W_OK), dir
";

#[test]
fn submission_cannot_move_roots_files_out_of_a_deep_directory() {
    let course = require!(Course::with_setup(User::Root, Level::Bare, &[]));
    course.write("class/eve/node.py", &node(""));
    for depth in 55..70 {
        course.write(&format!("class/eve/{}file", "d/".repeat(depth)), "");
    }
    course.write("class/eve/probe", MOVABLE_FILES);
    course.set_build("eve", "python3 probe");

    course.grade_class("").assert_points("eve", Some(10));
}

#[test]
fn startup_check_shows_nothing_of_a_hidden_item() {
    let course = require!(Course::new(&[]));
    let workload = format!(
        "workload = {{ title = 'Echo', init.key = '{CANARY}' }}
        [op.echo]
        invoke = {{ type = 'echo', echo = '{{sent}}' }}
        ok.echo = '{{received}}'
        draw.sent = '1..9'"
    );
    course.write("secret.toml", &workload);
    let hidden = echo_item("secret", 1, "visibility = 'hidden'").replace("'echo'", "'secret.toml'");
    let visible = r#"[[item]]
        id = 'sample'
        kind = 'transcript'
        input = '{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}'
        output = '{"type":"init_ok"}'
        "#;
    course.write_suite(&format!("{visible}{hidden}"));
    course.write("submission/node.py", "raise SystemExit(input())");

    let output = course.splitbrain(&format!("grade suite.toml {GRADESCOPE}"));

    assert_eq!(output.exit_code, Some(1), "{output}");
    course.assert_canaries_are_safe("graded/report.html");
}

#[test]
fn replay_does_not_join_the_module_of_the_course() {
    let course = require!(Course::new(&["go"]));
    course.write_suite(&echo_item("one", 1, "program = 'part/main.go'"));
    course.write("go.mod", "module course\ngo 1.18\n");
    course.write("secret/secret.go", "package secret\nconst Text = 1\n");
    let main =
        "package main\nimport \"course/secret\"\nfunc main() { println(\"GOT\", secret.Text) }";
    course.write("submission/part/main.go", "package main\nfunc main() {}");
    course.splitbrain(&format!("grade suite.toml {GRADESCOPE}"));
    course.write("submission/part/main.go", main);

    let replay = course.splitbrain("replay graded/one");

    assert_eq!(replay.exit_code, Some(1), "{replay}");
    assert!(!replay.to_string().contains("GOT"), "{replay}");
}

#[test]
fn lock_from_outside_is_no_failure_of_the_program() {
    let course = require!(Course::new(&["flock"]));
    course.write("../public/table", "");
    let table = course.path("../public/table");
    let test = format!(
        "test --seed 1 --format json --sandbox-read ../public -- flock /tmp/own flock -sn {} true",
        table.display()
    );
    assert_eq!(course.splitbrain(&test).json()["verdict"], "valid");

    let file = File::open(&table).unwrap();
    file.lock().unwrap();

    assert_eq!(course.splitbrain(&test).json()["verdict"], "unknown");
}
