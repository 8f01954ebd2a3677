//! `splitbrain/environment/1`: the environment of a run, which explains a replay that differs.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The environment of a run (machine, versions and program files), stored in `environment.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EnvironmentDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The Splitbrain build that performed the run.
    pub harness: Harness,
    /// The clock that the nodes used: `real`, or the name and version of the virtual clock.
    pub time: String,
    /// The kernel name and release.
    pub kernel: String,
    /// The CPU of the machine.
    pub processor: Processor,
    /// The number of CPUs visible to the programs.
    pub visible_cpus: u32,
    /// The privileges of the process: its user, capabilities, seccomp filters and container.
    pub rights: Vec<String>,
    /// The working directory of Splitbrain. Paths in `bin` are relative to it.
    pub directory: String,
    /// The files used to start the nodes: the program, its interpreters, and any arguments that are
    /// files.
    pub program: Vec<ProgramFile>,
    /// The environment variables that were passed to every node.
    pub variables: BTreeMap<String, String>,
    /// The location of the nodes' working directories. Absent in virtual time, where it is fixed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes_dir: Option<String>,
    /// A keyed hash of the command and its environment variables. `replay` uses it to recognize
    /// runs that the current user recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seal: Option<String>,
}

/// A build of Splitbrain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Harness {
    /// The version number.
    pub version: String,
    /// The hash of the executable, or an empty string if it could not be read.
    pub hash: String,
}

/// The CPU of a machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Processor {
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
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum FileRole {
    /// The file passed to `--bin`.
    Program,
    /// An interpreter that runs the program.
    Interpreter,
    /// A file passed as an argument.
    Argument,
}

impl FileRole {
    fn word(self) -> &'static str {
        match self {
            Self::Program => "program",
            Self::Interpreter => "interpreter",
            Self::Argument => "argument",
        }
    }
}

impl EnvironmentDocument {
    /// The name of the format.
    pub const SCHEMA: &'static str = "splitbrain/environment/1";

    /// Returns whether the content of the program, or of a file among its arguments, differs.
    #[must_use]
    pub fn has_other_program(&self, now: &Self) -> bool {
        let [was, is] = [self, now].map(|environment| {
            let files = environment.program.iter();
            files
                .filter(|file| file.role != FileRole::Interpreter)
                .map(|file| &file.hash)
        });
        was.ne(is)
    }

    /// The differences to the current environment, one sentence without a full stop each. The
    /// likeliest causes of another outcome come first.
    #[must_use]
    pub fn changes_to(&self, now: &Self) -> Vec<String> {
        let mut changes = file_changes(&self.program, &now.program);
        changes.extend(variable_changes(&self.variables, &now.variables));
        if self.harness != now.harness {
            changes.push(changed(
                "Splitbrain",
                &self.harness.shown(),
                &now.harness.shown(),
            ));
        }
        let facts = [
            ("the clock", &self.time, &now.time),
            ("the kernel", &self.kernel, &now.kernel),
            ("the CPU", &self.processor.model, &now.processor.model),
        ];
        for (what, was, is) in facts {
            if was != is {
                changes.push(changed(what, was, is));
            }
        }
        let (was, is) = (&self.processor.features, &now.processor.features);
        changes.extend(set_changes("the CPU now supports", is, was));
        changes.extend(set_changes("the CPU no longer supports", was, is));
        if self.visible_cpus != now.visible_cpus {
            let (was, is) = (self.visible_cpus, now.visible_cpus);
            let what = "the number of visible CPUs";
            changes.push(changed(what, &was.to_string(), &is.to_string()));
        }
        if self.rights != now.rights {
            let (was, is) = (self.rights.join(", "), now.rights.join(", "));
            changes.push(changed("the process privileges", &was, &is));
        }
        changes
    }
}

impl Harness {
    fn shown(&self) -> String {
        format!("{} ({})", self.version, short(&self.hash))
    }
}

impl ProgramFile {
    fn shown(&self) -> String {
        match self.hash.as_str() {
            "" => "unreadable".to_owned(),
            hash => format!("{} ({} bytes)", short(hash), self.bytes),
        }
    }
}

fn changed(what: &str, was: &str, is: &str) -> String {
    format!("{what} changed from {was} to {is}")
}

/// The first 12 digits of a hash.
fn short(hash: &str) -> &str {
    let digits = hash.strip_prefix("blake3:").unwrap_or(hash);
    digits.get(..12).unwrap_or("unknown")
}

/// Compares files by role, in order.
fn file_changes(was: &[ProgramFile], is: &[ProgramFile]) -> Vec<String> {
    let mut changes = Vec::new();
    for role in [FileRole::Program, FileRole::Interpreter, FileRole::Argument] {
        let word = role.word();
        let of = |files: &[ProgramFile]| -> Vec<ProgramFile> {
            files.iter().filter(|f| f.role == role).cloned().collect()
        };
        let (was, is) = (of(was), of(is));
        for i in 0..was.len().max(is.len()) {
            changes.extend(match (was.get(i), is.get(i)) {
                (Some(a), Some(b)) if a.hash != b.hash && a.path == b.path => Some(format!(
                    "the {word} changed: {} was {} and is now {}",
                    a.path,
                    a.shown(),
                    b.shown()
                )),
                (Some(a), Some(b)) if a.hash != b.hash => Some(format!(
                    "the {word} changed from {} {} to {} {}",
                    a.path,
                    a.shown(),
                    b.path,
                    b.shown()
                )),
                (Some(a), None) => Some(format!("the {word} {} is no longer used", a.path)),
                (None, Some(b)) => Some(format!("the {word} {} was added", b.path)),
                _ => None,
            });
        }
    }
    changes
}

fn variable_changes(was: &BTreeMap<String, String>, is: &BTreeMap<String, String>) -> Vec<String> {
    let mut names: Vec<&String> = was.keys().chain(is.keys()).collect();
    names.sort();
    names.dedup();
    let change = |name: &String| match (was.get(name), is.get(name)) {
        (Some(a), Some(b)) if a != b => Some(changed(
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

/// Reports the elements of `these` that `those` lacks.
fn set_changes(what: &str, these: &[String], those: &[String]) -> Option<String> {
    let more: Vec<&str> = these
        .iter()
        .filter(|f| !those.contains(f))
        .map(String::as_str)
        .collect();
    (!more.is_empty()).then(|| format!("{what} {}", more.join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::sample;

    #[test]
    fn nothing_changed() {
        assert_eq!(
            sample::environment().changes_to(&sample::environment()),
            Vec::<String>::new()
        );
    }

    #[test]
    fn every_change_is_told() {
        let then = sample::environment();
        let mut now = then.clone();
        now.harness.version = "0.2.0".to_owned();
        now.time = "real".to_owned();
        now.kernel = "Linux 7.0.1".to_owned();
        now.processor = Processor {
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
        now.variables = [("LANG".to_owned(), "de_DE.UTF-8".to_owned())].into();
        insta::assert_snapshot!(then.changes_to(&now).join("\n"));
    }
}
