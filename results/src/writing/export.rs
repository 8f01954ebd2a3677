//! Writes the single files that flags such as `--junit` name.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Seek, Write};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::ledger::Ledger;
use crate::run_dir::{RunDirError, world_readable_permissions};

/// The format of an export, which is parsed from the name of its flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::AsRefStr, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum Export {
    /// The zip file that grades submissions on Gradescope.
    Autograder,
    /// A run in one file.
    Bundle,
    /// The table of results.
    Csv,
    /// A counterexample for Graphviz.
    Dot,
    /// The log of events, which is appended to.
    Events,
    /// The pages for students.
    Feedback,
    /// A roster with points.
    Gradebook,
    /// Gradescope's `results.json`.
    Gradescope,
    /// A report.
    Html,
    /// JUnit's XML.
    Junit,
    /// The table of results and the first failures.
    Markdown,
    /// The linearizations of a history.
    Order,
    /// The packets of a run.
    Pcap,
}

impl Export {
    /// Fails if `path` is a file with anything but an unedited export in this format.
    pub fn check(self, path: &Path) -> Result<(), RunDirError> {
        if !has_contents(path)? {
            return Ok(());
        }
        let target = Target::locate(path)?;
        if Ledger(&target.dir).owns(&target.name, self)? {
            return Ok(());
        }
        Err(self.refusal(path))
    }

    /// Starts a file that will replace `path`, or the target of a link there.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::check`], or if the file cannot be created.
    pub fn create(self, path: &Path) -> Result<ExportFile, RunDirError> {
        if is_stream(path)? {
            return ExportFile::open_directly(self, path);
        }
        let export = ExportFile::start_draft(self, path, Target::locate(path)?);
        match export {
            // No receipt can be written there either, so only the first check of a command counts.
            Err(RunDirError::Create { source, .. }) if is_read_only(&source) => {
                ExportFile::open_directly(self, path)
            }
            _ => self.check(path).and(export),
        }
    }

    /// Like [`Self::create`], for a file below `dir` that has been checked.
    pub(super) fn create_below(self, dir: &Path, name: &Path) -> Result<ExportFile, RunDirError> {
        let target = Target {
            dir: dir.to_owned(),
            name: name.to_owned(),
        };
        ExportFile::start_draft(self, &dir.join(name), target)
    }

    /// Replaces `path` with `bytes`, like [`Self::create`].
    pub fn write(self, path: &Path, bytes: &[u8]) -> Result<(), RunDirError> {
        self.create(path)?.write_all(bytes)
    }

    /// Appends `bytes` to the log at `path`, which must have passed [`Self::check`].
    pub fn append(self, path: &Path, bytes: &[u8]) -> Result<(), RunDirError> {
        let file = File::options().create(true).append(true).open(path);
        let mut file = file.map_err(RunDirError::create(path))?;
        if !is_stream(path)? && !has_contents(path)? {
            let target = Target::locate(path)?;
            match Ledger(&target.dir).add(&target.name, self, &[]) {
                Err(RunDirError::Create { source, .. }) if is_read_only(&source) => {}
                result => result?,
            }
        }
        file.write_all(bytes).map_err(RunDirError::create(path))
    }

    pub(super) fn refusal(self, path: &Path) -> RunDirError {
        RunDirError::ForeignFile {
            path: path.to_owned(),
            format: self.describe(),
        }
    }

    fn describe(self) -> &'static str {
        match self {
            Self::Autograder => "an autograder",
            Self::Bundle => "a bundle",
            Self::Csv => "a CSV table",
            Self::Dot => "a graph",
            Self::Events => "an event log",
            Self::Feedback => "feedback",
            Self::Gradebook => "a gradebook",
            Self::Gradescope => "a Gradescope result",
            Self::Html => "an HTML report",
            Self::Junit => "a JUnit report",
            Self::Markdown => "a Markdown report",
            Self::Order => "a list of linearizations",
            Self::Pcap => "a packet capture",
        }
    }
}

/// Returns the metadata of the file that `path` leads to, if there is one.
fn find(path: &Path) -> Result<Option<fs::Metadata>, RunDirError> {
    match path.metadata() {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        result => result.map(Some).map_err(RunDirError::create(path)),
    }
}

/// Returns whether writing to `path` would replace anything.
pub(super) fn has_contents(path: &Path) -> Result<bool, RunDirError> {
    let has_bytes = find(path)?.is_some_and(|metadata| metadata.is_file() && metadata.len() > 0);
    Ok(has_bytes && !is_descriptor(path))
}

