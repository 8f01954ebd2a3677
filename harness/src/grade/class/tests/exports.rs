//! Draws rosters with awkward names, builds the export of each system from them, and follows every
//! file to its student's points and page.
//!
//! The names of the files are built here as each system builds them, without the product's code.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use checker::Verdict::{Invalid, Valid};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use regex::Regex;
use results::document::{ClassDocument, GradeDocument, ItemResult, Student};
use unicode_normalization::UnicodeNormalization;

use super::{fill, list, name_pages, to_class};

/// Parts of names that look like separators, IDs, markup, formulas or each other.
const WORDS: [&str; 24] = [
    "1", "11", "12", "2", "4101", "Lab", "lab", "Lee", "lee", "m", "O'Neil", "Núñez", "李", "Åse",
    "Team", "Late", "Jr.", "R&D", "&", "<b>", "\"Al\"", "=1", "a,b", "x/y",
];
const USERNAME_WORDS: [&str; 7] = ["1", "2", "Lab", "lee", "m", "m.lee", "x-1"];
const FILES: [&str; 5] = [
    "node.py",
    "store.py",
    "hw_1_2_notes.py",
    "lab_4101_88001_x.py",
    "my lib_11.py",
];
/// Small IDs also occur in names, and as the IDs of groups.
const IDS: [u32; 10] = [1, 2, 3, 11, 12, 21, 112, 4101, 4102, 88001];

/// A number that Canvas's importer would take for an ID.
static INNER_NUMBER: LazyLock<Regex> = LazyLock::new(|| Regex::new("_([0-9]+)_").unwrap());

/// A student, or a group of students, who may have submitted.
#[derive(Debug, Clone)]
struct Author {
    name: String,
    id: u32,
    files: Vec<&'static str>,
    is_late: bool,
}

/// A submission as the system exports it.
struct Exported {
    /// The IDs of its students in the roster.
    ids: Vec<String>,
    /// The name of each file in the export, and the one that the student gave it.
    files: BTreeMap<String, String>,
}

fn name(words: &'static [&str], separators: &'static [&str]) -> impl Strategy<Value = String> {
    let rest = vec((select(separators), select(words)), 0..3);
    (select(words), rest).prop_map(|(first, rest)| {
        let parts = rest.iter().flat_map(|(separator, word)| [*separator, word]);
        String::from_iter([first].into_iter().chain(parts))
    })
}

/// Draws authors with distinct IDs. Several may have the same name.
fn authors() -> impl Strategy<Value = Vec<Author>> {
    let files = subsequence(&FILES, 0..3);
    let parts = vec((name(&WORDS, &[" ", "_", "-"]), files, any::<bool>()), 2..8);
    (parts, Just(IDS).prop_shuffle()).prop_map(|(parts, ids)| {
        let author = |((name, files, is_late), id)| Author {
            name,
            id,
            files,
            is_late,
        };
        parts.into_iter().zip(ids).map(author).collect()
    })
}

fn to_csv(rows: &[Vec<String>]) -> String {
    let mut writer = csv::Writer::from_writer(Vec::new());
    for row in rows {
        writer.write_record(row).expect("it is in memory");
    }
    String::from_utf8(writer.into_inner().expect("it is in memory")).expect("text")
}

fn cells<const N: usize>(cells: [&str; N]) -> Vec<String> {
    cells.map(str::to_owned).to_vec()
}

/// Returns the part of Canvas's names that stands for a student or a group.
fn canvas_author(name: &str) -> String {
    let name = INNER_NUMBER.replace_all(name, "$1").to_lowercase();
    name.replace(|c: char| !c.is_alphanumeric() && c != '_', "")
}

/// Returns the part of Moodle's names that stands for a student or a group.
fn moodle_author(name: &str, is_escaped: bool) -> String {
    let mut author = name.replace('_', " ");
    if is_escaped {
        author = author.replace('&', "&amp;");
        author = author.replace('<', "&lt;").replace('>', "&gt;");
    }
    author.replace(['&', '<', '>', '"', '\'', '/'], "")
}

