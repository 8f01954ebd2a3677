//! Decides whose the files of a class are, and which attempt of each student counts.

use std::collections::{BTreeMap, BTreeSet};

use results::document::SubmittedFile;

use super::files::ClassFile;
use super::names::uploads::numbered_name;
use super::names::{ExportedName, NameMatch, NameMatcher};

/// The author of a file, as far as its name reveals.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    /// The name matches no student, so this file is a submission of its own. The flag tells the
    /// Latin-1 spelling of the name from the UTF-8 one.
    Unknown(String, bool),
    /// The prefix that a learning management system gives to all files of one student.
    Exported(String),
    /// The rows in the roster of the student, or of the members of the group.
    Students(Vec<usize>),
}

/// A file, with the parts of its name if a learning management system has built it.
#[derive(Debug, Clone)]
pub(super) struct MatchedFile {
    pub(super) file: ClassFile,
    pub(super) exported: Option<ExportedName>,
}

/// All files of one student or group.
#[derive(Default)]
pub(super) struct OwnedFiles {
    /// Their rows in the roster.
    pub(super) rows: Vec<usize>,
    /// The files that the class has from earlier commands.
    pub(super) earlier: Vec<MatchedFile>,
    /// The files that this command names.
    pub(super) named: Vec<MatchedFile>,
}

/// Groups `files` by their owners. Only those that the command names have a path.
pub(super) fn group_by_owner(files: Vec<ClassFile>, matcher: &NameMatcher<'_>) -> Vec<OwnedFiles> {
    let mut by_owner: BTreeMap<Owner, OwnedFiles> = BTreeMap::new();
    for file in files {
        let NameMatch { exported, rows } = matcher.find(&file.facts.name);
        let owner = match &exported {
            _ if !rows.is_empty() => Owner::Students(rows.clone()),
            Some(name) => Owner::Exported(name.owner.clone()),
            None => Owner::Unknown(file.facts.name.clone(), file.facts.is_latin1),
        };

        let owned = by_owner.entry(owner).or_default();
        owned.rows = rows;
        let list = match file.path {
            Some(_) => &mut owned.named,
            None => &mut owned.earlier,
        };
        list.push(MatchedFile { file, exported });
    }
    by_owner.into_values().collect()
}

/// The history of the attempts in a class.
pub(super) struct Attempts<'a> {
    /// The hashes of the attempts that later ones have replaced.
    pub(super) replaced: &'a mut BTreeSet<String>,
    /// The number of an attempt that this command adds.
    pub(super) next_number: u32,
}

/// The attempt of a student that counts.
pub(super) struct Latest {
    pub(super) files: Vec<MatchedFile>,
    /// Whether the command names an attempt that this one has replaced.
    pub(super) is_kept: bool,
}

impl Attempts<'_> {
    /// Chooses between the `earlier` files of a student and the `named` ones.
    ///
    /// The named ones count, except if they come back from another folder after late work has
    /// replaced them. Repeating the first command must not undo a resubmission.
    pub(super) fn choose(
        &mut self,
        mut earlier: Vec<MatchedFile>,
        mut named: Vec<MatchedFile>,
    ) -> Latest {
        // A new roster may have brought several attempts together.
        let last = earlier.iter().map(|known| known.file.facts.attempt).max();
        earlier.retain(|known| Some(known.file.facts.attempt) == last);

        let [earlier_hash, named_hash] = [&earlier, &named].map(|files| attempt_hash(files));
        let is_changed = earlier_hash != named_hash;
        let sources = [&earlier, &named].map(|files| Some(&files.first()?.file.facts.source));
        let is_kept = matches!(sources, [Some(earlier), Some(named)] if earlier != named)
            && is_changed
            && self.replaced.contains(&named_hash);
        if named.is_empty() || is_kept {
            return Latest {
                files: earlier,
                is_kept,
            };
        }

        if is_changed && !earlier.is_empty() {
            self.replaced.insert(earlier_hash);
        }
        let number = last.filter(|_| !is_changed).unwrap_or(self.next_number);
        for index in 0..named.len() {
            named[index].file.facts.attempt = number;
            named[index].file.facts.is_mentioned = is_mentioned(&named, index);
        }
        Latest {
            files: named,
            is_kept,
        }
    }
}

fn attempt_hash(files: &[MatchedFile]) -> String {
    let facts = files.iter().map(|known| &known.file.facts);
    let parts = facts.map(|SubmittedFile { name, hash, .. }| format!("{name}\0{hash}\0"));
    let text = String::from_iter(BTreeSet::from_iter(parts));
    blake3::hash(text.as_bytes()).to_string()
}

/// Returns whether another of `files` refers to the one at `index` by a name with a number.
fn is_mentioned(files: &[MatchedFile], index: usize) -> bool {
    let Some(name) = files[index].exported.as_ref().and_then(numbered_name) else {
        return false;
    };
    let mut others = files
        .iter()
        .enumerate()
        .filter(|(other, _)| *other != index);
    others.any(|(_, other)| other.file.mentions(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns an attempt with one file, whose contents have `hash`, from the folder `source`.
    fn attempt(source: &str, hash: &str) -> Vec<MatchedFile> {
        let file = ClassFile::recorded(SubmittedFile {
            name: "ada.py".to_owned(),
            source: source.to_owned(),
            hash: hash.to_owned(),
            ..SubmittedFile::default()
        });
        vec![MatchedFile {
            file,
            exported: None,
        }]
    }

    #[test]
    fn first_folder_does_not_undo_late_work() {
        let mut attempts = Attempts {
            replaced: &mut BTreeSet::new(),
            next_number: 1,
        };
        let late = attempts.choose(attempt("on-time", "old"), attempt("late", "new"));
        assert_eq!(late.files[0].file.facts.attempt, 1);

        let repeated = attempts.choose(late.files, attempt("on-time", "old"));
        assert!(repeated.is_kept);
        assert_eq!(repeated.files[0].file.facts.hash, "new");
    }
}