/// Returns whether `path` takes bytes, but has no contents to replace, like a pipe, `/dev/null` or
/// `/dev/stdout`.
///
/// # Errors
///
/// Fails if its metadata cannot be read.
pub fn is_stream(path: &Path) -> Result<bool, RunDirError> {
    let metadata = find(path)?.filter(|metadata| !metadata.is_dir());
    Ok(metadata.is_some_and(|metadata| !metadata.is_file() || is_descriptor(path)))
}

fn is_descriptor(path: &Path) -> bool {
    let descriptors = ["/dev/fd", "/dev/stderr", "/dev/stdout", "/proc"];
    descriptors.iter().any(|name| path.starts_with(name))
}

/// The place of an export: the directory with its receipt, and its path from there.
#[derive(Debug)]
struct Target {
    dir: PathBuf,
    name: PathBuf,
}

impl Target {
    /// Returns the place that `path` leads to.
    fn locate(path: &Path) -> Result<Self, RunDirError> {
        let file = match (find(path)?, path.read_link()) {
            (Some(_), _) => path.canonicalize().map_err(RunDirError::create(path))?,
            // The target of a link need not exist yet.
            (None, Ok(target)) => path.with_file_name(target),
            (None, Err(_)) => path.to_owned(),
        };
        Ok(Self {
            dir: file.with_file_name("."),
            name: file.file_name().unwrap_or_default().into(),
        })
    }

    fn path(&self) -> PathBuf {
        self.dir.join(&self.name)
    }
}

/// An export in progress. If it is dropped, the old file stays as it is.
#[derive(Debug)]
pub struct ExportFile {
    format: Export,
    path: PathBuf,
    destination: Destination,
}

#[derive(Debug)]
enum Destination {
    /// A pipe, a device, or a file in a directory that cannot be written.
    Direct(File),
    /// A file next to the one that it will replace.
    Draft(NamedTempFile, Target),
}

impl ExportFile {
    fn open_directly(format: Export, path: &Path) -> Result<Self, RunDirError> {
        let file = File::create(path).map_err(RunDirError::create(path))?;
        Ok(Self {
            format,
            path: path.to_owned(),
            destination: Destination::Direct(file),
        })
    }

    /// Creates the draft for `target`. It gets the permissions of the file that it replaces.
    fn start_draft(format: Export, path: &Path, target: Target) -> Result<Self, RunDirError> {
        let old = find(path)?;
        let start = || -> io::Result<NamedTempFile> {
            if old.as_ref().is_some_and(fs::Metadata::is_dir) {
                return Err(ErrorKind::IsADirectory.into());
            }
            let draft = tempfile::Builder::new()
                .permissions(world_readable_permissions())
                .tempfile_in(target.path().with_file_name("."))?;
            if let Some(old) = &old {
                draft.as_file().set_permissions(old.permissions())?;
            }
            Ok(draft)
        };
        let draft = start().map_err(RunDirError::create(path))?;
        Ok(Self {
            format,
            path: path.to_owned(),
            destination: Destination::Draft(draft, target),
        })
    }

    /// Returns the file to write to.
    #[must_use]
    pub fn file(&self) -> &File {
        match &self.destination {
            Destination::Direct(file) => file,
            Destination::Draft(draft, _) => draft.as_file(),
        }
    }

    /// Replaces the old file with `bytes`.
    pub(super) fn write_all(self, bytes: &[u8]) -> Result<(), RunDirError> {
        let written = self.file().write_all(bytes);
        written.map_err(RunDirError::create(&self.path))?;
        self.commit()
    }

    /// Replaces the old file.
    pub fn commit(self) -> Result<(), RunDirError> {
        let Destination::Draft(draft, target) = self.destination else {
            return Ok(());
        };
        let file = target.path();
        let mut versions = vec![draft.path()];
        if has_contents(&file)? {
            versions.push(&file);
        }
        Ledger(&target.dir).add(&target.name, self.format, &versions)?;

        let result = match draft.persist(&file) {
            Ok(_) => Ok(()),
            // A container has mounted the file itself.
            Err(mut refusal) if refusal.error.kind() == ErrorKind::ResourceBusy => {
                copy_contents(refusal.file.as_file_mut(), &file)
            }
            Err(refusal) => Err(refusal.error),
        };
        result.map_err(RunDirError::create(&self.path))
    }
}

fn is_read_only(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem
    )
}

fn copy_contents(from: &mut File, to: &Path) -> io::Result<()> {
    from.rewind()?;
    io::copy(from, &mut File::create(to)?).map(drop)
}
