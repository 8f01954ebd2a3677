//! Reads the table of students that `--roster` names.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use checker::text::{decode, has_byte_order_mark, read_bytes};
use results::Exit;
use results::document::Student;
use results::quote::escape_and_truncate_end;

use crate::error::FatalError;

/// The number of characters of a line that an error quotes.
const MAX_QUOTED_CHARS: usize = 80;

/// The titles of the columns of a plain table, without case, spaces and punctuation.
const ID_TITLES: [&str; 3] = ["id", "studentid", "sid"];
const NAME_TITLES: [&str; 4] = ["name", "fullname", "student", "studentname"];

/// A gradebook of Canvas, a grading worksheet of Moodle, or a plain table with IDs and names.
#[derive(Debug, Clone)]
pub(crate) struct StudentTable {
    /// The titles of the columns.
    pub(super) header: Vec<String>,
    /// The rows between the header and the students, such as Canvas's `Points Possible`.
    pub(super) subheaders: Vec<Vec<String>>,
    pub(super) rows: Vec<StudentRow>,
    pub(super) columns: Columns,
    pub(super) delimiter: u8,
    pub(super) has_byte_order_mark: bool,
    /// The position in `rows` of each ID.
    by_id: BTreeMap<String, usize>,
}

/// One student. There are as many cells as the header has.
#[derive(Debug, Clone)]
pub(super) struct StudentRow {
    pub(super) student: Student,
    pub(super) cells: Vec<String>,
}

/// The columns that identify a student.
#[derive(Debug, Clone)]
pub(super) struct Columns {
    pub(super) id: usize,
    /// The whole name, or the last and the first name. Anonymous grading in Moodle has none.
    pub(super) names: Vec<usize>,
    pub(super) is_worksheet: bool,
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

    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let text = decode(bytes).map_err(|error| format!("{error}, and as CSV"))?;
        for delimiter in *b",;\t" {
            let mut records = read_records(&text, delimiter);
            if let Some((_, header)) = records.next()
                && let Some(columns) = Columns::find(&header)
            {
                let mut table = Self {
                    header,
                    subheaders: Vec::new(),
                    rows: Vec::new(),
                    columns,
                    delimiter,
                    has_byte_order_mark: has_byte_order_mark(bytes),
                    by_id: BTreeMap::new(),
                };
                table.add_records(records.collect())?;
                return Ok(table);
            }
        }

        let (line, cells) = read_records(&text, b',').next().unwrap_or((1, Vec::new()));
        Err(format!(
            "line {line} is not the header of a roster.\n  \
             Expected: Canvas's gradebook, Moodle's grading worksheet in English, or the columns \
             `id` and `name`\n  Actual:   {}",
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
            if student.id.is_empty() {
                let is_subheader = student.name.is_empty() || is_points_possible(&cells);
                if !is_subheader || !self.rows.is_empty() {
                    return Err(format!("line {line} has no ID. Add it, or delete the row"));
                }
                self.subheaders.push(cells);
                continue;
            }

            if let Some(first) = self.by_id.insert(student.id.clone(), self.rows.len()) {
                return Err(format!(
                    "line {line} repeats the ID {:?} of line {}. Keep one row for each student",
                    student.id, lines[first]
                ));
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

    /// Returns the column of Moodle's worksheet that has this title.
    pub(super) fn worksheet_column(&self, title: &str) -> Option<usize> {
        find_column(&self.header, &[title]).filter(|_| self.columns.is_worksheet)
    }

    /// Returns whether Moodle's worksheet marks the submission of a student as late.
    pub(super) fn is_late(&self, row: usize) -> bool {
        let status = self.worksheet_column("Status");
        status.is_some_and(|column| self.rows[row].cells[column].contains(" late"))
    }

    /// Returns the rows of the members of each group in Moodle's worksheet, by [`group_key`].
    pub(super) fn groups(&self) -> BTreeMap<String, Vec<usize>> {
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        if let Some(column) = self.worksheet_column("Group") {
            for (index, row) in self.rows.iter().enumerate() {
                let members = groups.entry(group_key(&row.cells[column])).or_default();
                members.push(index);
            }
        }
        groups.remove("");
        groups
    }
}

impl Columns {
    fn find(header: &[String]) -> Option<Self> {
        let column = |titles: &[&str]| find_column(header, titles);
        if let Some(id) = column(&["Identifier"])
            && column(&["Grade"]).is_some()
        {
            return Some(Self {
                id,
                names: Vec::from_iter(column(&["Full name"])),
                is_worksheet: true,
            });
        }

        let names = match column(&NAME_TITLES) {
            Some(name) => vec![name],
            None => vec![column(&["last name"])?, column(&["first name"])?],
        };
        Some(Self {
            id: column(&ID_TITLES)?,
            names,
            is_worksheet: false,
        })
    }

    fn student(&self, cells: &[String]) -> Student {
        let mut id = cells[self.id].trim();
        if self.is_worksheet {
            // As in `Participant 7001`.
            id = id.rsplit(' ').next().unwrap_or(id);
        }
        let names = self.names.iter().map(|&column| cells[column].trim());
        Student {
            id: id.to_owned(),
            name: Vec::from_iter(names.filter(|name| !name.is_empty())).join(", "),
        }
    }
}

/// Returns whether a row is the one in which Canvas has the maximum of each column.
pub(super) fn is_points_possible(cells: &[String]) -> bool {
    cells[0].trim() == "Points Possible"
}

/// Returns the name of a group without the characters that Moodle changes in the names of files.
pub(super) fn group_key(name: &str) -> String {
    let changed = r#" _&<>"`|':\/"#;
    name.chars().filter(|c| !changed.contains(*c)).collect()
}

/// Returns the column of the first of `titles` that the header has.
fn find_column(header: &[String], titles: &[&str]) -> Option<usize> {
    let letters = |text: &str| text.to_lowercase().replace([' ', '_', '-'], "");
    titles.iter().find_map(|title| {
        let title = letters(title);
        header.iter().position(|cell| letters(cell) == title)
    })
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
