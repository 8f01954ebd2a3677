//! Makes the rows of a class from its files, its students and the teacher's overrides.

use std::collections::{BTreeMap, BTreeSet};

use results::Exit;
use results::campaign::Shard;
use results::document::{Adjustment, Override, Record, Student};
use serde::{Deserialize, Serialize};

use super::attempts::{Attempts, MatchedFile, OwnedFiles};
use super::files::{ClassFile, Copies};
use super::names::System;
use super::names::uploads::{self, NamedFile};
use super::table::StudentTable;
use crate::error::FatalError;
use crate::prepare::{BuildOptions, Upload};
use crate::program::Settings;

/// The files of a class. Each is either part of exactly one entry, or ignored.
#[derive(Default)]
pub(super) struct Roster {
    /// The submissions and the students without one, sorted by their labels. Names are unique.
    pub(super) entries: Vec<RosterEntry>,
    /// The submissions that [`Self::select`] has left to other shards.
    pub(super) other_shards: Vec<RosterEntry>,
    /// The names of the files that are not submissions, that a resubmission has replaced, or that
    /// the teacher ignores.
    pub(super) ignored: Vec<String>,
    /// The labels of the students who keep later files than the command names.
    pub(super) kept_later: Vec<String>,
    /// The keys of the overrides that match no row of the class.
    pub(super) unused_keys: BTreeSet<String>,
}

/// One student's files, and the options for building them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct RosterEntry {
    /// The part of the files' names that identifies the student, or else the whole name.
    pub(super) name: String,
    /// The files, each with its names in the submission. There are none if the student has not
    /// submitted.
    #[serde(skip)]
    pub(super) files: Vec<(ClassFile, Vec<String>)>,
    /// The same files, once [`Self::locate`] has found them.
    pub(super) uploads: Vec<Upload>,
    pub(super) students: Vec<Student>,
    pub(super) is_late: bool,
    pub(super) options: BuildOptions,
    /// Arguments for this program only.
    pub(super) args: Vec<String>,
    /// The key of its table in the overrides.
    pub(super) override_key: Option<String>,
    pub(super) adjustment: Option<Adjustment>,
}

impl RosterEntry {
    pub(super) fn label(&self) -> String {
        Student::label(&self.students, &self.name)
    }

    /// Returns the names of the files, unless that is just `name`.
    pub(super) fn merged(&self) -> Vec<String> {
        let mut names = Vec::from_iter(self.files.iter().map(|(file, _)| file.facts.name.clone()));
        if names == [self.name.as_str()] {
            names.clear();
        }
        names
    }

    /// Returns a hash of the contents of the files, or an empty string if they are only documents.
    pub(super) fn contents_hash(&self) -> String {
        let sums = self.files.iter().map(|(file, _)| &file.facts.contents);
        let sums = sums.filter_map(|sum| u128::from_str_radix(sum, 16).ok());
        let total = sums.reduce(u128::wrapping_add);
        total.map(|sum| format!("{sum:032x}")).unwrap_or_default()
    }

    /// Fills in `uploads`, from the `copies` if the command does not name the files. Returns
    /// whether it has found them all.
    pub(super) fn locate(&mut self, copies: Copies<'_>, settings: &Settings) -> bool {
        let mut files = self.files.iter_mut();
        if !files.all(|(file, _)| copies.restore(file, settings)) {
            return false;
        }

        self.uploads.clear();
        for (file, names) in &self.files {
            let path = file.path.as_ref().expect("it has been restored");
            for name in names {
                let mut upload = Upload::with_name(path, name.clone());
                upload.damage.clone_from(&file.facts.damage);
                self.uploads.push(upload);
            }
        }
        true
    }

    fn apply(&mut self, key: &str, table: &Override) {
        self.override_key = Some(key.to_owned());
        self.options.pattern = table.pattern.clone().or(self.options.pattern.take());
        self.options.item_patterns.clone_from(&table.item_patterns);
        self.options.build = table.build.clone().or(self.options.build.take());
        self.args.clone_from(&table.args);
    }
}

