//! Writes the points into a table that the roster's system imports, for `--gradebook`.
//!
//! An import takes every cell for a change, and the roster is as old as its export. So the table
//! has only the columns that identify a student, and ours.

use std::collections::BTreeMap;
use std::io;

use checker::formatting::pluralize;
use results::Exit;
use results::document::{ClassDocument, Points, Record};
use results::quote::{escape_formula, is_formula};

use super::columns::{Assignment, letters};
use super::scale::Scale;
use super::table::{StudentTable, TableKind, is_points_possible};
use crate::error::FatalError;

/// The cell with which Canvas excuses a student from an assignment.
const EXCUSED: &str = "EX";
const MAXIMUM_TITLE: &str = "Maximum Grade";
/// The column without which Moodle refuses a worksheet. It protects grades that are newer.
const MODIFIED_TITLE: &str = "Last modified (grade)";

/// A roster, and the place in it for the points.
#[derive(Debug, Clone)]
pub(crate) struct Gradebook {
    table: StudentTable,
    column: usize,
    is_new_column: bool,
    /// The scale of each row.
    scales: Vec<Scale>,
}

/// A gradebook that is ready to be written.
pub(crate) struct FilledGradebook {
    pub(crate) bytes: Vec<u8>,
    /// Says how many students have points, and where. It continues after the name of the file.
    pub(crate) summary: String,
}

impl Gradebook {
    /// Returns the gradebook of a class. `column` replaces the one that its `record` has.
    pub(crate) fn of_record(
        record: Option<&Record>,
        column: Option<&str>,
        suite_titles: [&str; 2],
    ) -> Result<Self, FatalError> {
        let Some(roster) = record.and_then(|record| record.roster.as_ref()) else {
            return Err(FatalError::usage(
                "--gradebook needs a roster, and these results have none. Grade the class with \
                 --roster FILE",
            ));
        };
        let column = column.or(record.and_then(|record| record.column.as_deref()));
        Self::new(StudentTable::restore(roster)?, column, suite_titles)
    }

    /// Chooses the column that has the title `column`, or else one of `suite_titles`. If there is
    /// none, adds one.
    pub(super) fn new(
        table: StudentTable,
        column: Option<&str>,
        suite_titles: [&str; 2],
    ) -> Result<Self, FatalError> {
        if table.kind() == TableKind::Moodle {
            return Self::for_worksheet(table, column);
        }
        let mut titles = column.map_or(suite_titles.to_vec(), |title| vec![title]);
        titles.retain(|title| !title.trim().is_empty());
        let Some(new_title) = titles.first() else {
            return Err(FatalError::usage("--column needs a title"));
        };

        let Some(assignment) = find_assignment(&table, &titles)? else {
            refuse_similar_column(&table, &titles, column.is_some())?;
            return Ok(Self::with_new_column(table, new_title));
        };
        let scale = match assignment.maximum {
            None if table.kind() == TableKind::Plain => Scale::unscaled(table.delimiter),
            maximum => read_scale(&table, assignment.column, maximum.unwrap_or_default())?,
        };
        Ok(Self {
            column: assignment.column,
            is_new_column: false,
            scales: vec![scale; table.rows.len()],
            table,
        })
    }

    fn with_new_column(mut table: StudentTable, title: &str) -> Self {
        table.header.push(escape_formula(title));
        let students = table.rows.iter_mut().map(|row| &mut row.cells);
        for cells in students.chain(&mut table.subheaders) {
            cells.push(String::new());
        }
        Self {
            column: table.header.len() - 1,
            is_new_column: true,
            scales: vec![Scale::unscaled(table.delimiter); table.rows.len()],
            table,
        }
    }

    fn for_worksheet(table: StudentTable, column: Option<&str>) -> Result<Self, FatalError> {
        if column.is_some() {
            let reason = "Moodle's worksheet has only one column for points";
            return Err(FatalError::ignored_flag("--column", reason));
        }
        let columns = ["Grade", MAXIMUM_TITLE].map(|title| table.worksheet_column(title));
        let [Some(column), Some(max_column)] = columns else {
            let message = "the worksheet has no column `Maximum Grade`. In Moodle, set the type of \
                           grade to Point, and download it again.";
            return Err(FatalError::new(Exit::BadData, message));
        };

        let mut scales = Vec::new();
        for row in &table.rows {
            scales.push(read_scale(&table, column, row.cells[max_column].trim())?);
        }
        Ok(Self {
            table,
            column,
            is_new_column: false,
            scales,
        })
    }

