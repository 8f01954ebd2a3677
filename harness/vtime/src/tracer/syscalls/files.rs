//! Handles `open` and `readlink`. Paths that would expose host state are redirected to
//! deterministic stubs.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use super::{Syscall, SyscallAction, fail_with, fifos, pids};
use crate::arch::{legacy, set_registers};
use crate::image::page;
use crate::model::addresses::resolver_file;
use crate::model::entropy::Entropy;
use crate::model::paths::external::external_path;
use crate::model::paths::{ProcView, Replacement, find_replacement};
use crate::tracer::World;
use crate::tracer::state::Fixups;

/// Handles `open`, `openat`, `readlink` and `readlinkat`.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let index = usize::from(matches!(
        call.number,
        libc::SYS_openat | libc::SYS_readlinkat
    ));
    let is_link = matches!(call.number, legacy::SYS_readlink | libc::SYS_readlinkat);
    let has_page = world.thread_process(call.thread).page.is_some();
    let Some(path) = call.path.as_ref().filter(|_| has_page) else {
        return SyscallAction::PassThrough;
    };
    if !is_link {
        record_nondeterministic_open(world, call, path, call.int_arg(index + 1));
        if fifos::is_blocking_open(call, path) {
            return fifos::handle(world, call);
        }
    }
    let resolver_file = resolver_file(path, &world.network.hosts);
    // Fast path: of the other paths, only those under `/proc` and `/sys` are redirected.
    if resolver_file.is_none() && !path.starts_with(b"/proc") && !path.starts_with(b"/sys") {
        return SyscallAction::PassThrough;
    }
    let view = proc_view(world, call);
    if let Some(target) = link_target(path, &view).filter(|_| is_link) {
        let [buffer, capacity] = [index + 1, index + 2].map(|index| call.args[index]);
        let count = target.len().min(capacity as usize);
        return if call.memory.write(buffer, &target.as_bytes()[..count]) {
            SyscallAction::Return(count as i64)
        } else {
            fail_with(libc::EFAULT)
        };
    }
    let node = world.node_index(call.thread);
    let to_namespace_id = |id| {
        Some(
            world
                .ids
                .to_namespace_id(world.ids.resolve_in_node(node, id)?),
        )
    };
    let replacement = match resolver_file {
        // Resolvers open `/etc/hosts` for every lookup. A program that could write to a shared file
        // would reach the other nodes through it.
        Some(content) if !is_link && world.nodes[node].is_confined => {
            let path = world.stubs.shared_file(content.as_bytes());
            path.map_or(Replacement::Keep, Replacement::Path)
        }
        Some(content) => Replacement::Content(content.into_bytes()),
        None => find_replacement(path, &view, to_namespace_id),
    };
    let replacement = match replacement {
        Replacement::Keep => return SyscallAction::PassThrough,
        Replacement::Path(path) => path,
        Replacement::Content(_) | Replacement::Uuid if is_link => {
            return SyscallAction::PassThrough;
        }
        Replacement::Content(content) => match world.stubs.create_file(&content) {
            Some(path) => path,
            None => return SyscallAction::PassThrough,
        },
        Replacement::Uuid => {
            let uuid = generate_uuid(&mut world.thread_process_mut(call.thread).entropy);
            match world.stubs.create_file(uuid.as_bytes()) {
                Some(path) => path,
                None => return SyscallAction::PassThrough,
            }
        }
    };
    redirect(world, call, index, &replacement)
}

/// Passes the call to the kernel with `replacement` as the path in argument `index`.
fn redirect(world: &World, call: &Syscall, index: usize, replacement: &[u8]) -> SyscallAction {
    if !call
        .memory
        .write(page::SCRATCH, &[replacement, &[0]].concat())
    {
        return SyscallAction::PassThrough;
    }
    let mut registers = world.thread(call.thread).registers;
    registers.set_arg(index, page::SCRATCH);
    set_registers(call.memory.0, &registers);
    let mut fixups = Fixups::default();
    fixups.args[index] = Some(call.args[index]);
    SyscallAction::PassWithFixups(fixups)
}

