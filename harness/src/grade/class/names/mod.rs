//! Matches the names of submitted files with the rows of the roster.
//!
//! Canvas, Moodle and Blackboard build a name from fields that the roster has. Each has a module
//! that finds the rows from which it would have built the name. A name that matches several
//! students is assigned to none of them.

mod blackboard;
pub(super) mod canvas;
pub(super) mod moodle;
mod plain;
pub(super) mod uploads;

use unicode_normalization::UnicodeNormalization;

use super::table::{StudentTable, TableKind};

/// The system that has named a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum System {
    Blackboard {
        /// The time of the attempt, which sorts as text.
        time: String,
    },
    Canvas {
        /// The ID of the file, which grows with every upload. Typed text has none.
        file_id: Option<u64>,
        is_late: bool,
    },
    Moodle,
}

/// The parts of the name of an exported file.
#[derive(Debug, Clone)]
pub(super) struct ExportedName {
    pub(super) system: System,
    /// The part that all files of a student or a group share, in every attempt.
    pub(super) owner: String,
    /// The name of the student or the group, if the system has a field for it.
    pub(super) author: String,
    /// Their ID, likewise.
    pub(super) id: String,
    /// The name under which the system has the file.
    pub(super) file: String,
}

impl ExportedName {
    pub(super) fn is_late(&self) -> bool {
        matches!(self.system, System::Canvas { is_late: true, .. })
    }
}

/// The facts that the name of a file reveals.
#[derive(Debug, Clone, Default)]
pub(super) struct NameMatch {
    /// Its parts, if a learning management system has built it.
    pub(super) exported: Option<ExportedName>,
    /// The row of the student, or those of the members of the group.
    pub(super) rows: Vec<usize>,
}

impl NameMatch {
    fn new(exported: ExportedName, rows: impl IntoIterator<Item = usize>) -> Self {
        Self {
            exported: Some(exported),
            rows: Vec::from_iter(rows),
        }
    }
}

/// The roster, prepared for the names of one class.
pub(super) struct NameMatcher<'a> {
    table: Option<&'a StudentTable>,
    titles: blackboard::Titles,
}

impl<'a> NameMatcher<'a> {
    /// Prepares for the `names` of all files. The assignment may have the `title` of the suite.
    pub(super) fn new(table: Option<&'a StudentTable>, title: &str, names: &[&str]) -> Self {
        let mut titles = blackboard::Titles::default();
        if let Some(table) = table {
            titles = blackboard::Titles::new(table, title, names);
        }
        Self { table, titles }
    }

    /// Returns the parts of `name`, and the rows that it belongs to.
    ///
    /// A student chooses the end of a name, and may imitate another system there. The forms that
    /// are fixed from the start of the name therefore come first.
    pub(super) fn find(&self, name: &str) -> NameMatch {
        // The IDs of one system mean nothing in another.
        let table_for = |kind| {
            let fits = |table: &&StudentTable| [kind, TableKind::Plain].contains(&table.kind());
            self.table.filter(fits)
        };

        if let Some(exported) = moodle::parse(name) {
            let rows = table_for(TableKind::Moodle).map(|table| moodle::find(&exported, table));
            return NameMatch::new(exported, rows.unwrap_or_default());
        }
        if let Some(table) = table_for(TableKind::Canvas)
            && let Some((exported, row)) = canvas::find(name, table)
        {
            return NameMatch::new(exported, [row]);
        }
        if let Some(exported) = blackboard::parse(name) {
            let table = table_for(TableKind::Blackboard);
            let row = table.and_then(|table| self.titles.find(&exported.owner, table));
            return NameMatch::new(exported, row);
        }
        if let Some(exported) = canvas::parse(name) {
            return NameMatch::new(exported, []);
        }

        NameMatch {
            exported: None,
            rows: Vec::from_iter(self.table.and_then(|table| plain::find(name, table))),
        }
    }
}

/// Returns whether two spellings of a person's name differ only in their order, case, punctuation
/// and Unicode form. It only confirms a match by ID.
fn is_same_name(first: &str, second: &str) -> bool {
    let letters = |name: &str| {
        let mut letters = Vec::from_iter(name.to_lowercase().nfc());
        letters.retain(|letter| letter.is_alphanumeric());
        letters.sort_unstable();
        letters
    };
    letters(first) == letters(second)
}

fn compile(pattern: &str) -> regex::Regex {
    regex::Regex::new(pattern).expect("the pattern is valid")
}
