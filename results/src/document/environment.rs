//! `splitbrain/environment/1`: the environment of a run, recorded to explain why a replay diverges.

use std::collections::BTreeMap;

use checker::formatting::{format_truncated_list, pluralize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::variables;
use crate::quote::escape_control;

/// The maximum number of files that one line of a diff names.
const MAX_NAMED_FILES: usize = 5;

/// The environment of a run (machine, versions and program files), stored in `environment.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EnvironmentDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The Splitbrain build that performed the run.
    pub harness: BuildInfo,
    /// The clock that the nodes used: `real`, or the name and version of the virtual clock.
    pub time: String,
    /// The kernel name and release.
    pub kernel: String,
    /// The CPU of the machine.
    pub processor: CpuInfo,
    /// The number of CPUs visible to the programs.
    pub visible_cpus: u32,
    /// The privileges of the process: its user, capabilities, seccomp filters and container.
    pub rights: Vec<String>,
    /// The working directory of Splitbrain. Paths in `bin` are relative to it.
    pub directory: String,
    /// The directory in which the run directory was created. It shows whether the run has moved.
    pub parent_dir: Option<String>,
    /// The files used to start the nodes: the program, its interpreters, and any arguments that are
    /// files.
    pub program: Vec<ProgramFile>,
    /// The fingerprint of each of the program's own files that it read or was compiled from. Paths
    /// are relative to its directory.
    pub sources: BTreeMap<String, String>,
    /// The fingerprint of each installed or compiled file that the programs read or executed.
    pub libraries: BTreeMap<String, String>,
    /// The real path of each directory that has a fixed name in virtual time. Logs have real paths.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub aliases: BTreeMap<String, String>,
    /// The path at which a test command saw its project. A replay shows it there too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub project_path: Option<String>,
    /// The environment variables that were passed to every node. A value that may be a secret
    /// is replaced with a text that starts with `(not recorded`.
    pub variables: BTreeMap<String, String>,
    /// A keyed hash of this document and the plan. `replay` uses it to recognize unchanged
    /// runs that the current user recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth_tag: Option<String>,
}

/// A build of Splitbrain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BuildInfo {
    /// The version number.
    pub version: String,
    /// The hash of the executable, or an empty string if it could not be read.
    pub hash: String,
}

/// The CPU of a machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CpuInfo {
    /// The model name reported by the kernel.
    pub model: String,
    /// The CPU features that libraries use to select code paths.
    pub features: Vec<String>,
}

/// A file used to start the nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProgramFile {
    /// The role of the file in the command.
    pub role: FileRole,
    /// The path of the file.
    pub path: String,
    /// The size of the file in bytes.
    pub bytes: u64,
    /// The hash of the file's contents, or an empty string if it could not be read.
    pub hash: String,
}

/// The role of a file in the command that starts a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum FileRole {
    /// The file passed to `--bin`.
    Program,
    /// An interpreter that runs the program.
    Interpreter,
    /// A file passed as an argument.
    Argument,
}

impl FileRole {
    fn as_str(self) -> &'static str {
        self.into()
    }
}

impl EnvironmentDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/environment/1";

    /// Returns whether the contents of the program, its sources or a file argument differ in
    /// `current`. Interpreters and libraries are ignored. An unreadable file counts as changed.
    #[must_use]
    pub fn has_program_changed(&self, current: &Self) -> bool {
        let hashes = self.own_file_hashes();
        if hashes != current.own_file_hashes() || hashes.contains(&"") {
            return true;
        }

        // A nondeterministic run may open a different set of files.
        let sources = compare_files(&self.sources, &current.sources);
        let has_replaced_files = !sources.added.is_empty() && !sources.removed.is_empty();
        !sources.changed.is_empty() || has_replaced_files
    }

    /// Returns the hashes of the program and its file arguments.
    fn own_file_hashes(&self) -> Vec<&str> {
        self.program
            .iter()
            .filter(|file| file.role != FileRole::Interpreter)
            .map(|file| file.hash.as_str())
            .collect()
    }

    /// Describes each difference from the environment `current`, as a sentence without a final
    /// period. The changes most likely to affect the outcome come first.
    #[must_use]
    pub fn diff(&self, current: &Self) -> Vec<String> {
        let mut changes = file_changes(&self.program, &current.program);
        let sources = compare_files(&self.sources, &current.sources);
        changes.extend(sources.describe("source file"));
        let libraries = compare_files(&self.libraries, &current.libraries);
        changes.extend(libraries.describe("installed file"));
        changes.extend(variables::describe_changes(
            &self.variables,
            &current.variables,
        ));

        if self.harness != current.harness {
            changes.push(describe_change(
                "Splitbrain",
                &self.harness.describe(),
                &current.harness.describe(),
            ));
        }
        let facts = [
            ("the clock", &self.time, &current.time),
            ("the kernel", &self.kernel, &current.kernel),
            ("the CPU", &self.processor.model, &current.processor.model),
        ];
        for (subject, old, new) in facts {
            if old != new {
                changes.push(describe_change(subject, old, new));
            }
        }

        let gained = current.processor.features_missing_from(&self.processor);
        if !gained.is_empty() {
            changes.push(format!("the CPU now supports {}", gained.join(" ")));
        }
        let lost = self.processor.features_missing_from(&current.processor);
        if !lost.is_empty() {
            changes.push(format!("the CPU no longer supports {}", lost.join(" ")));
        }

        if self.visible_cpus != current.visible_cpus {
            let old = self.visible_cpus.to_string();
            let new = current.visible_cpus.to_string();
            changes.push(describe_change("the number of visible CPUs", &old, &new));
        }
        if self.rights != current.rights {
            let old = self.rights.join(", ");
            let new = current.rights.join(", ");
            changes.push(describe_change("the process privileges", &old, &new));
        }
        changes
    }
}

