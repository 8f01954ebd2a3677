//! Tests that the teacher's overrides last, and count only on the terms for which they were set.

use support::require;
use support::test_env::TestEnv;

use super::{GRADE_CLASS, break_submission, course_env, gradebook};

const ADJUST: &str = "splitbrain grade suite.toml --all class --out graded --roster roster.csv \
                      --overrides overrides.toml --feedback pages";

/// Returns the heading of Ada's page.
fn heading(env: &TestEnv) -> String {
    env.stdout("grep -o '<h1.*</h1>' 'pages/A (ada).html' | sed 's/<[^>]*>//g'")
}

#[test]
fn overrides_outlast_a_command_without_them_or_the_roster() {
    let env = require!(course_env(&["ada", "bob"]));
    break_submission(&env, "ada");
    break_submission(&env, "bob");
    env.assert_succeeds("sed s/courselib/operator/ class/bob/main.py > class/bob/fixed.py");
    let overrides = "ada = { points = 1.25, reason = 'Appeal' }\nbob.program = 'fixed.py'";
    env.write("overrides.toml", overrides);
    env.assert_exits(ADJUST, 1);

    env.assert_prints(GRADE_CLASS, 1, "2 grades unchanged, 0 to do");

    assert_eq!(gradebook(&env, "graded"), ["1.25", "3", ""]);
}

#[test]
fn points_wait_for_confirmation_once_their_maximum_has_changed() {
    let env = require!(course_env(&["ada"]));
    env.write("overrides.toml", "ada = { points = 2.5, reason = 'Late' }");
    env.assert_succeeds(ADJUST);

    // Neither a maximum below the points nor one above them may reinterpret them.
    for (from, to) in [(2, 1), (1, 99)] {
        let reweigh = format!("sed -i 's/points = {from}$/points = {to}/;' suite.toml");
        let output = env.run_shell(&format!("{reweigh}; {GRADE_CLASS} --feedback pages"));

        assert!(output.stdout.contains("Set the points again"), "{output}");
        assert_eq!(gradebook(&env, "graded"), ["", "", ""]);
        assert_eq!(env.stdout("ls pages"), "");
    }

    env.write(
        "overrides.toml",
        "ada = { points = 2.5, reason = 'Very late' }",
    );
    env.assert_succeeds(ADJUST);
    assert_eq!(gradebook(&env, "graded"), ["2.5", "", ""]);
}

#[test]
fn page_is_headed_by_the_total_that_counts() {
    let env = require!(course_env(&["ada"]));
    env.assert_succeeds("echo \"visibility = 'hidden'\" >> suite.toml");

    for total in ["0", "2.5"] {
        let overrides = format!("ada = {{ points = {total}, reason = 'Copied' }}");
        env.write("overrides.toml", &overrides);
        env.assert_succeeds(ADJUST);

        let heading = heading(&env);
        assert!(
            heading.contains(&format!("{total} of 3 points")),
            "{heading}"
        );
        assert!(!heading.contains("PASS"), "{heading}");
    }
}
