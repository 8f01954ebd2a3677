//! Grades the exports whose names are easily mistaken, and checks the files that go back.

use support::test_env::TestEnv;
use support::{Skip, require};

use super::submissions::ECHO;

const SUITE: &str = r#"
suite = { name = "lab", title = "Lab 1" }

[[item]]
id = "echo"
points = 10
kind = "transcript"
input = '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":1,"echo":"x"}}'
output = '{"type":"echo_ok","echo":"x"}'
"#;

const GRADE: &str = "splitbrain grade suite.toml --all export.zip --roster roster.csv --out out \
                     --gradebook up.csv --feedback pages";

fn wrong() -> String {
    ECHO.replace("b.get(\"echo\")", "0")
}

/// Grades an archive of these `files`.
fn grade(roster: &str, files: &[(&str, &str)]) -> Result<TestEnv, Skip> {
    let env = TestEnv::new()?;
    env.write("suite.toml", SUITE);
    env.write("roster.csv", roster);
    grade_export(&env, files);
    Ok(env)
}

fn grade_export(env: &TestEnv, files: &[(&str, &str)]) {
    for (name, text) in files {
        env.write(&format!("export/{name}"), text);
    }
    env.assert_succeeds("cd export; python3 -m zipfile -c ../export.zip *; rm -r ../export");
    let output = env.run_shell(GRADE);
    assert!(matches!(output.exit_code, Some(0 | 1)), "{output}");
}

/// Returns the pages with this `word` in their heading.
fn pages(env: &TestEnv, word: &str) -> String {
    env.stdout(&format!("cd pages; grep -rl '<h1.*{word}' * | sort"))
}

#[test]
fn moodle_groups_get_their_own_points_and_pages() {
    // The ID of each group is also that of a student in another.
    let roster = "Identifier,Full name,Group,Grade,Maximum grade
Participant 11,Ada,Salt & Pepper,,10.00
Participant 12,Bea,Lab 1 12,,10.00
Participant 13,Cal,Lab 11 2,,10.00
Participant 14,Dev,Salt & Pepper,,10.00
Participant 15,Eli,T1_11,,10.00
Participant 16,Fay,T11_1,,10.00
";
    let files = [
        ("Salt amp; Pepper_13_assignsubmission_file/node.py", ECHO),
        ("Lab 1 12_11_assignsubmission_file/node.py", &wrong()),
        ("T1 11_16_assignsubmission_file/node.py", ECHO),
        ("T11 1_15_assignsubmission_file/main.py", &wrong()),
    ];

    let env = require!(grade(roster, &files));

    let points = env.stdout("cut -d, -f4 up.csv | paste -sd,");
    assert_eq!(points, "Grade,10,0,,10,10,0\n");
    let passing = "Salt amp; Pepper_13_assignsubmission_file_/Salt amp; Pepper.html\n\
                   T1 11_16_assignsubmission_file_/T1 11.html\n";
    assert_eq!(pages(&env, "PASS"), passing);
    let failing = "Lab 1 12_11_assignsubmission_file_/Lab 1 12.html\n\
                   T11 1_15_assignsubmission_file_/T11 1.html\n";
    assert_eq!(pages(&env, "FAIL"), failing);
}

#[test]
fn only_folder_of_an_archive_is_the_students() {
    let roster = "Identifier,Full name,Grade,Maximum grade\nParticipant 71,Ada Abara,,10.00\n";
    let program = format!("import store\n{ECHO}");
    let files = [
        ("Ada Abara_71_assignsubmission_file/node.py", &*program),
        ("Ada Abara_71_assignsubmission_file/store.py", ""),
    ];

    let env = require!(grade(roster, &files));

    assert_eq!(env.stdout("cat up.csv"), roster.replace(",,", ",10,"));
}

#[test]
fn canvas_files_keep_their_names_and_a_student_has_one_page() {
    let roster = "Student,ID,Lab 1 (501),Essay (502)
Points Possible,,20.00,50.00
Ada,4101,,
Bea,4102,,7
Cal,4103,3,7
";
    let imports = format!("import store\n{ECHO}");
    let reads = format!("import sys; open(sys.path[0] + '/lab-2.json')\n{ECHO}");
    let files = [
        ("team_7_4101_88001_node.py", &*imports),
        ("team_7_4101_88002_store.py", ""),
        ("split_brains_4102_88003_node.py", &reads),
        ("split_brains_4102_88004_lab-2.json", "{}"),
    ];

    let env = require!(grade(roster, &files));

    let upload = "Student,ID,Lab 1 (501)\nPoints Possible,,20.00\nAda,4101,20\nBea,4102,20\n";
    assert_eq!(env.stdout("cat up.csv"), upload);

    grade_export(&env, &[("team_7_4101_88007_node.py", &wrong())]);
    let names = "splitbrains_4102_88003_feedback.html\nteam7_4101_88007_feedback.html\n";
    assert_eq!(env.stdout("ls pages"), names);
}

#[test]
fn blackboard_files_are_matched_by_the_whole_username() {
    let roster = "\
Last Name,First Name,Username,Student ID,Availability,Lab 1 [Total Pts: 20 Score] |7301
Lee,Min,m_lee,900112,Yes,
Lee,Kim,lee,900113,Yes,
";
    let files = [
        ("Lab 1_m_lee_attempt_2027-03-01-10-00-00_node.py", ECHO),
        ("Lab 1_lee_attempt_2027-03-01-11-00-00_node.py", &wrong()),
    ];

    let env = require!(grade(roster, &files));

    let upload = "\
Last Name,First Name,Username,Student ID,Lab 1 [Total Pts: 20 Score] |7301
Lee,Min,m_lee,900112,20
Lee,Kim,lee,900113,0
";
    assert_eq!(env.stdout("cat up.csv"), upload);
}
