//! The copy of a submission that a class keeps for replays.
//!
//! A submission is built and run outside of the results. They get an archive of it, in which no
//! test runner finds a test, and no link or name can trouble a tool that uploads them.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use results::document::WORKSPACE_NAME;
use results::run_dir::walk_tree;
use results::run_dir::{
    PROGRAMS_ARCHIVE, PROGRAMS_DIR, disk_usage, omit_to_size, open_regular_file,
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

/// Saves the logs of the builds and the copy in `workspace` to `results_dir`, without the `omitted`
/// paths. If the rest exceeds `max_bytes`, its largest files are omitted too.
pub(crate) fn save(
    workspace: &Path,
    omitted: &[PathBuf],
    results_dir: &Path,
    max_bytes: u64,
) -> io::Result<()> {
    let workspace = workspace.canonicalize()?;
    let copy = workspace.join(PROGRAMS_DIR);
    let mut others = list_dir(&workspace)?;
    others.retain(|path| *path != copy);
    for path in &others {
        if let Some(name) = path.file_name()
            && path.extension() == Some("log".as_ref())
        {
            fs::copy(path, results_dir.join(name))?;
        }
    }

    others.extend_from_slice(omitted);
    let omitted_bytes = omitted.iter().map(|path| disk_usage(path)).sum();
    if disk_usage(&copy).saturating_sub(omitted_bytes) > max_bytes {
        // It cannot be complete, so it must leave room for the evidence.
        let excess = omit_to_size(&workspace, &others, max_bytes / 2, results_dir)?;
        others.extend(excess);
    }
    let others = BTreeSet::from_iter(others);

    let source = UntrustedDir::open(&copy)?;
    let file = File::create(results_dir.join(PROGRAMS_ARCHIVE))?;
    let mut archive = tar::Builder::new(GzEncoder::new(file, Compression::fast()));
    // The submission can make its own files unreadable, which spoils only its replays.
    let entries = walk_tree(&copy).min_depth(1).into_iter();
    for entry in entries
        .filter_entry(|entry| !others.contains(entry.path()))
        .flatten()
    {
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
