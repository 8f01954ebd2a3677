//! Tests that a class remembers its inputs, and that its exports show only current grades.

use std::process::Stdio;

use support::proc::wait_until;
use support::require;
use support::test_env::TestEnv;

use super::formats::{WITH_ROSTERS, unpack};
use super::{
    GRADE_CLASS, THIRD_ITEM, break_submission, class_env, course_env, gradebook, scores, snapshot,
};

const GRADE_LATE: &str = "splitbrain grade suite.toml --all late --out graded";
const EXPORTS: &str = "--gradebook up.csv --feedback pages.zip --csv points.csv";

#[test]
fn late_work_adds_to_the_class_and_is_not_undone() {
    let env = require!(course_env(&["ada", "bob"]));
    env.assert_succeeds("mkdir late; cp -R class/bob late; cp -R class/bob late/cal");
    break_submission(&env, "bob");
    env.assert_exits(&format!("{GRADE_CLASS} --roster roster.csv"), 1);
    assert_eq!(gradebook(&env, "graded"), ["3", "0", ""]);

    let changes = "1 grade unchanged, 2 to do ... Changed: 2 scores
        B (bob): 0 of 3 -> 3 of 3
        C (cal): not submitted -> 3 of 3";
    env.assert_prints(GRADE_LATE, 0, changes);

    let kept = "3 grades unchanged, 0 to do. Keeping the later files of B (bob).";
    env.assert_prints(GRADE_CLASS, 0, kept);
    let rows = ["A (ada) 3 3", "B (bob) 3 3", "C (cal) 3 3"];
    assert_eq!(scores(&env, "graded"), rows);
}

#[test]
fn new_item_runs_alone_also_for_files_that_are_gone() {
    let env = require!(class_env(&["ada"]));
    env.assert_succeeds(GRADE_CLASS);
    let list_run = "ls -il --full-time graded/submissions/ada/many/plan.json";
    let run = env.stdout(list_run);

    env.write("more.toml", THIRD_ITEM);
    env.assert_succeeds("cat more.toml >> suite.toml; rm -r class/ada");
    let expected = "there is no current result for init ... ada: 3 of 3 -> 7 of 7";
    env.assert_prints(GRADE_CLASS, 0, expected);

    assert_eq!(env.stdout(list_run), run);
}

#[test]
fn flags_last_until_they_are_forgotten() {
    let env = require!(class_env(&["ada"]));
    break_submission(&env, "ada");
    env.assert_succeeds(&format!("{GRADE_CLASS} --build 'rm courselib.py' --seed 7"));

    let remembered = "earlier flags of this class: '--build=rm courselib.py' --seed=7
        Resuming graded: 1 grade unchanged";
    env.assert_prints(GRADE_CLASS, 0, remembered);

    let forget = format!("{GRADE_CLASS} --forget build");
    env.assert_prints(&forget, 1, "class: --seed=7 ... ada: 3 of 3 -> 0 of 3");
}

#[test]
fn class_of_another_user_grants_no_access() {
    let env = require!(class_env(&["ada"]));
    env.assert_succeeds(&format!("{GRADE_CLASS} --env SECRET"));
    env.assert_prints(GRADE_CLASS, 0, "--env=SECRET ... 1 grade unchanged");
    let as_other_user = format!("XDG_STATE_HOME=$PWD/state {GRADE_CLASS}");

    env.assert_prints(&as_other_user, 2, "graded with --env ... --forget env");

    env.assert_succeeds(&format!("{as_other_user} --forget env"));
}

#[test]
fn student_leaves_only_if_the_teacher_says_so() {
    let env = require!(class_env(&["ada", "bob"]));
    env.assert_succeeds(GRADE_CLASS);

    env.assert_succeeds(&format!("mv class/bob .; {GRADE_CLASS}"));
    assert_eq!(scores(&env, "graded"), ["ada 3 3", "bob 3 3"]);

    env.write("overrides.toml", "bob.ignore = true");
    env.assert_succeeds(&format!("{GRADE_CLASS} --overrides overrides.toml"));
    env.assert_succeeds(&format!("mv bob class; {GRADE_CLASS}"));
    assert_eq!(scores(&env, "graded"), ["ada 3 3"]);

    let forget = format!("{GRADE_CLASS} --forget overrides");
    env.assert_prints(&forget, 0, "2 grades unchanged, 0 to do");
}

