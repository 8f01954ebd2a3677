//! Tests how files are matched with students, and what goes back to their system.

mod exports;

use checker::Verdict::{self, Invalid, Unknown, Valid};
use results::document::{
    ClassDocument, GradeDocument, ItemResult, Record, Submission, SubmittedFile,
};

use super::attempts::group_by_owner;
use super::feedback::name_pages;
use super::files::ClassFile;
use super::listing::Source;
use super::names::NameMatcher;
use super::roster::{Roster, RosterInputs};
use super::{Gradebook, StudentTable};
use crate::prepare::BuildOptions;
use crate::program::Settings;

const CANVAS: &str = "\
Student,ID,Section,Lab (501)
,,,Manual Posting
    Points Possible,,,10.00
\"Lovelace, Ada\",4101,A,9.00
\"Núñez, José\",4102,A,7.50
=Max,4103,B,
";

const MOODLE: &str = "\
Identifier,Full name,Status,Group,Grade,Maximum Grade
Participant 1,Ada L,Submitted for grading,Team_1,,6.00
Participant 2,Bo K,Submitted for grading - 2 days late,Team_1,,6.00
Participant 3,Cy M,No submission,Team_2,,6.00
";

fn table(text: &str) -> StudentTable {
    StudentTable::parse(text.as_bytes()).expect("a roster")
}

/// Returns the rows of a new class with these files and this roster.
fn list(names: &[&str], roster: Option<&str>) -> Roster {
    let file = |name: &&str| ClassFile {
        facts: SubmittedFile {
            name: (*name).to_owned(),
            ..SubmittedFile::default()
        },
        path: Some(name.into()),
    };
    let table = roster.map(table);
    let matcher = NameMatcher::new(table.as_ref(), "s", names);
    let mut owners = group_by_owner(names.iter().map(file).collect(), &matcher);
    let inputs = RosterInputs {
        table: table.as_ref(),
        options: &BuildOptions::default(),
        expected: &[],
    };
    inputs.add_missing_students(&mut owners);
    Roster::new(owners, &inputs, &mut Record::default()).expect("a class")
}

/// Returns the label of each row, and the names of its files in the submission.
fn describe(roster: &Roster) -> Vec<String> {
    let mut rows = Vec::new();
    for entry in &roster.entries {
        let files = Vec::from_iter(entry.files.iter().flat_map(|(_, names)| names.clone()));
        let late = if entry.is_late { ", late" } else { "" };
        rows.push(format!("{}{late}: {}", entry.label(), files.join(" ")));
    }
    rows
}

/// Returns a class whose rows have these verdicts in an item of 2 points, and pass one of 1 point.
fn to_class(files: &[&str], roster: &str, verdicts: &[Verdict]) -> ClassDocument {
    let mut class = ClassDocument::new("s".to_owned());
    class.record = Some(Record {
        roster: Some(roster.to_owned()),
        ..Record::default()
    });
    for (entry, &verdict) in list(files, Some(roster)).entries.into_iter().zip(verdicts) {
        let mut items = vec![
            ItemResult::new("a", "", verdict, 2),
            ItemResult::new("b", "", Valid, 1),
        ];
        for item in items.iter_mut().filter(|_| entry.files.is_empty()) {
            item.verdict = Unknown;
            item.cause = "not-submitted".into();
        }
        class.submissions.push(Submission {
            merged: entry.merged(),
            contents_hash: String::new(),
            name: entry.name,
            students: entry.students,
            is_late: entry.is_late,
            grade: GradeDocument::new("s", "", &[], items),
        });
    }
    class
}

fn fill(roster: &[u8], column: Option<&str>, class: &ClassDocument) -> String {
    let table = StudentTable::parse(roster).expect("a roster");
    let gradebook = Gradebook::new(table, column, ["New", "s"]).unwrap();
    String::from_utf8(gradebook.fill(class).unwrap().bytes).expect("text")
}

fn page_names(class: &ClassDocument) -> Vec<String> {
    let pages = name_pages(class).expect("a roster");
    pages.into_iter().map(|(name, _)| name).collect()
}

#[test]
fn results_directory_is_not_a_submission() {
    let temp = tempfile::tempdir().expect("a directory");
    let class = temp.path().join("class");
    for name in ["alice", "out"] {
        std::fs::create_dir_all(class.join(name)).expect("a directory");
    }
    std::os::unix::fs::symlink(&class, temp.path().join("link")).expect("a link");
    let settings = Settings::unsandboxed();

    for results in [
        "class/out",
        "class/alice/../out",
        "link/out",
        "link/out/new",
    ] {
        let excluded = [temp.path().join(results)];
        let listing = Source(&class).list(temp.path(), &excluded, &|_| true, &settings);
        let files = listing.expect("a class").files;
        let names = Vec::from_iter(files.iter().map(|file| &file.facts.name));
        assert_eq!(names, ["alice"], "{results}");
    }
}

