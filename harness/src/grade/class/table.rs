//! Reads the table of students that `--roster` names.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;
use std::sync::LazyLock;

use checker::text::{decode, has_byte_order_mark, read_bytes};
use regex::Regex;
use results::Exit;
use results::document::Student;
use results::quote::escape_and_truncate_end;

pub(super) use super::columns::TableKind;
use super::columns::{Assignment, Columns, find_column};
use super::names::moodle::group_authors;
use crate::error::FatalError;

const BYTE_ORDER_MARK: char = '\u{feff}';
/// The number of characters of a line that an error quotes.
const MAX_QUOTED_CHARS: usize = 80;

/// An integer in the notation of a fraction, such as `4101.0` or `1.2E+11`.
static FRACTION: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"^[0-9]+[.,](?:0+|[0-9]+[Ee]\+[0-9]+)$").expect("the pattern is valid")
});

/// A gradebook of Canvas or Blackboard, a worksheet of Moodle, or a plain table with IDs and names.
#[derive(Debug, Clone)]
pub(crate) struct StudentTable {
    /// The whole file as UTF-8, with any byte order mark.
    pub(super) text: String,
    /// The titles of the columns.
    pub(super) header: Vec<String>,
    /// The rows between the header and the students, such as Canvas's `Points Possible`.
    pub(super) subheaders: Vec<Vec<String>>,
    pub(super) rows: Vec<StudentRow>,
    pub(super) columns: Columns,
    pub(super) delimiter: u8,
    /// The rows of the members of each group, by the authors that Moodle gives its files.
    pub(super) groups: BTreeMap<String, Vec<usize>>,
    /// The position in `rows` of each ID.
    by_id: BTreeMap<String, usize>,
    /// The same for Blackboard's `Student ID`. One that several students have leads nowhere.
    by_second_id: BTreeMap<String, Option<usize>>,
}

/// One student. There are as many cells as the header has.
#[derive(Debug, Clone)]
pub(super) struct StudentRow {
    pub(super) student: Student,
    pub(super) cells: Vec<String>,
}

/// A line number and the cells that start there.
type Record = (u64, Vec<String>);

impl StudentTable {
    pub(crate) fn read(path: &Path) -> Result<Self, FatalError> {
        let name = format!("--roster {}", path.display());
        let bytes = File::open(path)
            .and_then(read_bytes)
            .map_err(|error| FatalError::unreadable(&name, &error))?;
        Self::parse(&bytes)
            .map_err(|cause| FatalError::new(Exit::BadData, format!("{name}: {cause}")))
    }

    /// Reads the roster that a class has stored.
    pub(super) fn restore(text: &str) -> Result<Self, FatalError> {
        Self::parse(text.as_bytes()).map_err(|cause| {
            let message = format!("the stored roster is damaged: {cause}. Pass --roster again");
            FatalError::new(Exit::BadData, message)
        })
    }

    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let text = decode(bytes).map_err(|error| format!("{error}, and as CSV"))?;
        for delimiter in *b",;\t" {
            let mut records = read_records(&text, delimiter);
            if let Some((_, header)) = records.next()
                && let Some(columns) = Columns::find(&header)
            {
                check_quotes(&text, delimiter)?;
                let mark = has_byte_order_mark(bytes).then_some(BYTE_ORDER_MARK);
                let mut table = Self {
                    text: String::from_iter(mark) + &text,
                    header,
                    subheaders: Vec::new(),
                    rows: Vec::new(),
                    columns,
                    delimiter,
                    groups: BTreeMap::new(),
                    by_id: BTreeMap::new(),
                    by_second_id: BTreeMap::new(),
                };
                table.add_records(records.collect())?;
                table.add_groups()?;
                return Ok(table);
            }
        }

