//! The error type for operations on run directories.

use std::io;
use std::path::{Path, PathBuf};

use super::ResultKind;
use crate::exit::Exit;
use crate::quote::escape_and_truncate_end;

/// An error from creating, writing or reading a run directory.
#[derive(Debug, thiserror::Error)]
pub enum RunDirError {
    /// The directory for a result holds something else.
    #[error(
        "refusing to overwrite {}: it is not empty and is not a {kind} directory, but has {}. \
         Choose another directory",
        path.display(),
        example.display()
    )]
    NotEmpty {
        /// The directory.
        path: PathBuf,
        /// The kind of the new result.
        kind: ResultKind,
        /// One of its entries.
        example: PathBuf,
    },
    /// An export would replace a file that is not an earlier one, or that has been edited.
    #[error(
        "refusing to overwrite {}: it is not {format} that Splitbrain has written here, or it has \
         been edited since. Choose another file, or move or delete this one",
        path.display()
    )]
    ForeignFile {
        /// The file.
        path: PathBuf,
        /// The format of the export, with an article.
        format: &'static str,
    },
    /// Another run is writing to the directory.
    #[error(
        "another run is writing to {}. Choose another directory, or wait for that run to finish",
        path.display()
    )]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// A file or directory cannot be created.
    #[error("cannot create {}: {source}", path.display())]
    Create {
        /// The file or directory.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A file cannot be written.
    #[error("cannot write {}: {source}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A file cannot be parsed.
    #[error("{} is corrupt: {source}", path.display())]
    Parse {
        /// The file.
        path: PathBuf,
        /// The underlying JSON error.
        source: serde_json::Error,
    },
    /// A line of a JSON Lines file cannot be parsed.
    #[error("{} is corrupt at line {line}: {}", path.display(), without_position(source))]
    ParseLine {
        /// The file.
        path: PathBuf,
        /// The number of the line, starting at 1.
        line: u64,
        /// The underlying JSON error.
        source: serde_json::Error,
    },
    /// The hash of the journal does not match the one in the verdict.
    #[error(
        "{} was modified or truncated after the run: its hash does not match verdict.json, so it \
         cannot be used for comparison",
        path.display()
    )]
    HashMismatch {
        /// The file.
        path: PathBuf,
    },
    /// The directory contains no run, grade or campaign results.
    #[error(
        "no run, grade or campaign results found in {}. Use `splitbrain list runs` to see the \
         recorded runs",
        path.display()
    )]
    NoResult {
        /// The directory.
        path: PathBuf,
    },
    /// A later version of Splitbrain wrote the result.
    #[error(
        "{} was recorded in an unsupported format: expected {expected}, found {}. Use the version \
         of Splitbrain that recorded it, or a later one",
        path.display(),
        escape_and_truncate_end(format.as_deref().unwrap_or("none"), 40)
    )]
    UnsupportedFormat {
        /// The file or the run directory.
        path: PathBuf,
        /// The format that this version reads.
        expected: &'static str,
        /// The format that the result names.
        format: Option<String>,
    },
    /// The directory has no `plan.json`.
    #[error(
        "{} is not a run directory: it has no plan.json. Use `splitbrain list runs` to see the \
         recorded runs",
        path.display()
    )]
    NotARunDir {
        /// The directory.
        path: PathBuf,
    },
}

/// Leaves out the position within a single line, which would contradict that in the file.
fn without_position(error: &serde_json::Error) -> String {
    let position = format!(" at line {} column {}", error.line(), error.column());
    error.to_string().trim_end_matches(&position).to_owned()
}

impl RunDirError {
    /// Returns the process exit code for this error.
    #[must_use]
    pub fn exit_code(&self) -> Exit {
        match self {
            Self::NotEmpty { .. }
            | Self::ForeignFile { .. }
            | Self::InUse { .. }
            | Self::Create { .. } => Exit::CannotCreate,
            Self::Write { .. } => Exit::Io,
            Self::Read { source, .. } => match source.kind() {
                io::ErrorKind::NotFound => Exit::NoInput,
                // Decompression errors have the kind `Other`.
                io::ErrorKind::InvalidData
                | io::ErrorKind::InvalidFilename
                | io::ErrorKind::InvalidInput
                | io::ErrorKind::NotADirectory
                | io::ErrorKind::Other => Exit::BadData,
                _ => Exit::Io,
            },
            Self::Parse { .. }
            | Self::ParseLine { .. }
            | Self::HashMismatch { .. }
            | Self::UnsupportedFormat { .. } => Exit::BadData,
            Self::NotARunDir { .. } | Self::NoResult { .. } => Exit::NoInput,
        }
    }

    /// Returns a closure for `map_err` that wraps an I/O error in the `Create` variant.
    pub(crate) fn create(path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Create { path, source }
    }

    /// Returns a closure for `map_err` that wraps an I/O error in the `Write` variant.
    pub(crate) fn write(path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Write { path, source }
    }

    /// Returns a closure for `map_err` that wraps an I/O error in the `Read` variant.
    pub(crate) fn read(path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Read { path, source }
    }
}
