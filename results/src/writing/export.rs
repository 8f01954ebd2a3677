//! Writes the single files that flags such as `--junit` name.
//!
//! An earlier export is recognized by its contents, so that it can also be replaced in a restored
//! workspace or on another machine.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use crate::run_dir::{RunDirError, read_head, world_readable_permissions};
use crate::store::has_run;

/// The format of an export, which is parsed from the name of its flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum Export {
    /// A run in one file.
    Bundle,
    /// The table of results.
    Csv,
    /// A counterexample for Graphviz.
    Dot,
    /// The log of events, which is appended to.
    Events,
    /// An archive of the pages for students.
    Feedback,
    /// A roster with points. Only its class can tell whether it may be replaced.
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
    /// The comment at the end of the zip file of [`Self::Feedback`].
    pub const FEEDBACK_COMMENT: &'static str = "Feedback from Splitbrain";

    /// Fails if `path` is a file with anything but an earlier export in this format.
    pub fn check(self, path: &Path) -> Result<(), RunDirError> {
        let may_replace = || -> io::Result<bool> {
            Ok(!has_contents(path)? || self.is_format_of(File::open(path)?)?)
        };

        if may_replace().map_err(RunDirError::create(path))? {
            return Ok(());
        }
        Err(RunDirError::ForeignFile {
            path: path.to_owned(),
            format: self.describe(),
        })
    }

    /// Starts a file that will replace `path`, or the target of a link there.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::check`], or if the file cannot be created.
    pub fn create(self, path: &Path) -> Result<ExportFile, RunDirError> {
        self.check(path)?;
        ExportFile::create(path).map_err(RunDirError::create(path))
    }

    /// Replaces `path` with `bytes`, like [`Self::create`].
    pub fn write(self, path: &Path, bytes: &[u8]) -> Result<(), RunDirError> {
        let export = self.create(path)?;
        let mut file = export.file();
        file.write_all(bytes).map_err(RunDirError::create(path))?;
        export.commit()
    }

    fn is_format_of(self, file: File) -> io::Result<bool> {
        let head = || read_head(&file);
        let first_line = || head().map(|text| text.lines().next().unwrap_or_default().to_owned());

        Ok(match self {
            Self::Bundle => has_run(file).unwrap_or(false),
            Self::Csv => {
                let header = first_line()?;
                let columns = header.split_once(',').map_or("", |(_, columns)| columns);
                columns.starts_with("points,max_points,verdict,") && columns.ends_with(",note")
            }
            Self::Dot => {
                let graph = head()?;
                graph == "digraph {\n}\n" || graph.starts_with("digraph {\n    0 [ label = ")
            }
            Self::Events => first_line()?.contains(r#""event":""#),
            Self::Feedback => {
                let mut bytes = Vec::new();
                let comment = Self::FEEDBACK_COMMENT;
                let start = file.metadata()?.len().saturating_sub(comment.len() as u64);
                (&file).seek(io::SeekFrom::Start(start))?;
                (&file).read_to_end(&mut bytes)?;
                bytes == comment.as_bytes()
            }
            Self::Gradebook => true,
            // Many autograders first write a result of their own, in case the grader dies.
            Self::Gradescope => {
                let text = head()?;
                let keys = [r#""output""#, r#""score""#, r#""tests""#];
                text.trim_start().starts_with('{') && keys.iter().any(|key| text.contains(key))
            }
            Self::Html => {
                head()?.contains(r#"form-action 'self'"><link rel="icon" href="data:,">"#)
            }
            Self::Junit => head()?.contains(r#"<testsuites name="splitbrain""#),
            Self::Markdown => {
                let title = first_line()?;
                let endings = [": PASS", ": FAIL", ": UNKNOWN"];
                title.starts_with("## ") && endings.iter().any(|ending| title.ends_with(ending))
            }
            Self::Order => {
                let line = first_line()?;
                line.starts_with(r#"{"key":"#) && line.contains(r#","lines":["#)
            }
            // The header of a section without options, in which other programs name themselves.
            Self::Pcap => {
                let mut header = Vec::new();
                file.take(8).read_to_end(&mut header)?;
                header == b"\n\r\r\n\x1c\0\0\0"
            }
        })
    }

    fn describe(self) -> &'static str {
        match self {
            Self::Bundle => "a bundle",
            Self::Csv => "a CSV table",
            Self::Dot => "a graph",
            Self::Events => "an event log",
            Self::Feedback => "an archive of feedback",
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
fn find(path: &Path) -> io::Result<Option<fs::Metadata>> {
    match path.metadata() {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        result => result.map(Some),
    }
}

/// Returns whether writing to `path` would replace anything.
///
/// # Errors
///
/// Fails if its metadata cannot be read.
pub fn has_contents(path: &Path) -> io::Result<bool> {
    Ok(find(path)?.is_some_and(|metadata| !is_stream(path, &metadata) && metadata.len() > 0))
}

/// Returns whether `path` has no contents to replace, like a pipe or `/dev/stdout`.
fn is_stream(path: &Path, metadata: &fs::Metadata) -> bool {
    let descriptors = ["/dev/fd", "/dev/stderr", "/dev/stdout", "/proc"];
    !metadata.is_file() || descriptors.iter().any(|name| path.starts_with(name))
}

/// An export in progress. If it is dropped, the old file stays as it is.
#[derive(Debug)]
pub struct ExportFile {
    path: PathBuf,
    destination: Destination,
}

#[derive(Debug)]
enum Destination {
    /// A pipe, a device, or a file in a directory that cannot be written.
    Direct(File),
    /// A file next to the path that it will replace.
    Draft(NamedTempFile, PathBuf),
}

impl ExportFile {
    fn create(path: &Path) -> io::Result<Self> {
        let destination = match find(path)? {
            Some(metadata) if is_stream(path, &metadata) => {
                Destination::Direct(File::create(path)?)
            }
            Some(metadata) => {
                Self::start_draft(path.canonicalize()?, Some(metadata.permissions()))?
            }
            // The target of a link need not exist yet.
            None => match path.read_link() {
                Ok(target) => Self::start_draft(path.with_file_name(target), None)?,
                Err(_) => Self::start_draft(path.to_owned(), None)?,
            },
        };
        Ok(Self {
            path: path.to_owned(),
            destination,
        })
    }

    /// Creates the draft for `target`. It gets the `permissions` of the file that it replaces.
    fn start_draft(
        target: PathBuf,
        permissions: Option<fs::Permissions>,
    ) -> io::Result<Destination> {
        let draft = tempfile::Builder::new()
            .permissions(world_readable_permissions())
            .tempfile_in(target.with_file_name("."));
        match draft {
            Ok(draft) => {
                if let Some(permissions) = permissions {
                    draft.as_file().set_permissions(permissions)?;
                }
                Ok(Destination::Draft(draft, target))
            }
            Err(error) if is_read_only(&error) => File::create(target).map(Destination::Direct),
            Err(error) => Err(error),
        }
    }

    /// Returns the file to write to.
    #[must_use]
    pub fn file(&self) -> &File {
        match &self.destination {
            Destination::Direct(file) => file,
            Destination::Draft(draft, _) => draft.as_file(),
        }
    }

    /// Replaces the old file.
    pub fn commit(self) -> Result<(), RunDirError> {
        let Destination::Draft(draft, target) = self.destination else {
            return Ok(());
        };
        let result = match draft.persist(&target) {
            Ok(_) => Ok(()),
            // A container has mounted the file itself.
            Err(mut refusal) if refusal.error.kind() == ErrorKind::ResourceBusy => {
                copy_contents(refusal.file.as_file_mut(), &target)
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
