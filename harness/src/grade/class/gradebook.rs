//! Writes the roster back with the points, for `--gradebook`.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use checker::formatting::pluralize;
use results::Exit;
use results::document::{ClassDocument, GradeDocument, Points};
use results::quote::{escape_formula, is_formula};

use super::table::{StudentTable, is_points_possible};
use crate::error::FatalError;

/// The cell with which Canvas excuses a student from an assignment.
const EXCUSED: &str = "EX";

/// A roster, and the place in it for the points.
#[derive(Debug, Clone)]
pub(crate) struct Gradebook {
    path: PathBuf,
    table: StudentTable,
    column: usize,
    is_new_column: bool,
}

/// A gradebook that is ready to be written.
pub(crate) struct FilledGradebook {
    pub(crate) bytes: Vec<u8>,
    /// Says how many students have points, and where.
    pub(crate) summary: String,
}

impl Gradebook {
    /// Chooses the column that has the title `column`, or else one of `suite_titles`. If there is
    /// none, adds one.
    pub(crate) fn new(
        path: &Path,
        mut table: StudentTable,
        column: Option<&str>,
        suite_titles: [&str; 2],
    ) -> Result<Self, FatalError> {
        let mut titles = column.map_or(suite_titles.to_vec(), |title| vec![title]);
        titles.retain(|title| !title.trim().is_empty());
        let Some(new_title) = titles.first() else {
            return Err(FatalError::usage("--column needs a title"));
        };

        let found = if table.columns.is_worksheet {
            check_worksheet(&table, column)?;
            table.worksheet_column("Grade")
        } else {
            find_assignment(&table, &titles)?
        };
        if found.is_none() {
            table.header.push(escape_formula(new_title));
            let students = table.rows.iter_mut().map(|row| &mut row.cells);
            for cells in students.chain(&mut table.subheaders) {
                cells.push(String::new());
            }
        }
        Ok(Self {
            path: path.to_owned(),
            column: found.unwrap_or(table.header.len() - 1),
            is_new_column: found.is_none(),
            table,
        })
    }

    /// Enters the points of every student whose items are all decided.
    pub(crate) fn fill(mut self, class: &ClassDocument) -> Result<FilledGradebook, FatalError> {
        let mut grades = BTreeMap::new();
        for submission in &class.submissions {
            for student in &submission.students {
                grades.insert(student.id.as_str(), &submission.grade);
            }
        }
        let max_points = class.submissions[0].grade.max_points;
        let possible = self
            .table
            .subheaders
            .iter()
            .position(|cells| is_points_possible(cells));
        if let Some(row) = possible.filter(|_| self.is_new_column) {
            self.table.subheaders[row][self.column] = max_points.to_string();
        }

        let max_column = self.table.worksheet_column("Maximum Grade");
        let mut count = 0;
        let mut scaled_to = None;
        for row in &mut self.table.rows {
            let maximum = match (max_column, possible) {
                (Some(column), _) => row.cells[column].as_str(),
                (None, Some(row)) => &self.table.subheaders[row][self.column],
                (None, None) => "",
            };
            let scale = Scale::parse(maximum, self.table.delimiter, max_points);
            let grade = grades.get(row.student.id.as_str());
            if let Some(points) = grade.and_then(|grade| final_points(grade))
                && !row.cells[self.column].trim().eq_ignore_ascii_case(EXCUSED)
            {
                row.cells[self.column] = scale.format(points);
                scaled_to = scale.is_scaled().then(|| scale.format(max_points.into()));
                count += 1;
            }
        }

        let mut summary = format!(
            "{} has the points of {count} of {} in the {}column {:?}",
            self.path.display(),
            pluralize(self.table.rows.len(), "student"),
            if self.is_new_column { "new " } else { "" },
            self.table.header[self.column],
        );
        if let Some(maximum) = scaled_to {
            summary += &format!(", scaled from {max_points} to {maximum}");
        }
        let bytes = to_csv(&self.table)?;
        Ok(FilledGradebook {
            bytes,
            summary: summary + ".",
        })
    }
}

