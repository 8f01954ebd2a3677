//! Handles `open` and `readlink`. Paths that would expose host state are redirected to
//! deterministic stubs.

use std::path::Path;

use super::{Syscall, SyscallAction, fifos, host, paths, pids};
use crate::arch::legacy;
use crate::image::page::PATH_ADDRESSES;
use crate::model::addresses::resolver_file;
use crate::model::entropy::Entropy;
use crate::model::paths::contents::anonymize_maps;
use crate::model::paths::external::external_path;
use crate::model::paths::{ProcView, Replacement, find_replacement};
use crate::tracer::World;
use crate::tracer::state::{Fixups, Node};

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
    if is_link && let Some(target) = link_target(path, &proc_view(world, call)) {
        return call.return_bytes(index + 1, target.as_bytes());
    }
    if !is_link && let Some(absolute) = call.absolute_path() {
        record_open(world, call, &absolute, call.int_arg(index + 1));
        if fifos::is_blocking_open(call, &absolute) {
            return fifos::handle(world, call);
        }
    }
    let mut args = call.args;
    if find_stub(world, call, path, is_link)
        .is_some_and(|it| paths::write_path(call, PATH_ADDRESSES[0], &it))
    {
        args[index] = PATH_ADDRESSES[0];
    }
    // `realpath` tries every component of a path, and installed links have no aliased targets.
    match is_link
        && (args[index] == PATH_ADDRESSES[0]
            || path.starts_with(b"/proc")
            || !path.starts_with(b"/"))
    {
        true => paths::readlink(world, call, args),
        false => call.pass_with_args(world, args, Fixups::default()),
    }
}

/// Returns the path to use instead of one that would expose the state of the host.
fn find_stub(world: &mut World, call: &Syscall, path: &[u8], is_link: bool) -> Option<Vec<u8>> {
    let node = world.node_index(call.thread);
    let to_namespace_id = |id| {
        Some(
            world
                .ids
                .to_namespace_id(world.ids.resolve_in_node(node, id)?),
        )
    };
    let read_own = |name: &str| {
        let bytes = std::fs::read(format!("/proc/{}/{name}", call.memory.0)).ok()?;
        Some(world.aliases.visible_text(&bytes))
    };
    let content = match path {
        _ if let Some(content) = resolver_file(path, &world.network.hosts) => {
            // Resolvers open `/etc/hosts` for every lookup. A program that could write to a shared
            // file would reach the other nodes through it.
            if !is_link && world.nodes[node].is_confined {
                return world.stubs.shared_file(content.as_bytes());
            }
            content.into()
        }
        b"/etc/hostname" | b"/proc/sys/kernel/hostname" => {
            format!("{}\n", host::host_name(world, call)).into()
        }
        b"/proc/self/cmdline" => read_own("cmdline")?,
        b"/proc/self/environ" => read_own("environ")?,
        b"/proc/self/maps" => anonymize_maps(&String::from_utf8_lossy(&read_own("maps")?)).into(),
        _ if !path.starts_with(b"/proc") && !path.starts_with(b"/sys") => return None,
        _ => match find_replacement(path, &proc_view(world, call), to_namespace_id) {
            Replacement::Keep => return None,
            Replacement::Path(path) => return Some(path),
            Replacement::Content(content) => content,
            Replacement::Uuid => {
                generate_uuid(&mut world.thread_process_mut(call.thread).entropy).into()
            }
        },
    };
    (!is_link).then(|| world.stubs.create_file(&content))?
}

/// Returns the virtualized target of a symlink that contains a process or thread ID.
fn link_target(path: &[u8], view: &ProcView) -> Option<String> {
    match path {
        b"/proc/self" => Some(view.process.to_string()),
        b"/proc/thread-self" => Some(format!("{}/task/{}", view.process, view.thread)),
        _ => None,
    }
}

/// Records the files that a run depends on, and the opens that may make it nondeterministic.
fn record_open(world: &mut World, call: &Syscall, path: &Path, flags: i32) {
    let node = world.node_index(call.thread);
    world.nodes[node].has_random_device |= path.as_os_str().as_encoded_bytes().ends_with(b"random");
    if flags & (libc::O_WRONLY | libc::O_RDWR) != 0 {
        record_external_write(&mut world.nodes[node], path);
    } else if flags & libc::O_DIRECTORY == 0 {
        if resolver_file(&call.given_path, &world.network.hosts).is_none() {
            world.record_opened_file(path.to_owned());
        }
    } else if is_pid_directory(&call.given_path) {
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
fn record_external_write(node: &mut Node, path: &Path) {
    node.external_files
        .extend(external_path(&node.directory, path));
    if node.external_files.len() > PRUNE_THRESHOLD {
        node.external_files.retain(|path| path.exists());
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
