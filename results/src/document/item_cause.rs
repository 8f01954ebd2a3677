//! The reasons for which an item of a suite does not pass.

use serde::{Deserialize, Serialize};
use strum::{AsRefStr, EnumString};

/// The reason why an item did not pass. A document has it as a string, such as `machine-failed`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, AsRefStr, EnumString)]
#[serde(from = "String", into = "String")]
#[strum(serialize_all = "kebab-case")]
pub enum ItemCause {
    /// The item has passed, or its note has the only explanation.
    #[default]
    #[strum(serialize = "")]
    None,
    /// The item could not be decided because of the machine.
    MachineFailed,
    /// Either the machine or the program is to blame, as with a missing library or the wall-clock
    /// limit.
    MachineOrProgram,
    /// The item used more memory or disk space than a whole worker may.
    ResourceLimit,
    /// The submission has programs for other items, but none for this one.
    NotAttempted,
    /// The roster has the student, but the class has no files of theirs.
    NotSubmitted,
    /// The submission has no program at all.
    NoProgram,
    /// Several files could be the entry point.
    AmbiguousProgram,
    /// The files cannot be read, or an archive is damaged, unsafe or too large.
    Unreadable,
    /// A file or directory that the suite's commands name is missing.
    WrongLayout,
    /// The build reached its CPU time limit or disk limit.
    BuildLimit,
    /// The item has no current result. Grading was interrupted, `--item` has left it out, or its
    /// files or its shard are missing.
    NotRun,
    /// A label that only groups equal failures, such as the location of a crash.
    #[strum(default, transparent)]
    Other(String),
}

impl From<String> for ItemCause {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl From<ItemCause> for String {
    fn from(value: ItemCause) -> Self {
        value.as_ref().to_owned()
    }
}

impl ItemCause {
    /// Returns whether another attempt may succeed.
    #[must_use]
    pub fn is_worth_retrying(&self) -> bool {
        matches!(self, Self::MachineFailed | Self::MachineOrProgram)
    }

    /// Returns what a teacher can do about an item that is undecided for this reason.
    pub(crate) fn remedy(&self) -> &'static str {
        match self {
            Self::MachineFailed => {
                "Check the machine with `splitbrain doctor`, and run the same command again."
            }
            Self::MachineOrProgram => {
                "Install what is missing or raise the limit, and run the same command again. \
                 `--overrides FILE` can replace a build. If the machine is fine, the submission is \
                 at fault."
            }
            Self::ResourceLimit => {
                "If that use is reasonable, raise `--memory-limit` or `--disk-limit`."
            }
            Self::BuildLimit => {
                "If that build is reasonable, raise `--build-limit` or `--disk-limit`."
            }
            Self::NoProgram | Self::AmbiguousProgram => {
                "Name the program and any build command with `--overrides FILE`, or ask for a new \
                 submission."
            }
            Self::Unreadable | Self::WrongLayout => {
                "Repair the files or ask for a new submission, and run the same command again."
            }
            Self::NotRun => {
                "Run the command again, with all items and with these files, or merge the missing \
                 shard."
            }
            Self::None | Self::NotAttempted | Self::NotSubmitted | Self::Other(_) => {
                "The submission's page shows what happened. Undecided items earn no points, unless \
                 you set them with `--overrides FILE`."
            }
        }
    }

    pub(crate) fn is_none(&self) -> bool {
        *self == Self::None
    }
}