#[test]
fn exported_files_are_grouped_by_student() {
    let files = [
        "7_41001_53001_main.py",
        "7_41001_53002_lib.py",
        "Al Li_77_assignsubmission_file_main.py",
        "HW 1_bo_attempt_2026-03-01-10-00-00.txt",
        "HW 1_bo_attempt_2026-03-01-10-00-00_Node.java",
        "LATE_anon_Qq7aB_55003_main.py",
        "Team 1_assignsubmission_file_a.py",
        "anon_Ab3xZ_55001_main.py",
        "anon_Ab3xZ_text.html",
        "doejane_LATE_12345_67890_echo-1.py",
        "doejane_LATE_12345_67891_node.py",
        "roeann_4100_9200_hw-2.tar.gz",
    ];
    let expected = [
        "7_41001: main.py lib.py",
        "Al Li_77: main.py",
        "HW 1_bo: .txt Node.java",
        "Team 1: a.py",
        "anon_Ab3xZ: main.py text.html",
        "anon_Qq7aB, late: main.py",
        "doejane_12345, late: echo.py node.py",
        "roeann_4100: hw-2.tar.gz",
    ];
    assert_eq!(describe(&list(&files, None)), expected);
}

#[test]
fn numbers_in_ordinary_names_merge_nothing() {
    for files in [
        ["hw_1_2_ada.py", "hw_1_3_bo.py"],
        ["hw_2026_10_ada.py", "hw_2026_11_bo.py"],
        ["echo_20260301_1740_a.py", "echo_20260301_1741_b.py"],
    ] {
        let expected = files.map(|name| format!("{name}: {name}"));
        assert_eq!(describe(&list(&files, None)), expected);
    }
}

#[test]
fn ambiguous_name_matches_no_student() {
    let roster = "Student,ID\nAda,7\nBo,4101";

    let rows = describe(&list(&["team_7_4101_88001_node.py"], Some(roster)));

    let unmatched = "team_7_4101_88001_node.py: team_7_4101_88001_node.py";
    assert_eq!(rows, ["Ada (7): ", "Bo (4101): ", unmatched]);
}

#[test]
fn resubmission_replaces_the_earlier_files() {
    let files = [
        "HW_di_attempt_2026-03-01-10-00-00_old.py",
        "HW_di_attempt_2026-03-02-09-00-00_new.py",
        "ada_4101_1001_node.py",
        "ada_4101_1005_node-1.py",
        "ada_4101_1009_node-2.py",
        "bo_4102_1002_first.py",
        "bo_LATE_4102_1006_second.py",
        "cy_4103_1003_part-1.py",
        "cy_4103_1004_part-2.py",
    ];

    let roster = list(&files, None);

    let expected = [
        "HW_di: new.py",
        "ada_4101: node.py",
        "bo_4102, late: second.py",
        "cy_4103: part-1.py part-2.py",
    ];
    assert_eq!(describe(&roster), expected);
    assert_eq!(roster.ignored, [0, 2, 3, 5].map(|index| files[index]));
    assert_eq!(roster.entries[1].merged(), [files[4]]);
}

#[test]
fn plain_files_are_matched_by_an_id_at_either_end() {
    let roster = "First name,Last name,Student ID\nA,B,ann\nC,D,ann.lee\nE,F,s7\nG,H,s77\nI,J,x";
    let files = [
        "ann.lee.zip",
        "ann_lib.py",
        "ann_main.py",
        "hw-s7.tar.gz",
        "s777",
        "x_s77.py",
    ];
    let expected = [
        "B, A (ann): lib.py main.py",
        "D, C (ann.lee): ann.lee.zip",
        "F, E (s7): hw-s7.tar.gz",
        "H, G (s77): ",
        "J, I (x): ",
        "s777: s777",
        "x_s77.py: x_s77.py",
    ];
    assert_eq!(describe(&list(&files, Some(roster))), expected);
}

#[test]
fn members_of_a_moodle_group_share_its_points_and_page() {
    // The ID of the group is also that of a student outside it.
    let files = ["Team 1_3_assignsubmission_file"];
    let rows = describe(&list(&files, Some(MOODLE)));
    assert_eq!(rows, ["Cy M (3): ", "Team 1_3, late: "]);
    let class = to_class(&files, MOODLE, &[Unknown, Invalid]);

    let expected = "\
Identifier,Full name,Group,Grade,Maximum Grade
Participant 1,Ada L,Team_1,2,6.00
Participant 2,Bo K,Team_1,2,6.00
Participant 3,Cy M,Team_2,,6.00
";
    assert_eq!(fill(MOODLE.as_bytes(), None, &class), expected);
    let page = "Team 1_3_assignsubmission_file_/Team 1.html";
    assert_eq!(page_names(&class), [page]);
}

