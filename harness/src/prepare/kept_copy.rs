//! The copy of a submission that a class keeps for replays.
//!
//! A submission is built and run outside of the results. They get an archive of it, in which no
//! test runner finds a test, and no link or name can trouble a tool that uploads them.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use results::document::WORKSPACE_NAME;
use results::run_dir::walk_tree;
use results::run_dir::{
    PROGRAMS_ARCHIVE, PROGRAMS_DIR, REMOVED_FILE, disk_usage, open_regular_file, remove_tree,
    trim_to_size,
};
use results::untrusted::UntrustedDir;
use sandbox::lookup;
use tar::{Header, HeaderMode};
use walkdir::DirEntry;

use super::build::CacheEntry;
use super::upload::MAX_BYTES;
use crate::os::list_dir;
use crate::program::sandbox_policy::SUBMISSION_MARKER_EXTENSION;
use crate::program::{Program, Settings};

/// Returns the directory in which a worker stages its submission, or `None` in another process.
pub(crate) fn workspace_dir(settings: &Settings) -> Option<PathBuf> {
    Some(settings.worker.as_ref()?.cache_dir.join(WORKSPACE_NAME))
}

/// Saves the logs of the builds and the copy in `workspace` to `results_dir`. A copy that exceeds
/// `max_bytes` loses its largest files.
pub(crate) fn save(workspace: &Path, results_dir: &Path, max_bytes: u64) -> io::Result<()> {
    let copy = workspace.join(PROGRAMS_DIR);
    for path in list_dir(workspace)? {
        if let Some(name) = path.file_name()
            && path.extension() == Some("log".as_ref())
        {
            fs::copy(&path, results_dir.join(name))?;
        }
        if path != copy {
            remove_tree(&path)?;
        }
    }

    if disk_usage(&copy) > max_bytes {
        // It cannot be complete, so it must leave room for the evidence.
        trim_to_size(workspace, &[], max_bytes / 2);
        let mut list = File::options()
            .create(true)
            .append(true)
            .open(results_dir.join(REMOVED_FILE))?;
        io::copy(&mut File::open(workspace.join(REMOVED_FILE))?, &mut list)?;
    }

    let source = UntrustedDir::open(&copy)?;
    let file = File::create(results_dir.join(PROGRAMS_ARCHIVE))?;
    let mut archive = tar::Builder::new(GzEncoder::new(file, Compression::fast()));
    // The submission can make its own files unreadable, which spoils only its replays.
    for entry in walk_tree(&copy).min_depth(1).into_iter().flatten() {
        let name = entry.path().strip_prefix(&copy);
        let name = name.expect("the walk stays below its root");
        append(&mut archive, &source, name, &entry)?;
    }
    archive.into_inner()?.finish().map(drop)
}

fn append(
    archive: &mut tar::Builder<impl io::Write>,
    source: &UntrustedDir,
    name: &Path,
    entry: &DirEntry,
) -> io::Result<()> {
    let Ok(metadata) = entry.path().symlink_metadata() else {
        return Ok(());
    };
    let mut header = Header::new_gnu();
    header.set_metadata_in_mode(&metadata, HeaderMode::Deterministic);

    if metadata.is_dir() {
        archive.append_data(&mut header, name, io::empty())
    } else if metadata.is_symlink() {
        archive.append_link(&mut header, name, entry.path().read_link()?)
    } else if let Ok(file) = source.open_file(name, u64::MAX) {
        archive.append_data(&mut header, name, file)
    } else {
        Ok(())
    }
}

/// Points the paths of a recorded `program` that were in the workspace of a class to an unpacked
/// archive. `record` is the run or the plan, which must be in the results of its submission.
///
/// # Errors
///
/// Fails if the archive is missing or damaged.
pub(crate) fn restore(program: &mut Program, record: &Path, settings: &Settings) -> io::Result<()> {
    for path in program.cluster_dir.iter_mut().chain([&mut program.bin]) {
        let mut parts = path.iter();
        if parts.any(|part| part == WORKSPACE_NAME) {
            *path = unpack(&find_archive(record)?, settings)?.join(parts.as_path());
        }
    }
    Ok(())
}

fn find_archive(record: &Path) -> io::Result<PathBuf> {
    let record = record.canonicalize()?;
    let mut candidates = record.ancestors().map(|dir| dir.join(PROGRAMS_ARCHIVE));
    candidates
        .find(|file| lookup::is_file(file))
        .ok_or_else(|| {
            let message = format!("its result has no {PROGRAMS_ARCHIVE}");
            io::Error::new(io::ErrorKind::NotFound, message)
        })
}

/// Returns a workspace in the cache with the files of `archive`.
fn unpack(archive: &Path, settings: &Settings) -> io::Result<PathBuf> {
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(open_regular_file(archive, MAX_BYTES)?)?;
    let entry = CacheEntry::lock(&hasher.finalize().to_hex(), settings)?;
    let workspace = entry.dir.join(WORKSPACE_NAME);
    if entry.load_or_clear::<()>()?.is_some() {
        return Ok(workspace);
    }

    let copy = workspace.join(PROGRAMS_DIR);
    fs::create_dir_all(&copy)?;
    fs::write(copy.with_added_extension(SUBMISSION_MARKER_EXTENSION), "")?;
    let stream = GzDecoder::new(open_regular_file(archive, MAX_BYTES)?);
    tar::Archive::new(io::Read::take(stream, MAX_BYTES)).unpack(&copy)?;
    entry.save(&())?;
    Ok(workspace)
}
