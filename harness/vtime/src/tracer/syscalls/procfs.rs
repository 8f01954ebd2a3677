//! The processes and sockets in `/proc`. A node finds only its own processes there, under their
//! virtual IDs, and only the sockets of its host.

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::ffi::OsStrExt;

use super::fd_probe::socket_inode;
use super::{Syscall, pids};
use crate::model::paths::contents::{self, USER_ID};
use crate::model::paths::{ProcessView, split};
use crate::model::signals::{SignalAction, signal_bit};
use crate::model::{addresses, interfaces};
use crate::sys::procfs;
use crate::sys::trace::Tid;
use crate::tracer::World;
use crate::tracer::network::Protocol;
use crate::tracer::signals::ALL_SIGNALS;
use crate::tracer::state::Process;

/// Replaces the virtual IDs in `path`, which starts at the real directory `base`, by the kernel's.
/// Returns `None` if there are none. An unknown ID becomes 0, which never exists.
pub(super) fn real_path(
    world: &World,
    call: &Syscall,
    base: &[u8],
    path: &[u8],
) -> Option<Vec<u8>> {
    let node = world.node_index(call.thread);
    let ids = world.tasks.ids();
    let mut parts: Vec<String> = split(base).into_iter().map(str::to_owned).collect();
    let mut is_changed = false;
    for part in split(path) {
        if has_id_entries(&parts)
            && let Ok(virtual_id) = part.parse()
        {
            let kernel_id = match ids.resolve_in_node(node, virtual_id) {
                Some(tid) => ids.to_namespace_id(tid),
                None => 0,
            };
            parts.push(kernel_id.to_string());
            is_changed = true;
        } else {
            parts.push(part.to_owned());
        }
    }

    is_changed.then(|| format!("/{}", parts.join("/")).into())
}

/// Returns whether these are the components of `/proc` or of `/proc/PID/task`.
fn has_id_entries(directory: &[String]) -> bool {
    match directory {
        [root] => root == "proc",
        [root, _, name] => root == "proc" && name == "task",
        _ => false,
    }
}

/// Returns the real ID of a process of the caller's node, if `fd` is its directory in `/proc`.
pub(super) fn directory_to_pid(world: &World, call: &Syscall, fd: i32) -> Option<Tid> {
    let target = std::fs::read_link(call.fd_link(fd)).ok()?;
    let name = target.to_str()?.strip_prefix("/proc/")?;
    let task = find_task(world, call, name)?;
    Some(task.process.tid)
}

/// The thread that a directory in `/proc` describes.
struct Task<'w> {
    process: &'w Process,
    tid: Tid,
}

/// Returns the process and the thread of a directory, given its name as the kernel knows it.
fn find_task<'w>(world: &'w World, call: &Syscall, name: &str) -> Option<Task<'w>> {
    let tasks = &world.tasks;
    let tid = match name {
        "self" => tasks.thread_process(call.thread).tid,
        "thread-self" => call.tid(),
        _ => {
            let node = tasks.node_index(call.thread);
            let namespace_id = name.parse().ok()?;
            let virtual_id = tasks.ids().namespace_to_virtual(node, namespace_id)?;
            tasks.ids().to_real(virtual_id)?
        }
    };

    // A process outlives its main thread, so look among the processes first.
    let process = match tasks.find_process_by_tid(tid) {
        Some(id) => tasks.process(id),
        None => tasks.thread_process(tasks.find_thread_by_tid(tid)?),
    };
    Some(Task { process, tid })
}

/// Returns the entries of the real directory `path`, if they are process or thread IDs.
pub(super) fn list_ids(world: &World, call: &Syscall, path: &[u8]) -> Option<Vec<i32>> {
    let real = match split(path)[..] {
        ["proc"] => world.pids(world.node_index(call.thread)),
        ["proc", task, "task"] => {
            let threads = &find_task(world, call, task)?.process.threads;
            threads.iter().map(|&id| world.thread(id).tid).collect()
        }
        _ => return None,
    };

    real.into_iter()
        .map(|tid| world.tasks.ids().to_virtual(tid))
        .collect()
}

/// Returns the contents to show at the real `path`, if it describes a process or the network.
pub(super) fn read(world: &mut World, call: &Syscall, path: &[u8]) -> Option<Vec<u8>> {
    let (directory, name) = match split(path)[..] {
        ["proc", "net", name] | ["proc", _, "net", name] => {
            return Some(read_net_file(world, call, name).into());
        }
        ["proc", name @ "mounts"] => ("self", name),
        ["proc", directory, name] | ["proc", _, "task", directory, name] => (directory, name),
        _ => return None,
    };

    let task = find_task(world, call, directory)?;
    match name {
        // The ID of a process that has exited may already belong to one of the host.
        "cmdline" | "environ" | "maps" if task.process.exit_status.is_some() => Some(Vec::new()),
        "cmdline" | "environ" => read_real_file(world, task.tid, name),
        "maps" => {
            let maps = read_real_file(world, task.tid, name)?;
            Some(contents::anonymize_maps(&String::from_utf8_lossy(&maps)).into())
        }
        _ => task_stub(world, call, &task, name).map(String::into_bytes),
    }
}