/// The settings of the class that the rows depend on.
pub(super) struct RosterInputs<'a> {
    pub(super) table: Option<&'a StudentTable>,
    pub(super) options: &'a BuildOptions,
    /// The files and directories that the suite names.
    pub(super) expected: &'a [String],
}

impl RosterInputs<'_> {
    fn students(&self, rows: &[usize]) -> Vec<Student> {
        let students = |table: &StudentTable| {
            Vec::from_iter(rows.iter().map(|&row| table.rows[row].student.clone()))
        };
        self.table.map(students).unwrap_or_default()
    }

    /// Adds each student of the table who has none of the `owned` files.
    pub(super) fn add_missing_students(&self, owned: &mut Vec<OwnedFiles>) {
        let row_count = self.table.map_or(0, |table| table.rows.len());
        let submitted = BTreeSet::from_iter(owned.iter().flat_map(|owned| owned.rows.clone()));
        for row in (0..row_count).filter(|row| !submitted.contains(row)) {
            owned.push(OwnedFiles {
                rows: vec![row],
                ..OwnedFiles::default()
            });
        }
    }

    /// Returns the names by which the overrides may refer to an owner. The first is the one that
    /// outlasts a resubmission.
    pub(super) fn keys(&self, owned: &OwnedFiles) -> Vec<String> {
        let files = || owned.named.iter().chain(&owned.earlier);
        let ids = self
            .students(&owned.rows)
            .into_iter()
            .map(|student| student.id);
        let prefixes = files().filter_map(|file| Some(file.exported.as_ref()?.owner.clone()));

        // A member may move to another group.
        let mut keys = match owned.rows[..] {
            [row] if self.table.is_some_and(|table| table.group(row).is_none()) => {
                Vec::from_iter(ids.chain(prefixes))
            }
            _ => Vec::from_iter(prefixes.chain(ids)),
        };
        keys.extend(files().map(|known| known.file.facts.name.clone()));
        keys
    }
}

impl Roster {
    /// Makes a row for each owner, with the overrides of `record`. Enters the files that count in
    /// `record`.
    ///
    /// # Errors
    ///
    /// Fails if a group has the files of two groups.
    pub(super) fn new(
        owners: Vec<OwnedFiles>,
        inputs: &RosterInputs<'_>,
        record: &mut Record,
    ) -> Result<Self, FatalError> {
        let last_number = record.files.iter().map(|file| file.attempt).max();
        let mut attempts = Attempts {
            replaced: &mut record.replaced_attempts,
            next_number: last_number.unwrap_or(0).saturating_add(1),
        };
        let mut roster = Self {
            unused_keys: record.overrides.keys().cloned().collect(),
            ..Self::default()
        };

        record.files.clear();
        for mut owned in owners {
            let keys = inputs.keys(&owned);
            let tables = keys
                .iter()
                .filter_map(|key| record.overrides.get_key_value(key));
            let tables = BTreeMap::from_iter(tables);
            roster.unused_keys.retain(|key| !tables.contains_key(key));
            for ignored in take_ignored(&mut owned, &tables) {
                roster.ignored.push(ignored.facts.name.clone());
                record.files.push(ignored.facts);
            }

            let latest = attempts.choose(owned.earlier, owned.named);
            let facts = latest.files.iter().map(|known| known.file.facts.clone());
            record.files.extend(facts);
            let mut entry = RosterEntry {
                students: inputs.students(&owned.rows),
                options: inputs.options.clone(),
                ..RosterEntry::default()
            };
            if let Some((key, table)) = tables.iter().min_by_key(|(_, table)| table.is_ignored) {
                entry.apply(key, table);
            }
            if latest.files.is_empty() {
                roster.add_without_files(&entry);
                continue;
            }

            let is_late = |&row: &usize| inputs.table.is_some_and(|table| table.is_late(row));
            entry.is_late = owned.rows.iter().any(is_late);
            roster.add_files(&mut entry, latest.files, inputs.expected)?;
            roster
                .kept_later
                .extend(latest.is_kept.then(|| entry.label()));
            roster.entries.push(entry);
        }

        roster.sort();
        Ok(roster)
    }

