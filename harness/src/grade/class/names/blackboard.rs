//! Blackboard's names: `TITLE_USERNAME_attempt_TIME_FILE`.
//!
//! Both the title of the assignment and a username may contain `_`, so the title must be known to
//! tell `m_lee` from `lee`.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::{ExportedName, System, compile};
use crate::grade::class::table::StudentTable;

static NAME: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"(?s)^(?<owner>.+?)_attempt_(?<time>[0-9]{4}(?:-[0-9]{2}){5})_?(?<file>.*)$")
});

pub(super) fn parse(name: &str) -> Option<ExportedName> {
    let captures = NAME.captures(name)?;
    Some(ExportedName {
        system: System::Blackboard {
            time: captures["time"].to_owned(),
        },
        owner: captures["owner"].to_owned(),
        author: String::new(),
        id: String::new(),
        file: captures["file"].to_owned(),
    })
}

/// The titles that the assignment may have.
#[derive(Default)]
pub(super) struct Titles {
    /// Those of the roster's columns and of the suite.
    known: BTreeSet<String>,
    /// Those of the files that can be split in only one way.
    implied: BTreeSet<String>,
}

impl Titles {
    pub(super) fn new(table: &StudentTable, suite_title: &str, names: &[&str]) -> Self {
        let assignments = table.assignments().into_iter();
        let mut known = BTreeSet::from_iter(assignments.map(|column| column.title.to_owned()));
        known.insert(suite_title.to_owned());

        let mut implied = BTreeSet::new();
        for name in names.iter().filter_map(|name| parse(name)) {
            let mut candidates = Vec::from_iter(splits(&name.owner));
            if candidates.len() > 1 {
                candidates.retain(|(_, username)| table.find(username).is_some());
            }
            if let [(title, _)] = candidates[..] {
                implied.insert(title.to_owned());
            }
        }
        Self { known, implied }
    }

    /// Returns the row of the student whose files start with `owner`.
    pub(super) fn find(&self, owner: &str, table: &StudentTable) -> Option<usize> {
        let mut candidates = Vec::from_iter(splits(owner));
        candidates.retain(|(title, _)| self.known.contains(*title));
        if candidates.is_empty() {
            // A longer title would end with a part of the username.
            candidates.extend(splits(owner).find(|(title, _)| self.implied.contains(*title)));
        }

        let mut rows = candidates.iter().filter_map(|(_, name)| table.find(name));
        rows.next().filter(|_| rows.next().is_none())
    }
}

/// Returns each way to split `owner` into a title and a username, the shortest title first.
fn splits(owner: &str) -> impl Iterator<Item = (&str, &str)> {
    let offsets = owner.match_indices('_').map(|(offset, _)| offset);
    offsets.map(|offset| (&owner[..offset], &owner[offset + 1..]))
}