/// Reads the kernel's `/proc/TID/NAME`, and replaces the real paths in it.
fn read_real_file(world: &World, tid: Tid, name: &str) -> Option<Vec<u8>> {
    let bytes = world.failures.check_resources(procfs::read(tid, name))?;
    Some(world.aliases().visible_text(&bytes))
}

/// Generates a file in the directory of a task, such as `status`.
fn task_stub(world: &World, call: &Syscall, task: &Task<'_>, name: &str) -> Option<String> {
    let process = task.process;
    let virtual_tid = world.tasks.ids().to_virtual(task.tid)?;
    let virtual_pid = world.tasks.ids().to_virtual(process.tid)?;
    let comm = read_real_file(world, task.tid, "comm")?;
    let command = String::from_utf8_lossy(&comm);

    let state = match process.exit_status {
        Some(_) => "Z (zombie)",
        None if task.tid == call.tid() => "R (running)",
        None => "S (sleeping)",
    };
    let ignored_signals = ALL_SIGNALS
        .filter(|&signal| process.signal_actions.get(signal) == SignalAction::Ignore)
        .map(signal_bit)
        .sum();

    let view = ProcessView {
        id: virtual_tid,
        process: virtual_pid,
        parent: pids::parent_pid(world, process),
        group: process.group,
        session: process.session,
        name: command.trim_end(),
        state,
        threads: process.threads.len().max(1),
        ignored_signals,
        started_ns: process.started_ns,
        cpus: world.settings.visible_cpus,
    };
    contents::process_stub(name, &view)
}

/// Renumbers the target of a descriptor's link, if it has the form `socket:[1]` or `pipe:[1]`.
pub(super) fn visible_link(world: &mut World, target: &[u8]) -> Option<Vec<u8>> {
    let text = str::from_utf8(target).ok()?;
    let (kind, digits) = text.strip_suffix(']')?.split_once(":[")?;
    let real_inode = digits.parse().ok()?;
    let inode = world.files.table.anonymous_inode(real_inode);
    Some(format!("{kind}:[{inode}]").into())
}

fn read_net_file(world: &mut World, call: &Syscall, name: &str) -> String {
    let node = world.node_index(call.thread);
    let family = if name.ends_with('6') {
        libc::AF_INET6
    } else {
        libc::AF_INET
    };

    let protocol = match name.trim_end_matches('6') {
        "tcp" => Protocol::Tcp,
        "udp" => Protocol::Udp,
        "igmp" => {
            world.diagnostics.record_note(
                Some(node),
                "listed multicast groups, which are not simulated",
            );
            return String::new();
        }
        _ => return interfaces::proc_file(&interfaces::of_host(world.network.host(node)), name),
    };
    socket_table(world, node, protocol, family)
}

/// Lists the bound sockets of a node's host in the format of `/proc/net/tcp`.
fn socket_table(world: &mut World, node: usize, protocol: Protocol, family: i32) -> String {
    let mut lines = vec![
        "sl local_address rem_address st tx_queue rx_queue tr tm->when retrnsmt uid timeout inode"
            .to_owned(),
    ];
    for real_inode in open_sockets(world, node) {
        if let Some(socket) = world.network.socket(real_inode)
            && socket.protocol == protocol
            && socket.family == family
            && let Some(local_address) = socket.local
        {
            let peer_address = socket.peer.unwrap_or(addresses::unspecified(family));
            let slot = lines.len() - 1;
            let local = format_address(local_address, family);
            let peer = format_address(peer_address, family);
            let state = socket.state.kernel_number();
            let inode = world.files.table.anonymous_inode(real_inode);
            lines.push(format!(
                "{slot:4}: {local} {peer} {state:02X} 00000000:00000000 00:00000000 00000000 \
                 {USER_ID} 0 {inode} 1 0000000000000000 100 0 0 10 0"
            ));
        }
    }
    lines.join("\n") + "\n"
}

/// Returns the inode numbers of the sockets on a node's host, in the order of their descriptors.
fn open_sockets(world: &World, node: usize) -> Vec<u64> {
    let host = world.network.host_index(node);
    let mut seen = BTreeSet::new();
    let mut inodes = Vec::new();
    for process in world.tasks.processes().values() {
        if world.network.host_index(process.node) != host {
            continue;
        }
        let Ok(descriptors) = fs::read_dir(format!("/proc/{}/fd", process.tid)) else {
            continue;
        };

        for descriptor in descriptors {
            if let Ok(descriptor) = descriptor
                && let Ok(target) = descriptor.path().read_link()
                && let Some(inode) = socket_inode(target.as_os_str().as_bytes())
                && !seen.contains(&inode)
            {
                seen.insert(inode);
                inodes.push(inode);
            }
        }
    }
    inodes
}

/// Formats an address as the kernel does: in hexadecimal words of the host's byte order.
fn format_address(address: SocketAddr, family: i32) -> String {
    let octets: Vec<u8> = match address.ip() {
        IpAddr::V4(ip) if family == libc::AF_INET => ip.octets().into(),
        IpAddr::V4(ip) => ip.to_ipv6_mapped().octets().into(),
        IpAddr::V6(ip) => ip.octets().into(),
    };

    let (words, _) = octets.as_chunks();
    let ip: String = words
        .iter()
        .map(|word| format!("{:08X}", u32::from_le_bytes(*word)))
        .collect();
    format!("{ip}:{:04X}", address.port())
}
