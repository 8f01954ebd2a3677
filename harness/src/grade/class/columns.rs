//! The meaning of the columns of a roster.

use std::sync::LazyLock;

use regex::Regex;
use results::document::Student;

/// The titles of the columns of a plain table.
const ID_TITLES: [&str; 3] = ["id", "student id", "sid"];
const NAME_TITLES: [&str; 4] = ["name", "full name", "student", "student name"];
/// The titles of the further columns that describe a student. Canvas needs all of its own.
const IDENTITY_TITLES: [&str; 13] = [
    "email",
    "email address",
    "first name",
    "group",
    "id number",
    "integration id",
    "last name",
    "root account",
    "section",
    "sis login id",
    "sis user id",
    "student id",
    "username",
];

/// A title with the ID that Canvas adds, or with the maximum and the ID that Blackboard adds.
static DECORATED_TITLE: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?s)^(?<title>.+?) (?:\([0-9]+\)|\[Total Pts: (?<maximum>[^\]]*)\] *\|[0-9]+)$";
    Regex::new(pattern).expect("the pattern is valid")
});

/// The origin of a roster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TableKind {
    Blackboard,
    Canvas,
    Moodle,
    /// A table of the teacher, whose IDs may be those of any system.
    Plain,
}

/// The positions of the columns that describe a student.
#[derive(Debug, Clone)]
pub(super) struct Columns {
    pub(super) kind: TableKind,
    pub(super) id: usize,
    /// Blackboard's `Student ID`. Its files have the `Username` instead.
    pub(super) second_id: Option<usize>,
    /// The whole name, or the last and the first name. Anonymous grading in Moodle has none.
    pub(super) names: Vec<usize>,
    /// The group in Moodle's worksheet.
    pub(super) group: Option<usize>,
    /// The status of the submission in Moodle's worksheet.
    pub(super) status: Option<usize>,
}

/// A column that may hold the points of an assignment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Assignment<'a> {
    pub(super) column: usize,
    /// The title without the parts that the system adds.
    pub(super) title: &'a str,
    /// The highest number of points, as it is written.
    pub(super) maximum: Option<&'a str>,
}

impl Columns {
    /// Returns `None` if `header` is not that of a roster.
    pub(super) fn find(header: &[String]) -> Option<Self> {
        let column = |titles: &[&str]| find_column(header, titles);
        if let Some(id) = column(&["Identifier"])
            && column(&["Grade"]).is_some()
        {
            return Some(Self {
                kind: TableKind::Moodle,
                id,
                second_id: None,
                names: Vec::from_iter(column(&["Full name"])),
                group: column(&["Group"]),
                status: column(&["Status"]),
            });
        }

        let titles = Vec::from_iter(header.iter().map(|title| title.trim()));
        let (kind, id) = match titles[..] {
            ["Student", "ID", ..] => (TableKind::Canvas, 1),
            ["LastName", "FirstName", "ID", ..] => (TableKind::Canvas, 2),
            ["Last Name", "First Name", "Username", ..] => (TableKind::Blackboard, 2),
            _ => (TableKind::Plain, column(&ID_TITLES)?),
        };
        let names = match column(&NAME_TITLES) {
            Some(name) => vec![name],
            None => vec![column(&["last name"])?, column(&["first name"])?],
        };
        Some(Self {
            kind,
            id,
            second_id: column(&ID_TITLES).filter(|_| kind == TableKind::Blackboard),
            names,
            group: None,
            status: None,
        })
    }

    pub(super) fn student(&self, cells: &[String]) -> Student {
        let mut id = cells[self.id].trim();
        if self.kind == TableKind::Moodle {
            // As in `Participant 7001`.
            id = id.rsplit(' ').next().unwrap_or(id);
        }
        let names = self.names.iter().map(|&column| cells[column].trim());
        Student {
            id: id.to_owned(),
            name: Vec::from_iter(names.filter(|name| !name.is_empty())).join(", "),
        }
    }

    /// Returns whether a column of `header` says who the student is.
    pub(super) fn identifies(&self, header: &[String], column: usize) -> bool {
        let has_title = find_column(&header[column..=column], &IDENTITY_TITLES).is_some();
        column == self.id || self.names.contains(&column) || has_title
    }

    /// Returns the other columns. `maxima` is Canvas's row with the maximum of each.
    pub(super) fn assignments<'a>(
        &self,
        header: &'a [String],
        maxima: Option<&'a [String]>,
    ) -> Vec<Assignment<'a>> {
        let mut assignments = Vec::new();
        for (column, cell) in header.iter().enumerate() {
            let mut assignment = Assignment {
                column,
                title: cell.trim(),
                maximum: maxima.map(|cells| cells[column].trim()),
            };
            if let Some(parts) = DECORATED_TITLE.captures(cell.trim()) {
                let part = |name| parts.name(name).map(|part| part.as_str());
                assignment.title = part("title").unwrap_or_default();
                // Any other word than `Score` means that the cells are not points.
                let maximum = part("maximum").map(|text| text.trim_end_matches(" Score"));
                assignment.maximum = maximum.or(assignment.maximum);
            }

            // Canvas computes such a column from the others.
            let is_total = assignment.maximum == Some("(read only)");
            if !self.identifies(header, column) && !is_total {
                assignments.push(assignment);
            }
        }
        assignments
    }
}

/// Returns the column of the first of `titles` that the header has.
pub(super) fn find_column(header: &[String], titles: &[&str]) -> Option<usize> {
    titles.iter().find_map(|title| {
        let title = letters(title);
        header.iter().position(|cell| letters(cell) == title)
    })
}

/// Returns a title without case, spaces and punctuation.
pub(super) fn letters(title: &str) -> String {
    title
        .to_lowercase()
        .replace(|c: char| !c.is_alphanumeric(), "")
}