    /// Adds a row for each student of `entry`.
    fn add_without_files(&mut self, entry: &RosterEntry) {
        for student in &entry.students {
            self.entries.push(RosterEntry {
                name: student.id.clone(),
                students: vec![student.clone()],
                ..entry.clone()
            });
        }
    }

    /// Names `entry`, and gives it those of its owner's `files` that no resubmission has replaced.
    fn add_files(
        &mut self,
        entry: &mut RosterEntry,
        files: Vec<MatchedFile>,
        expected: &[String],
    ) -> Result<(), FatalError> {
        let exported = Vec::from_iter(files.iter().filter_map(|known| known.exported.as_ref()));
        let id = entry.students.first().map(|student| student.id.as_str());
        entry.name = match exported.first() {
            Some(name) => &name.owner,
            None => id.unwrap_or(&files[0].file.facts.name),
        }
        .to_owned();
        entry.is_late |= exported.iter().any(|name| name.is_late());
        let mut from_moodle = exported.iter().filter(|name| name.system == System::Moodle);
        if let Some(other) = from_moodle.find(|name| name.id != exported[0].id) {
            let message = format!(
                "the files of {:?} and {:?} fit the same rows of the roster. Remove those of one",
                entry.name, other.owner
            );
            return Err(FatalError::new(Exit::BadData, message));
        }

        let options = &entry.options;
        let patterns = options.pattern.iter().chain(options.item_patterns.values());
        let words = patterns.chain(&options.build).chain(expected);
        let named = Vec::from_iter(files.iter().map(|known| NamedFile {
            name: &known.file.facts.name,
            exported: known.exported.as_ref(),
            is_mentioned: known.file.facts.is_mentioned,
        }));
        let words = Vec::from_iter(words.map(String::as_str));
        let names = uploads::choose(&named, id.unwrap_or_default(), &words);

        for (known, names) in files.into_iter().zip(names) {
            if names.is_empty() {
                self.ignored.push(known.file.facts.name);
            } else {
                entry.files.push((known.file, names));
            }
        }
        Ok(())
    }

    fn sort(&mut self) {
        let mut used_names = BTreeSet::new();
        for entry in &mut self.entries {
            // For example, the UTF-8 and the Latin-1 spelling of a name are different submissions.
            while !used_names.insert(entry.name.clone()) {
                entry.name.push('~');
            }
        }
        self.entries.sort_by_cached_key(RosterEntry::label);
    }

    pub(super) fn has_submissions(&self) -> bool {
        self.entries.iter().any(|entry| !entry.files.is_empty())
    }

    /// Keeps only the submissions of `shard`, which are assigned round-robin. The first shard lists
    /// the students who have none.
    pub(super) fn select(&mut self, shard: Shard) {
        let mut count = 0;
        for entry in std::mem::take(&mut self.entries) {
            let mut number = 0;
            if !entry.files.is_empty() {
                number = count;
                count += 1;
            }
            if shard.contains(0, number) {
                self.entries.push(entry);
            } else {
                self.other_shards.push(entry);
            }
        }
    }
}

/// Removes the files that the `tables` of their owner ignore. Returns the latest of each name.
fn take_ignored(owned: &mut OwnedFiles, tables: &BTreeMap<&String, &Override>) -> Vec<ClassFile> {
    let files = || owned.earlier.iter().chain(&owned.named);
    let names = BTreeSet::from_iter(files().map(|known| known.file.facts.name.clone()));
    let keys = Vec::from_iter(tables.keys().filter(|key| tables[*key].is_ignored));
    let is_ignored = |known: &mut MatchedFile| {
        let mut keys = keys.iter().map(|key| key.as_str());
        keys.any(|key| key == known.file.facts.name || !names.contains(key))
    };

    let mut ignored = BTreeMap::new();
    for files in [&mut owned.earlier, &mut owned.named] {
        for known in files.extract_if(.., is_ignored) {
            ignored.insert(known.file.facts.name.clone(), known.file);
        }
    }
    ignored.into_values().collect()
}