/// Checks that each of the `submissions` is one row, with its own files and students. Gives each
/// its own number of points, and checks the gradebook, whose `id_column` identifies a student.
/// Returns the name of the page of each.
fn follow(roster: &[Vec<String>], id_column: usize, submissions: &[Exported]) -> Vec<String> {
    let roster = to_csv(roster);
    let names = submissions.iter().flat_map(|known| known.files.keys());
    let names = Vec::from_iter(names.map(String::as_str));
    let rows = list(&names, Some(&roster));
    assert_eq!(rows.ignored, [""; 0]);

    let mut class = to_class(&names, &roster, &vec![Valid; rows.entries.len()]);
    let mut expected_points = BTreeMap::new();
    let mut row_names = Vec::new();
    for (points, known) in (0..).zip(submissions) {
        let mut entries = rows.entries.iter();
        let is_first = |student: &Student| student.id == known.ids[0];
        let row = entries.position(|entry| entry.students.iter().any(is_first));
        let row = row.expect("every student has a row");
        let entry = &rows.entries[row];
        let files = entry.files.iter();
        let files = files.map(|(file, names)| (file.facts.name.clone(), names.concat()));
        assert_eq!(BTreeMap::from_iter(files), known.files);
        let ids = Vec::from_iter(entry.students.iter().map(|student| student.id.clone()));
        assert_eq!(ids, known.ids);

        let items = vec![
            ItemResult::new("a", "", Valid, points),
            ItemResult::new("b", "", Invalid, 100 - points),
        ];
        class.submissions[row].grade = GradeDocument::new("s", "", &[], items);
        expected_points.extend(ids.into_iter().map(|id| (id, points.to_string())));
        row_names.push(entry.name.clone());
    }
    for row in class.submissions.iter_mut().filter(|row| row.is_missing()) {
        row.grade.max_points = 100;
    }

    assert_eq!(uploaded_points(&roster, id_column, &class), expected_points);
    let pages = name_pages(&class).expect("a roster");
    assert_eq!(pages.len(), submissions.len());
    let pages = BTreeMap::from_iter(pages.into_iter().map(|(page, row)| (&row.name, page)));
    row_names.iter().map(|name| pages[name].clone()).collect()
}

/// Returns the points that an import of the gradebook enters, by the IDs of the students.
fn uploaded_points(
    roster: &str,
    id_column: usize,
    class: &ClassDocument,
) -> BTreeMap<String, String> {
    let upload = fill(roster.as_bytes(), None, class);
    let mut points = BTreeMap::new();
    for row in csv::Reader::from_reader(upload.as_bytes()).records() {
        let row = row.expect("a table");
        let id = row[id_column].trim_start_matches("Participant ");
        let cell = &row[row.len() - 1];
        if !id.is_empty() && !cell.is_empty() {
            points.insert(id.to_owned(), cell.to_owned());
        }
    }
    points
}

