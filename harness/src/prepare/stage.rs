//! Writes a safe copy of untrusted files. Directories and archives both go through [`Stager`], so
//! the same limits and repairs apply to them.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::SystemTime;

use regex::bytes::Regex;
use results::run_dir::{open_regular_file, remove_tree};
use results::untrusted::UntrustedDir;
use sandbox::lookup;

use super::language::has_extension;
use super::nesting::is_document;
use crate::program::files::{classify_by_entry, classify_by_path};

/// Maximum length of a path inside a submission, in bytes.
const MAX_PATH_BYTES: usize = 1024;
/// Maximum size of a script whose line endings are repaired.
const MAX_SCRIPT_BYTES: u64 = 1 << 20;

/// A writer that confines entries to one directory and enforces the limits.
///
/// Symbolic links are created last, so no entry can be written through one.
pub(super) struct Stager {
    pub(super) root: PathBuf,
    pub(super) quota: Quota,
    links: Vec<Link>,
    /// The directories that turned out not to belong to the submission.
    omitted_dirs: BTreeSet<PathBuf>,
    /// The modification time of all files, so that their order does not decide what `make` builds.
    time: SystemTime,
}

/// The bytes and the entries that have been written, and their limits.
#[derive(Clone, Copy)]
pub(super) struct Quota {
    pub(super) bytes: u64,
    pub(super) entries: usize,
    max_bytes: u64,
    max_entries: usize,
}

impl Quota {
    pub(super) fn new(max_bytes: u64, max_entries: usize) -> Self {
        Self {
            bytes: 0,
            entries: 0,
            max_bytes,
            max_entries,
        }
    }

    pub(super) fn spend_bytes(&mut self, count: u64) -> io::Result<()> {
        self.bytes += count;
        if self.bytes > self.max_bytes {
            let message = format!("it is larger than {} MiB", self.max_bytes >> 20);
            return Err(quota_exceeded(message));
        }
        Ok(())
    }

    pub(super) fn spend_entries(&mut self, count: usize) -> io::Result<()> {
        self.entries += count;
        if self.entries > self.max_entries {
            let message = format!("it has more than {} files", self.max_entries);
            return Err(quota_exceeded(message));
        }
        Ok(())
    }
}

/// A symbolic link that has not been created yet.
struct Link {
    path: PathBuf,
    target: PathBuf,
}

impl Stager {
    /// Creates the directory `root`, which may receive this many bytes and entries.
    pub(super) fn with_limits(root: &Path, bytes: u64, entries: usize) -> io::Result<Self> {
        fs::create_dir_all(root)?;
        Ok(Self {
            root: root.canonicalize()?,
            quota: Quota::new(bytes, entries),
            links: Vec::new(),
            omitted_dirs: BTreeSet::new(),
            time: root.metadata()?.modified()?,
        })
    }

    pub(super) fn copy_file(&mut self, name: &str, from: &Path) -> io::Result<()> {
        let file = open_regular_file(from, u64::MAX)?;
        let mode = file.metadata()?.permissions().mode();
        self.add_file(name, mode, file)
    }

    /// Adds a copy of the file `original`, which was added earlier.
    pub(super) fn add_hard_link(&mut self, name: &str, original: &str) -> io::Result<()> {
        let Some(original_path) = self.resolve(original)? else {
            return Ok(());
        };
        let link_path = self.resolve(name)?;
        if link_path.as_ref() == Some(&original_path) {
            return Ok(());
        }
        self.copy_file(name, &original_path)
    }

    pub(super) fn add_dir(&mut self, name: &str) -> io::Result<()> {
        match self.resolve(name)? {
            Some(path) => ensure_dir(&path),
            None => Ok(()),
        }
    }

    pub(super) fn add_link(&mut self, name: &str, target: PathBuf) -> io::Result<()> {
        if let Some(path) = self.resolve(name)? {
            self.links.push(Link { path, target });
        }
        Ok(())
    }

