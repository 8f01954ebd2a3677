//! Reads the start of a program, by which its format is recognized.

use std::io::Read;
use std::path::Path;

use results::run_dir::open_regular_file;
use sandbox::lookup;

/// The number of bytes by which the kernel recognizes an executable.
pub(crate) const HEAD_BYTES: u64 = 256;

/// Returns the first `max_bytes` of a program, or `None` if it is not a readable, regular file.
pub(crate) fn read_head(program: &Path, max_bytes: u64) -> Option<Vec<u8>> {
    let path = lookup::canonicalize(program)?;
    let file = lookup::ok(&path, open_regular_file(&path, u64::MAX))?;
    let mut head = Vec::new();
    lookup::ok(&path, file.take(max_bytes).read_to_end(&mut head))?;
    Some(head)
}
