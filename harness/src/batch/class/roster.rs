//! Lists the submissions of a class, and applies the teacher's overrides.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use regex::Regex;
use results::Exit;
use serde::{Deserialize, Serialize};
use workloads::options::unknown_name_message;

use crate::batch::error::FatalError;
use crate::prepare::{BuildOptions, PathPattern, Upload, decode_name};

/// Entries that learning management systems and operating systems add to an export.
const NOT_SUBMISSIONS: [&str; 5] = [
    "Thumbs.db",
    "__MACOSX",
    "desktop.ini",
    "index.html",
    "submission_metadata.yml",
];

/// The names that Canvas, Moodle and Blackboard give to uploaded files. The first group identifies
/// the student. The other groups, joined, are the name under which the student uploaded the file.
const EXPORTED_NAMES: [&str; 3] = [
    r"^([^_\d]+(?:_LATE|_late)?_\d{5,})_\d{4,}_(.+?)(?:-\d+)?((?:\.tar)?\.\w+)?$",
    r"^(.+_\d+)_assignsubmission_(?:file|onlinetext)_?(.*)$",
    r"^(.+_attempt_\d{4}(?:-\d\d){5})_?(.*)$",
];

/// One student's files, and the options for building them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct RosterEntry {
    /// The name of the file or folder. For several files of one student, it is their common prefix.
    pub(super) name: String,
    pub(super) uploads: Vec<Upload>,
    pub(super) options: BuildOptions,
    /// Arguments for this program only.
    pub(super) args: Vec<String>,
}

/// One table of the `--overrides` file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Override {
    program: Option<String>,
    build: Option<String>,
    #[serde(default)]
    args: Vec<String>,
}

/// Returns the submissions in `dir`, sorted by name. Skips hidden files, and any entry that
/// contains one of the `excluded` paths, such as the results directory or the CSV file.
pub(super) fn list(
    dir: &Path,
    excluded: &[PathBuf],
    options: &BuildOptions,
) -> Result<Vec<RosterEntry>, FatalError> {
    let entries = dir.read_dir().map_err(|error| {
        let message = format!("cannot read the --all directory {}: {error}", dir.display());
        FatalError::new(Exit::NoInput, message)
    })?;
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| !excluded.iter().any(|other| contains(path, other)));
    paths.sort_unstable();

    let mut roster = Vec::new();
    for (student, files) in group_by_student(&paths) {
        let name = match &files[..] {
            [only_file] => only_file.name.clone(),
            _ => student,
        };
        roster.push(RosterEntry {
            name,
            uploads: files.into_iter().map(|file| file.upload).collect(),
            options: options.clone(),
            args: Vec::new(),
        });
    }
    roster.sort_by(|left, right| left.name.cmp(&right.name));

    if roster.is_empty() {
        let message = format!("no submissions found in {}", dir.display());
        return Err(FatalError::new(Exit::NothingToRun, message));
    }
    Ok(roster)
}

/// A file or folder in the directory of a class.
struct StudentFile {
    /// The name in that directory, which may differ from that of the upload.
    name: String,
    upload: Upload,
}

/// Returns the files of each student. Skips the paths that are not submissions.
fn group_by_student(paths: &[PathBuf]) -> BTreeMap<String, Vec<StudentFile>> {
    let patterns = EXPORTED_NAMES.map(|pattern| Regex::new(pattern).expect("the pattern is valid"));
    let mut groups: BTreeMap<String, Vec<StudentFile>> = BTreeMap::new();
    for path in paths {
        let mut name = decode_name(path.file_name().unwrap_or_default());
        if name.starts_with('.') || NOT_SUBMISSIONS.contains(&name.as_str()) {
            continue;
        }

        let student;
        let uploaded_name;
        if let Some(captures) = patterns.iter().find_map(|pattern| pattern.captures(&name)) {
            student = captures[1].to_owned();
            uploaded_name = captures
                .iter()
                .skip(2)
                .flatten()
                .map(|part| part.as_str())
                .collect();
        } else {
            uploaded_name = name.clone();
            // The UTF-8 and the Latin-1 spelling of a name are different submissions.
            while groups.contains_key(&name) {
                name.push('~');
            }
            student = name.clone();
        }

        let upload = Upload::with_name(path, uploaded_name);
        groups
            .entry(student)
            .or_default()
            .push(StudentFile { name, upload });
    }
    groups
}

/// Returns whether `path`, which need not exist yet, is `entry` or lies inside it.
fn contains(entry: &Path, path: &Path) -> bool {
    let path = std::path::absolute(path).unwrap_or(path.to_owned());
    let Some(real_ancestor) = path.ancestors().find_map(|dir| dir.canonicalize().ok()) else {
        return false;
    };
    let Ok(real_entry) = entry.canonicalize() else {
        return false;
    };
    !entry.is_symlink() && real_ancestor.starts_with(real_entry)
}

/// Sets the options of the submissions that the TOML file `file` names.
pub(super) fn apply_overrides(roster: &mut [RosterEntry], file: &Path) -> Result<(), FatalError> {
    let text = std::fs::read_to_string(file)
        .map_err(|error| FatalError::new(Exit::NoInput, format!("{}: {error}", file.display())))?;
    let invalid = |reason: String| {
        let message = format!("invalid overrides file {}: {reason}", file.display());
        FatalError::new(Exit::Config, message)
    };
    let overrides: BTreeMap<String, Override> =
        toml::from_str(&text).map_err(|error| invalid(error.to_string()))?;

    for (name, table) in overrides {
        let Some(entry) = roster.iter_mut().find(|entry| entry.name == name) else {
            let known = roster.iter().map(|entry| entry.name.as_str());
            return Err(invalid(unknown_name_message("submission", &name, known)));
        };
        if let Some(pattern) = &table.program
            && let Err(error) = PathPattern::new(pattern)
        {
            return Err(invalid(format!("`program` of {name}: {error}")));
        }

        entry.args = table.args;
        if table.program.is_some() {
            entry.options.pattern = table.program;
        }
        if table.build.is_some() {
            entry.options.build = table.build;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list_names(dir: &Path, excluded: &[PathBuf]) -> Vec<String> {
        let roster = list(dir, excluded, &BuildOptions::default()).expect("a class");
        let describe = |entry: &RosterEntry| {
            let files: Vec<&str> = entry
                .uploads
                .iter()
                .map(|upload| upload.name.as_str())
                .collect();
            format!("{}: {}", entry.name, files.join(" "))
        };
        roster.iter().map(describe).collect()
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
}
