//! Per-node namespaces for POSIX shared memory and semaphores (`shm_open`, `sem_open`).
//!
//! These objects are files in `/dev/shm`. They outlive a killed program, and the next run with the
//! same seed would reuse their names, so the paths are redirected into the node's directory.

use std::ffi::OsStr;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::Path;

use super::Syscall;
use crate::arch::{legacy, set_registers};
use crate::image::page;
use crate::tracer::World;
use crate::tracer::disk::NODE_SHM_DIR;
use crate::tracer::state::Fixups;

const SHM_DIR: &str = "/dev/shm";

/// Returns the indices of a system call's path arguments.
pub(super) fn path_arg_indices(call: i64) -> &'static [usize] {
    match call {
        legacy::SYS_open
        | legacy::SYS_stat
        | legacy::SYS_lstat
        | legacy::SYS_access
        | legacy::SYS_readlink
        | legacy::SYS_unlink => &[0],
        libc::SYS_openat
        | libc::SYS_newfstatat
        | libc::SYS_statx
        | libc::SYS_faccessat
        | libc::SYS_faccessat2
        | libc::SYS_readlinkat
        | libc::SYS_unlinkat => &[1],
        legacy::SYS_link | legacy::SYS_rename => &[0, 1],
        libc::SYS_linkat | libc::SYS_renameat | libc::SYS_renameat2 => &[1, 3],
        _ => &[],
    }
}

/// Redirects `/dev/shm` paths in a system call to the node's own directory. Returns the fixups that
/// restore the original arguments afterwards, or `None` if the call is unchanged.
pub(super) fn redirect(world: &World, call: &Syscall) -> Option<Fixups> {
    world.thread_process(call.thread).page?;
    let node = &world.nodes[world.node_index(call.thread)];
    let mut registers = world.thread(call.thread).registers;
    let mut fixups = Fixups::default();
    let mut at = page::SCRATCH;
    for (nth, &index) in path_arg_indices(call.number).iter().enumerate() {
        let second;
        let path = if nth == 0 {
            call.path.as_ref()?
        } else {
            second = call.memory.read_c_string(call.args[index])?;
            &second
        };
        let Ok(rest) = Path::new(OsStr::from_bytes(path)).strip_prefix(SHM_DIR) else {
            continue;
        };
        // If this fails, the tracee's system call fails too.
        let _result = std::fs::create_dir_all(node.directory.join(NODE_SHM_DIR));
        let directory = node.visible_directory().join(NODE_SHM_DIR);
        let mut new_path = directory.join(rest).into_os_string().into_vec();
        new_path.push(0);
        if new_path.len() > 1024 || !call.memory.write(at, &new_path) {
            return None;
        }
        registers.set_arg(index, at);
        fixups.args[index] = Some(call.args[index]);
        at += 1024;
    }
    if fixups.args == [None; 6] {
        return None;
    }
    set_registers(call.memory.0, &registers);
    Some(fixups)
}
