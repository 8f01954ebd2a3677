//! Errors of run directories.

use std::io;
use std::path::{Path, PathBuf};

use crate::Exit;

/// Why a run directory cannot be created, written or read.
#[derive(Debug, thiserror::Error)]
pub enum RunDirError {
    /// The directory holds other files than those of a run.
    #[error(
        "refusing to overwrite {}: it is not empty and is not a run directory. Empty it or choose \
         another directory",
        path.display()
    )]
    Occupied {
        /// The directory.
        path: PathBuf,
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
        /// The system's error.
        source: io::Error,
    },
    /// A file cannot be written.
    #[error("cannot write {}: {source}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// A file cannot be parsed.
    #[error("{} is corrupt: {source}", path.display())]
    Parse {
        /// The file.
        path: PathBuf,
        /// The parser's error.
        source: serde_json::Error,
    },
    /// The hash of the journal is not the one in the verdict.
    #[error(
        "{} was modified or truncated after the run: its hash does not match verdict.json, so it \
         cannot be used for comparison",
        path.display()
    )]
    Changed {
        /// The file.
        path: PathBuf,
    },
    /// The directory holds no result of any kind.
    #[error(
        "no run, grade or campaign results found in {}. Use `splitbrain list runs` to see the \
         recorded runs",
        path.display()
    )]
    NoResult {
        /// The directory.
        path: PathBuf,
    },
    /// The directory holds no run.
    #[error(
        "{} is not a run directory: it has no plan.json. Use `splitbrain list runs` to see the \
         recorded runs",
        path.display()
    )]
    NoRun {
        /// The directory.
        path: PathBuf,
    },
}

impl RunDirError {
    /// Its exit code.
    #[must_use]
    pub fn exit(&self) -> Exit {
        match self {
            Self::Occupied { .. } | Self::InUse { .. } | Self::Create { .. } => Exit::CannotCreate,
            Self::Write { .. } => Exit::Io,
            Self::Read { source, .. } if source.kind() == io::ErrorKind::NotFound => Exit::NoInput,
            Self::Read { source, .. } if source.kind() == io::ErrorKind::InvalidData => {
                Exit::BadData
            }
            Self::Read { .. } => Exit::Io,
            Self::Parse { .. } | Self::Changed { .. } => Exit::BadData,
            Self::NoRun { .. } | Self::NoResult { .. } => Exit::NoInput,
        }
    }

    /// For `map_err`: a file or directory could not be created.
    pub(crate) fn create(path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Create { path, source }
    }

    /// For `map_err`: a file could not be written.
    pub(crate) fn write(path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Write { path, source }
    }

    /// For `map_err`: a file could not be read.
    pub(crate) fn read(path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Read { path, source }
    }
}