fn check_worksheet(table: &StudentTable, column: Option<&str>) -> Result<(), FatalError> {
    if column.is_some() {
        let reason = "Moodle's worksheet has only one column for points";
        return Err(FatalError::ignored_flag("--column", reason));
    }
    if table.worksheet_column("Maximum Grade").is_none() {
        let message = "the worksheet has no column `Maximum Grade`. In Moodle, set the type of \
                       grade to Point, and download it again.";
        return Err(FatalError::new(Exit::BadData, message));
    }
    Ok(())
}

/// Returns the column of the first of `titles` that the table has. Canvas adds the ID of the
/// assignment, as in `Lab 1 (501)`.
fn find_assignment(table: &StudentTable, titles: &[&str]) -> Result<Option<usize>, FatalError> {
    for title in titles {
        let has_title = |&column: &usize| {
            let cell = table.header[column].trim();
            let without_id = cell
                .strip_suffix(')')
                .and_then(|rest| rest.rsplit_once(" ("));
            cell == *title
                || without_id.is_some_and(|(name, id)| name == *title && id.parse::<u64>().is_ok())
        };
        let mut columns = Vec::from_iter((0..table.header.len()).filter(has_title));
        columns
            .retain(|column| *column != table.columns.id && !table.columns.names.contains(column));

        if let [first, second, ..] = columns[..] {
            return Err(FatalError::usage(format!(
                "the roster has the columns {:?} and {:?}. Give one complete title with --column",
                table.header[first], table.header[second]
            )));
        }
        if let Some(column) = columns.pop() {
            return Ok(Some(column));
        }
    }
    Ok(None)
}

/// Returns the points of a grade in which nothing is left to decide.
fn final_points(grade: &GradeDocument) -> Option<Points> {
    grade.score().filter(|_| grade.undecided_items().is_empty())
}

/// Converts the points of a suite to those of a column.
struct Scale {
    factor: f64,
    has_decimal_comma: bool,
}

impl Scale {
    /// `maximum` is the cell with the column's highest number of points, which may be empty.
    fn parse(maximum: &str, delimiter: u8, max_points: u32) -> Self {
        let has_decimal_comma = match maximum.rfind([',', '.']) {
            Some(offset) => maximum[offset..].starts_with(','),
            None => delimiter == b';',
        };
        // Any other separator groups thousands.
        let number = if has_decimal_comma {
            maximum.replace('.', "").replace(',', ".")
        } else {
            maximum.replace(',', "")
        };
        let factor = number.trim().parse::<f64>().unwrap_or(0.0) / f64::from(max_points);
        Self {
            factor: if factor.is_normal() { factor } else { 1.0 },
            has_decimal_comma,
        }
    }

    fn is_scaled(&self) -> bool {
        (self.factor - 1.0).abs() > f64::EPSILON
    }

    fn format(&self, points: Points) -> String {
        let text = ((f64::from(points) * self.factor * 100.0).round() / 100.0).to_string();
        if self.has_decimal_comma {
            text.replace('.', ",")
        } else {
            text
        }
    }
}

/// Returns the table in UTF-8. Canvas cannot import tabs, so they become commas.
fn to_csv(table: &StudentTable) -> io::Result<Vec<u8>> {
    let start = if table.has_byte_order_mark {
        "\u{feff}"
    } else {
        ""
    };
    let mut writer = csv::WriterBuilder::new()
        .delimiter(if table.delimiter == b';' { b';' } else { b',' })
        .from_writer(Vec::from(start));

    writer.write_record(&table.header)?;
    for cells in &table.subheaders {
        writer.write_record(cells)?;
    }
    for row in &table.rows {
        let mut cells = row.cells.clone();
        for &column in &table.columns.names {
            if is_formula(&cells[column]) {
                cells[column] = escape_formula(&cells[column]);
            }
        }
        writer.write_record(cells)?;
    }
    writer.into_inner().map_err(csv::IntoInnerError::into_error)
}
