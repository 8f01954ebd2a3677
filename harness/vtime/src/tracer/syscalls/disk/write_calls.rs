//! The arguments of the system calls that write to a file.

use std::fs;
use std::ops::Range;

use nix::fcntl::{FcntlArg, fcntl};
use nix::unistd::{Whence, lseek};

use crate::image::page;
use crate::model::disk::MAX_FILE_BYTES;
use crate::sys::fd::MAX_PIPE_BYTES;
use crate::sys::procfs;
use crate::tracer::World;
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{Buffer, Syscall};

/// The place and the capacity of the `iovec` array of a shortened write.
const IOVEC_ADDRESS: u64 = page::SCRATCH + 128;
const MAX_IOVECS: usize = 240;

/// A system call that writes to a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteCall {
    Write,
    Pwrite,
    Writev,
    Pwritev,
    Pwritev2,
    Sendfile,
    /// `splice` or `copy_file_range`.
    Splice,
}

impl WriteCall {
    /// Returns the descriptor that the call writes to.
    pub(super) fn descriptor(self, call: &Syscall) -> i32 {
        if self == Self::Splice {
            call.int_arg(2)
        } else {
            call.int_arg(0)
        }
    }

    /// Returns the status flags that have the effect of the call's `RWF_*` flags.
    pub(super) fn status_flags(self, call: &Syscall) -> i32 {
        let equivalents = [
            (libc::RWF_SYNC, libc::O_SYNC),
            (libc::RWF_DSYNC, libc::O_DSYNC),
            (libc::RWF_APPEND, libc::O_APPEND),
        ];
        let mut flags = 0;
        for (call_flag, status_flag) in equivalents {
            if self == Self::Pwritev2 && call.int_arg(5) & call_flag != 0 {
                flags |= status_flag;
            }
        }
        flags
    }

    /// Returns the bytes that the call writes to a file of `len` bytes, or `None` if it writes
    /// nothing or is invalid.
    pub(super) fn range(
        self,
        world: &World,
        call: &Syscall,
        info: &FdInfo,
        len: u64,
    ) -> Option<Range<u64>> {
        let offset = call.args[3];
        let start = match self {
            _ if info.flags & libc::O_APPEND != 0 => len,
            Self::Write | Self::Writev | Self::Sendfile => info.position,
            Self::Pwritev2 if offset == u64::MAX => info.position,
            Self::Pwrite | Self::Pwritev | Self::Pwritev2 => offset,
            Self::Splice if offset == 0 => info.position,
            Self::Splice => call.memory.read_u64(offset)?,
        };
        let count = match self {
            Self::Sendfile => call.args[3].min(source_bytes(world, call, 1)?),
            Self::Splice => call.args[4].min(source_bytes(world, call, 0)?),
            _ => self
                .buffers(call)
                .iter()
                .map(|part| part.length)
                .fold(0, u64::saturating_add),
        };
        file_range(start, count)
    }

    /// Returns the data in the caller's memory.
    pub(super) fn buffers(self, call: &Syscall) -> Vec<Buffer> {
        match self {
            Self::Write | Self::Pwrite => vec![call.buffer_arg(1)],
            Self::Writev | Self::Pwritev | Self::Pwritev2 => call
                .read_iovecs(call.args[1], call.args[2])
                .unwrap_or_default(),
            Self::Sendfile | Self::Splice => Vec::new(),
        }
    }

    /// Returns the arguments with which the call writes at most `count` bytes.
    pub(super) fn shorten(self, call: &Syscall, count: u64) -> Option<[u64; 6]> {
        let mut args = call.args;
        match self {
            Self::Write | Self::Pwrite => args[2] = count,
            Self::Sendfile => args[3] = count,
            Self::Splice => args[4] = count,
            Self::Writev | Self::Pwritev | Self::Pwritev2 => {
                let mut remaining = count;
                let mut iovecs = Vec::new();
                for part in self.buffers(call).into_iter().take(MAX_IOVECS) {
                    let length = part.length.min(remaining);
                    remaining -= length;
                    iovecs.push([part.address, length].map(u64::to_le_bytes));
                }
                if !call
                    .memory
                    .write(IOVEC_ADDRESS, iovecs.as_flattened().as_flattened())
                {
                    return None;
                }
                args[1] = IOVEC_ADDRESS;
                args[2] = iovecs.len() as u64;
            }
        }
        Some(args)
    }
}

/// Returns `count` bytes from `start`, or `None` if that is empty or too large for any file.
pub(super) fn file_range(start: u64, count: u64) -> Option<Range<u64>> {
    let end = start.saturating_add(count);
    (count > 0 && end <= MAX_FILE_BYTES).then_some(start..end)
}

/// Returns the most bytes that a copy can get from the descriptor in argument `index`. The next
/// argument is an optional pointer to the offset.
fn source_bytes(world: &World, call: &Syscall, index: usize) -> Option<u64> {
    let fd = call.int_arg(index);
    let metadata = fs::metadata(call.fd_link(fd)).ok()?;
    if !metadata.is_file() {
        return Some(MAX_PIPE_BYTES);
    }
    let offset = match call.args[index + 1] {
        0 => FdInfo::read(world, call, fd)?.position,
        pointer => call.memory.read_u64(pointer)?,
    };
    Some(metadata.len().saturating_sub(offset))
}

/// The file position and the status flags of a descriptor.
pub(super) struct FdInfo {
    position: u64,
    pub(super) flags: i32,
}

impl FdInfo {
    pub(super) fn read(world: &World, call: &Syscall, fd: i32) -> Option<Self> {
        if let Some(duplicate) = FdProbe::new(world, call, fd).descriptor() {
            return Some(Self {
                position: lseek(duplicate, 0, Whence::SeekCur).ok()?.cast_unsigned(),
                flags: fcntl(duplicate, FcntlArg::F_GETFL).ok()?,
            });
        }

        let text = procfs::read_text(call.tid(), &format!("fdinfo/{fd}"));
        let text = world.failures.check_resources(text)?;
        let field = |name| text.lines().find_map(|line| line.strip_prefix(name));
        Some(Self {
            position: field("pos:")?.trim().parse().ok()?,
            flags: i32::from_str_radix(field("flags:")?.trim(), 8).ok()?,
        })
    }
}
