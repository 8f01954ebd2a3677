//! Tests the way of a class from a learning management system to its gradebook.

use support::require;
use support::test_env::TestEnv;

use super::submissions::ECHO;

const SUITE: &str = r#"
suite = { name = "lab", title = "Lab" }

[[item]]
id = "init"
points = 1
kind = "transcript"
input = '{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1"}}'
output = '{"type":"init_ok"}'

[[item]]
id = "secret"
points = 2
kind = "run"
workload = "echo"
node_count = 1
time_limit = 1
visibility = "hidden"
"#;

const ROSTER: &str = "\
Student,ID,Quiz (501)
    Points Possible,,10.00
\"Lovelace, Ada\",4101,9.00
\"Núñez, José\",4102,7.50
\"Missing, Max\",4103,
";

const GRADE: &str =
    "splitbrain grade suite.toml --all class --roster roster.csv --gradebook up.csv --out graded";

/// Writes a class in which Ada earns 3 points, José 1, and Max has not submitted.
fn set_up() -> Result<TestEnv, support::Skip> {
    let env = TestEnv::new()?;
    env.write("suite.toml", SUITE);
    env.write("roster.csv", ROSTER);
    env.write("class/lovelaceada_4101_88001_node.py", ECHO);
    let wrong = ECHO.replace("b.get(\"echo\")", "0");
    env.write("class/núñezjosé_LATE_4102_88002_node-1.py", &wrong);
    Ok(env)
}

/// Returns the last cell of each row of the gradebook.
fn points(env: &TestEnv) -> String {
    env.stdout("sed 's/.*,//' up.csv | paste -sd' '")
        .trim_end_matches('\n')
        .to_owned()
}

#[test]
fn canvas_gradebook_comes_back_with_the_points() {
    let env = require!(set_up());
    env.write("class/stranger_4999_88003_node.py", ECHO);

    let expected = "Not submitted: 1 student ... Missing, Max (4103)
        Late: 1 submission ... Núñez, José (4102)
        Not in the roster: 1 submission ... stranger_4999";
    env.assert_prints(&format!("{GRADE} --feedback pages.zip"), 1, expected);

    assert_eq!(points(&env), "Lab 3 3 1");
    assert_eq!(env.stdout("head -1 up.csv"), "Student,ID,Lab\n");
    env.assert_succeeds("python3 -m zipfile -e pages.zip pages");
    env.assert_succeeds("grep -q 'Lovelace, Ada' pages/lovelaceada_4101_88001_feedback.html");
    assert_eq!(
        env.stdout("ls pages | wc -l; grep -rl secret pages; true"),
        "3\n"
    );

    env.write("class/núñezjosé_LATE_4102_88004_node-1.py", ECHO);
    let again = format!("{GRADE} --feedback pages.zip 2>&1");
    env.assert_prints(&again, 0, "2 grades unchanged, 1 to do");
    assert_eq!(points(&env), "Lab 3 3 3");
}

#[test]
fn moodle_worksheet_and_feedback_also_come_from_merged_shards() {
    let env = require!(set_up());
    let worksheet = "\u{feff}Identifier,Full name,Status,Grade,Maximum Grade\n\
        Participant 7001,Ada Lovelace,Submitted,,3.00\n\
        Participant 7002,Max Missing,No submission,,3.00\n\
        Participant 7003,Bo Li,Submitted,,3.00\n";
    env.write("sheet.csv", worksheet);
    env.write(
        "moodle/Ada Lovelace_7001_assignsubmission_file/node.py",
        ECHO,
    );
    env.write("moodle/Bo Li_7003_assignsubmission_file_node.py", ECHO);

    env.assert_succeeds(
        "for i in 1 2; do
             splitbrain grade suite.toml --all moodle --roster sheet.csv --shard $i/2 --out s/$i
         done
         splitbrain grade --merge s/* --gradebook up.csv --feedback pages",
    );

    assert_eq!(
        env.stdout("cat up.csv"),
        worksheet
            .replace("Status,", "")
            .replace("Submitted,,", "3,")
            .replace("No submission,", "")
    );
    assert_eq!(
        env.stdout("cd pages && ls */*"),
        "Ada Lovelace_7001_assignsubmission_file_/Ada Lovelace.html\n\
         Bo Li_7003_assignsubmission_file_/Bo Li.html\n"
    );
}

