//! The starters and the autograder of a teacher's exercise.

use support::test_env::TestEnv;
use support::{require, sample};

use super::set_up;

const SUITE: &str = "suite = { name = 'marks', title = 'Marks', workload = '../rules/task.toml' }
    [[item]]\nid = 'open'\nkind = 'run'\npoints = 10
    [[item]]\nid = 'secret'\nkind = 'transcript'\npoints = 0\nvisibility = 'hidden'
    input = '{\"src\":\"c1\",\"dest\":\"n0\",\"body\":{\"type\":\"init\",\"msg_id\":1,\
    \"node_id\":\"SECRET\",\"node_ids\":[]}}'
    output = '{\"type\":\"init_ok\"}'";

/// Moves the workload and its script to `rules`, and writes `week 1/suite.toml`.
fn write_suite(env: &TestEnv) {
    env.assert_succeeds("mkdir rules && mv task.toml check.py rules");
    env.write("week 1/suite.toml", SUITE);
}

#[test]
fn new_exercise_passes_check_suite_as_it_is() {
    let env = require!(TestEnv::new());
    env.assert_succeeds("splitbrain new python exercise mine");

    let command = env.stdout("grep 'splitbrain check-suite' mine/README.md");
    let command = format!("cd mine && {} --seeds 1", command.trim());
    env.assert_prints(&command, 0, "yes-man caught ... PASS");
}

#[test]
fn starter_with_a_copy_of_a_script_can_be_handed_in() {
    let env = require!(set_up("bookmarks", &[]));
    env.assert_succeeds(
        "splitbrain new python ./task.toml class/pat && test -f class/pat/check.py",
    );
    // Its name would otherwise tell it from the script.
    env.assert_succeeds("rm class/pat/node.py && cp solution.py class/pat/mine.py");

    let grade = "splitbrain grade task.toml --item last --all class --out graded";
    env.assert_prints(grade, 0, "pat 90");
}

#[test]
fn starter_of_a_suite_grades_with_it_and_shows_no_hidden_item() {
    let env = require!(set_up("bookmarks", &[]));
    write_suite(&env);

    env.assert_succeeds("splitbrain new python 'week 1/suite.toml' class/pat");

    assert_eq!(env.stdout("ls class/pat"), "README.md\nnode.py\n");
    env.assert_succeeds("grep save_mark class/pat/node.py && ! grep -r SECRET class");
    let grade = env.stdout("grep 'splitbrain grade' class/pat/README.md");
    let grade = format!(
        "cp solution.py class/pat/node.py && cd class/pat && {}",
        grade.trim()
    );
    env.assert_prints(&grade, 0, "PASS: 10 of 10 points");
}

#[test]
fn starter_for_http_responds_to_every_request() {
    let languages = [
        ("python", "python3"),
        ("javascript", "node"),
        ("go", "go"),
        ("java", "javac"),
    ];
    for (language, tool) in sample::select(languages, 4) {
        let env = require!(TestEnv::with_tools(&[tool]));
        env.write(
            "web.toml",
            "options = { node_count = 1, time_limit = 1, rate = 5 }
            op.add = { invoke = { method = 'POST', path = '/add' }, ok = { status = 501 } }",
        );

        env.assert_succeeds(&format!("splitbrain new {language} web.toml"));

        let test = env.stdout("grep 'splitbrain test' web/README.md");
        env.assert_prints(&format!("cd web && {}", test.trim()), 0, "PASS");
    }
}

#[test]
fn autograder_grades_in_an_empty_directory() {
    let env = require!(set_up("bookmarks", &["strip", "x86_64-linux-gnu-gcc"]));
    write_suite(&env);
    env.assert_succeeds("mv rules/check.py rules/helper.py");
    env.write("rules/check.py", "import helper");
    // The symbols of a debug build are most of its size.
    env.assert_succeeds("strip -o small $(command -v splitbrain)");

    env.assert_succeeds("splitbrain generate gradescope 'week 1/suite.toml' a.zip --binary small");

    env.assert_succeeds(
        "rm -r rules 'week 1' && mkdir -p there/results there/submission \
         && mv solution.py there/submission && python3 -m zipfile -e a.zip there/source \
         && chmod +x there/source/bin/splitbrain",
    );
    let python_dir = "$(python3 -c 'import sys, os; print(os.path.dirname(sys.executable))')";
    env.assert_prints(
        &format!(
            "cd there && PATH={python_dir}:/usr/bin:/bin AUTOGRADER=$PWD sh source/run_autograder \
             && cat results/results.json"
        ),
        0,
        "\"score\": 10,",
    );
}

#[test]
fn autograder_that_would_not_run_is_refused_with_the_remedy() {
    let env = require!(set_up("bookmarks", &[]));
    let generate = "splitbrain generate gradescope task.toml a.zip --binary other.py";
    env.assert_prints(
        generate,
        2,
        "not a program for Linux on x86-64 ... make dist",
    );

    env.assert_succeeds("sed -i s/check.py/other.js/ task.toml");
    env.assert_prints(generate, 2, "installs only Python. Pass --setup FILE");

    env.assert_succeeds("sed -i \"s|other.js|$PWD/check.py|\" task.toml");
    env.assert_prints(generate, 78, "Use a relative path");
    env.assert_succeeds("test ! -e a.zip");
}
