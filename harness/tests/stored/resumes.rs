//! Tests that a resume keeps no stale result, and restores what is missing.

use support::require;
use support::test_env::TestEnv;

use super::{BROKEN_LIBRARY, GRADE_CLASS, break_submission, class_env, scores};

const CAMPAIGN: &str = "splitbrain campaign campaign.toml --out results";
const CORRECT_LIBRARY: &str = "def add(total, delta):\n    return total + delta\n";

/// Returns the directory of the packages of a user whose home is `home`.
fn user_site(env: &TestEnv) -> String {
    let site = env.stdout("HOME=home python3 -m site --user-site");
    site.trim().to_owned()
}

fn at_home(command: &str) -> String {
    format!("HOME=$PWD/home {command}")
}

fn write_campaign(env: &TestEnv) {
    env.write(
        "campaign.toml",
        "campaign = { name = 'c', seeds = 2, vary = false }
        program = [{ name = 'p', bin = 'class/ada/main.py' }]
        run = [{ workload = 'g-counter', node_count = 1, rate = 20, time_limit = 1 }]",
    );
}

#[test]
fn changed_library_causes_a_regrade() {
    // The first item is a transcript, and the second a run.
    for item in ["two", "many"] {
        let env = require!(class_env(&["ada"]));
        let library = format!("{}/courselib.py", user_site(&env));
        let grade = at_home(&format!("{GRADE_CLASS} --item {item}"));
        env.write(&library, BROKEN_LIBRARY);
        env.assert_exits(&grade, 1);
        env.assert_prints(&format!("touch {library}; {grade}"), 1, "1 grade unchanged");

        env.write(&library, CORRECT_LIBRARY);

        let reason = "Grading ada again, because installed files have changed: ...courselib.py";
        env.assert_prints(&grade, 0, reason);
    }
}

#[test]
fn new_and_deleted_libraries_cause_a_regrade() {
    let env = require!(class_env(&["ada"]));
    let library = format!("{}/courselib.py", user_site(&env));
    let grade = at_home(&format!("{GRADE_CLASS} --item two"));
    env.assert_succeeds(&format!("mkdir home; {grade}"));

    // At first the user has no packages at all, and then only no such one.
    for _ in 0..2 {
        env.write(&library, BROKEN_LIBRARY);
        env.assert_prints(&grade, 1, "installed files have changed");
        env.assert_prints(
            &format!("rm {library}; {grade}"),
            0,
            "installed files have changed",
        );
    }
}

#[test]
fn item_that_was_left_out_stays_stale() {
    let env = require!(class_env(&["ada"]));
    let library = format!("{}/courselib.py", user_site(&env));
    env.write(&library, BROKEN_LIBRARY);
    env.assert_exits(&at_home(GRADE_CLASS), 1);

    env.write(&library, CORRECT_LIBRARY);
    env.assert_exits(&at_home(&format!("{GRADE_CLASS} --item two")), 3);
    assert_eq!(scores(&env, "graded"), ["ada  3"]);

    env.assert_succeeds(&at_home(GRADE_CLASS));
}

#[test]
fn changed_library_starts_a_campaign_again() {
    let env = require!(class_env(&["ada"]));
    write_campaign(&env);
    let library = format!("{}/courselib.py", user_site(&env));
    env.write(&library, BROKEN_LIBRARY);
    env.assert_exits(&at_home(CAMPAIGN), 1);
    env.assert_prints(&at_home(CAMPAIGN), 1, "Resuming results");

    env.write(&library, CORRECT_LIBRARY);

    env.assert_prints(
        &at_home(CAMPAIGN),
        0,
        "Starting again, because ...courselib.py",
    );
    assert_eq!(
        env.run_json("report results/.previous/1")["verdict"],
        "invalid"
    );
}

#[test]
fn resume_and_report_restore_missing_pages() {
    let env = require!(class_env(&["ada"]));
    break_submission(&env, "ada");
    write_campaign(&env);

    for (command, dir) in [(GRADE_CLASS, "graded"), (CAMPAIGN, "results")] {
        env.assert_exits(command, 1);
        // The first passing run of a self-check has a page to which nothing links.
        let list_pages = format!("grep -rl --include='*.html' 'FAIL' {dir} | sort");
        let pages = env.stdout(&list_pages);
        assert!(pages.lines().count() >= 3, "{pages}");

        for repair in [command, &format!("splitbrain report {dir}")] {
            let output = env.run_shell(&format!("rm $({list_pages}); {repair}"));

            assert!(!output.stderr.contains("again"), "{output}");
            assert_eq!(env.stdout(&list_pages), pages, "{repair}");
        }
    }
}

#[test]
fn damaged_grade_is_named_and_graded_again() {
    let env = require!(class_env(&["ada"]));
    env.assert_succeeds(GRADE_CLASS);

    let resume = format!("sed -i '3s/:/;/' graded/submissions/ada/grade.json; {GRADE_CLASS}");

    env.assert_prints(&resume, 0, "...ada/grade.json is corrupt: ... line 3");
    assert_eq!(scores(&env, "graded"), ["ada 3 3"]);
}
