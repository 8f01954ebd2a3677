//! Tests what a regrade keeps: the files of the user, other items, and the grades that it replaces.

use std::process::Stdio;

use support::proc::wait_until;
use support::require;
use support::test_env::TestEnv;

use super::{GRADE_ADA, GRADE_CLASS, add_student, break_submission, class_env, scores, snapshot};

/// Puts a binary with another hash first in `PATH`.
const OTHER_VERSION: &str = "mkdir -p other; cp $(which splitbrain) other; echo >> other/splitbrain
    PATH=$PWD/other:$PATH; hash -r";

#[test]
fn files_of_the_teacher_stay() {
    let env = require!(class_env(&["ada"]));
    env.assert_succeeds(GRADE_CLASS);
    env.assert_succeeds(
        "cd graded/submissions/ada; cp -R many many-before; mkdir mine
        for dir in . many many/nodes two mine; do echo mine > $dir/feedback.txt; done
        head -c 6000000 /dev/urandom > many/feedback.pdf",
    );
    let files = "graded/submissions/ada/many-before $(find graded -name 'feedback.*')";
    let before = snapshot(&env, files);

    break_submission(&env, "ada");
    env.assert_exits(GRADE_CLASS, 1);

    assert_eq!(snapshot(&env, files), before);
    assert_eq!(scores(&env, "graded"), ["ada 0 3"]);
    // Their size does not count against the files of the grade.
    env.assert_succeeds("test -e graded/submissions/ada/many/journal.jsonl.zst");
}

#[test]
fn item_of_a_class_is_updated_alone() {
    let env = require!(class_env(&["ada", "bob"]));
    env.assert_succeeds(GRADE_CLASS);
    let grade_two = format!("{GRADE_CLASS} --item two");
    env.assert_prints(&grade_two, 0, "2 grades unchanged, 0 to do");

    break_submission(&env, "bob");
    add_student(&env, "cal");
    let stale = "Other items of 1 grade are from before a change, and no longer count";
    env.assert_prints(&grade_two, 1, stale);

    assert_eq!(scores(&env, "graded"), ["ada 3 3", "bob  3", "cal  3"]);

    env.assert_prints(GRADE_CLASS, 1, "1 grade unchanged, 2 to do");
    assert_eq!(scores(&env, "graded"), ["ada 3 3", "bob 0 3", "cal 3 3"]);
}

#[test]
fn item_of_one_grade_is_updated_alone() {
    let env = require!(class_env(&["ada", "bob"]));
    env.assert_succeeds(GRADE_ADA);

    env.assert_prints(GRADE_ADA, 0, "Keeping 2 unchanged items");

    // The result of the other item is of a program that no longer exists.
    env.write("class/ada/courselib.py", "from operator import add\n");
    let stale = "two UNKNOWN ... many PASS";
    env.assert_prints(&format!("{GRADE_ADA} --item many"), 3, stale);

    break_submission(&env, "ada");
    env.assert_exits(GRADE_ADA, 1);

    // The items of two programs are never mixed.
    env.assert_succeeds(&format!("{GRADE_ADA} --dir class/bob --item many"));
    assert_eq!(scores(&env, "graded"), ["many 2 2"]);
    assert_eq!(scores(&env, "graded/.previous/1"), ["two 0 1", "many 0 2"]);
}

#[test]
fn grades_of_another_version_stay_available() {
    for (grade, earlier) in [(GRADE_CLASS, "ada 3 3"), (GRADE_ADA, "two 1 1")] {
        let env = require!(class_env(&["ada"]));
        env.assert_succeeds(grade);
        break_submission(&env, "ada");

        let regrade = format!("{OTHER_VERSION}; {grade}");
        env.assert_prints(
            &regrade,
            1,
            "another version of Splitbrain ... graded/.previous/1",
        );
        env.assert_exits(&format!("other/{grade}"), 1);

        assert_eq!(env.stdout("ls graded/.previous"), "1\n");
        assert_eq!(scores(&env, "graded/.previous/1")[0], earlier);
        env.assert_exits("splitbrain report --compare graded/.previous/1 graded", 1);
    }
}

#[test]
fn stored_class_stays_whole_when_it_is_graded_again() {
    let env = require!(TestEnv::new());
    env.assert_succeeds("tar --no-same-owner -xzf $FIXTURES/stored/fc4696cf.tar.gz");
    let before = snapshot(&env, "stored/class");

    env.assert_exits(
        "splitbrain grade suite.toml --all class --out stored/class",
        1,
    );

    let kept = snapshot(&env, "stored/class/.previous/1").replace("/.previous/1", "");
    assert_eq!(kept, before);
    assert_eq!(
        scores(&env, "stored/class"),
        scores(&env, "stored/class/.previous/1")
    );
}

#[test]
fn stopped_regrade_loses_nothing() {
    for (grade, dir, signal) in [
        (GRADE_CLASS, "graded/submissions/ada", "KILL"),
        (GRADE_CLASS, "graded/submissions/ada", "INT"),
        (GRADE_ADA, "graded", "KILL"),
        (GRADE_ADA, "graded", "INT"),
    ] {
        let env = require!(class_env(&["ada"]));
        env.assert_succeeds(grade);
        let finished = scores(&env, "graded");
        let run = snapshot(&env, &format!("{dir}/many"));

        // This regrade has replaced the files of the item, and would run for a day.
        env.assert_succeeds("sed 's/time_limit = 1/time_limit = 86400/' suite.toml > endless.toml");
        let endless = grade.replace("suite.toml", "endless.toml");
        let mut regrade = env
            .command(&format!("exec {endless} --item many"))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("failed to spawn");
        let plan = env.file_path(&format!("{dir}/many/plan.json"));
        wait_until("the new run", || {
            std::fs::read_to_string(&plan).is_ok_and(|text| text.contains("86400"))
        });
        env.assert_succeeds(&format!("kill -{signal} {}", regrade.id()));
        regrade.wait().expect("failed to wait");

        assert_eq!(scores(&env, "graded"), finished, "{signal}");
        if grade == GRADE_CLASS {
            env.assert_prints(grade, 0, "1 grade unchanged, 0 to do");
        } else {
            env.assert_prints(grade, 0, "Keeping 2 unchanged items");
        }
        assert_eq!(scores(&env, "graded"), finished, "{signal}");
        assert_eq!(snapshot(&env, &format!("{dir}/many")), run, "{signal}");
    }
}
