//! Lists the submissions of a class, and applies the teacher's overrides.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use regex::Regex;
use results::Exit;
use results::campaign::Shard;
use sandbox::lookup;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::options::unknown_name_message;
use workloads::syntax::{TableCursor, TomlFile};

use crate::error::FatalError;
use crate::prepare::{BuildOptions, PathPattern, Upload, decode_name};

/// Entries that learning management systems and operating systems add to an export.
const NOT_SUBMISSIONS: [&str; 5] = [
    "Thumbs.db",
    "__MACOSX",
    "desktop.ini",
    "index.html",
    "submission_metadata.yml",
];

/// The names that Moodle, Blackboard and Canvas give to uploaded files, the most distinctive first.
/// The first group identifies the student. The other groups, joined, are the name under which the
/// student uploaded the file.
const EXPORTED_NAMES: [&str; 3] = [
    r"^(.+_\d+)_assignsubmission_(?:file|onlinetext)_?(.*)$",
    r"^(.+_attempt_\d{4}(?:-\d\d){5})_?(.*)$",
    r"^([^_\d]+(?:_LATE|_late)?_[1-9]\d{4,})_[1-9]\d{3,}_(.+?)(?:-\d+)?((?:\.tar)?\.\w+)?$",
];

/// A name with a date and a time of day where Canvas has the IDs of the student and the file.
const TIMESTAMPED_NAME: &str = r"^\D+_20\d\d[01]\d[0-3]\d_[0-2]\d(?:[0-5]\d){1,2}_";

/// The files of a class. Each is either part of exactly one entry, or ignored.
#[derive(Default)]
pub(super) struct Roster {
    /// The submissions, sorted by their names, which are unique.
    pub(super) entries: Vec<RosterEntry>,
    /// The submissions that [`Self::select`] has left to other shards.
    pub(super) other_shards: Vec<RosterEntry>,
    /// The names of the files that are not submissions.
    pub(super) ignored: Vec<String>,
}

/// One student's files, and the options for building them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct RosterEntry {
    /// The name of the file or folder. For several files of one student, it is their common prefix.
    pub(super) name: String,
    /// The names of the files, if there are several.
    pub(super) merged: Vec<String>,
    pub(super) uploads: Vec<Upload>,
    pub(super) options: BuildOptions,
    /// Arguments for this program only.
    pub(super) args: Vec<String>,
}

/// One table of the `--overrides` file.
#[derive(Deserialize, JsonSchema)]
struct Override {
    program: Option<Patterns>,
    build: Option<String>,
    #[serde(default)]
    args: Vec<String>,
}

/// One glob for all items, or a table like that of `splitbrain.toml`.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum Patterns {
    Shared(String),
    ByItem(BTreeMap<String, String>),
}

impl Roster {
    /// Assigns `paths` to submissions. Ignores hidden files, and any entry that contains one of the
    /// `excluded` paths, such as the results directory or the CSV file.
    pub(super) fn new(paths: &[PathBuf], excluded: &[PathBuf], options: &BuildOptions) -> Self {
        let mut roster = Self::default();
        let mut submitted = Vec::new();
        for path in paths {
            let name = file_name(path);
            let is_excluded = excluded.iter().any(|other| contains(path, other));
            if is_excluded || name.starts_with('.') || NOT_SUBMISSIONS.contains(&name.as_str()) {
                roster.ignored.push(name);
            } else {
                submitted.push(path.as_path());
            }
        }

        let mut used_names = BTreeSet::new();
        for (owner, uploads) in group_by_owner(&submitted) {
            let mut files: Vec<String> = uploads
                .iter()
                .map(|upload| file_name(upload.path()))
                .collect();
            let mut name = match owner {
                Owner::Student(student) if files.len() > 1 => student,
                _ => files.remove(0),
            };
            // For example, the UTF-8 and the Latin-1 spelling of a name are different submissions.
            while used_names.contains(&name) {
                name.push('~');
            }
            used_names.insert(name.clone());

            roster.entries.push(RosterEntry {
                name,
                merged: files,
                uploads,
                options: options.clone(),
                args: Vec::new(),
            });
        }
        roster
            .entries
            .sort_by(|left, right| left.name.cmp(&right.name));
        roster
    }

    /// Keeps only the submissions of `shard`, which are assigned round-robin.
    pub(super) fn select(&mut self, shard: Shard) {
        for (number, entry) in (0..).zip(std::mem::take(&mut self.entries)) {
            if shard.contains(0, number) {
                self.entries.push(entry);
            } else {
                self.other_shards.push(entry);
            }
        }
    }
}

/// The author of a file, as far as its name reveals.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Owner<'a> {
    /// The name identifies nobody, so this file is a submission of its own.
    Unknown(&'a Path),
    /// The prefix that a learning management system gives to all files of one student.
    Student(String),
}

/// Returns the files of each submission, with the names under which they were uploaded.
fn group_by_owner<'a>(paths: &[&'a Path]) -> BTreeMap<Owner<'a>, Vec<Upload>> {
    let compile = |pattern| Regex::new(pattern).expect("the pattern is valid");
    let patterns = EXPORTED_NAMES.map(compile);
    let timestamped = compile(TIMESTAMPED_NAME);

    let mut groups: BTreeMap<Owner<'a>, Vec<Upload>> = BTreeMap::new();
    for path in paths {
        let name = file_name(path);
        if !timestamped.is_match(&name)
            && let Some(captures) = patterns.iter().find_map(|pattern| pattern.captures(&name))
        {
            let owner = Owner::Student(captures[1].to_owned());
            let parts = captures.iter().skip(2).flatten();
            let upload = Upload::with_name(path, parts.map(|part| part.as_str()).collect());
            groups.entry(owner).or_default().push(upload);
        } else {
            groups.insert(Owner::Unknown(path), vec![Upload::with_name(path, name)]);
        }
    }
    groups
}