#[test]
fn partial_grade_reaches_no_gradebook_or_feedback() {
    let env = require!(course_env(&["ada"]));
    let grade = format!("{GRADE_CLASS} --roster roster.csv {EXPORTS}");

    let expected = "points of 0 of 3 students ... 0 pages ... --item has left out many";
    env.assert_prints(&format!("{grade} --item two"), 0, expected);
    assert_eq!(gradebook(&env, "graded"), ["", "", ""]);

    let expected = "points of 1 of 3 students ... 1 page";
    env.assert_prints(&format!("{grade} --item many"), 0, expected);
    assert_eq!(gradebook(&env, "graded"), ["3", "", ""]);
}

#[test]
fn interrupted_regrade_changes_no_export() {
    let env = require!(course_env(&["ada", "bob"]));
    env.assert_succeeds(&format!("{GRADE_CLASS} --roster roster.csv {EXPORTS}"));
    let files = "up.csv pages.zip points.csv graded/report.html";
    let before = snapshot(&env, files);

    // The first submission finishes with another score, and the second never does.
    break_submission(&env, "ada");
    env.write("overrides.toml", "bob.build = 'sleep 600'");
    let regrade = format!("exec {GRADE_CLASS} -j2 --overrides overrides.toml --events log");
    let mut regrade = env
        .command(&format!("{regrade} {EXPORTS}"))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("failed to spawn");
    wait_until("the first grade", || {
        std::fs::read_to_string(env.file_path("log")).is_ok_and(|text| text.contains("ada"))
    });
    env.assert_succeeds(&format!("kill -TERM {}", regrade.id()));
    regrade.wait().expect("failed to wait");

    assert_eq!(snapshot(&env, files), before);
    env.assert_succeeds(&format!("splitbrain report graded {EXPORTS}"));
    assert_eq!(snapshot(&env, files), before);

    let expected = "2 grades unchanged, 0 to do ... A (ada): 3 of 3 -> 0 of 3";
    env.assert_prints(GRADE_CLASS, 1, expected);
}

#[test]
fn report_exports_from_results_that_are_read_only() {
    let env = require!(course_env(&["ada"]));
    require!(super::mounts(&env));
    env.assert_succeeds(&format!("{GRADE_CLASS} --roster roster.csv {EXPORTS}"));
    let files = "up.csv pages.zip points.csv";
    let from_grade = snapshot(&env, files);

    env.assert_succeeds(&format!(
        "rm {files}
        unshare -m sh -c 'mount -o bind,ro graded graded && splitbrain report graded {EXPORTS}'"
    ));

    assert_eq!(snapshot(&env, files), from_grade);
}

#[test]
fn summary_warns_of_identical_files_and_of_an_item_that_all_fail() {
    let env = require!(class_env(&["ada", "bob", "cal"]));
    env.assert_succeeds("echo '# Mine' >> class/cal/main.py; mv class/bob/main.py class/bob/b.py");
    env.assert_succeeds("sed -i 's/\"value\":7/\"value\":8/' suite.toml");

    let output = env.assert_exits(GRADE_CLASS, 1).stdout;

    assert!(output.contains("Identical files"), "{output}");
    assert!(output.contains("  ada and bob\n"), "{output}");
    assert!(
        output.contains("No submission passes the item two"),
        "{output}"
    );
}

#[test]
fn table_has_one_row_for_each_student_and_a_mark_if_excel_needs_it() {
    let env = require!(course_env(&["ada"]));
    env.write("roster.csv", "id,name\nada,Åse\nbob,B\n");

    env.assert_succeeds(&format!("{GRADE_CLASS} --roster roster.csv --csv p.csv"));

    let expected = "\u{feff}submission,points\nB (bob),\nÅse (ada),3\n";
    assert_eq!(env.stdout("cut -d, -f1,2 p.csv"), expected);
}

#[test]
fn class_without_a_record_keeps_its_adjustments() {
    let env = require!(TestEnv::new());
    unpack(&env, WITH_ROSTERS);
    let grade = "splitbrain grade suite.toml --all canvas --out stored/course";
    env.assert_prints(grade, 2, "Pass --roster once more");

    env.assert_exits(&format!("{grade} --roster roster.csv"), 1);

    let then = env.stdout("cut -d, -f5 facts/gradebook.csv | sed -n 3,5p");
    assert_eq!(
        gradebook(&env, "stored/course")[1..].join("\n") + "\n",
        then
    );
}
