//! Keeps the capacity of pipes independent of the host, and waits for the source of a `splice`.
//!
//! All pipes of a user share one quota. Beyond it, Linux creates small pipes and refuses to enlarge
//! them, so a correct program could block forever. See "Pipe capacity" in pipe(7).

use std::os::unix::fs::{FileTypeExt, MetadataExt};

use super::fd_probe::FdProbe;
use super::{Syscall, SyscallAction, fail_with, fd_probe};
use crate::failure::HostFault;
use crate::sys::fd::MAX_PIPE_BYTES;
use crate::tracer::World;

/// Handles `pipe` and `pipe2`.
pub(super) fn create(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(result) = world.inject(call.thread, call.number, call.args) else {
        return fail_with(libc::EIO);
    };
    // This is the result beyond the hard quota.
    if result == -i64::from(libc::ENFILE) {
        let quota = "the sysctl fs.pipe-user-pages-hard or fs.file-max";
        world.failures.record(HostFault::UserQuota(quota));
    }
    if result == 0
        && let Some(reader) = call.memory.read_u32(call.args[0])
    {
        check_capacity(world, call, reader.cast_signed());
    }
    SyscallAction::Return(result)
}

/// Handles a blocking `splice`, with which Rust's `io::copy` reads a pipe. A full destination still
/// blocks it in the kernel.
pub(super) fn splice(world: &mut World, call: &Syscall) -> SyscallAction {
    let source = FdProbe::new(world, call, call.int_arg(0));
    if source.poll(world, call, libc::POLLIN) == 0 && !source.is_nonblocking(world, call) {
        return source.block(world, call, libc::POLLIN);
    }
    SyscallAction::PassThrough
}

/// Handles `F_SETPIPE_SZ`.
pub(super) fn resize(world: &mut World, call: &Syscall) -> SyscallAction {
    if u64::from(call.args[2] as u32) > MAX_PIPE_BYTES {
        return fail_with(libc::EPERM);
    }
    let Some(result) = world.inject(call.thread, call.number, call.args) else {
        return fail_with(libc::EIO);
    };

    if result == -i64::from(libc::EPERM) {
        world.failures.record(HostFault::PipeQuota);
    }
    if let Some(pipe) = identify_fifo(call, call.int_arg(0)) {
        world.failures.resized_pipes.insert(pipe);
    }
    SyscallAction::Return(result)
}

/// Handles `F_SETFL` and `FIONBIO` on stdout and stderr, whose pipes stay blocking.
///
/// A real reader keeps up with the writer, but the tracer waits for it to block. Node.js would get
/// `EAGAIN` after 64 KiB, and lose the rest of its output in `process.exit`.
pub(super) fn set_output_flags(world: &World, call: &Syscall) -> SyscallAction {
    let target = fd_probe::fd_target(call, call.int_arg(0));
    if world
        .nodes
        .is_output_pipe(world.node_index(call.thread), &target)
    {
        SyscallAction::Return(0)
    } else {
        SyscallAction::PassThrough
    }
}

/// Like [`check_capacity`], for a FIFO that the caller has just opened.
pub(super) fn check_fifo_capacity(world: &mut World, call: &Syscall, fd: i32) {
    // It may have been open already, with a capacity that the program has chosen.
    if let Some(fifo) = identify_fifo(call, fd)
        && !world.failures.resized_pipes.contains(&fifo)
    {
        check_capacity(world, call, fd);
    }
}

/// Returns the device and the inode of the caller's pipe or FIFO `fd`.
fn identify_fifo(call: &Syscall, fd: i32) -> Option<(u64, u64)> {
    let file = std::fs::metadata(call.fd_link(fd)).ok()?;
    let is_fifo = file.file_type().is_fifo();
    is_fifo.then(|| (file.dev(), file.ino()))
}

/// Records a failure of the machine if the caller's pipe `fd` is smaller than usual.
fn check_capacity(world: &mut World, call: &Syscall, fd: i32) {
    let args = [fd as u64, libc::F_GETPIPE_SZ as u64, 0, 0, 0, 0];
    let result = world.inject(call.thread, libc::SYS_fcntl, args);
    let bytes = result.and_then(|bytes| u64::try_from(bytes).ok());
    world.failures.check_pipe_capacity(bytes);
}
