//! Packs a run into a bundle: a zstd-compressed tar archive that excludes the programs and the
//! nodes' working directories.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Component, Path, PathBuf};

use crate::run_dir::{JOURNAL_FILE, NODES_DIR, PLAN_FILE, RUN_FILES, SHRUNK_DIR};
use crate::untrusted::UntrustedDir;

/// Maximum uncompressed size of a bundle.
const MAX_BUNDLE_BYTES: u64 = 4 << 30;
const MAX_FILES: usize = 10_000;
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xB5, 0x2F, 0xFD];

/// Returns `true` if `path`, relative to the run directory, is a known run file or is directly in
/// `nodes/`. The same goes for the shrunk run.
fn is_bundle_entry(path: &Path) -> bool {
    let path = path.strip_prefix(SHRUNK_DIR).unwrap_or(path);
    match path.components().collect::<Vec<_>>()[..] {
        [Component::Normal(name)] => RUN_FILES.iter().any(|known| name == *known),
        [Component::Normal(dir), Component::Normal(_)] => dir == NODES_DIR,
        _ => false,
    }
}

/// Returns `true` if `file` looks like a bundle: it starts with the zstd magic number and is not a
/// journal.
#[must_use]
pub fn is_bundle(file: &Path) -> bool {
    if !file.is_file() {
        return false;
    }

    let mut magic = [0; 4];
    let read = File::open(file).and_then(|mut file| file.read_exact(&mut magic));
    read.is_ok() && magic == ZSTD_MAGIC && !file.ends_with(JOURNAL_FILE)
}

/// Packs the run directory `run` into a bundle.
///
/// # Errors
///
/// Fails if a file cannot be read or the bundle cannot be written.
pub fn pack(run: &Path, bundle: &mut dyn Write) -> io::Result<()> {
    let source = UntrustedDir::open(run)?;
    let shrunk = Path::new(SHRUNK_DIR);
    let mut names = Vec::new();
    for dir in [
        "".as_ref(),
        NODES_DIR.as_ref(),
        shrunk,
        &shrunk.join(NODES_DIR),
    ] {
        if source.subdir(Path::new(".").join(dir)).is_err() {
            continue;
        }
        for entry in fs::read_dir(run.join(dir))? {
            let entry = entry?;
            let name = dir.join(entry.file_name());
            if is_bundle_entry(&name) && entry.file_type()?.is_file() {
                names.push(name);
            }
        }
    }
    // The plan has the version of the format, so it comes first.
    names.sort_by_key(|name| (name != Path::new(PLAN_FILE), name.clone()));

    let mut archive = tar::Builder::new(zstd::Encoder::new(bundle, 0)?);
    archive.mode(tar::HeaderMode::Deterministic);
    archive.sparse(false);
    for name in names {
        archive.append_file(&name, &mut source.open_file(&name, MAX_BUNDLE_BYTES)?)?;
    }
    archive.into_inner()?.finish()?;
    Ok(())
}

/// Unpacks the bundle `file` into the new directory `run`.
///
/// The bundle is untrusted, so only regular files with the expected names are accepted.
///
/// # Errors
///
/// Returns `InvalidData` for any other entry or for too many entries. Also fails on I/O errors.
pub fn unpack(file: &Path, run: &Path) -> io::Result<()> {
    let decoder = zstd::Decoder::new(File::open(file)?)?;
    let mut archive = tar::Archive::new(decoder.take(MAX_BUNDLE_BYTES));
    fs::create_dir_all(run.join(NODES_DIR))?;

    // Raw mode rejects extension headers, which `tar` would read into memory whatever their size.
    for (number, entry) in archive.entries()?.raw(true).enumerate() {
        let mut entry = entry?;
        let name: PathBuf = entry.path()?.into();
        let is_expected = is_bundle_entry(&name) && entry.header().entry_type().is_file();
        if !is_expected || number == MAX_FILES {
            let message = format!("unexpected entry {name:?} in the bundle");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }

        let path = run.join(name);
        fs::create_dir_all(path.parent().unwrap_or(run))?;
        io::copy(&mut entry, &mut File::create_new(path)?)?;
    }
    Ok(())
}