proptest! {
    /// A group's files have its name, with the ID of the member who has submitted.
    #[test]
    fn canvas_finds_every_student(students in authors(), groups in authors(), has_groups: bool) {
        let mut roster = vec![
            cells(["Student", "ID", "Essay (7)", "s (8)"]),
            cells(["Points Possible", "", "5", "100"]),
        ];
        let mut submissions = Vec::new();
        let mut file_ids = 90_000..;
        for (student, group) in students.iter().zip(groups.iter().cycle()) {
            let id = student.id.to_string();
            roster.push(cells([&student.name, &id, "3", ""]));
            let author = canvas_author(if has_groups { &group.name } else { &student.name });
            let late = if student.is_late { "LATE_" } else { "" };
            let files = student.files.iter().zip(&mut file_ids).map(|(file, file_id)| {
                (format!("{author}_{late}{id}_{file_id}_{file}"), (*file).to_owned())
            });
            let files = BTreeMap::from_iter(files);
            // Such a name could also be another student's, so it stays unmatched.
            let is_id = |word: &str| students.iter().any(|other| other.id.to_string() == word);
            let is_ambiguous = author.split('_').any(is_id) || INNER_NUMBER.is_match(&author);
            if !files.is_empty() && !is_ambiguous {
                submissions.push(Exported { ids: vec![id], files });
            }
        }

        let pages = follow(&roster, 1, &submissions);

        // Canvas takes the first two numbers of a name for the student and one of their files.
        for (page, known) in pages.iter().zip(&submissions) {
            let is_number = |word: &&str| word.parse::<u32>().is_ok();
            let numbers = Vec::from_iter(page.split('_').filter(is_number));
            prop_assert_eq!(numbers[0], &known.ids[0]);
            let ids = format!("_{}_{}_", numbers[0], numbers[1]);
            prop_assert!(known.files.keys().any(|name| name.contains(&ids)), "{page}");
        }
    }

    /// macOS decomposes the accents in the names of the files that it unpacks.
    #[test]
    fn moodle_finds_every_student_and_group(
        students in authors(),
        mut groups in authors(),
        [has_groups, is_escaped, is_decomposed] in any::<[bool; 3]>(),
    ) {
        // Groups whose files would have the same name are refused.
        let mut used = BTreeSet::new();
        groups.retain(|group| {
            let names = BTreeSet::from([false, true].map(|flag| moodle_author(&group.name, flag)));
            names.into_iter().all(|name| used.insert(name))
        });
        let authors = if has_groups { &groups } else { &students };

        let header = ["Identifier", "Full name", "Group", "Maximum Grade", "Grade"];
        let mut roster = vec![cells(header)];
        let mut members = vec![Vec::new(); authors.len()];
        for (student, index) in students.iter().zip((0..authors.len()).cycle()) {
            let group = if has_groups { &authors[index].name } else { "" };
            let id = format!("Participant {}", student.id);
            roster.push(cells([&id, &student.name, group, "100.00", "55"]));
            members[index].push(student.id.to_string());
        }

        let mut submissions = Vec::new();
        let mut submitters = Vec::new();
        for (author, ids) in authors.iter().zip(members) {
            let mut name = moodle_author(&author.name, has_groups && is_escaped);
            if is_decomposed {
                name = name.nfd().collect();
            }
            let files = author.files.iter().map(|file| {
                (format!("{name}_{}_assignsubmission_file_{file}", author.id), (*file).to_owned())
            });
            if !author.files.is_empty() && !ids.is_empty() {
                submissions.push(Exported { ids, files: files.collect() });
                submitters.push(author.id.to_string());
            }
        }

        let pages = follow(&roster, 0, &submissions);

        // Moodle splits a name at its underscores, and takes the second part for the ID.
        for (page, id) in pages.iter().zip(&submitters) {
            let parts = Vec::from_iter(page.splitn(5, '_'));
            prop_assert_eq!(&parts[1..4], [id, "assignsubmission", "file"]);
        }
    }

    #[test]
    fn blackboard_finds_every_student(
        students in authors(),
        usernames in btree_set(name(&USERNAME_WORDS, &["_", "."]), 2..8),
        title in name(&USERNAME_WORDS, &["_", " "]),
    ) {
        let column = format!("{title} [Total Pts: 5 Score] |7301");
        let header = ["Last Name", "First Name", "Username", "Student ID", &column];
        let mut roster = vec![cells(header)];
        let mut submissions = Vec::new();
        for (student, username) in students.iter().zip(&usernames) {
            roster.push(cells([&student.name, "A", username, &student.id.to_string(), ""]));
            let prefix = format!("{title}_{username}_attempt_2027-03-01-10-00-00");
            let files = student.files.iter();
            let files = files.map(|file| (format!("{prefix}_{file}"), (*file).to_owned()));
            let files = BTreeMap::from_iter(files);
            let ids = vec![username.clone()];
            submissions.extend((!files.is_empty()).then_some(Exported { ids, files }));
        }

        let pages = follow(&roster, 2, &submissions);

        for (page, known) in pages.iter().zip(&submissions) {
            let ending = format!("({})", known.ids[0]);
            prop_assert!(page.trim_end_matches(".html").trim_end_matches('~').ends_with(&ending));
        }
    }
}
