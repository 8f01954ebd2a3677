//! The times that programs see for the files of a layer, until they change them.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use crate::host_time::to_unix_ns;
use crate::layer::{CopyOn, Layer};

const YEAR: Duration = Duration::from_secs(365 * 24 * 3600);
/// Virtual time starts in the past, and Make expects every file to be older than its clock.
const SHIFT: Duration = YEAR.saturating_mul(30);
/// The age of the Unix epoch at the oldest time that a ZIP archive can hold, with a margin.
const OLDEST: Duration = YEAR.saturating_mul(11);

/// The times of a file.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FileTimes {
    pub(crate) modified: SystemTime,
    /// The real change time, by which tools such as uv recognize a file that they have seen.
    pub(crate) changed_ns: i128,
    /// The real creation time, for the same purpose.
    pub(crate) created_ns: i128,
}

/// Returns the modification time that programs see for the file at `path`, given its `real` one.
/// Times keep their order, also between the project and the system.
pub(crate) fn shift_time(path: &Path, real: SystemTime, is_installed: bool) -> SystemTime {
    // Python's bytecode is valid only for the time that its source had.
    if is_installed && path.extension() == Some("py".as_ref()) {
        return real;
    }
    let shifted = real.checked_sub(SHIFT).unwrap_or(real);
    shifted.max(SystemTime::UNIX_EPOCH + OLDEST)
}

impl FileTimes {
    /// Returns the times for the original at `path` in `layer`.
    pub(super) fn new(layer: &Layer, path: &Path, original: &Metadata, copy_on: CopyOn) -> Self {
        let real = original.modified().unwrap_or(SystemTime::UNIX_EPOCH);
        // The tool that owns a cache would delete entries that look old.
        let modified = if layer.copy_on == CopyOn::Change {
            real
        } else {
            shift_time(path, real, copy_on == CopyOn::Change)
        };

        let changed_ns =
            i128::from(original.ctime()) * 1_000_000_000 + i128::from(original.ctime_nsec());
        Self {
            modified,
            changed_ns,
            created_ns: original.created().map_or(changed_ns, to_unix_ns),
        }
    }
}
