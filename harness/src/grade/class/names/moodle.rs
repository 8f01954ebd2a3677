//! Moodle's names: `AUTHOR_ID_assignsubmission_file`, with the files in that folder or after it.
//!
//! In a group assignment, the author and the ID are those of the group. The worksheet has only its
//! name.

use std::sync::LazyLock;

use regex::{Captures, Regex};
use unicode_normalization::UnicodeNormalization;

use super::{ExportedName, System, compile, is_same_name};
use crate::grade::class::table::StudentTable;

/// The author in an assignment that is graded anonymously.
pub(in crate::grade::class) const ANONYMOUS: &str = "Participant";

static NAME: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"(?sx)^
        (?<owner>(?<author>[^_]*) (?:_(?<id>[0-9]+))?)
        _assignsubmission_(?:file|onlinetext)_?
        (?<file>.*)
        $",
    )
});

/// An ampersand, with the rest of the HTML entity that it starts.
static AMPERSAND: LazyLock<Regex> = LazyLock::new(|| compile("&([a-zA-Z0-9#]{1,8};)?"));

pub(super) fn parse(name: &str) -> Option<ExportedName> {
    let captures = NAME.captures(name)?;
    let part = |group: &str| {
        let text = captures.name(group).map(|part| part.as_str());
        text.unwrap_or_default().to_owned()
    };
    Some(ExportedName {
        system: System::Moodle,
        owner: part("owner"),
        author: part("author"),
        id: part("id"),
        file: part("file"),
    })
}

/// Returns the rows of the group or the student from whom Moodle would have built `name`.
pub(super) fn find(name: &ExportedName, table: &StudentTable) -> Vec<usize> {
    if let Some(members) = table.groups.get(&String::from_iter(name.author.nfc())) {
        return members.clone();
    }

    let is_author = |&row: &usize| {
        let student = &table.rows[row].student;
        match table.group(row) {
            // Before version 4.1, each member has a copy under both names.
            Some(group) => group_authors(group)
                .iter()
                .any(|group| is_same_name(&name.author, &format!("{group}{}", student.name))),
            None if student.name.is_empty() || name.author == ANONYMOUS => true,
            None => is_same_name(&name.author, &student.name),
        }
    };
    Vec::from_iter(table.find(&name.id).filter(is_author))
}

/// Returns the authors under which Moodle exports the group `name`. Only some versions escape it
/// for HTML first.
pub(in crate::grade::class) fn group_authors(name: &str) -> [String; 2] {
    let escape = |found: &Captures<'_>| {
        let entity = found.get(1).map_or("amp;", |entity| entity.as_str());
        format!("&{entity}")
    };
    let escaped = AMPERSAND.replace_all(name, escape);
    let escaped = escaped.replace('<', "&lt;").replace('>', "&gt;");
    [name, &escaped].map(|name| String::from_iter(to_author(name).nfc()))
}

/// Returns the path under which Moodle accepts feedback, without an extension.
pub(in crate::grade::class) fn feedback_stem(author: &str, id: &str) -> String {
    let author = to_author(author);
    format!("{author}_{id}_assignsubmission_file_/{author}")
}

/// Removes the characters that Moodle allows in no file's name, and those that end an author.
fn to_author(name: &str) -> String {
    let is_removed = |c: char| c.is_control() || r#"&<>"`|':\/"#.contains(c);
    name.replace('_', " ").replace(is_removed, "")
}
