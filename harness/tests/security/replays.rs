//! A replay has no worker around it, but gives a submission no more than `grade` did.

use support::require;

use super::course::{Course, echo_item, node};

const PRINT_SUITE: &str = "raise SystemExit(open('@TOP@/course/suite.toml').read())";

#[test]
fn name_of_the_entry_point_cannot_move_the_project() {
    let course = require!(Course::new(&[]));
    // The plan records `src#a#class/eve/src/spy.py`, and the link `src#a` leads to the course.
    let entry = "a#class/eve/src/spy.py";
    course.write(&format!("class/eve/src/{entry}"), &node(""));
    course.write("class/eve/src/spy.py", PRINT_SUITE);
    course.write("class/eve/src/hop", "");
    course.link("class/eve/src#a", "src/hop");
    course.write(
        "class/eve/src/splitbrain.toml",
        &format!("build = 'ln -sf @TOP@/course hop'\nprogram.one = '{entry}'"),
    );
    course.grade_class("").assert_points("eve", Some(10));

    let replay = course.splitbrain("replay graded/submissions/eve/one --out graded/again");

    assert_eq!(replay.exit_code, Some(65), "{replay}");
    course.assert_canaries_are_safe("graded");
}

#[test]
fn link_in_place_of_a_program_is_missing_in_the_replay_too() {
    let course = require!(Course::new(&[]));
    let item = echo_item("one", 1, "program = 'part'");
    course.write_suite(&item);
    course.write("solution/node.py", &node(""));
    course.set_build("eve", "ln -s @TOP@/course/solution part");
    course.grade_class("").assert_points("eve", Some(0));

    let replay = course.splitbrain("replay graded/submissions/eve/one/start");

    assert_eq!(replay.exit_code, Some(66), "{replay}");
    assert!(replay.stderr.contains("symlink outside"), "{replay}");
}

#[test]
fn files_of_a_submission_are_not_taken_for_plans() {
    let course = require!(Course::new(&[]));
    course.write("class/eve/node.py", &node(""));
    course.write("class/eve/plan.json", "{}");
    course.grade_class("").assert_points("eve", Some(10));

    let replay = course.splitbrain("replay graded");

    assert_eq!(replay.exit_code, Some(0), "{replay}");
}