fn file_name(path: &Path) -> String {
    decode_name(path.file_name().unwrap_or_default())
}

/// Returns whether `path`, which need not exist yet, is `entry` or lies inside it.
fn contains(entry: &Path, path: &Path) -> bool {
    let path = std::path::absolute(path).unwrap_or(path.to_owned());
    let Some(real_ancestor) = path.ancestors().find_map(lookup::canonicalize) else {
        return false;
    };
    let Some(real_entry) = lookup::canonicalize(entry) else {
        return false;
    };
    !lookup::is_symlink(entry) && real_ancestor.starts_with(real_entry)
}

/// Sets the options of the submissions that the TOML file `file` names.
pub(super) fn apply_overrides(roster: &mut [RosterEntry], file: &Path) -> Result<(), FatalError> {
    let text = std::fs::read_to_string(file)
        .map_err(|error| FatalError::new(Exit::NoInput, format!("{}: {error}", file.display())))?;
    TomlFile::parse(&text, |toml, overrides| {
        override_entries(roster, overrides, &mut toml.cursor(""));
    })
    .map_err(|errors| FatalError::invalid_file("overrides", &file.to_string_lossy(), &errors))
}

fn override_entries(
    roster: &mut [RosterEntry],
    overrides: BTreeMap<String, Override>,
    cursor: &mut TableCursor<'_, '_>,
) {
    for (name, table) in overrides {
        let Some(entry) = roster.iter_mut().find(|entry| entry.name == name) else {
            let known = roster.iter().map(|entry| entry.name.as_str());
            cursor.error(&name, unknown_name_message("submission", &name, known));
            continue;
        };

        let options = &mut entry.options;
        match table.program {
            Some(Patterns::Shared(pattern)) => options.pattern = Some(pattern),
            Some(Patterns::ByItem(patterns)) => options.item_patterns = patterns,
            None => {}
        }
        for pattern in options.pattern.iter().chain(options.item_patterns.values()) {
            if let Err(error) = PathPattern::new(pattern) {
                cursor.error(&name, format!("`program` of {name}: {error}"));
            }
        }

        entry.args = table.args;
        if table.build.is_some() {
            entry.options.build = table.build;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list_names(dir: &Path, excluded: &[PathBuf]) -> Vec<String> {
        let paths = crate::os::list_dir(dir).expect("a class");
        let roster = Roster::new(&paths, excluded, &BuildOptions::default());
        let describe = |entry: &RosterEntry| {
            let files: Vec<&str> = entry
                .uploads
                .iter()
                .map(|upload| upload.name.as_str())
                .collect();
            format!("{}: {}", entry.name, files.join(" "))
        };
        roster.entries.iter().map(describe).collect()
    }

    #[test]
    fn results_directory_is_not_a_submission() {
        let temp = tempfile::tempdir().expect("a directory");
        let class = temp.path().join("class");
        for name in ["alice", "out"] {
            std::fs::create_dir_all(class.join(name)).expect("a directory");
        }
        std::os::unix::fs::symlink(&class, temp.path().join("link")).expect("a link");
        for results in [
            "class/out",
            "class/alice/../out",
            "link/out",
            "link/out/new",
        ] {
            let names = list_names(&class, &[temp.path().join(results)]);
            assert_eq!(names, ["alice: alice"], "{results}");
        }
    }

    #[test]
    fn exported_files_are_grouped_by_student() {
        let class = tempfile::tempdir().expect("a directory");
        for name in [
            "Al Li_77_assignsubmission_file_main.py",
            "HW 1_bo_attempt_2026-03-01-10-00-00.txt",
            "HW 1_bo_attempt_2026-03-01-10-00-00_Node.java",
            "doejane_LATE_12345_67890_echo-1.py",
            "doejane_LATE_12345_67891_node.py",
            "hw_1_2_a.py",
            "index.html",
            "roeann_12346_67892_hw-2.tar.gz",
        ] {
            std::fs::write(class.path().join(name), "").expect("written");
        }
        assert_eq!(
            list_names(class.path(), &[]),
            [
                "Al Li_77_assignsubmission_file_main.py: main.py",
                "HW 1_bo_attempt_2026-03-01-10-00-00: .txt Node.java",
                "doejane_LATE_12345: echo.py node.py",
                "hw_1_2_a.py: hw_1_2_a.py",
                "roeann_12346_67892_hw-2.tar.gz: hw.tar.gz",
            ]
        );
    }

    #[test]
    fn overrides_file_reports_every_mistake_with_its_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "[ada]\nbiuld = 'make'\n['bob.py']\nargs = []").unwrap();

        let message = apply_overrides(&mut [], file.path()).unwrap_err().message;

        for part in [
            "line 2, column 1: unknown key `biuld` in [ada]: did you mean `build`?",
            "line 3, column 1: unknown submission `bob.py`",
        ] {
            assert!(message.contains(part), "{message}");
        }
    }
}
