//! Emulates opening a FIFO, which blocks until the other end is opened.
//!
//! If both opens blocked in the kernel, the tracer would interrupt each before the other began.
//! Instead, the reader opens its end with `O_NONBLOCK` and is suspended until there is a writer.
//! The writer retries until there is a reader.

use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use libc::{O_ACCMODE, O_NONBLOCK, O_RDONLY, O_RDWR, POLLHUP, POLLIN};

use super::{Syscall, SyscallAction, fd_probe, injected_io, pipes};
use crate::image::page;
use crate::tracer::World;
use crate::tracer::state::WaitReason;

/// Directories that are assumed to contain no FIFOs that could block.
const SYSTEM_DIRS: &[&str] = &["/proc", "/sys", "/dev", "/usr", "/lib", "/lib64", "/etc"];

/// Returns whether the call opens a FIFO at the absolute `path`, which may create its pipe.
pub(super) fn is_fifo_open(call: &Syscall, path: &Path) -> bool {
    let opens_no_pipe = call.open_flags() & (libc::O_PATH | libc::O_DIRECTORY) != 0;
    if opens_no_pipe || SYSTEM_DIRS.iter().any(|dir| path.starts_with(dir)) {
        return false;
    }

    let root = format!("/proc/{}/root", call.tid());
    let metadata = Path::new(&root)
        .join(path.strip_prefix("/").unwrap_or(path))
        .metadata();
    metadata.is_ok_and(|file| file.file_type().is_fifo())
}

/// Opens a FIFO, or blocks the thread until the other end is open.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let flags = call.open_flags();
    if flags & O_NONBLOCK != 0 || flags & O_ACCMODE == O_RDWR {
        return open_at_once(world, call);
    }

    match try_open(world, call) {
        Some(result) => SyscallAction::Return(result),
        None => SyscallAction::Block(WaitReason::Retry, None),
    }
}

/// Executes an open that does not wait for the other end.
fn open_at_once(world: &mut World, call: &Syscall) -> SyscallAction {
    // If the thread has exited, the result does not matter.
    let result = world
        .inject(call.thread, call.number, call.args)
        .unwrap_or(0);
    if let Ok(fd @ 0..) = i32::try_from(result) {
        pipes::check_fifo_capacity(world, call, fd);
    }
    SyscallAction::Return(result)
}

/// Tries to open the FIFO. Returns the result of the call, or `None` until the other end is open.
pub(super) fn try_open(world: &mut World, call: &Syscall) -> Option<i64> {
    // The program may have replaced the descriptor with one whose `read` blocks.
    let pending = world.thread_mut(call.thread).pending_fifo_fd.take();
    let fd = if let Some(fd) = pending
        && fd_probe::is_fifo(call, fd)
        && injected_io::is_nonblocking(world, call, fd)
    {
        fd
    } else {
        let flags_index = call.path_index() + 1;
        let mut args = call.args;
        args[flags_index] |= O_NONBLOCK as u64;

        // If the thread has exited, the result does not matter.
        let result = world.inject(call.thread, call.number, args).unwrap_or(0);
        let has_no_reader = result == -i64::from(libc::ENXIO);
        if has_no_reader {
            return None;
        }
        match i32::try_from(result) {
            Ok(fd) if fd >= 0 => fd,
            _ => return Some(result),
        }
    };

    if call.open_flags() & O_ACCMODE == O_RDONLY && !has_writer(world, call, fd) {
        world.thread_mut(call.thread).pending_fifo_fd = Some(fd);
        return None;
    }

    pipes::check_fifo_capacity(world, call, fd);

    let original_flags = call.open_flags() as u64;
    let fd = fd as u64;
    let args = [fd, libc::F_SETFL as u64, original_flags, 0, 0, 0];
    // Clear `O_NONBLOCK`. A failure means that another thread has closed the descriptor.
    let _result = world.inject(call.thread, libc::SYS_fcntl, args);
    Some(fd.cast_signed())
}

/// Returns whether the FIFO has, or has had, a writer.
fn has_writer(world: &mut World, call: &Syscall, fd: i32) -> bool {
    if injected_io::poll_fd(world, call, fd, POLLIN) & (POLLIN | POLLHUP) != 0 {
        return true;
    }
    // `read` returns EOF if there is no writer, and fails with `EAGAIN` if there is one.
    let args = [fd as u64, page::SCRATCH, 1, 0, 0, 0];
    let read = world.inject(call.thread, libc::SYS_read, args);
    read == Some(-i64::from(libc::EAGAIN))
}