/// Returns the virtualized target of a symlink that contains a process or thread ID.
fn link_target(path: &[u8], view: &ProcView) -> Option<String> {
    match path {
        b"/proc/self" => Some(view.process.to_string()),
        b"/proc/thread-self" => Some(format!("{}/task/{}", view.process, view.thread)),
        _ => None,
    }
}

/// Records opens that may make the run nondeterministic.
fn record_nondeterministic_open(world: &mut World, call: &Syscall, path: &[u8], flags: i32) {
    if flags & (libc::O_WRONLY | libc::O_RDWR) != 0 {
        record_external_write(world, call, path);
    }
    if flags & libc::O_DIRECTORY != 0 && is_pid_directory(path) {
        let node = world.node_index(call.thread);
        let reason = "listed processes or threads, which exposes the host's process ids";
        world.diagnostics.record_nondeterminism(Some(node), reason);
    }
}

/// Records a `stat` call under `/proc/PID`, where only `open` and `readlink` translate the ID.
pub(super) fn record_pid_lookup(world: &mut World, call: &Syscall) {
    let rest = call.path.as_ref().and_then(|it| it.strip_prefix(b"/proc/"));
    if let Some([b'0'..=b'9', ..]) = rest {
        let (node, note) = (
            world.node_index(call.thread),
            "called stat() under /proc/PID, which does not find virtual process IDs",
        );
        world.diagnostics.record_note(Some(node), note);
    }
}

/// Returns whether the directory's entries are process or thread IDs.
fn is_pid_directory(path: &[u8]) -> bool {
    let path = path.strip_suffix(b"/").unwrap_or(path);
    path == b"/proc" || path.starts_with(b"/proc/") && path.ends_with(b"/task")
}

/// Records a file opened for writing outside the node's directory. It may persist into the next
/// run.
fn record_external_write(world: &mut World, call: &Syscall, path: &[u8]) {
    let tid = call.memory.0;
    let base = match call.int_arg(0) {
        fd if call.number == libc::SYS_openat && fd != libc::AT_FDCWD => {
            format!("/proc/{tid}/fd/{fd}")
        }
        _ => format!("/proc/{tid}/cwd"),
    };
    let node = world.node_index(call.thread);
    let node_state = &mut world.nodes[node];
    let resolve = |link: &[u8]| std::fs::read_link(OsStr::from_bytes(link)).ok();
    let base = || resolve(base.as_bytes());
    let outside = external_path(
        node_state.visible_directory(),
        Path::new(OsStr::from_bytes(path)),
        base,
    );
    node_state.external_files.extend(outside);
    if node_state.external_files.len() > PRUNE_THRESHOLD {
        node_state.external_files.retain(|path| path.exists());
    }
}

/// The number of recorded paths above which those that no longer exist are pruned.
const PRUNE_THRESHOLD: usize = 1024;

/// Collects the virtual values that the caller sees in `/proc` and `/sys`.
fn proc_view(world: &World, call: &Syscall) -> ProcView {
    let process = world.thread_process(call.thread);
    let id = |real| world.ids.to_virtual(real).unwrap_or(real);
    ProcView {
        cpus: world.settings.visible_cpus,
        monotonic_ns: world.clock_reading_ns(call.thread, libc::CLOCK_MONOTONIC),
        process: id(process.tid),
        parent: pids::parent_pid(world, process),
        thread: id(call.memory.0),
    }
}

/// Generates a version 4 UUID in the kernel's format.
fn generate_uuid(entropy: &mut Entropy) -> String {
    let mut bytes = [0; 16];
    entropy.fill(&mut bytes);
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let hex = format!("{:032x}", u128::from_be_bytes(bytes));
    let parts = [
        &hex[..8],
        &hex[8..12],
        &hex[12..16],
        &hex[16..20],
        &hex[20..],
    ];
    format!("{}\n", parts.join("-"))
}