#[test]
fn upload_for_canvas_has_only_our_column_and_the_decided_grades() {
    let files = ["a_4101_1_a.py", "j_4102_2_a.py"];
    let upload = |roster: &str, column, verdicts| {
        fill(
            roster.as_bytes(),
            column,
            &to_class(&files, roster, verdicts),
        )
    };
    let header = "Student,ID,Section,Lab (501)\n,,,Manual Posting\n    Points Possible,,,10.00\n";

    let filled = upload(CANVAS, Some("Lab"), &[Unknown, Invalid, Unknown]);
    assert_eq!(filled, format!("{header}\"Lovelace, Ada\",4101,A,3.33\n"));

    let excused = CANVAS.replace("7.50", "EX");
    let filled = upload(&excused, Some("Lab (501)"), &[Unknown, Valid, Valid]);
    assert_eq!(filled, format!("{header}\"Lovelace, Ada\",4101,A,10\n"));

    let expected = "\
Student,ID,Section,New
,,,
    Points Possible,,,3
\"Lovelace, Ada\",4101,A,1
\"Núñez, José\",4102,A,3
";
    assert_eq!(upload(CANVAS, None, &[Unknown, Invalid, Valid]), expected);
}

#[test]
fn doubtful_column_is_an_error_with_a_remedy() {
    for (title, maximum, remedy) in [
        ("TALLY (502)", "20", "Use --column"),
        ("Lab 2: Tally (502)", "20", "Use --column"),
        ("Tally (502)", "20 pts", "Correct it in the roster"),
        ("Tally (502)", "", "Correct it in the roster"),
    ] {
        let roster = table(&format!(
            "Student,ID,{title}\nPoints Possible,,{maximum}\nA,1,"
        ));
        let error = Gradebook::new(roster, None, ["Tally", "t"]).expect_err(title);
        assert!(error.to_string().contains(remedy), "{error}");
    }
}

#[test]
fn roster_that_a_spreadsheet_has_saved_reads_the_same() {
    let german = "Student;ID;Section;Lab (501);;\r\n;;;Manual Posting\r\n;;;;;\r\n\
        \x20   Points Possible;;;10,00;;\r\nLovelace, Ada;4101;A;9,00;;\r\n\r\n\
        Núñez, José;4102;A;7,50;;\r\n=Max;4103;B\r\n;;;;;\r\n";
    let tabs = format!("\u{feff}{}", german.replace(';', "\t"));
    let utf16 = Vec::from_iter(tabs.encode_utf16().flat_map(u16::to_le_bytes));
    let marked = format!("\u{feff}{CANVAS}");
    let students = |bytes: &[u8]| {
        let rows = StudentTable::parse(bytes).expect("a roster").rows;
        Vec::from_iter(rows.into_iter().map(|row| row.student))
    };
    let moved = "ID,Student\n,Points Possible\n4101,\"Lovelace, Ada\"\n\
        4102,\"Núñez, José\"\n4103,=Max";
    for bytes in [
        german.as_bytes(),
        &utf16,
        marked.as_bytes(),
        moved.as_bytes(),
    ] {
        assert_eq!(students(bytes), students(CANVAS.as_bytes()));
    }

    let class = to_class(&["a_4101_1_a.py"], CANVAS, &[Unknown, Invalid]);
    let filled = fill(german.as_bytes(), Some("Lab"), &class);
    let rows = "Points Possible;;;10,00\nLovelace, Ada;4101;A;3,33\n";
    assert!(filled.ends_with(rows), "{filled}");
    assert!(fill(&utf16, None, &class).starts_with("\u{feff}Student,ID,"));
}

#[test]
fn mistake_in_a_roster_is_reported_with_its_line() {
    let cases: [(&[u8], &str); 10] = [
        (
            b"id,name\r\n1,A\r\n\r\n2,B\r\n1,C",
            "line 5 repeats the ID \"1\" of line 2",
        ),
        (b"id,name,note\n1,A,\"x\ny\"\n,C", "line 4 has no ID"),
        (b"id,name\n1,A\n2,\"B\n3,C\n", "line 3 has a quote"),
        (b"id,name\n1,\"A\n2,\"B\n3,C\n", "line 2 has a quote"),
        (
            b"id,name\n1,Doe, Jane",
            "line 2 has 3 cells, but the header has 2",
        ),
        (
            b"\nwho,points\nada,1",
            "line 2 is not the header of a roster",
        ),
        (b"id,name\n1,A\n2,Jos\xe9", "line 3 is not UTF-8"),
        (b"id,name\n4101.0,A", "a spreadsheet has reformatted"),
        (b"id,name\n", "the table has no students"),
        (b"", "line 1 is not the header"),
    ];
    for (bytes, expected) in cases {
        let message = StudentTable::parse(bytes).expect_err(expected);
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn pages_have_distinct_and_harmless_names() {
    let roster = "id,name\n1,../A\n4102,B\nx,C\nX,C";
    let files = ["1.py", "X.py", "b_LATE_4102_7001_a.py", "x.py"];

    let pages = page_names(&to_class(&files, roster, &[Valid; 4]));

    let expected = [
        "_._A (1).html",
        "b_4102_7001_feedback.html",
        "C (X).html",
        "C (x)~.html",
    ];
    assert_eq!(pages, expected);
}
