//! The values of the user's variables stay out of all results.

use support::test_env::{ECHO_ARGS, TestEnv};
use support::{CommandExt, require};

use super::course::{CANARY, Course, GRADE_CLASS, node};

#[test]
fn no_result_has_a_value_but_a_replay_names_its_change() {
    let env = require!(TestEnv::with_exact_replay());
    let reads_option = "import os; assert 'other' not in os.environ['GOFLAGS']\n";
    env.write("node.py", &format!("{reads_option}{}", node("")));
    let variables = format!(
        "JAVA_TOOL_OPTIONS=-Dpassword={CANARY} GOFLAGS=-tags={CANARY} TOKEN=/{CANARY} \
         CLASSPATH=https://me:{CANARY}@host/a.jar"
    );

    env.assert_succeeds(&format!(
        "export {variables}
        splitbrain {ECHO_ARGS} --env TOKEN --out run --junit run.xml --bin python3 -- node.py &&
        splitbrain {ECHO_ARGS} --env TOKEN --out off --sandbox off --bin python3 -- node.py &&
        splitbrain replay run --out again | grep identical &&
        splitbrain report run --bundle run.tar.zst && splitbrain replay run.tar.zst --out unpacked"
    ));
    let changed = env.run_shell(&format!(
        "{variables} GOFLAGS=other splitbrain replay run --out changed"
    ));

    assert_eq!(
        env.assert_exits(&format!("grep -rl {CANARY} ."), 1).stdout,
        ""
    );
    let report = changed.stdout;
    assert!(report.contains("GOFLAGS has another value"), "{report}");
    assert_eq!(report.matches("the variable").count(), 1, "{report}");
    assert!(!report.contains(CANARY), "{report}");
}

#[test]
fn notice_of_a_jvm_is_logged_without_its_options() {
    let env = require!(TestEnv::with_tools(&["java"]));
    env.write(
        "node.sh",
        "#!/bin/sh\njava -version\nexec splitbrain node echo\n",
    );

    for time in ["virtual", "real"] {
        env.run_shell(&format!(
            "JAVA_TOOL_OPTIONS=-Dpassword={CANARY} JDK_JAVA_OPTIONS=-Dkey={CANARY} \
             splitbrain {ECHO_ARGS} --time {time} --out {time} --bin ./node.sh"
        ));

        env.assert_succeeds(&format!("grep -r 'Picked up JAVA_TOOL_OPTIONS' {time}"));
        env.assert_exits(&format!("grep -r {CANARY} {time}"), 1);
    }
}

#[test]
fn submission_does_not_inherit_the_options_of_the_jvm() {
    let course = require!(Course::new(&[]));
    course.write("class/eve/node.py", &node(""));
    course.set_build("eve", "env | grep JAVA; false");

    let line = format!("JAVA_TOOL_OPTIONS=-Dpassword={CANARY} splitbrain {GRADE_CLASS}");
    let output = course.command(&line).capture();

    assert_eq!(output.exit_code, Some(1), "{output}");
    course.assert_canaries_are_safe("graded");
}
