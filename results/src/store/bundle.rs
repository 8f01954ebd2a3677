//! A run as one file: a tar archive, compressed by zstd, without the program and the nodes' files.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use crate::run_dir::{JOURNAL, NODES, RUN_FILES};

/// Maximum size of a run that is unpacked.
const MAX_BYTES: u64 = 4 << 30;
const MAX_FILES: usize = 10_000;
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xB5, 0x2F, 0xFD];

/// Whether a path within a run is one of its records or logs.
fn belongs(path: &Path) -> bool {
    match path.components().collect::<Vec<_>>()[..] {
        [Component::Normal(name)] => RUN_FILES.iter().any(|known| name == *known),
        [Component::Normal(dir), Component::Normal(_)] => dir == NODES,
        _ => false,
    }
}

/// Whether a file looks like a packed run.
#[must_use]
pub fn is_bundle(file: &Path) -> bool {
    let mut magic = [0; 4];
    let is_read = file.is_file()
        && File::open(file)
            .and_then(|mut file| file.read_exact(&mut magic))
            .is_ok();
    is_read && magic == ZSTD_MAGIC && !file.ends_with(JOURNAL)
}

/// Packs the directory of a run.
///
/// # Errors
/// Those of the file system.
pub fn pack(run: &Path, file: &Path) -> io::Result<()> {
    let mut archive = tar::Builder::new(zstd::Encoder::new(File::create(file)?, 0)?);
    archive.mode(tar::HeaderMode::Deterministic);
    for dir in ["", NODES]
        .into_iter()
        .filter(|dir| !run.join(dir).is_symlink())
    {
        for entry in fs::read_dir(run.join(dir)).into_iter().flatten() {
            let entry = entry?;
            let name = Path::new(dir).join(entry.file_name());
            if belongs(&name) && entry.file_type()?.is_file() {
                archive.append_path_with_name(entry.path(), name)?;
            }
        }
    }
    archive.into_inner()?.finish().map(drop)
}

/// Unpacks a run into a new directory. It may come from anywhere, so only regular files with the
/// names of a run are taken.
///
/// # Errors
/// Those of the file system, and `InvalidData` for anything else in the archive.
pub fn unpack(file: &Path, run: &Path) -> io::Result<()> {
    let mut archive = tar::Archive::new(zstd::Decoder::new(File::open(file)?)?.take(MAX_BYTES));
    fs::create_dir_all(run.join(NODES))?;
    for (number, entry) in archive.entries()?.enumerate() {
        let mut entry = entry?;
        let name: PathBuf = entry.path()?.into();
        if !belongs(&name) || !entry.header().entry_type().is_file() || number == MAX_FILES {
            let what = format!("unexpected entry {name:?} in the bundle");
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        }
        io::copy(&mut entry, &mut File::create_new(run.join(name))?)?;
    }
    Ok(())
}
