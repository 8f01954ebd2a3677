//! Decides which of a student's files count, and which names they have in the submission.
//!
//! Canvas turns a second `node.py` into `node-1.py`, which `import node` does not find. A student
//! may also have chosen `lab-2.json`. So a file keeps its name wherever that could have been meant.

use std::path::Path;
use std::sync::LazyLock;

use regex::Regex;

use super::{ExportedName, System, compile};
use crate::prepare::{has_document_name, is_archive, is_source_name};

/// The number that Canvas adds if the student already has a file of that name.
static COPY_NUMBER: LazyLock<Regex> =
    LazyLock::new(|| compile(r"^(?<stem>.+?)-[0-9]+(?<extension>(?:\.tar)?\.\w+)?$"));

/// One of the files of a student.
#[derive(Clone, Copy)]
pub(in crate::grade::class) struct NamedFile<'a> {
    /// Its name in the class.
    pub(in crate::grade::class) name: &'a str,
    pub(in crate::grade::class) exported: Option<&'a ExportedName>,
    /// Whether another of the student's files refers to it by its number.
    pub(in crate::grade::class) is_mentioned: bool,
}

/// Returns the words by which a program would refer to a file whose number Canvas may have added.
pub(in crate::grade::class) fn numbered_name(name: &ExportedName) -> Option<&str> {
    let System::Canvas { .. } = name.system else {
        return None;
    };
    let parts = COPY_NUMBER.captures(&name.file)?;
    // JavaScript and Ruby name a module without its extension.
    match parts.name("extension") {
        Some(extension) if [".js", ".rb"].contains(&extension.as_str()) => {
            Some(&name.file[..extension.start()])
        }
        _ => Some(&name.file),
    }
}

/// Returns the names in the submission of each of one student's `files`. A file that a resubmission
/// has replaced has none. Both are there if one export was unpacked over another.
///
/// `id` is the student's. `teacher_words` are the patterns, commands and paths by which the teacher
/// names files.
pub(in crate::grade::class) fn choose(
    files: &[NamedFile<'_>],
    id: &str,
    teacher_words: &[&str],
) -> Vec<Vec<String>> {
    let versions = Vec::from_iter(files.iter().map(|file| Version::new(file, teacher_words)));
    let last_attempt = versions.iter().flatten().map(Version::attempt).max();
    let is_last = |version: &&Version<'_>| Some(version.attempt()) == last_attempt;
    let attempt = Vec::from_iter(versions.iter().flatten().filter(is_last));
    // Nothing depends on the name of a program that is alone.
    let file_names = attempt.iter().map(|version| Path::new(&version.name.file));
    let program_count = file_names.filter(|name| !has_document_name(name)).count();
    let is_alone = program_count == 1 && teacher_words.is_empty();

    let mut names = Vec::new();
    for (file, version) in files.iter().zip(&versions) {
        names.push(match version {
            Some(version) if !is_last(&version) => Vec::new(),
            Some(version) if is_alone => vec![version.name.file.clone()],
            Some(version) => version.names_among(&attempt),
            None if files.len() == 1 => vec![file.name.to_owned()],
            None => vec![remove_id(file.name, id).to_owned()],
        });
    }
    names
}

/// An exported file, which may be a later version of another.
struct Version<'a> {
    name: &'a ExportedName,
    /// Its name without a number that Canvas may have added.
    original: String,
}

impl<'a> Version<'a> {
    fn new(file: &NamedFile<'a>, teacher_words: &[&str]) -> Option<Self> {
        let name = file.exported?;
        let is_chosen = |numbered: &str| {
            file.is_mentioned || teacher_words.iter().any(|text| text.contains(numbered))
        };
        let original = if numbered_name(name).is_none_or(is_chosen) {
            name.file.clone()
        } else {
            COPY_NUMBER.replace(&name.file, "$stem$extension").into()
        };
        Some(Self { name, original })
    }

    /// Returns a value that is larger for a later attempt, as far as the name tells.
    fn attempt(&self) -> (bool, &'a str) {
        match &self.name.system {
            System::Blackboard { time } => (false, time),
            _ => (self.name.is_late(), ""),
        }
    }

    fn file_id(&self) -> Option<u64> {
        match self.name.system {
            System::Canvas { file_id, .. } => file_id,
            _ => None,
        }
    }

    /// Returns the names of this file among the files of its `attempt`.
    fn names_among(&self, attempt: &[&Self]) -> Vec<String> {
        let own = &self.name.file;
        let mut related = attempt.to_vec();
        related.retain(|other| other.original == self.original);
        // Without `part.py`, the student has named `part-1.py` and `part-2.py`.
        let are_copies =
            related.len() == 1 || related.iter().any(|other| other.name.file == self.original);
        let is_replaced = related.iter().any(|other| {
            other.file_id() > self.file_id() && (are_copies || other.name.file == *own)
        });

        if is_replaced {
            Vec::new()
        } else if !are_copies || *own == self.original || is_archive(own.as_ref()) {
            vec![own.clone()]
        } else if is_source_name(own.as_ref()) {
            // A second copy of a source file would be a second program.
            vec![self.original.clone()]
        } else {
            vec![own.clone(), self.original.clone()]
        }
    }
}

/// Turns `ID_lib.py` into `lib.py`, so that the student's other files find it.
fn remove_id<'a>(name: &'a str, id: &str) -> &'a str {
    let rest = name.strip_prefix(id).filter(|_| !id.is_empty());
    let rest = rest.and_then(|rest| rest.strip_prefix(['_', '-', ' ']));
    rest.filter(|rest| !rest.is_empty()).unwrap_or(name)
}
