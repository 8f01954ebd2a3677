//! Opens, finds and maps files. Paths that would expose host state are redirected to
//! deterministic stubs.

use std::path::Path;

use super::disk::{self, DiskEffect};
use super::fd_probe::on_lookup;
use super::{Syscall, SyscallAction, fifos, host, metadata, paths, procfs};
use crate::image::page::PATH_ADDRESSES;
use crate::model::addresses::resolver_file;
use crate::model::entropy::{Entropy, stable_hash};

use crate::model::paths::external::external_path;
use crate::model::paths::{MachineView, machine_stub, split};
use crate::tracer::World;
use crate::tracer::state::{Fixups, Node};

/// Handles `open` and `openat`.
pub(super) fn open(world: &mut World, call: &Syscall) -> SyscallAction {
    if call.open_flags() & libc::O_ACCMODE == libc::O_RDONLY {
        on_lookup(world, call);
    }
    if replaceable_path(world, call).is_none() {
        return SyscallAction::PassThrough;
    }

    let mut args = call.args;
    if let Some(absolute) = call.absolute_path() {
        record_open(world, call, &absolute, call.open_flags());
        if fifos::is_fifo_open(call, &absolute) {
            return fifos::handle(world, call);
        }
        if let Some(stub) = find_stub(world, call, absolute.as_os_str().as_encoded_bytes())
            && paths::write_path(call, PATH_ADDRESSES[0], &stub)
        {
            args[call.path_index()] = PATH_ADDRESSES[0];
        }
    }
    call.pass_with_args(world, args, Fixups::default())
}

/// Handles `readlink` and `readlinkat`.
pub(super) fn readlink(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(path) = replaceable_path(world, call) else {
        return SyscallAction::PassThrough;
    };
    if let Some(target) = link_target(world, call, path) {
        return call.return_bytes(call.path_index() + 1, target.as_bytes());
    }

    // `realpath` tries every component of a path, and installed links have no aliased targets.
    let is_translated = call.args[call.path_index()] == PATH_ADDRESSES[0];
    if is_translated || path.starts_with(b"/proc") || !path.starts_with(b"/") {
        paths::readlink(world, call)
    } else {
        call.pass_with_args(world, call.args, Fixups::default())
    }
}

/// Handles `access` and its variants.
pub(super) fn access(world: &mut World, call: &Syscall) -> SyscallAction {
    on_lookup(world, call);
    SyscallAction::PassThrough
}

/// Handles an `mmap` call that can change its file.
pub(super) fn mmap(world: &mut World, call: &Syscall) -> SyscallAction {
    metadata::record_mapping(world, call);

    // With `Row::on_disk`, every other `mmap` would be trapped too.
    disk::observe(world, call, DiskEffect::Map);
    SyscallAction::PassThrough
}

/// Handles a call that gives the thread its own descriptor table.
pub(super) fn unshare_descriptors(world: &mut World, call: &Syscall) -> SyscallAction {
    world.thread_process_mut(call.thread).needs_injected_polls = true;
    SyscallAction::PassThrough
}

/// Returns the call's path, unless the process has no clock page to hold a replacement.
fn replaceable_path<'a>(world: &World, call: &'a Syscall) -> Option<&'a [u8]> {
    let has_page = world.thread_process(call.thread).page.is_some();
    if has_page { call.path.as_deref() } else { None }
}

/// Returns the path to use instead of one that would expose the state of the host.
fn find_stub(world: &mut World, call: &Syscall, path: &[u8]) -> Option<Vec<u8>> {
    // The JVM writes to this file, which fails in a sandbox.
    if path == b"/proc/self/coredump_filter" {
        return Some(b"/dev/null".into());
    }

    let content = stub_content(world, call, path)?;
    // A program that could write to a shared file would reach the other nodes through it.
    let stub = if world.nodes[world.node_index(call.thread)].is_confined {
        world.files.stubs.shared_file(&content)
    } else {
        world.files.stubs.create_file(&content)
    };
    world.failures.check_resources(stub)
}