#[test]
fn weights_and_adjustments_run_nothing_and_outlast_a_resubmission() {
    let env = require!(set_up());
    env.assert_exits(GRADE, 1);
    env.write("suite.toml", &SUITE.replace("points = 2", "points = 9"));
    let overrides = "[4102]\npoints.init = 0\nreason = 'Copied <b>'\n\
        [4103]\npoints = 4\nreason = 'Oral exam'";
    env.write("overrides.toml", overrides);
    let adjust = format!("{GRADE} --overrides overrides.toml --feedback pages 2>&1");

    env.assert_prints(
        &adjust,
        1,
        "2 grades unchanged, 0 to do ... Adjusted: 2 submissions",
    );

    assert_eq!(points(&env), "Lab 10 10 0 4");
    env.assert_succeeds("grep -q 'item init to 0 points: Copied &lt;b' pages/n*.html");
    env.assert_succeeds("grep -q 'total to 4 points: Oral exam' 'pages/Missing, Max (4103).html'");

    env.write("class/núñezjosé_LATE_4102_88004_node-1.py", ECHO);
    env.write("class/missingmax_LATE_4103_88005_node.py", ECHO);
    env.assert_prints(GRADE, 0, "Changed since adjusted: 2 submissions");
    assert_eq!(points(&env), "Lab 10 10 9 4");
    env.assert_succeeds(
        "grep -q 'before the submission changed' graded/submissions/n*/report.html",
    );

    env.write(
        "overrides.toml",
        "[4102]\npoints.init = 0\nreason = 'Still copied'",
    );
    env.assert_prints(
        &adjust,
        0,
        "3 grades unchanged, 0 to do ... Adjusted: 1 submission",
    );
    assert_eq!(points(&env), "Lab 10 10 9 10");

    env.assert_succeeds(&format!("{GRADE} --column Quiz"));
    assert_eq!(points(&env), "Quiz (501) 10.00 10 9 10");
    env.assert_succeeds("splitbrain report graded --gradebook up.csv --column New");
    assert_eq!(points(&env), "New 10 10 9 10");
    env.assert_succeeds("splitbrain report graded --gradebook up.csv");
    assert_eq!(points(&env), "Quiz (501) 10.00 10 9 10");
}

#[test]
fn mistakes_are_refused_before_anything_runs() {
    let env = require!(set_up());
    let overrides = "[4101]\npoints = 4\nreason = 'r'\n[4102]\npoints.inti = 1\nreason = 'r'\n\
        [4103]\npoints = 1\n[4104]";
    env.write("o.toml", overrides);
    let expected = "line 1 ... `points` is 4, but the suite has only 3
        line 4 ... unknown item `inti`
        line 7 ... `points` needs a `reason`
        line 9 ... unknown submission `4104`";
    env.assert_prints(&format!("{GRADE} --overrides o.toml 2>&1"), 78, expected);

    env.write("up.csv", ROSTER);
    env.assert_prints(GRADE, 73, "up.csv ... a gradebook");
    env.assert_succeeds("rm up.csv");
    let onto_roster = GRADE.replace("up.csv", "roster.csv") + " 2>&1";
    env.assert_prints(&onto_roster, 73, "the command reads this file");

    env.write("roster.csv", &ROSTER.replace("4103", "4101"));
    env.assert_prints(
        &format!("{GRADE} 2>&1"),
        65,
        "line 5 repeats the ID \"4101\" of line 3",
    );
    env.assert_succeeds("test ! -e graded/submissions");
}

#[test]
fn files_of_two_students_are_not_merged() {
    let env = require!(TestEnv::new());
    let class =
        env.run_json("grade echo --all $FIXTURES/unobserved/roster/class --seed 1 --jobs 1");

    let submissions = class["submissions"].as_array().expect("submissions");
    let points: Vec<_> = submissions
        .iter()
        .map(|submission| &submission["grade"]["points"])
        .collect();
    assert_eq!(points, [100, 0]);
}
