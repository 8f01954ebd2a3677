//! Writes a safe copy of untrusted files. Directories and archives both go through [`Stager`], so
//! the same limits and repairs apply to them.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use results::run_dir::open_regular_file;
use results::untrusted::UntrustedDir;

use super::upload::is_clutter;

/// Maximum length of a path inside a submission, in bytes.
const MAX_PATH_BYTES: usize = 1024;
/// Maximum size of a script whose line endings are repaired.
const MAX_SCRIPT_BYTES: u64 = 1 << 20;

/// A writer that confines entries to one directory and enforces the limits.
///
/// Symbolic links are created last, so no entry can be written through one.
pub(super) struct Stager {
    pub(super) root: PathBuf,
    /// The initial values of `remaining_bytes` and `remaining_entries`.
    limits: (u64, usize),
    remaining_bytes: u64,
    remaining_entries: usize,
    /// The path and the target of each symbolic link.
    links: Vec<(PathBuf, PathBuf)>,
    /// The errors of single entries by name, or `None` if the first one ends the copy.
    pub(super) rejected: Option<BTreeMap<String, io::Error>>,
}

impl Stager {
    /// Creates the directory `root`, which may receive this many bytes and entries.
    pub(super) fn with_limits(root: &Path, bytes: u64, entries: usize) -> io::Result<Self> {
        fs::create_dir_all(root)?;
        Ok(Self {
            root: root.canonicalize()?,
            limits: (bytes, entries),
            remaining_bytes: bytes,
            remaining_entries: entries,
            links: Vec::new(),
            rejected: None,
        })
    }

    /// Moves the error of the entry `name` to `rejected`, if further entries can still be added.
    pub(super) fn tolerate(&mut self, name: &str, result: io::Result<()>) -> io::Result<()> {
        use io::ErrorKind::{QuotaExceeded, StorageFull};

        match (result, &mut self.rejected) {
            (Err(error), Some(rejected))
                if !matches!(error.kind(), QuotaExceeded | StorageFull) =>
            {
                rejected.insert(name.chars().take(MAX_PATH_BYTES).collect(), error);
                self.spend_entries(1)
            }
            (result, _) => result,
        }
    }

    fn spend_entries(&mut self, count: usize) -> io::Result<()> {
        let too_many = || quota_exceeded(format!("it has more than {} files", self.limits.1));
        self.remaining_entries = self
            .remaining_entries
            .checked_sub(count)
            .ok_or_else(too_many)?;
        Ok(())
    }

    pub(super) fn copy_file(&mut self, name: &str, from: &Path) -> io::Result<()> {
        let file = open_regular_file(from, u64::MAX)?;
        let mode = file.metadata()?.permissions().mode();
        self.add_file(name, mode, file)
    }

    /// Adds a copy of the file `original`, which was added earlier.
    pub(super) fn add_hard_link(&mut self, name: &str, original: &str) -> io::Result<()> {
        match self.resolve(original)? {
            Some(original) if self.resolve(name)?.as_ref() != Some(&original) => {
                self.copy_file(name, &original)
            }
            _ => Ok(()),
        }
    }

    pub(super) fn add_dir(&mut self, name: &str) -> io::Result<()> {
        self.resolve(name)?.map_or(Ok(()), fs::create_dir_all)
    }

    pub(super) fn add_link(&mut self, name: &str, target: PathBuf) -> io::Result<()> {
        let link = self.resolve(name)?.map(|path| (path, target));
        self.links.extend(link);
        Ok(())
    }

    /// Adds a regular file. Only the owner's execute bit of `mode` is kept.
    pub(super) fn add_file(&mut self, name: &str, mode: u32, data: impl Read) -> io::Result<()> {
        let Some(path) = self.resolve(name)? else {
            return Ok(());
        };
        let mut limited = data.take(self.remaining_bytes + 1);
        let bytes = io::copy(&mut limited, &mut File::create(&path)?)?;
        self.remaining_bytes = (self.remaining_bytes.checked_sub(bytes)).ok_or_else(|| {
            quota_exceeded(format!("it is larger than {} MiB", self.limits.0 >> 20))
        })?;
        // Archives from Windows have no permissions, so recognize programs by their contents.
        let is_program = repair_program(&path, bytes)?;
        let is_executable = is_program || mode & 0o100 != 0;
        let mode = if is_executable { 0o755 } else { 0o644 };
        fs::set_permissions(&path, Permissions::from_mode(mode))
    }

    /// Validates the name of an entry, creates its parent directories and returns its path. Returns
    /// `None` if the entry is skipped.
    fn resolve(&mut self, name: &str) -> io::Result<Option<PathBuf>> {
        let parts = name.split(['/', '\\']);
        let relative: PathBuf = parts.filter(|part| !["", "."].contains(part)).collect();
        if name.starts_with(['/', '\\']) || relative.iter().any(|part| part == "..") {
            return Err(invalid_data(format!(
                "the path `{name}` leaves the archive"
            )));
        }
        if name.len() > MAX_PATH_BYTES {
            let message = format!("it has a path longer than {MAX_PATH_BYTES} bytes");
            return Err(invalid_data(message));
        }
        if is_clutter(&relative) || relative.as_os_str().is_empty() {
            return Ok(None);
        }
        let path = self.root.join(relative);
        let created = path.ancestors().take_while(|dir| !dir.exists()).count();
        self.spend_entries(created.max(1))?;
        fs::create_dir_all(path.parent().unwrap_or(&self.root))?;
        Ok(Some(path))
    }

    /// Creates the symbolic links, except those that dangle or lead out of the directory.
    pub(super) fn finish(self) -> io::Result<()> {
        let links = self.links.iter();
        let created: Vec<_> = links.filter(|(at, to)| symlink(to, at).is_ok()).collect();
        let root = UntrustedDir::open(&self.root)?;
        let is_inside = |link: &Path| {
            link.strip_prefix(&self.root)
                .is_ok_and(|name| root.metadata(name).is_ok())
        };
        let outside: Vec<_> = created.iter().filter(|(at, _)| !is_inside(at)).collect();
        outside.iter().try_for_each(|(at, _)| fs::remove_file(at))
    }
}

pub(super) fn invalid_data(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message)
}

fn quota_exceeded(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::QuotaExceeded, message)
}

/// Converts the CRLF line endings of a script, which shells and the kernel reject. Returns whether
/// the file is a script or a native executable.
fn repair_program(path: &Path, bytes: u64) -> io::Result<bool> {
    let mut head = Vec::new();
    File::open(path)?.take(4).read_to_end(&mut head)?;
    let is_script = head.starts_with(b"#!") || path.extension().is_some_and(|e| e == "sh");
    if is_script
        && bytes <= MAX_SCRIPT_BYTES
        && let Ok(text) = fs::read_to_string(path)
        && text.contains("\r\n")
    {
        fs::write(path, text.replace("\r\n", "\n"))?;
    }
    Ok(is_script || head == b"\x7fELF")
}
