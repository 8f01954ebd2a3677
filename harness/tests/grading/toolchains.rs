//! Tests that programs get the teacher's runtimes, and that a broken one costs no points.

use support::{host, require};

use super::homework::{ECHO, GRADE, assert_scores, set_up, use_judge};

const BROKEN_TOOL: &str = "#!/bin/sh\necho 'no license' >&2\nexit 1";

#[test]
fn broken_interpreter_is_not_a_score_and_a_resume_tries_again() {
    let env = require!(set_up()).with_path_dir("tools");
    let python = require!(host::python());
    let license = env.file_path("tools/license").display().to_string();
    env.write(
        "tools/python3",
        &format!("#!/bin/sh\ncat {license} && exec {python} \"$@\""),
    );
    env.write("class/bob/node.py", "raise SystemExit(1)");

    let notes = assert_scores(&env, GRADE, &[None, None]);
    assert!(notes.contains("tools/license"), "{notes}");
    env.assert_prints("COLUMNS=500 splitbrain doctor", 0, "`python3` fails even");

    env.write("tools/license", "");
    assert_scores(&env, GRADE, &[Some(10), Some(0)]);
}

#[test]
fn broken_compiler_affects_only_its_language() {
    let env = require!(set_up()).with_path_dir("tools");
    env.write("class/bob/main.c", "int main(void) { return oops; }");
    assert_scores(&env, GRADE, &[Some(10), Some(0)]);

    env.write("tools/cc", BROKEN_TOOL);
    let notes = assert_scores(&env, GRADE, &[Some(10), None]);
    assert!(notes.contains("no license"), "{notes}");
}

#[test]
fn commands_of_a_scenario_get_a_control() {
    let env = require!(set_up()).with_path_dir("tools");
    use_judge(&env, "", "");
    env.write("tools/python3", BROKEN_TOOL);

    assert_scores(&env, GRADE, &[None, None]);
}

#[test]
fn shim_selects_the_version_of_the_teachers_shell_or_none() {
    let env = require!(set_up()).with_path_dir("manager/shims");
    env.assert_succeeds(
        "python3 -m venv --without-pip --copies manager/installs/new &&
         cd manager/installs/new/lib/*/site-packages && touch only_in_new.py",
    );
    let python = require!(host::python());
    let shim = format!(
        "#!/bin/sh
         test -f .tool-versions || exec {python} \"$@\"
         touch canary
         exec ${{0%/shims/*}}/installs/$(cat .tool-versions)/bin/python3 \"$@\""
    );
    env.write("manager/shims/python3", &shim);
    env.write("class/amy/node.py", &format!("import only_in_new\n{ECHO}"));
    env.write("class/bob/node.py", ECHO);

    env.write(".tool-versions", "new");
    assert_scores(&env, GRADE, &[Some(10), Some(10)]);
    assert!(!env.file_path("canary").exists());

    env.write(".tool-versions", "missing");
    let notes = assert_scores(&env, GRADE, &[None, None]);
    assert!(notes.contains("shims/python3"), "{notes}");
}

#[test]
fn editable_install_is_readable_unless_it_is_the_course() {
    let env = require!(set_up()).with_path_dir("venv/bin");
    env.write("library/helper.py", "");
    env.write("solution.py", ECHO);
    env.write("src/solution.py", ECHO);
    env.assert_succeeds(
        r#"python3 -m venv --without-pip venv &&
           printf '%s\n' $PWD/library $PWD $PWD/src >$(echo venv/lib/*/site-packages)/course.pth"#,
    );
    env.write("class/amy/node.py", &format!("import helper\n{ECHO}"));
    env.write("class/eve/node.py", "import solution");

    let notes = assert_scores(&env, GRADE, &[Some(10), None]);
    assert!(notes.contains("requirements.txt"), "{notes}");
}
