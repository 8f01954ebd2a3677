//! Hashes the contents of files. As with Git's index, a file is read again only if its metadata has
//! changed. That includes the inode's change time, which no program can set back.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, UNIX_EPOCH};

use blake3::Hash;
use results::run_dir::{open_regular_file, write_atomically};
use sandbox::lookup;

use crate::program::Settings;
use crate::program::cache::HASHES_CACHE;
use crate::program::sandbox_policy::user_cache;

/// The amount below which reading the files is as fast as looking up their hashes.
const MIN_INDEXED_BYTES: u64 = 64 << 10;
/// The cost of opening a file, as an amount of data.
const OPEN_COST_BYTES: u64 = 4 << 10;
/// Maximum total size of the files of one fingerprint.
const MAX_READ_BYTES: u64 = 64 << 30;
/// The same for a submission and its toolchains.
const MAX_UNTRUSTED_BYTES: u64 = 2 << 30;
/// The length of a short hash, in hexadecimal digits.
pub(super) const FINGERPRINT_DIGITS: usize = 12;

static BINARY_HASH: OnceLock<Hash> = OnceLock::new();

/// A hash of the metadata that changes when a file is modified or replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileVersion([u8; blake3::OUT_LEN]);

impl FileVersion {
    pub(crate) fn new(metadata: &Metadata) -> Self {
        let fields = [
            metadata.dev().to_le_bytes(),
            metadata.ino().to_le_bytes(),
            metadata.len().to_le_bytes(),
            metadata.mtime().to_le_bytes(),
            metadata.mtime_nsec().to_le_bytes(),
            metadata.ctime().to_le_bytes(),
            metadata.ctime_nsec().to_le_bytes(),
        ];
        Self(blake3::hash(fields.as_flattened()).into())
    }

    pub(crate) fn to_hex(self) -> String {
        Hash::from(self.0).to_hex()[..FINGERPRINT_DIGITS].to_owned()
    }
}

/// A bound on the time for hashing. A submission can create huge sparse files at no cost.
pub(crate) struct ReadBudget {
    remaining_bytes: u64,
}

impl ReadBudget {
    pub(crate) fn new(settings: &Settings) -> Self {
        let mut budget = Self {
            remaining_bytes: MAX_READ_BYTES,
        };
        if settings.trust().is_graded() {
            budget.distrust();
        }
        budget
    }

    /// Lowers the budget to that for a submission.
    pub(super) fn distrust(&mut self) {
        self.remaining_bytes = self.remaining_bytes.min(MAX_UNTRUSTED_BYTES);
    }

    /// Accounts for a file of this size.
    pub(super) fn spend(&mut self, bytes: u64) -> io::Result<()> {
        self.remaining_bytes = self
            .remaining_bytes
            .checked_sub(bytes.max(OPEN_COST_BYTES))
            .ok_or(io::ErrorKind::FileTooLarge)?;
        Ok(())
    }
}

/// Returns the hash of a regular file. Fails for anything else, including a symbolic link.
pub(crate) fn hash_file(
    path: &Path,
    budget: &mut ReadBudget,
    settings: &Settings,
) -> io::Result<Hash> {
    let metadata = path.symlink_metadata()?;
    budget.spend(metadata.len())?;
    if metadata.len() < MIN_INDEXED_BYTES {
        return read_hash(path, &metadata);
    }
    if let Some(hash) = known_binary_hash(settings)
        && is_own_binary(path)
    {
        return Ok(hash);
    }

    let mut index = HashIndex::load(path, settings);
    let hash = index.hash(path, &metadata)?;
    index.save();
    Ok(hash)
}

/// Returns a short hash of a regular file, which is empty if the file cannot be read.
pub(crate) fn short_hash(
    path: &Path,
    budget: &mut ReadBudget,
    settings: &Settings,
) -> Option<String> {
    match hash_file(path, budget, settings) {
        Ok(hash) => Some(hash.to_hex()[..FINGERPRINT_DIGITS].to_owned()),
        Err(_) => path.is_file().then(String::new),
    }
}

