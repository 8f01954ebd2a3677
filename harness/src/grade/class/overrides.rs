//! Reads the teacher's overrides: how to run a submission, and the points that it gets.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use results::document::{Adjustment, ItemResult, Override, Points};
use schemars::JsonSchema;
use serde::Deserialize;
use workloads::options::unknown_name_message;
use workloads::syntax::{TableCursor, TomlFile};

use crate::error::FatalError;
use crate::os::read_text;
use crate::prepare::PathPattern;

/// One table of the `--overrides` file.
#[derive(Deserialize, JsonSchema)]
struct RawOverride {
    program: Option<Patterns>,
    build: Option<String>,
    #[serde(default)]
    args: Vec<String>,
    points: Option<SetPoints>,
    reason: Option<String>,
    #[serde(default)]
    ignore: bool,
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

/// The class that an overrides file is read for.
pub(super) struct OverrideTargets<'a> {
    /// The names of each student or submission. The first outlasts a resubmission.
    pub(super) owners: &'a [Vec<String>],
    /// All items of the suite.
    pub(super) items: &'a [ItemResult],
    /// The overrides that the file replaces.
    pub(super) earlier: &'a BTreeMap<String, Override>,
}

impl OverrideTargets<'_> {
    /// Reads the TOML file `file`.
    pub(super) fn read(&self, file: &Path) -> Result<BTreeMap<String, Override>, FatalError> {
        let text =
            read_text(file).map_err(|error| FatalError::unreadable(file.display(), &error))?;
        TomlFile::parse(&text, |toml, tables| {
            self.resolve(tables, &mut toml.cursor(""))
        })
        .map_err(|errors| FatalError::invalid_file("overrides", &file.to_string_lossy(), &errors))
    }

    fn resolve(
        &self,
        tables: BTreeMap<String, RawOverride>,
        cursor: &mut TableCursor<'_, '_>,
    ) -> BTreeMap<String, Override> {
        let mut by_key: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
        for (index, keys) in self.owners.iter().enumerate() {
            for key in keys {
                by_key.entry(key).or_default().insert(index);
            }
        }

        let mut overrides = BTreeMap::new();
        for (key, raw) in tables {
            let Some(owners) = by_key.get(key.as_str()) else {
                cursor.error(
                    &key,
                    unknown_name_message("submission", &key, by_key.keys().copied()),
                );
                continue;
            };
            let owner = &self.owners[*owners.first().expect("each key has an owner")];
            if owners.len() > 1 {
                let message = format!("{key} names several submissions. Name one of the files");
                cursor.error(&key, message);
            }

            match raw.resolve(self.items) {
                Err(message) => cursor.error(&key, format!("{key}: {message}")),
                Ok(mut table) => {
                    self.keep_history(&mut table, owner);
                    // Only that file is ignored, and not a later one.
                    let stored_key = if table.is_ignored { &key } else { &owner[0] };
                    if overrides.insert(stored_key.clone(), table).is_some() {
                        cursor.error(
                            &key,
                            format!("{stored_key} has another table. Combine the two"),
                        );
                    }
                }
            }
        }
        overrides
    }

    /// Ties the points in `table` to the files and the maxima that they were first set for.
    fn keep_history(&self, table: &mut Override, owner: &[String]) {
        let Some(adjustment) = &mut table.adjustment else {
            return;
        };
        let earlier = owner.iter().filter_map(|key| self.earlier.get(key));
        let mut earlier = earlier.filter_map(|table| table.adjustment.as_ref());
        if let Some(known) = earlier.find(|known| known.has_same_terms(adjustment)) {
            adjustment.clone_from(known);
        }
    }
}

impl RawOverride {
    fn resolve(self, items: &[ItemResult]) -> Result<Override, String> {
        let mut table = Override {
            build: self.build,
            args: self.args,
            is_ignored: self.ignore,
            ..Override::default()
        };
        match self.program {
            Some(Patterns::Shared(pattern)) => table.pattern = Some(pattern),
            Some(Patterns::ByItem(patterns)) => table.item_patterns = patterns,
            None => {}
        }
        for pattern in table.pattern.iter().chain(table.item_patterns.values()) {
            PathPattern::new(pattern).map_err(|error| format!("`program`: {error}"))?;
        }

        let reason = self.reason.filter(|reason| !reason.trim().is_empty());
        table.adjustment = match (self.points, reason) {
            (Some(points), Some(reason)) => Some(points.to_adjustment(reason, items)?),
            (Some(_), None) => return Err("`points` needs a `reason` for the student".to_owned()),
            (None, Some(_)) => return Err("`reason` needs the `points` to set".to_owned()),
            (None, None) => None,
        };
        Ok(table)
    }
}

impl SetPoints {
    fn to_adjustment(&self, reason: String, items: &[ItemResult]) -> Result<Adjustment, String> {
        let mut adjustment = Adjustment {
            reason,
            ..Adjustment::default()
        };
        match self {
            Self::Total(total) => {
                let max_points = items.iter().map(|item| item.max_points).sum();
                adjustment.total = Some(check_points(*total, max_points, "the suite")?);
            }
            Self::ByItem(numbers) => {
                for (id, number) in numbers {
                    let Some(item) = items.iter().find(|item| item.id == *id) else {
                        let known = items.iter().map(|item| item.id.as_str());
                        return Err(unknown_name_message("item", id, known));
                    };
                    let points = check_points(*number, item.max_points, &format!("item {id}"))?;
                    adjustment.items.insert(id.clone(), points);
                }
            }
        }
        adjustment.set_maxima(items);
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
