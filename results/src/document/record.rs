//! The inputs that a class remembers, so that a command changes only those that it names.
//!
//! They are stored in `class.json`, which makes them change together with the grades. They are not
//! part of its published schema.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::Adjustment;

/// The latest inputs of a class, except its suite.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// The text of the roster.
    pub roster: Option<String>,
    /// The title of the gradebook's column, if the teacher has named one.
    pub column: Option<String>,
    /// The tables of the overrides file, by the student, row or file that they are for.
    pub overrides: BTreeMap<String, Override>,
    /// The values of the flags that can change a grade, by their names.
    pub flags: BTreeMap<String, Vec<String>>,
    /// The proof that the user has chosen those flags and overrides that give access to files or
    /// variables.
    pub grants_tag: Option<String>,
    /// The files of each student's latest attempt, and those that the teacher ignores.
    pub files: Vec<SubmittedFile>,
    /// The hashes of the attempts that later ones have replaced.
    pub replaced_attempts: BTreeSet<String>,
    /// The IDs of the suite's items that `--item` has always left out.
    pub omitted_items: Vec<String>,
    /// The absolute paths of the directories and archives of submissions.
    pub sources: BTreeSet<String>,
    /// The absolute paths of the rosters, overrides and exports, which are not submissions.
    pub teacher_files: BTreeSet<String>,
    /// The `inputs_hash` that each unfinished submission will have, by its name.
    pub pending: BTreeMap<String, String>,
}

/// The teacher's decisions about one submission.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Override {
    /// The glob for the program of all items.
    pub pattern: Option<String>,
    /// The globs for the programs of single items.
    pub item_patterns: BTreeMap<String, String>,
    /// The command that builds the submission.
    pub build: Option<String>,
    /// The arguments of its programs.
    pub args: Vec<String>,
    /// The points that the teacher has set.
    pub adjustment: Option<Adjustment>,
    /// Whether its files are left out of the class.
    pub is_ignored: bool,
}

/// A file, folder or archive that a student has submitted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SubmittedFile {
    /// Its name in the directory or archive of the class.
    pub name: String,
    /// Whether that name is not UTF-8, and may therefore look like another one.
    pub is_latin1: bool,
    /// Whether it is a directory.
    pub is_dir: bool,
    /// The absolute path of the directory or archive of the class in which it was last seen.
    pub source: String,
    /// A number that is the same for the files of one attempt, and larger for a later attempt.
    pub attempt: u32,
    /// A hash of the names and contents of its files, which is the same in every version.
    pub hash: String,
    /// The fingerprint of everything in it that can change a grade. It also names its copy.
    pub fingerprint: String,
    /// The programs that may build or run it.
    pub tools: BTreeSet<String>,
    /// A sum of hashes, in hexadecimal, that depends only on the contents of its files.
    pub contents: String,
    /// The reason why it could not be unpacked completely from the archive of the class.
    pub damage: Option<String>,
    /// Whether another file of the attempt refers to it by a name that ends with a number.
    pub is_mentioned: bool,
}