    /// Enters the points of every student whose items are all current and decided.
    pub(crate) fn fill(mut self, class: &ClassDocument) -> io::Result<FilledGradebook> {
        let max_points = class.max_points();
        let mut subheaders = self.table.subheaders.iter_mut();
        if self.is_new_column
            && let Some(maxima) = subheaders.find(|cells| is_points_possible(cells))
        {
            maxima[self.column] = max_points.to_string();
        }

        // These systems take an empty cell for the removal of a grade.
        let omits_rows = matches!(self.table.kind(), TableKind::Canvas | TableKind::Blackboard);
        let points_by_id = final_points(class);
        let mut rows = Vec::new();
        let mut count = 0;
        for (row, scale) in self.table.rows.iter().zip(&self.scales) {
            let mut cells = row.cells.clone();
            let cell = &mut cells[self.column];
            let is_excused = cell.trim().eq_ignore_ascii_case(EXCUSED);
            match points_by_id.get(row.student.id.as_str()) {
                Some(&points) if !is_excused => {
                    *cell = scale.format(points, max_points);
                    count += 1;
                }
                _ if omits_rows => continue,
                _ if is_excused => {}
                _ => cell.clear(),
            }
            rows.push(cells);
        }

        let mut summary = format!(
            "has the points of {count} of {} in the {}column {:?}",
            pluralize(self.table.rows.len(), "student"),
            if self.is_new_column { "new " } else { "" },
            self.table.header[self.column],
        );
        if let Some(maximum) = self.scales[0].other_maximum(max_points) {
            summary += &format!(", scaled from {max_points} to {maximum}");
        }
        Ok(FilledGradebook {
            bytes: self.to_csv(rows)?,
            summary: summary + ".",
        })
    }

    /// Returns the table with these `rows` in UTF-8. Canvas cannot import tabs, so they become
    /// commas.
    fn to_csv(&self, mut rows: Vec<Vec<String>>) -> io::Result<Vec<u8>> {
        let table = &self.table;
        for cells in &mut rows {
            for &column in table.columns.names.iter().chain(&table.columns.group) {
                if is_formula(&cells[column]) {
                    cells[column] = escape_formula(&cells[column]);
                }
            }
        }

        let needed = [MAXIMUM_TITLE, MODIFIED_TITLE].map(|title| table.worksheet_column(title));
        let mut columns = Vec::from_iter(0..table.header.len());
        columns.retain(|&column| {
            let is_ours = column == self.column || needed.contains(&Some(column));
            is_ours || table.columns.identifies(&table.header, column)
        });

        let mark = table.has_byte_order_mark().then_some("\u{feff}");
        let mut writer = csv::WriterBuilder::new()
            .delimiter(if table.delimiter == b';' { b';' } else { b',' })
            .from_writer(Vec::from(mark.unwrap_or_default()));
        let headers = [&table.header].into_iter().chain(&table.subheaders);
        for cells in headers.chain(&rows) {
            writer.write_record(columns.iter().map(|&column| &cells[column]))?;
        }
        writer.into_inner().map_err(csv::IntoInnerError::into_error)
    }
}

/// Returns the points of the students for whom nothing is left to decide, by their IDs.
fn final_points(class: &ClassDocument) -> BTreeMap<&str, Points> {
    let mut points_by_id = BTreeMap::new();
    for submission in class.current_submissions() {
        let grade = &submission.grade;
        if let Some(points) = grade.score().filter(|_| grade.undecided_items().is_empty()) {
            let ids = submission.students.iter().map(|student| &*student.id);
            points_by_id.extend(ids.map(|id| (id, points)));
        }
    }
    points_by_id
}

/// Returns the column of the first of `titles` that the table has.
fn find_assignment<'a>(
    table: &'a StudentTable,
    titles: &[&str],
) -> Result<Option<Assignment<'a>>, FatalError> {
    for title in titles {
        let mut found = table.assignments();
        found.retain(|found| [found.title, table.header[found.column].trim()].contains(title));
        match found[..] {
            [] => {}
            [only] => return Ok(Some(only)),
            [first, second, ..] => {
                return Err(FatalError::usage(format!(
                    "the roster has the columns {:?} and {:?}. Give one complete title with \
                     --column",
                    table.header[first.column], table.header[second.column]
                )));
            }
        }
    }
    Ok(None)
}

/// Fails if a column may be the one that is meant by `titles`. A title that the teacher `has_named`
/// is doubted only for its case and punctuation.
fn refuse_similar_column(
    table: &StudentTable,
    titles: &[&str],
    has_named: bool,
) -> Result<(), FatalError> {
    let resembles = |column: &str, title: &str| {
        let [column, title] = [column, title].map(letters);
        let has_part = column.contains(&title) || title.contains(&column);
        column == title || (has_part && !has_named && !column.is_empty() && !title.is_empty())
    };
    for assignment in table.assignments() {
        if titles
            .iter()
            .any(|title| resembles(assignment.title, title))
        {
            let title = titles[0];
            let found = assignment.title;
            return Err(FatalError::usage(format!(
                "the roster has no column {title:?}, but it has {found:?}. Use --column to name \
                 that column, or a new one"
            )));
        }
    }
    Ok(())
}

fn read_scale(table: &StudentTable, column: usize, maximum: &str) -> Result<Scale, FatalError> {
    Scale::parse(maximum, table.delimiter).ok_or_else(|| {
        let message = format!(
            "cannot read the maximum of the roster's column {:?}.\n  \
             Expected: a positive number of points, such as 20 or 20.00\n  \
             Actual:   {maximum:?}\n\
             Correct it in the roster, and pass that with --roster.",
            table.header[column]
        );
        FatalError::new(Exit::BadData, message)
    })
}
