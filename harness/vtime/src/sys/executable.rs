//! Access to the contents of a tracee's executable.
#![expect(unsafe_code, reason = "a mapped file must not change")]

use std::fs::File;
use std::io;

use memmap2::Mmap;

use super::trace::Tid;

/// Maps the executable of a stopped thread. Drop the result before the thread goes on.
pub(crate) fn map_executable(tid: Tid) -> io::Result<Mmap> {
    let file = File::open(format!("/proc/{tid}/exe"))?;
    // SAFETY: Linux refuses to open the executable of a live process for writing.
    unsafe { Mmap::map(&file) }
}
