//! Reads the files that describe a tracee in `/proc`. The tracee controls their size and encoding.

use std::fs::File;
use std::io::{self, Read};

/// The maximum size of a file. The arguments and the environment of a program have up to 6 MiB.
const MAX_BYTES: u64 = 16 << 20;

/// The initial size of the buffer, which is enough for most files.
const TYPICAL_BYTES: usize = 4096;

/// Reads `/proc/TID/NAME`. Fails with `EFBIG` if the file exceeds [`MAX_BYTES`].
pub(crate) fn read(tid: libc::pid_t, name: &str) -> io::Result<Vec<u8>> {
    let file = File::open(format!("/proc/{tid}/{name}"))?;
    let mut bytes = Vec::with_capacity(TYPICAL_BYTES);
    file.take(MAX_BYTES + 1).read_to_end(&mut bytes)?;

    if bytes.len() as u64 > MAX_BYTES {
        return Err(io::Error::from_raw_os_error(libc::EFBIG));
    }
    Ok(bytes)
}

/// Like [`read`], but replaces invalid UTF-8, which the name of a thread or a file can contain.
pub(crate) fn read_text(tid: libc::pid_t, name: &str) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&read(tid, name)?).into_owned())
}