/// Returns the source of Python's bytecode, or else `path`. The bytecode has the time at which its
/// package was installed.
pub(crate) fn bytecode_source(path: PathBuf) -> PathBuf {
    if let Some(dir) = path.parent()
        && dir.ends_with("__pycache__")
        && let Some(module) = path.file_prefix()
    {
        return dir.with_file_name(module).with_extension("py");
    }
    path
}

/// Returns the hash of the Splitbrain binary.
pub(crate) fn binary_hash(settings: &Settings) -> io::Result<Hash> {
    if let Some(hash) = known_binary_hash(settings) {
        return Ok(hash);
    }
    let path = std::env::current_exe()?.canonicalize()?;
    let hash = hash_file(&path, &mut ReadBudget::new(settings), settings)?;
    Ok(*BINARY_HASH.get_or_init(|| hash))
}

/// Returns the hash of this binary, if this process or its parent has computed it.
fn known_binary_hash(settings: &Settings) -> Option<Hash> {
    let inherited = settings
        .worker
        .as_ref()
        .and_then(|worker| worker.binary_hash);
    inherited.map(Hash::from).or(BINARY_HASH.get().copied())
}

pub(super) fn is_own_binary(path: &Path) -> bool {
    lookup::current_exe().is_some_and(|binary| binary == path)
}

fn read_hash(path: &Path, metadata: &Metadata) -> io::Result<Hash> {
    let file = open_regular_file(path, u64::MAX)?.take(metadata.len());
    Ok(blake3::Hasher::new().update_reader(file)?.finalize())
}

/// The known hashes of the files at or below one path. Losing them only costs time.
pub(super) struct HashIndex {
    file: Option<PathBuf>,
    known_hashes: BTreeMap<FileVersion, Hash>,
    /// The version and the hash of each file that still exists.
    records: Vec<u8>,
    /// The cost of the records that are not saved yet.
    unsaved_bytes: u64,
}

impl HashIndex {
    pub(super) fn load(root: &Path, settings: &Settings) -> Self {
        let name = blake3::hash(root.as_os_str().as_encoded_bytes());
        let file = index_dir(settings).map(|dir| dir.join(format!("{name}.index")));
        let bytes = file
            .as_ref()
            .and_then(|file| fs::read(file).ok())
            .unwrap_or_default();

        let (hashes, _) = bytes.as_chunks();
        let (records, _) = hashes.as_chunks();
        Self {
            file,
            known_hashes: records
                .iter()
                .map(|[version, contents]| (FileVersion(*version), Hash::from(*contents)))
                .collect(),
            records: Vec::with_capacity(bytes.len()),
            unsaved_bytes: 0,
        }
    }

    /// Returns the hash of the regular file at `path`, which has this metadata.
    pub(super) fn hash(&mut self, path: &Path, metadata: &Metadata) -> io::Result<Hash> {
        let version = FileVersion::new(metadata);
        let hash = match self.known_hashes.get(&version) {
            Some(hash) => *hash,
            None if is_recent(metadata) => return read_hash(path, metadata),
            None => {
                self.unsaved_bytes += metadata.len().max(OPEN_COST_BYTES);
                read_hash(path, metadata)?
            }
        };

        self.records.extend_from_slice(&version.0);
        self.records.extend_from_slice(hash.as_bytes());
        Ok(hash)
    }

    /// Writes the index, if that saves time later.
    pub(super) fn save(self) {
        if let Some(file) = self.file
            && self.unsaved_bytes >= MIN_INDEXED_BYTES
        {
            let _ = write_atomically(&file, &self.records);
        }
    }
}

fn index_dir(settings: &Settings) -> Option<&PathBuf> {
    static SHARED_DIR: OnceLock<Option<PathBuf>> = OnceLock::new();
    match &settings.worker {
        Some(worker) => Some(&worker.cache_dir),
        None => SHARED_DIR
            .get_or_init(|| user_cache(HASHES_CACHE).ok())
            .as_ref(),
    }
}

/// Returns whether a file could change again within the same tick of its file system's clock.
pub(super) fn is_recent(metadata: &Metadata) -> bool {
    let max_tick = if metadata.ctime_nsec() == 0 {
        Duration::from_secs(2)
    } else {
        Duration::from_millis(50)
    };
    let changed_at = Duration::new(metadata.ctime() as u64, metadata.ctime_nsec() as u32);
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    now.saturating_sub(changed_at) <= max_tick
}
