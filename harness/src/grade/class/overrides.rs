//! Applies the teacher's overrides: how to run a submission, and the points that it gets.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use results::document::{Adjustment, ClassDocument, Points};
use schemars::JsonSchema;
use serde::Deserialize;
use workloads::options::unknown_name_message;
use workloads::suite::Suite;
use workloads::syntax::{TableCursor, TomlFile};

use super::roster::RosterEntry;
use crate::error::FatalError;
use crate::os::read_text;
use crate::prepare::{PathPattern, hash_contents};
use crate::program::Settings;

/// One table of the `--overrides` file.
#[derive(Deserialize, JsonSchema)]
struct Override {
    program: Option<Patterns>,
    build: Option<String>,
    #[serde(default)]
    args: Vec<String>,
    points: Option<SetPoints>,
    reason: Option<String>,
}

/// One glob for all items, or a table like that of `splitbrain.toml`.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum Patterns {
    Shared(String),
    ByItem(BTreeMap<String, String>),
}

/// The total, or the points of some items.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum SetPoints {
    Total(f64),
    ByItem(BTreeMap<String, f64>),
}

/// Sets the options and the points of the submissions that the TOML file `file` names. `suite` must
/// have all items.
pub(super) fn apply_overrides(
    roster: &mut [RosterEntry],
    file: &Path,
    suite: &Suite,
) -> Result<(), FatalError> {
    let text = read_text(file).map_err(|error| FatalError::unreadable(file.display(), &error))?;
    TomlFile::parse(&text, |toml, overrides| {
        override_entries(roster, overrides, suite, &mut toml.cursor(""));
    })
    .map_err(|errors| FatalError::invalid_file("overrides", &file.to_string_lossy(), &errors))
}

fn override_entries(
    roster: &mut [RosterEntry],
    overrides: BTreeMap<String, Override>,
    suite: &Suite,
    cursor: &mut TableCursor<'_, '_>,
) {
    let by_key = index_by_key(roster);
    let mut overridden = BTreeSet::new();
    for (key, table) in overrides {
        let Some(&index) = by_key.get(&key) else {
            let known = by_key.keys().map(String::as_str);
            cursor.error(&key, unknown_name_message("submission", &key, known));
            continue;
        };

        let entry = &mut roster[index];
        if !overridden.insert(index) {
            let label = entry.label();
            cursor.error(&key, format!("{label} has another table. Combine the two"));
        }
        if let Err(message) = table.apply(entry, suite) {
            cursor.error(&key, format!("{key}: {message}"));
        }
    }
}

/// Returns the position of each submission by its name, the IDs of its students and its files.
fn index_by_key(roster: &[RosterEntry]) -> BTreeMap<String, usize> {
    let mut by_key = BTreeMap::new();
    for (index, entry) in roster.iter().enumerate() {
        let ids = entry.students.iter().map(|student| &student.id);
        for key in ids.chain(&entry.merged) {
            by_key.entry(key.clone()).or_insert(index);
        }
        by_key.insert(entry.name.clone(), index);
    }
    by_key
}

impl Override {
    fn apply(self, entry: &mut RosterEntry, suite: &Suite) -> Result<(), String> {
        let options = &mut entry.options;
        match self.program {
            Some(Patterns::Shared(pattern)) => options.pattern = Some(pattern),
            Some(Patterns::ByItem(patterns)) => options.item_patterns = patterns,
            None => {}
        }
        for pattern in options.pattern.iter().chain(options.item_patterns.values()) {
            PathPattern::new(pattern).map_err(|error| format!("`program`: {error}"))?;
        }
        if self.build.is_some() {
            options.build = self.build;
        }
        entry.args = self.args;

        let reason = self.reason.filter(|reason| !reason.trim().is_empty());
        entry.adjustment = match (self.points, reason) {
            (Some(points), Some(reason)) => Some(points.to_adjustment(reason, suite)?),
            (Some(_), None) => return Err("`points` needs a `reason` for the student".to_owned()),
            (None, Some(_)) => return Err("`reason` needs the `points` to set".to_owned()),
            (None, None) => None,
        };
        Ok(())
    }
}

impl SetPoints {
    fn to_adjustment(&self, reason: String, suite: &Suite) -> Result<Adjustment, String> {
        let mut adjustment = Adjustment {
            reason,
            ..Adjustment::default()
        };
        match self {
            Self::Total(total) => {
                let max_points = suite.items.iter().map(|item| item.points).sum();
                adjustment.total = Some(check_points(*total, max_points, "the suite")?);
            }
            Self::ByItem(items) => {
                for (id, points) in items {
                    let Some(item) = suite.items.iter().find(|item| item.id == *id) else {
                        let known = suite.items.iter().map(|item| item.id.as_str());
                        return Err(unknown_name_message("item", id, known));
                    };
                    let points = check_points(*points, item.points, &format!("item {id}"))?;
                    adjustment.items.insert(id.clone(), points);
                }
            }
        }
        Ok(adjustment)
    }
}

fn check_points(number: f64, max_points: u32, subject: &str) -> Result<Points, String> {
    if number > max_points.into() {
        return Err(format!(
            "`points` is {number}, but {subject} has only {max_points}"
        ));
    }
    Points::try_from(number).map_err(|error| format!("`points`: {error}"))
}

/// Ties each adjustment to the files that the submission had when it was first seen. If there is no
/// overrides file, `keeps_earlier` takes over the adjustments of the `earlier` result.
pub(super) fn track_adjustments(
    roster: &mut [RosterEntry],
    earlier: Option<&ClassDocument>,
    keeps_earlier: bool,
    settings: &Settings,
) {
    // The name of a row changes when its student first submits.
    let mut by_name = BTreeMap::new();
    let mut by_id = BTreeMap::new();
    for submission in earlier.iter().flat_map(|class| &class.submissions) {
        if let Some(adjustment) = &submission.grade.adjustment {
            by_name.insert(&submission.name, adjustment);
            by_id.extend(
                submission
                    .students
                    .iter()
                    .map(|student| (&student.id, adjustment)),
            );
        }
    }

    for entry in roster {
        let mut ids = entry.students.iter().map(|student| &student.id);
        let known = by_name
            .get(&entry.name)
            .or_else(|| ids.find_map(|id| by_id.get(id)));
        if keeps_earlier {
            entry.adjustment = known.copied().cloned();
        }
        let Some(adjustment) = &mut entry.adjustment else {
            continue;
        };

        let files_hash = hash_contents(&entry.uploads, settings);
        let known = known.filter(|known| known.has_same_terms(adjustment));
        adjustment.files_hash = known.map_or(&files_hash, |known| &known.files_hash).clone();
        adjustment.is_outdated = adjustment.files_hash != files_hash;
    }
}
