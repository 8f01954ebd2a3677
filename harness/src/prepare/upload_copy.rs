//! The copy of an upload that a class keeps, so that it can be graded again without its original.
//!
//! It is an archive, in which no test runner finds a test, and no link or name can trouble a tool
//! that uploads the results.

use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use results::run_dir::open_regular_file;
use tar::{Header, HeaderMode};

use super::stage::Quota;
use super::upload::{MAX_BYTES, MAX_ENTRIES, walk};

/// Maximum size of a copy. A larger upload is needed again whenever it has to run.
const MAX_COPY_BYTES: usize = 20_000_000;
/// The name of the upload in its archive.
const TOP_NAME: &str = "upload";

/// Returns an archive with the files at `path` that staging would copy.
///
/// # Errors
///
/// Fails if a file cannot be read, or the archive would be too large.
pub(crate) fn pack(path: &Path) -> io::Result<Vec<u8>> {
    let mut buffer = vec![0; MAX_COPY_BYTES];
    let stream = GzEncoder::new(Cursor::new(&mut buffer[..]), Compression::fast());
    let mut archive = tar::Builder::new(stream);
    let mut quota = Quota::new(MAX_BYTES, MAX_ENTRIES);
    for entry in walk(path) {
        let entry = entry?;
        let mut name = PathBuf::from(TOP_NAME);
        name.extend(entry.path().strip_prefix(path).unwrap_or(path));
        let metadata = entry.path().symlink_metadata()?;
        let mut header = Header::new_gnu();
        header.set_metadata_in_mode(&metadata, HeaderMode::Deterministic);

        quota.spend_entries(1)?;
        if metadata.is_dir() {
            archive.append_data(&mut header, name, io::empty())?;
        } else if metadata.is_symlink() {
            archive.append_link(&mut header, name, entry.path().read_link()?)?;
        } else if metadata.is_file() {
            quota.spend_bytes(metadata.len())?;
            let file = open_regular_file(entry.path(), MAX_BYTES)?;
            archive.append_data(&mut header, name, file.take(metadata.len()))?;
        }
    }

    let length = archive.into_inner()?.finish()?.position() as usize;
    buffer.truncate(length);
    Ok(buffer)
}

/// Unpacks the result of [`pack`] into the new directory `dir`, and returns the path of the upload.
///
/// # Errors
///
/// Fails if the archive is missing or damaged, or a file cannot be written.
pub(crate) fn unpack(archive: &Path, dir: &Path) -> io::Result<PathBuf> {
    // The headers of the entries come on top of their contents.
    const MAX_STREAM_BYTES: u64 = 2 * MAX_BYTES;

    let stream = GzDecoder::new(open_regular_file(archive, MAX_COPY_BYTES as u64)?);
    std::fs::create_dir_all(dir)?;
    tar::Archive::new(stream.take(MAX_STREAM_BYTES)).unpack(dir)?;
    Ok(dir.join(TOP_NAME))
}