impl BuildInfo {
    fn describe(&self) -> String {
        format!("{} ({})", self.version, short_hash(&self.hash))
    }
}

impl CpuInfo {
    /// Returns the features of this CPU that `other` lacks.
    fn features_missing_from(&self, other: &Self) -> Vec<&str> {
        self.features
            .iter()
            .filter(|feature| !other.features.contains(feature))
            .map(String::as_str)
            .collect()
    }
}

impl ProgramFile {
    pub(crate) fn describe(&self) -> String {
        match self.hash.as_str() {
            "" => "unreadable".to_owned(),
            hash => format!("{} ({} bytes)", short_hash(hash), self.bytes),
        }
    }
}

/// Returns whether a file was readable both times, and had the same contents.
fn is_same_hash(old: &str, new: &str) -> bool {
    old == new && !old.is_empty()
}

fn describe_change(subject: &str, old: &str, new: &str) -> String {
    format!("{subject} changed from {old} to {new}")
}

/// Returns the first 12 hex digits of a hash, or `unknown` if it is shorter.
fn short_hash(hash: &str) -> &str {
    let digits = hash.strip_prefix("blake3:").unwrap_or(hash);
    digits.get(..12).unwrap_or("unknown")
}

/// Describes the changed, added and removed files. Files are paired by role and by position within
/// that role.
fn file_changes(old: &[ProgramFile], new: &[ProgramFile]) -> Vec<String> {
    let mut changes = Vec::new();
    for role in [FileRole::Program, FileRole::Interpreter, FileRole::Argument] {
        let name = role.as_str();
        let mut old_files = old.iter().filter(|file| file.role == role);
        let mut new_files = new.iter().filter(|file| file.role == role);
        loop {
            let change = match (old_files.next(), new_files.next()) {
                (Some(before), Some(after)) if is_same_hash(&before.hash, &after.hash) => continue,
                (Some(before), Some(after)) => describe_file_change(before, after),
                (Some(before), None) => format!("the {name} {} is no longer used", before.path),
                (None, Some(after)) => format!("the {name} {} was added", after.path),
                (None, None) => break,
            };
            changes.push(change);
        }
    }
    changes
}

/// Describes two files that have the same role but different contents.
fn describe_file_change(old: &ProgramFile, new: &ProgramFile) -> String {
    let role = old.role.as_str();
    if old.path == new.path {
        format!(
            "the {role} changed: {} was {} and is now {}",
            old.path,
            old.describe(),
            new.describe()
        )
    } else {
        format!(
            "the {role} changed from {} {} to {} {}",
            old.path,
            old.describe(),
            new.path,
            new.describe()
        )
    }
}

/// The paths that differ between two sets of files, escaped for display.
#[derive(Default)]
struct FileDiff {
    changed: Vec<String>,
    added: Vec<String>,
    removed: Vec<String>,
}

impl FileDiff {
    /// Returns one sentence for each kind of difference. `noun` is the word for a file.
    fn describe(self, noun: &str) -> Vec<String> {
        let mut sentences = Vec::new();
        for (paths, status) in [
            (self.changed, "changed"),
            (self.added, "used only now"),
            (self.removed, "no longer used"),
        ] {
            if !paths.is_empty() {
                let count = pluralize(paths.len(), noun);
                let list = format_truncated_list(paths.into_iter(), MAX_NAMED_FILES);
                sentences.push(format!("{count} {status}: {list}"));
            }
        }
        sentences
    }
}

/// Compares two maps from paths to fingerprints.
fn compare_files(old: &BTreeMap<String, String>, new: &BTreeMap<String, String>) -> FileDiff {
    let mut diff = FileDiff::default();
    for (path, old_fingerprint) in old {
        match new.get(path) {
            Some(fingerprint) if is_same_hash(fingerprint, old_fingerprint) => {}
            Some(_) => diff.changed.push(escape_control(path).into_owned()),
            None => diff.removed.push(escape_control(path).into_owned()),
        }
    }
    for path in new.keys() {
        if !old.contains_key(path) {
            diff.added.push(escape_control(path).into_owned());
        }
    }
    diff
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::fixtures;

    #[test]
    fn identical_environments_have_empty_diff() {
        assert_eq!(
            fixtures::environment().diff(&fixtures::environment()),
            Vec::<String>::new()
        );
    }

    #[test]
    fn unreadable_file_is_never_unchanged() {
        let mut environment = fixtures::environment();
        assert!(!environment.has_program_changed(&environment));

        environment.sources.insert("a.py".to_owned(), String::new());
        assert!(environment.has_program_changed(&environment));
    }

    #[test]
    fn diff_reports_every_change() {
        let then = fixtures::environment();
        let mut now = then.clone();
        now.harness.version = "0.2.0".to_owned();
        now.time = "real".to_owned();
        now.kernel = "Linux 7.0.1".to_owned();
        now.processor = CpuInfo {
            model: "Another One".to_owned(),
            features: vec!["avx2".to_owned(), "avx512f".to_owned()],
        };
        now.visible_cpus = 4;
        now.rights = vec!["user 1000".to_owned()];
        now.program[0].hash = format!("blake3:{}", "ab".repeat(32));
        now.program[0].bytes = 1240;
        now.program[1].path = "/usr/local/bin/python3".to_owned();
        now.program[1].hash = String::new();
        now.program.pop();
        now.sources.insert("logic.py".to_owned(), "cd".to_owned());
        now.libraries.clear();
        now.variables = [("LANG".to_owned(), "de_DE.UTF-8".to_owned())].into();

        insta::assert_snapshot!(then.diff(&now).join("\n"));
    }
}