        let (line, cells) = read_records(&text, b',').next().unwrap_or((1, Vec::new()));
        Err(format!(
            "line {line} is not the header of a roster.\n  \
             Expected: the gradebook of Canvas or Blackboard, Moodle's grading worksheet in \
             English, or the columns `id` and `name`\n  Actual:   {}",
            escape_and_truncate_end(&cells.join(","), MAX_QUOTED_CHARS)
        ))
    }

    fn add_records(&mut self, records: Vec<Record>) -> Result<(), String> {
        let mut lines = Vec::new();
        for (line, mut cells) in records {
            if cells.len() > self.header.len() {
                return Err(format!(
                    "line {line} has {} cells, but the header has {}. Put names with a comma into \
                     quotes, and give every column a title",
                    cells.len(),
                    self.header.len()
                ));
            }
            cells.resize(self.header.len(), String::new());

            let student = self.columns.student(&cells);
            // Two quotes that were left open close each other.
            if student.id.contains('\n') || student.name.contains('\n') {
                return Err(open_quote_message(line));
            }
            if student.id.is_empty() {
                let is_subheader = student.name.is_empty() || is_points_possible(&cells);
                if !is_subheader || !self.rows.is_empty() {
                    return Err(format!("line {line} has no ID. Add it, or delete the row"));
                }
                // The header does not show this if the teacher has moved its columns.
                if is_points_possible(&cells) {
                    self.columns.kind = TableKind::Canvas;
                }
                self.subheaders.push(cells);
                continue;
            }
            if FRACTION.is_match(&student.id) {
                return Err(format!(
                    "line {line} has the ID {:?}, which a spreadsheet has reformatted as a number. \
                     Export the roster again, or save that column as text",
                    student.id
                ));
            }

            if let Some(first) = self.by_id.insert(student.id.clone(), self.rows.len()) {
                return Err(format!(
                    "line {line} repeats the ID {:?} of line {}. Keep one row for each student",
                    student.id, lines[first]
                ));
            }
            if let Some(id) = self.columns.second_id.map(|column| cells[column].trim())
                && !id.is_empty()
            {
                let row = self.by_second_id.entry(id.to_owned());
                row.and_modify(|row| *row = None)
                    .or_insert(Some(self.rows.len()));
            }
            lines.push(line);
            self.rows.push(StudentRow { student, cells });
        }

        if self.rows.is_empty() {
            return Err("the table has no students".to_owned());
        }
        Ok(())
    }

    /// Returns the position in `rows` of the student with this ID.
    pub(super) fn find(&self, id: &str) -> Option<usize> {
        self.by_id.get(id).copied()
    }

    /// Like [`Self::find`], for a name that a person has given. Blackboard's table has a second ID.
    pub(super) fn find_any(&self, id: &str) -> Option<usize> {
        self.find(id).or_else(|| *self.by_second_id.get(id)?)
    }

    /// Indexes the groups of Moodle's worksheet. Fails if two would have files of the same name.
    fn add_groups(&mut self) -> Result<(), String> {
        let mut groups: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for row in 0..self.rows.len() {
            let Some(name) = self.group(row) else {
                continue;
            };
            for author in BTreeSet::from(group_authors(name)) {
                let members = groups.entry(author).or_default();
                if let Some(other) = members.first().and_then(|&first| self.group(first))
                    && other != name
                {
                    return Err(format!(
                        "Moodle gives the files of the groups {other:?} and {name:?} the same \
                         name. Rename one group, and download the files and the worksheet again"
                    ));
                }
                members.push(row);
            }
        }
        self.groups = groups;
        Ok(())
    }

    pub(super) fn kind(&self) -> TableKind {
        self.columns.kind
    }

    pub(super) fn has_byte_order_mark(&self) -> bool {
        self.text.starts_with(BYTE_ORDER_MARK)
    }

    /// Returns the columns that may hold the points of an assignment.
    pub(super) fn assignments(&self) -> Vec<Assignment<'_>> {
        let maxima = self.subheaders.iter().find(|row| is_points_possible(row));
        self.columns
            .assignments(&self.header, maxima.map(Vec::as_slice))
    }

    /// Returns the column of Moodle's worksheet that has this title.
    pub(super) fn worksheet_column(&self, title: &str) -> Option<usize> {
        find_column(&self.header, &[title]).filter(|_| self.kind() == TableKind::Moodle)
    }

    /// Returns whether Moodle's worksheet marks the submission of a student as late.
    pub(super) fn is_late(&self, row: usize) -> bool {
        let status = self.columns.status;
        status.is_some_and(|column| self.rows[row].cells[column].contains(" late"))
    }

    /// Returns the group of a student in Moodle's worksheet.
    pub(super) fn group(&self, row: usize) -> Option<&str> {
        let name = self.rows[row].cells[self.columns.group?].trim();
        Some(name).filter(|name| !name.is_empty())
    }
}

/// Returns whether a row is the one in which Canvas has the maximum of each column.
pub(super) fn is_points_possible(cells: &[String]) -> bool {
    cells.iter().any(|cell| cell.trim() == "Points Possible")
}

/// Fails unless each cell that starts with a quote also ends with one. The CSV reader would take
/// all that follows for a part of that cell.
fn check_quotes(text: &str, delimiter: u8) -> Result<(), String> {
    let ends = format!(r"{}\r\n", char::from(delimiter));
    let cell = format!(r#""(?:[^"]|"")*" *|[^"{ends}][^{ends}]*"#);
    let cells = Regex::new(&format!(r"^(?:(?:{cell})?(?:[{ends}]|$))*"));
    let valid = cells.expect("the pattern is valid").find(text);

    let valid_text = valid.map_or("", |valid| valid.as_str());
    if valid_text.len() == text.len() {
        return Ok(());
    }
    let line = valid_text.matches('\n').count() as u64 + 1;
    Err(open_quote_message(line))
}

fn open_quote_message(line: u64) -> String {
    format!("line {line} has a quote that is not closed at the end of its cell. Add the second \"")
}

/// Returns the rows that are not empty, without the empty cells at their ends.
fn read_records(text: &str, delimiter: u8) -> impl Iterator<Item = Record> {
    let reader = csv::ReaderBuilder::new()
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true)
        .from_reader(text.as_bytes());

    reader.into_records().filter_map(|record| {
        let record = record.expect("flexible rows of valid text have no errors");
        let mut cells = Vec::from_iter(record.iter().map(str::to_owned));
        cells.truncate(cells.iter().rposition(|cell| !cell.trim().is_empty())? + 1);

        // The position is that of the line ends before the record.
        let position = record.position()?;
        let rest = text.as_bytes()[position.byte() as usize..].iter();
        let line_ends = rest.take_while(|byte| b"\r\n".contains(byte));
        let skipped_lines = line_ends.filter(|byte| **byte == b'\n').count();
        Some((position.line() + skipped_lines as u64, cells))
    })
}
