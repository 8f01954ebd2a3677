//! Lists the submissions of a class, and matches them with its students.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use results::campaign::Shard;
use results::document::{Adjustment, Student};
use sandbox::lookup;
use serde::{Deserialize, Serialize};

use super::names::{ExportedName, System, latest_files};
use super::table::{StudentTable, group_key};
use crate::prepare::{BuildOptions, Upload, decode_name};

/// Entries that learning management systems and operating systems add to an export.
const NOT_SUBMISSIONS: [&str; 5] = [
    "Thumbs.db",
    "__MACOSX",
    "desktop.ini",
    "index.html",
    "submission_metadata.yml",
];

/// The characters between a student's ID and the rest of a file's name.
const SEPARATORS: [char; 4] = ['_', '-', ' ', '.'];

/// The files of a class. Each is either part of exactly one entry, or ignored.
#[derive(Default)]
pub(super) struct Roster {
    /// The submissions and the students without one, sorted by their labels. Names are unique.
    pub(super) entries: Vec<RosterEntry>,
    /// The submissions that [`Self::select`] has left to other shards.
    pub(super) other_shards: Vec<RosterEntry>,
    /// The names of the files that are not submissions, or that a resubmission has replaced.
    pub(super) ignored: Vec<String>,
}

/// One student's files, and the options for building them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct RosterEntry {
    /// The part of the files' names that identifies the student, or else the whole name.
    pub(super) name: String,
    /// The names of the files, unless that is just `name`.
    pub(super) merged: Vec<String>,
    /// The files. There are none if the student has not submitted.
    pub(super) uploads: Vec<Upload>,
    pub(super) students: Vec<Student>,
    pub(super) is_late: bool,
    pub(super) options: BuildOptions,
    /// Arguments for this program only.
    pub(super) args: Vec<String>,
    pub(super) adjustment: Option<Adjustment>,
}

impl RosterEntry {
    pub(super) fn label(&self) -> String {
        Student::label(&self.students, &self.name)
    }
}

/// An entry of the directory of submissions.
struct HandedIn<'a> {
    path: &'a Path,
    name: String,
    exported: Option<ExportedName>,
}

/// The author of a file, as far as its name reveals.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Owner<'a> {
    /// The name identifies nobody, so this file is a submission of its own.
    Unknown(&'a Path),
    /// The prefix that a learning management system gives to all files of one student.
    Exported(String),
    /// The rows in the table of the student, or of the members of the group.
    Students(Vec<usize>),
}

impl Roster {
    /// Assigns `paths` to submissions. Ignores hidden files, and any entry that contains one of the
    /// `excluded` paths, such as the results directory or the CSV file.
    pub(super) fn new(
        paths: &[PathBuf],
        excluded: &[PathBuf],
        table: Option<&StudentTable>,
        options: &BuildOptions,
    ) -> Self {
        let mut roster = Self::default();
        let excluded = Vec::from_iter(excluded.iter().filter_map(|path| real_ancestor(path)));
        let mut submitted = Vec::new();
        for path in paths {
            let name = file_name(path);
            let is_clutter = name.starts_with('.') || NOT_SUBMISSIONS.contains(&name.as_str());
            if is_clutter || contains_any(path, &excluded) {
                roster.ignored.push(name);
            } else {
                submitted.push(path.as_path());
            }
        }

        for (owner, files) in group_by_owner(&submitted, table) {
            let mut entry = RosterEntry::default();
            if let Owner::Students(rows) = owner
                && let Some(table) = table
            {
                entry.is_late = rows.iter().any(|&row| table.is_late(row));
                entry.students = rows
                    .iter()
                    .map(|&row| table.rows[row].student.clone())
                    .collect();
            }
            roster.add(entry, files);
        }
        if let Some(table) = table {
            roster.add_missing_students(table);
        }

        let mut used_names = BTreeSet::new();
        for entry in &mut roster.entries {
            entry.options = options.clone();
            // For example, the UTF-8 and the Latin-1 spelling of a name are different submissions.
            while !used_names.insert(entry.name.clone()) {
                entry.name.push('~');
            }
        }
        roster.entries.sort_by_cached_key(RosterEntry::label);
        roster
    }

    /// Adds `entry` with those of its owner's `files` that no resubmission has replaced.
    fn add(&mut self, mut entry: RosterEntry, files: Vec<HandedIn<'_>>) {
        let exported = Vec::from_iter(files.iter().filter_map(|file| file.exported.as_ref()));
        let mut latest_names = latest_files(&exported).into_iter();
        let id = entry.students.first().map(|student| student.id.clone());
        entry.name = match (exported.first(), &id) {
            (Some(name), _) => name.owner.clone(),
            (None, Some(id)) => id.clone(),
            (None, None) => files[0].name.clone(),
        };
        entry.is_late |= exported.iter().any(|name| name.is_late());

        let prefix = id.filter(|_| files.len() > 1).unwrap_or_default();
        for file in files {
            let upload_name = match file.exported {
                Some(_) => latest_names.next().flatten(),
                None => Some(remove_id(&file.name, &prefix).to_owned()),
            };
            if let Some(upload_name) = upload_name {
                entry
                    .uploads
                    .push(Upload::with_name(file.path, upload_name));
                entry.merged.push(file.name);
            } else {
                self.ignored.push(file.name);
            }
        }
        if entry.merged == [entry.name.as_str()] {
            entry.merged.clear();
        }
        self.entries.push(entry);
    }

