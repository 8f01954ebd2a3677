//! The difference between the user's words, which grant access, and a project's, which do not.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// A path that a program can access, in addition to the toolchains and its own directories.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Grant {
    /// A path that the user wrote on the command line, in a suite or in a scenario. The program can
    /// read it. Unless it is graded, it can also read the files next to a named file.
    Named(PathBuf),
    /// A file of the program itself, which needs the modules next to it.
    Code(PathBuf),
    /// A directory that the harness provides for reading.
    Read(PathBuf),
    /// A directory that the harness provides for writing.
    Write(PathBuf),
    /// A readable directory of which the program's folder is a copy. In virtual time, a path to it
    /// that the program finds in a file leads to the copy.
    Original(PathBuf),
    /// An exception from the earlier grants.
    Hidden(PathBuf),
}

impl Grant {
    /// Returns a grant for each absolute path in a word that the user wrote, such as
    /// `--config=/etc/a` or the class path `/a:/b/*`.
    pub(crate) fn from_user_word(word: &str) -> Vec<Self> {
        let mut grants = Vec::new();
        for part in word.split([':', '=']).chain([word]) {
            let grant = Self::Named(part.trim_end_matches('*').into());
            if grant.path().is_absolute() && !grants.contains(&grant) {
                grants.push(grant);
            }
        }
        grants
    }

    /// Returns the granted path.
    #[must_use]
    pub fn path(&self) -> &Path {
        match self {
            Self::Named(path)
            | Self::Code(path)
            | Self::Read(path)
            | Self::Write(path)
            | Self::Original(path)
            | Self::Hidden(path) => path,
        }
    }
}

/// Arguments that depend on the names or the contents of a project's files.
///
/// They reach the program unchanged. The harness never resolves them as paths, and they never
/// become a [`Grant`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DerivedArgs(Vec<String>);

impl DerivedArgs {
    /// Returns these arguments followed by the user's.
    pub(super) fn followed_by(&self, user_args: &[String]) -> Vec<String> {
        [&self.0, user_args].concat()
    }
}

impl From<Vec<String>> for DerivedArgs {
    fn from(words: Vec<String>) -> Self {
        Self(words)
    }
}
