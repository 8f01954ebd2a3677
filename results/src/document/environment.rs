//! `splitbrain/environment/1`: the environment of a run, recorded to explain why a replay diverges.

use std::collections::BTreeMap;

use checker::formatting::{format_truncated_list, pluralize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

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
    /// The environment variables that were passed to every node.
    pub variables: BTreeMap<String, String>,
    /// The location of the nodes' working directories. Absent in virtual time, where it is fixed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes_dir: Option<String>,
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
    /// The hash of the executable's headers, or an empty string if it could not be read.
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
    /// `current`. Interpreters and libraries are ignored.
    #[must_use]
    pub fn has_program_changed(&self, current: &Self) -> bool {
        let [old, new] = [self, current].map(|environment| {
            let files = environment.program.iter();
            files
                .filter(|file| file.role != FileRole::Interpreter)
                .map(|file| &file.hash)
        });
        // A nondeterministic run may open a different set of files.
        let [changed, added, removed] = compare_files(&self.sources, &current.sources);
        old.ne(new) || !changed.is_empty() || !added.is_empty() && !removed.is_empty()
    }

    /// Describes each difference from the environment `current`, as a sentence without a final
    /// period. The changes most likely to affect the outcome come first.
    #[must_use]
    pub fn diff(&self, current: &Self) -> Vec<String> {
        let mut changes = file_changes(&self.program, &current.program);
        for (noun, old, new) in [
            ("source file", &self.sources, &current.sources),
            ("installed file", &self.libraries, &current.libraries),
        ] {
            let groups = compare_files(old, new).into_iter().zip([
                "changed",
                "used only now",
                "no longer used",
            ]);
            changes.extend(groups.filter(|it| !it.0.is_empty()).map(|(paths, fate)| {
                format!(
                    "{} {fate}: {}",
                    pluralize(paths.len(), noun),
                    format_truncated_list(paths.into_iter(), MAX_NAMED_FILES)
                )
            }));
        }
        changes.extend(variable_changes(&self.variables, &current.variables));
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
        let (old, new) = (&self.processor.features, &current.processor.features);
        changes.extend(describe_difference("the CPU now supports", new, old));
        changes.extend(describe_difference("the CPU no longer supports", old, new));
        if self.visible_cpus != current.visible_cpus {
            let (old, new) = (self.visible_cpus, current.visible_cpus);
            let subject = "the number of visible CPUs";
            changes.push(describe_change(subject, &old.to_string(), &new.to_string()));
        }
        if self.rights != current.rights {
            let (old, new) = (self.rights.join(", "), current.rights.join(", "));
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

impl ProgramFile {
    fn describe(&self) -> String {
        match self.hash.as_str() {
            "" => "unreadable".to_owned(),
            hash => format!("{} ({} bytes)", short_hash(hash), self.bytes),
        }
    }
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
        let role_name = role.as_str();
        let with_role = |files: &[ProgramFile]| -> Vec<ProgramFile> {
            files.iter().filter(|f| f.role == role).cloned().collect()
        };
        let (old, new) = (with_role(old), with_role(new));
        for i in 0..old.len().max(new.len()) {
            changes.extend(match (old.get(i), new.get(i)) {
                (Some(a), Some(b)) if a.hash != b.hash && a.path == b.path => Some(format!(
                    "the {role_name} changed: {} was {} and is now {}",
                    a.path,
                    a.describe(),
                    b.describe()
                )),
                (Some(a), Some(b)) if a.hash != b.hash => Some(format!(
                    "the {role_name} changed from {} {} to {} {}",
                    a.path,
                    a.describe(),
                    b.path,
                    b.describe()
                )),
                (Some(a), None) => Some(format!("the {role_name} {} is no longer used", a.path)),
                (None, Some(b)) => Some(format!("the {role_name} {} was added", b.path)),
                _ => None,
            });
        }
    }
    changes
}

/// Returns the paths that have changed, those only in `new`, and those only in `old`.
fn compare_files(
    old: &BTreeMap<String, String>,
    new: &BTreeMap<String, String>,
) -> [Vec<String>; 3] {
    let mut groups = [const { Vec::new() }; 3];
    for path in old
        .keys()
        .chain(new.keys().filter(|it| !old.contains_key(*it)))
    {
        let group = match (old.get(path), new.get(path)) {
            (before, after) if before == after => continue,
            (Some(_), Some(_)) => 0,
            (None, _) => 1,
            (_, None) => 2,
        };
        groups[group].push(escape_control(path).to_string());
    }
    groups
}

fn variable_changes(old: &BTreeMap<String, String>, new: &BTreeMap<String, String>) -> Vec<String> {
    let mut names: Vec<&String> = old.keys().chain(new.keys()).collect();
    names.sort();
    names.dedup();
    let change = |name: &String| match (old.get(name), new.get(name)) {
        (Some(a), Some(b)) if a != b => Some(describe_change(
            &format!("the variable {name}"),
            &format!("`{a}`"),
            &format!("`{b}`"),
        )),
        (Some(_), None) => Some(format!("the variable {name} is no longer set")),
        (None, Some(b)) => Some(format!("the variable {name} is now set to `{b}`")),
        _ => None,
    };
    names.into_iter().filter_map(change).collect()
}

/// Lists the elements of `left` that are not in `right`, after `prefix`. Returns `None` if there
/// are none.
fn describe_difference(prefix: &str, left: &[String], right: &[String]) -> Option<String> {
    let more: Vec<&str> = left
        .iter()
        .filter(|f| !right.contains(f))
        .map(String::as_str)
        .collect();
    (!more.is_empty()).then(|| format!("{prefix} {}", more.join(" ")))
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