    fn add_missing_students(&mut self, table: &StudentTable) {
        let students = self.entries.iter().flat_map(|entry| &entry.students);
        let submitted = BTreeSet::from_iter(students.map(|student| student.id.clone()));
        for row in &table.rows {
            if !submitted.contains(&row.student.id) {
                self.entries.push(RosterEntry {
                    name: row.student.id.clone(),
                    students: vec![row.student.clone()],
                    ..RosterEntry::default()
                });
            }
        }
    }

    pub(super) fn has_submissions(&self) -> bool {
        self.entries.iter().any(|entry| !entry.uploads.is_empty())
    }

    /// Keeps only the submissions of `shard`, which are assigned round-robin. The first shard lists
    /// the students who have none.
    pub(super) fn select(&mut self, shard: Shard) {
        let mut count = 0;
        for entry in std::mem::take(&mut self.entries) {
            let mut number = 0;
            if !entry.uploads.is_empty() {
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

fn group_by_owner<'a>(
    paths: &[&'a Path],
    table: Option<&StudentTable>,
) -> BTreeMap<Owner<'a>, Vec<HandedIn<'a>>> {
    let names = Vec::from_iter(paths.iter().map(|path| file_name(path)));
    let is_in_roster = |id: &str| table.is_some_and(|table| table.find(id).is_some());
    let exported_names = ExportedName::parse_all(&names, is_in_roster);
    let groups = table.map(StudentTable::groups).unwrap_or_default();

    let mut by_owner: BTreeMap<Owner<'a>, Vec<HandedIn<'a>>> = BTreeMap::new();
    for ((path, name), exported) in paths.iter().zip(names).zip(exported_names) {
        let file = HandedIn {
            path,
            name,
            exported,
        };
        let rows = table.and_then(|table| find_authors(&file, table, &groups));
        let owner = match (rows, &file.exported) {
            (Some(rows), _) => Owner::Students(rows),
            (None, Some(name)) => Owner::Exported(name.owner.clone()),
            (None, None) => Owner::Unknown(path),
        };
        by_owner.entry(owner).or_default().push(file);
    }
    by_owner
}

/// Returns the rows of the students whom the name of `file` identifies.
fn find_authors(
    file: &HandedIn<'_>,
    table: &StudentTable,
    groups: &BTreeMap<String, Vec<usize>>,
) -> Option<Vec<usize>> {
    let row = match &file.exported {
        None => find_id_in(&file.name, table),
        Some(name) => match name.system {
            System::Blackboard { .. } => table.find(name.owner.rsplit('_').next()?),
            System::Canvas { .. } => table.find(&name.id),
            // The number after the name of a group is not the ID of a student.
            System::Moodle => match groups.get(&group_key(&name.author)) {
                Some(members) => return Some(members.clone()),
                None => table.find(&name.id),
            },
        },
    };
    Some(vec![row?])
}

/// Returns the row of the only student whose ID is at the start of `name`, or at its end before any
/// extensions. If one ID extends another, as `ann.lee` does `ann`, the longer one counts.
fn find_id_in(name: &str, table: &StudentTable) -> Option<usize> {
    let separators = || name.match_indices(SEPARATORS).map(|(offset, _)| offset);
    let mut ends = separators().chain([name.len()]).rev();
    let first = ends.find_map(|end| table.find(&name[..end]));

    let stem = name.split('.').next().unwrap_or(name);
    let mut starts = separators().take_while(|offset| *offset < stem.len());
    let last = starts.find_map(|offset| table.find(&stem[offset + 1..]));

    match (first, last) {
        (Some(first), Some(last)) if first != last => None,
        _ => first.or(last),
    }
}

/// Turns `ID_lib.py` into `lib.py`, so that the student's other files find it.
fn remove_id<'a>(name: &'a str, id: &str) -> &'a str {
    let rest = name.strip_prefix(id).filter(|_| !id.is_empty());
    let rest = rest.and_then(|rest| rest.strip_prefix(['_', '-', ' ']));
    rest.filter(|rest| !rest.is_empty()).unwrap_or(name)
}

fn file_name(path: &Path) -> String {
    decode_name(path.file_name().unwrap_or_default())
}

/// Returns the canonical form of the part of `path` that exists.
fn real_ancestor(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).unwrap_or(path.to_owned());
    path.ancestors().find_map(lookup::canonicalize)
}

/// Returns whether one of the canonical `paths` is `entry` or lies inside it.
fn contains_any(entry: &Path, paths: &[PathBuf]) -> bool {
    let Some(real_entry) = lookup::canonicalize(entry) else {
        return false;
    };
    !lookup::is_symlink(entry) && paths.iter().any(|path| path.starts_with(&real_entry))
}