/// Returns the contents to show at `path`, or `None` if programs may read the real file.
fn stub_content(world: &mut World, call: &Syscall, path: &[u8]) -> Option<Vec<u8>> {
    if let Some(content) = resolver_file(path, world.network.hosts()) {
        return Some(content.into());
    }
    if matches!(path, b"/etc/hostname" | b"/proc/sys/kernel/hostname") {
        return Some(format!("{}\n", host::host_name(world, call)).into());
    }
    if path == b"/proc/sys/kernel/random/uuid" {
        let entropy = &mut world.thread_process_mut(call.thread).entropy;
        return Some(generate_uuid(entropy).into());
    }

    if !path.starts_with(b"/proc") && !path.starts_with(b"/sys") {
        return None;
    }
    if split(path) == ["proc", "sys", "kernel", "random", "boot_id"] {
        return Some(boot_id(world, call).into());
    }
    if let Some(content) = procfs::read(world, call, path) {
        return Some(content);
    }

    let view = MachineView {
        cpus: world.settings.visible_cpus,
        start_date_ns: world.settings.start_date_ns,
        monotonic_ns: world.clock_reading_ns(call.thread, libc::CLOCK_MONOTONIC),
    };
    machine_stub(path, view).map(String::into_bytes)
}

/// Returns an ID that differs for each machine, and after each power loss.
fn boot_id(world: &World, call: &Syscall) -> String {
    let node = world.node_index(call.thread);
    let machine = world
        .network
        .host(node)
        .and_then(|host| host.nodes.first().copied())
        .unwrap_or(node);
    let boot = world.nodes[node].power_lost_ns.unwrap_or(u64::MAX);
    let seed = stable_hash(&[world.settings.seed, boot], b"boot_id");
    generate_uuid(&mut Entropy::new(seed, machine, 0, 0))
}

/// Returns the virtualized target of a symlink that contains a process or thread ID.
fn link_target(world: &World, call: &Syscall, path: &[u8]) -> Option<String> {
    let process = world.tasks.virtual_pid(world.thread(call.thread).process);
    match path {
        b"/proc/self" => Some(process.to_string()),
        b"/proc/thread-self" => {
            let thread = world.tasks.ids().to_virtual(call.tid())?;
            Some(format!("{process}/task/{thread}"))
        }
        _ => None,
    }
}

/// Records the files that a run depends on, and the opens that may make it nondeterministic.
fn record_open(world: &mut World, call: &Syscall, path: &Path, flags: i32) {
    let node = world.node_index(call.thread);
    world.nodes[node].has_random_device |= path.as_os_str().as_encoded_bytes().ends_with(b"random");
    if path == Path::new("/dev/ptmx") && world.nodes[node].is_confined {
        super::unsupported::record_refusal(world, call.thread, "a pseudo-terminal", libc::ENOENT);
    }

    if flags & (libc::O_WRONLY | libc::O_RDWR) != 0 {
        if let Some((dir, _)) = paths::split_tmp_dir(&call.given_path) {
            world.nodes[node].used_tmp_dir = Some(dir);
        }
        record_external_write(&mut world.nodes[node], path);
    } else if flags & libc::O_DIRECTORY != 0 {
        world.files.record_opened_dir(path.to_owned());
    } else if resolver_file(&call.given_path, world.network.hosts()).is_none() {
        world.files.record_opened_file(path.to_owned());
    }
}

/// Records a file opened for writing outside the node's directory. It may persist into the next
/// run.
fn record_external_write(node: &mut Node, path: &Path) {
    if let Some(external) = external_path(&node.directory, path) {
        node.external_files.insert(external);
    }
    if node.external_files.len() > PRUNE_THRESHOLD {
        node.external_files.retain(|path| path.exists());
    }
}

/// The number of recorded paths above which those that no longer exist are pruned.
const PRUNE_THRESHOLD: usize = 1024;

/// Generates a version 4 UUID in the kernel's format.
fn generate_uuid(entropy: &mut Entropy) -> String {
    let mut bytes = [0; 16];
    entropy.fill(&mut bytes);
    // Set the version and the variant. See RFC 9562, section 5.4.
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;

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
