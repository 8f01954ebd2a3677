//! Per-node namespaces for POSIX shared memory and semaphores (`shm_open`, `sem_open`).
//!
//! These objects are files in `/dev/shm`. They outlive a killed program, and the next run with the
//! same seed would reuse their names, so the paths are redirected into the node's directory.

use std::ffi::OsStr;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::Path;

use super::Call;
use crate::arch::legacy;
use crate::image::page;
use crate::raw::trace::set_registers;
use crate::world::World;
use crate::world::table::Amend;

const SHARED: &str = "/dev/shm";

/// Subdirectory of the node's directory, hidden so that it stays out of ordinary listings.
const OWN: &str = ".shm";

/// Returns the indices of a system call's path arguments.
pub(super) fn paths_of(call: i64) -> &'static [usize] {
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

/// Redirects `/dev/shm` paths in a system call to the node's own directory. Returns the arguments
/// to restore afterwards, or `None` if the call is unchanged.
pub(super) fn moved(world: &World, call: &Call) -> Option<Amend> {
    world.process_of(call.thread).page?;
    let node = &world.nodes[world.node_of(call.thread)];
    let mut registers = world.thread(call.thread).registers;
    let mut amend = Amend::default();
    let mut at = page::SCRATCH;
    for (nth, &index) in paths_of(call.number).iter().enumerate() {
        let second;
        let path = if nth == 0 {
            call.path.as_ref()?
        } else {
            second = call.memory.text(call.args[index])?;
            &second
        };
        let Ok(rest) = Path::new(OsStr::from_bytes(path)).strip_prefix(SHARED) else {
            continue;
        };
        // If this fails, the tracee's system call fails too.
        let _made = std::fs::create_dir_all(node.directory.join(OWN));
        let directory = node.inner_directory().join(OWN);
        let mut text = directory.join(rest).into_os_string().into_vec();
        text.push(0);
        if text.len() > 1024 || !call.memory.write(at, &text) {
            return None;
        }
        registers.set_arg(index, at);
        amend.args[index] = Some(call.args[index]);
        at += 1024;
    }
    if amend.args == [None; 6] {
        return None;
    }
    set_registers(call.memory.0, &registers);
    Some(amend)
}
