//! The errors that keep a program from being run.

use checker::Verdict;
use results::document::ItemCause;
use results::quote::escape_and_truncate_middle;
use sandbox::lookup;

/// Maximum length of a message, which may quote the output of a download and of a compiler.
const MAX_MESSAGE_CHARS: usize = 700;

/// An error from finding or building a program.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct PrepareError {
    /// The cause.
    pub kind: PrepareErrorKind,
    /// A one-line description, such as the first compiler error.
    pub message: String,
    /// The first lines of the build's output, if there was a build.
    pub output: Vec<String>,
}

/// The cause of a [`PrepareError`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PrepareErrorKind {
    /// The files cannot be read, or an archive is damaged, unsafe or too large.
    Unreadable,
    /// No file is a program in a supported language.
    NoProgram,
    /// A file or directory that the suite's commands name is missing.
    WrongLayout,
    /// The project has programs for other items of the suite, but none for this one.
    NotAttempted,
    /// Several files could be the entry point.
    AmbiguousProgram,
    /// The compiler or the build command failed.
    BuildFailed,
    /// The build reached its CPU time limit or disk limit.
    BuildLimit,
    /// The project needs a tool, a library or a download that seems to be unavailable.
    MachineOrProgram,
    /// The machine ran out of a resource.
    MachineFailed,
}

impl PrepareError {
    /// Fails if a file may have been overlooked because the machine failed.
    pub(crate) fn check_lookups() -> Result<(), Self> {
        lookup::check()
            .map_err(|error| Self::new(PrepareErrorKind::MachineFailed, error.to_string()))
    }

    pub(crate) fn not_attempted(reason: &str) -> Self {
        Self::new(
            PrepareErrorKind::NotAttempted,
            format!("not attempted: {reason}"),
        )
    }

    pub(crate) fn new(kind: PrepareErrorKind, message: impl AsRef<str>) -> Self {
        Self {
            kind,
            message: escape_and_truncate_middle(message.as_ref(), MAX_MESSAGE_CHARS),
            output: Vec::new(),
        }
    }
}

impl PrepareErrorKind {
    /// Returns the cause that a grade gives each item.
    #[must_use]
    pub fn cause(self) -> ItemCause {
        match self {
            Self::Unreadable => ItemCause::Unreadable,
            Self::NoProgram => ItemCause::NoProgram,
            Self::WrongLayout => ItemCause::WrongLayout,
            Self::NotAttempted => ItemCause::NotAttempted,
            Self::AmbiguousProgram => ItemCause::AmbiguousProgram,
            Self::BuildFailed => "build-failed".into(),
            Self::BuildLimit => ItemCause::BuildLimit,
            Self::MachineOrProgram => ItemCause::MachineOrProgram,
            Self::MachineFailed => ItemCause::MachineFailed,
        }
    }

    /// Returns the program's verdict. Only a failed build or a missing solution costs points.
    #[must_use]
    pub fn verdict(self) -> Verdict {
        match self {
            Self::BuildFailed | Self::NotAttempted => Verdict::Invalid,
            _ => Verdict::Unknown,
        }
    }
}
