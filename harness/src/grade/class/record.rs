//! The inputs that a class remembers, and the part of them that a command replaces.

use std::collections::{BTreeMap, BTreeSet};

use results::document::{ClassDocument, Override, Record, SubmittedFile};

use super::files::Copies;
use super::roster::RosterEntry;
use crate::prepare::hash_contents;
use crate::program::Settings;
use crate::run::auth_tag::command_tag;

/// The remembered flags that let a program read files or variables of the user.
pub(crate) const GRANT_FLAGS: [&str; 4] = ["args", "build", "env", "sandbox-read"];

/// Returns the names of the inputs in `record` that give such access, unless the user has chosen
/// them in this directory. A stored result may be another user's, and its paths may be relative.
pub(crate) fn unproven_grants(record: &Record, settings: &Settings) -> Vec<&'static str> {
    let mut names = Vec::from(GRANT_FLAGS);
    names.retain(|name| record.flags.contains_key(*name));
    if granting_overrides(record).next().is_some() {
        names.push("overrides");
    }
    if record.grants_tag.is_some() && record.grants_tag == grants_tag(record, settings) {
        names.clear();
    }
    names
}

/// Returns the proof for [`unproven_grants`].
pub(super) fn grants_tag(record: &Record, settings: &Settings) -> Option<String> {
    let flags = GRANT_FLAGS.map(|name| record.flags.get(name));
    let overrides = Vec::from_iter(granting_overrides(record));
    let dir = std::env::current_dir().ok()?;
    let grants = results::json::to_line(&(dir.to_string_lossy(), flags, overrides)).ok()?;
    command_tag(&grants, settings)
}

fn granting_overrides(record: &Record) -> impl Iterator<Item = (&Option<String>, &Vec<String>)> {
    let tables = record.overrides.values();
    let grants = tables.map(|table| (&table.build, &table.args));
    grants.filter(|(build, args)| build.is_some() || !args.is_empty())
}

/// Returns the record of a class. For one of an earlier version, which has none, the rows show the
/// names of the files, the adjustments and the items.
pub(super) fn record_of(class: &ClassDocument, all_ids: &[String]) -> Record {
    if let Some(record) = &class.record {
        return record.clone();
    }

    let ids = BTreeSet::from_iter(class.item_ids());
    let omitted = all_ids.iter().filter(|id| !ids.contains(id.as_str()));
    let mut record = Record {
        omitted_items: omitted.cloned().collect(),
        ..Record::default()
    };
    for row in &class.submissions {
        let mut names = row.merged.clone();
        if names.is_empty() && !row.is_missing() {
            names.push(row.name.clone());
        }
        record
            .files
            .extend(names.into_iter().map(|name| SubmittedFile {
                name,
                ..SubmittedFile::default()
            }));

        if let Some(mut adjustment) = row.grade.adjustment.clone() {
            adjustment.set_maxima(&row.grade.items);
            let table = Override {
                adjustment: Some(adjustment),
                ..Override::default()
            };
            let key = match &row.students[..] {
                [student] => &student.id,
                _ => &row.name,
            };
            record.overrides.insert(key.clone(), table);
        }
    }
    record
}

/// Gives each entry its adjustment, and ties a new one to the files that the student has now.
pub(super) fn track_adjustments(
    entries: &mut [RosterEntry],
    overrides: &mut BTreeMap<String, Override>,
    copies: Copies<'_>,
    settings: &Settings,
) {
    for entry in entries {
        let table = entry
            .override_key
            .as_ref()
            .and_then(|key| overrides.get_mut(key));
        let Some(adjustment) = table.and_then(|table| table.adjustment.as_mut()) else {
            continue;
        };

        if entry.locate(copies, settings) {
            let files_hash = hash_contents(&entry.uploads, settings);
            if adjustment.files_hash.is_empty() {
                adjustment.files_hash.clone_from(&files_hash);
            }
            adjustment.is_outdated = adjustment.files_hash != files_hash;
        }
        entry.adjustment = Some(adjustment.clone());
    }
}
