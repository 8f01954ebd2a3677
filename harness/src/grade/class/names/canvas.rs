//! Canvas's names: `AUTHOR[_LATE]_ID_FILEID_FILE`.
//!
//! The author is a student or a group. A gradebook has no groups, so the ID decides. It is that of
//! the student, or of one member.

use std::sync::LazyLock;

use regex::Regex;

use super::{ExportedName, System, compile, is_same_name};
use crate::grade::class::table::{StudentTable, TableKind};

/// The smallest ID that is hardly a number in a name that a student has chosen.
const MIN_DISTINCTIVE_ID: u64 = 1000;

/// The part of a name that follows its author.
static AFTER_AUTHOR: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"(?sx)^
        (?<late>LATE_|late_)?
        (?<id>[1-9][0-9]* | anon_[0-9A-Za-z]{5})_
        (?:(?<file_id>[1-9][0-9]{0,17})_(?<file>.+) | (?<text>(?:text|link)\.html))
        $",
    )
});

/// A name with a date and a time of day where Canvas has the IDs of the student and the file.
static TIMESTAMPED: LazyLock<Regex> =
    LazyLock::new(|| compile(r"^20\d\d[01]\d[0-3]\d_[0-2]\d(?:[0-5]\d){1,2}$"));

/// Returns the parts of `name` and the row of its student, if exactly one row fits.
pub(super) fn find(name: &str, table: &StudentTable) -> Option<(ExportedName, usize)> {
    let mut matches = Vec::new();
    for reading in readings(name) {
        let Some(row) = table.find(&reading.id) else {
            continue;
        };
        let student = &table.rows[row].student;
        if !reading.author.is_empty() && is_same_name(&reading.author, &student.name) {
            return Some((reading, row));
        }
        if table.kind() == TableKind::Canvas || is_distinctive(&reading) {
            matches.push((reading, row));
        }
    }
    // Only early versions of Canvas mark a file as `late`, so a group's name may end with it.
    let last = matches.pop();
    last.filter(|(_, row)| matches.iter().all(|(_, other)| other == row))
}

/// Returns the parts of a name that fits no row. Canvas's names have no fixed word, so one that
/// could be an ordinary name has none.
pub(super) fn parse(name: &str) -> Option<ExportedName> {
    let mut plausible = readings(name).into_iter();
    plausible.find(|reading| !reading.author.contains('_') && is_distinctive(reading))
}

/// Returns the name under which Canvas accepts feedback on the file `name`, without an extension.
pub(in crate::grade::class) fn feedback_stem(name: &ExportedName) -> Option<String> {
    let System::Canvas { file_id, .. } = name.system else {
        return None;
    };
    // Canvas takes the first two numbers between underscores for the IDs.
    let mut author = name.author.replace('_', "");
    if is_number(&author) {
        author.insert_str(0, "group");
    }
    let parts = [author, name.id.clone(), file_id?.to_string()];
    let ids = Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty()));
    Some(ids.join("_") + "_feedback")
}

/// Returns each way in which Canvas may have built `name`, the shortest author first.
fn readings(name: &str) -> Vec<ExportedName> {
    let mut readings = Vec::from_iter(read("", name));
    for (offset, _) in name.match_indices('_') {
        let author = &name[..offset];
        let mut inner_words = author.split('_');
        let last_word = inner_words.next_back().unwrap_or_default();
        inner_words.next();
        // Canvas removes numbers between underscores from an author.
        if inner_words.any(is_number) || author.contains("_attempt_") {
            break;
        }
        // These words belong to the previous reading.
        if !["LATE", "anon"].contains(&last_word) {
            readings.extend(read(author, &name[offset + 1..]));
        }
    }
    readings
}

fn read(author: &str, rest: &str) -> Option<ExportedName> {
    let captures = AFTER_AUTHOR.captures(rest)?;
    let part = |group: &str| captures.name(group).map(|part| part.as_str());
    let id = part("id")?.to_owned();
    Some(ExportedName {
        system: System::Canvas {
            file_id: part("file_id").and_then(|number| number.parse().ok()),
            is_late: part("late").is_some(),
        },
        owner: match author {
            "" => id.clone(),
            _ => format!("{author}_{id}"),
        },
        author: author.to_owned(),
        id,
        file: part("file").or(part("text"))?.to_owned(),
    })
}

/// Returns whether the numbers of a reading are hardly anything but Canvas's IDs.
fn is_distinctive(reading: &ExportedName) -> bool {
    let System::Canvas { file_id, .. } = reading.system else {
        return false;
    };
    let numbers = [reading.id.parse().ok(), file_id];
    let mut numbers = numbers.into_iter().flatten();
    let pair = format!("{}_{}", reading.id, file_id.unwrap_or_default());
    numbers.all(|number| number >= MIN_DISTINCTIVE_ID) && !TIMESTAMPED.is_match(&pair)
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}