    /// Adds a regular file. Only the owner's execute bit of `mode` is kept.
    ///
    /// Fails if it replaces a different file, because either could be the one to grade. Documents
    /// are exempt.
    pub(super) fn add_file(&mut self, name: &str, mode: u32, data: impl Read) -> io::Result<()> {
        let Some(path) = self.resolve(name)? else {
            return Ok(());
        };
        let mut replaced_hash = None;
        if path.try_exists()? && !is_document(&path) {
            replaced_hash = Some(hash_file(&path)?);
        }

        let remaining_bytes = self.quota.max_bytes.saturating_sub(self.quota.bytes);
        let mut file = File::create(&path)?;
        let bytes = io::copy(&mut data.take(remaining_bytes + 1), &mut file)?;
        self.quota.spend_bytes(bytes)?;

        // Archives from Windows have no permissions, so recognize programs by their contents.
        let is_program = repair_program(&path, bytes)?;
        if let Some(hash) = replaced_hash
            && hash != hash_file(&path)?
        {
            return Err(name_collision(name));
        }

        let is_executable = is_program || mode & 0o100 != 0;
        let mode = if is_executable { 0o755 } else { 0o644 };
        file.set_modified(self.time)?;
        file.set_permissions(Permissions::from_mode(mode))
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
        let is_reserved = relative
            .ancestors()
            .any(|part| classify_by_path(part).is_some());
        if is_reserved || relative.as_os_str().is_empty() {
            return Ok(None);
        }

        let path = self.root.join(&relative);
        if self.is_omitted(&path) {
            return Ok(None);
        }
        if let Some(dir) = find_marked_dir(&relative) {
            self.omit(self.root.join(dir))?;
            return Ok(None);
        }

        let new_entry_count = path.ancestors().take_while(|dir| !dir.exists()).count();
        self.quota.spend_entries(new_entry_count.max(1))?;
        ensure_dir(path.parent().unwrap_or(&self.root))?;
        Ok(Some(path))
    }

    fn is_omitted(&self, path: &Path) -> bool {
        path.ancestors().any(|dir| self.omitted_dirs.contains(dir))
    }

    /// Removes what has been unpacked of `dir`, and skips the rest of it.
    fn omit(&mut self, dir: PathBuf) -> io::Result<()> {
        self.quota.spend_entries(1)?;
        remove_tree(&dir)?;
        self.omitted_dirs.insert(dir);
        Ok(())
    }

    /// Creates the symbolic links, except those that dangle or lead out of the directory.
    pub(super) fn finish(self) -> io::Result<()> {
        let mut created_links = Vec::new();
        for link in &self.links {
            // Its parent is gone, so another link could take that place and redirect it.
            if self.is_omitted(&link.path) {
                continue;
            }
            let result = symlink(&link.target, &link.path);
            if lookup::ok(&link.path, result).is_some() {
                created_links.push(&link.path);
            }
        }

        // One link can lead through another, so all are checked before any is removed.
        let root = UntrustedDir::open(&self.root)?;
        let is_inside = |link: &Path| {
            link.strip_prefix(&self.root)
                .is_ok_and(|name| lookup::ok(link, root.metadata(name)).is_some())
        };
        let bad_links: Vec<_> = created_links
            .into_iter()
            .filter(|link| !is_inside(link))
            .collect();

        for link in bad_links {
            fs::remove_file(link)?;
        }
        Ok(())
    }
}

/// Returns the ancestor that the relative `path` shows to be clutter or a result, if any.
fn find_marked_dir(path: &Path) -> Option<&Path> {
    path.ancestors().find_map(|entry| {
        let dir = entry.parent().filter(|dir| !dir.as_os_str().is_empty())?;
        classify_by_entry(dir, entry.file_name()?).and(Some(dir))
    })
}

pub(super) fn invalid_data(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message)
}

pub(super) fn name_collision(name: &str) -> io::Error {
    invalid_data(format!("two different files are named `{name}`"))
}

/// Like `create_dir_all`, which reports an I/O error on an existing directory as `AlreadyExists`.
fn ensure_dir(path: &Path) -> io::Result<()> {
    if lookup::is_dir(path) {
        return Ok(());
    }
    fs::create_dir_all(path)
}

fn hash_file(path: &Path) -> io::Result<blake3::Hash> {
    let file = File::open(path)?;
    Ok(blake3::Hasher::new().update_reader(file)?.finalize())
}

fn quota_exceeded(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::QuotaExceeded, message)
}

/// Converts the CRLF line endings of a script, which shells and the kernel reject. Returns whether
/// the file is a script or a native executable.
fn repair_program(path: &Path, bytes: u64) -> io::Result<bool> {
    static CRLF: LazyLock<Regex> = LazyLock::new(|| Regex::new("\r\n").expect("it is valid"));

    let mut head = Vec::new();
    File::open(path)?.take(4).read_to_end(&mut head)?;
    let is_script = head.starts_with(b"#!") || has_extension(path, &["sh"]);
    if is_script
        && bytes <= MAX_SCRIPT_BYTES
        && let Some(script) = lookup::ok(path, fs::read(path))
        && let Cow::Owned(repaired) = CRLF.replace_all(&script, b"\n")
    {
        fs::write(path, repaired)?;
    }
    Ok(is_script || head == b"\x7fELF")
}
