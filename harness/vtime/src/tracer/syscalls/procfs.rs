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
use crate::tracer::state::Process;

/// Replaces the virtual IDs in `path`, which starts at the real directory `base`, by the kernel's.
/// Returns `None` if there are none. An unknown ID becomes 0, which never exists.
pub(super) fn real_path(
    world: &World,
    call: &Syscall,
    base: &[u8],
    path: &[u8],
) -> Option<Vec<u8>> {
    let (mut parts, mut is_changed) = (
        Vec::from_iter(split(base).into_iter().map(str::to_owned)),
        false,
    );
    for part in split(path) {
        let is_id = matches!(&parts[..], [root] | [root, _, _] if root == "proc")
            && parts.get(2).is_none_or(|it| it == "task");
        let id = part.parse().ok().filter(|_| is_id).map(|id| {
            let real = world
                .tasks
                .ids()
                .resolve_in_node(world.node_index(call.thread), id);
            real.map_or(0, |it| world.tasks.ids().to_namespace_id(it))
        });
        is_changed |= id.is_some();
        parts.push(id.map_or_else(|| part.to_owned(), |it| it.to_string()));
    }
    is_changed.then(|| format!("/{}", parts.join("/")).into())
}

/// Returns the real ID of a process of the caller's node, if `fd` is its directory in `/proc`.
pub(super) fn directory_to_pid(world: &World, call: &Syscall, fd: i32) -> Option<Tid> {
    let target = std::fs::read_link(call.fd_link(fd)).ok()?;
    let name = target.to_str()?.strip_prefix("/proc/")?;
    let (process, _) = find_task(world, call, name)?;
    Some(process.tid)
}

/// Returns the process and the thread of a directory, given its name as the kernel knows it.
fn find_task<'w>(world: &'w World, call: &Syscall, name: &str) -> Option<(&'w Process, Tid)> {
    let tid = match name {
        "self" => world.thread_process(call.thread).tid,
        "thread-self" => call.memory.0,
        _ => world.tasks.ids().to_real(
            world
                .tasks
                .ids()
                .namespace_to_virtual(world.node_index(call.thread), name.parse().ok()?)?,
        )?,
    };
    let leader = world.tasks.processes().values().find(|it| it.tid == tid);
    Some((
        leader.or_else(|| Some(world.thread_process(world.tasks.find_thread_by_tid(tid)?)))?,
        tid,
    ))
}

/// Returns the entries of the real directory `path`, if they are process or thread IDs.
pub(super) fn list_ids(world: &World, call: &Syscall, path: &[u8]) -> Option<Vec<i32>> {
    let real = match split(path)[..] {
        ["proc"] => world.pids(world.node_index(call.thread)),
        ["proc", task, "task"] => find_task(world, call, task)?
            .0
            .threads
            .iter()
            .map(|it| world.thread(*it).tid)
            .collect(),
        _ => return None,
    };
    real.into_iter()
        .map(|it| world.tasks.ids().to_virtual(it))
        .collect()
}

/// Returns the contents to show at the real `path`, if it describes a process or the network.
pub(super) fn read(world: &mut World, call: &Syscall, path: &[u8]) -> Option<Vec<u8>> {
    let (task, name) = match split(path)[..] {
        ["proc", "net", name] | ["proc", _, "net", name] => {
            return Some(read_net_file(world, call, name).into());
        }
        ["proc", name @ "mounts"] => ("self", name),
        ["proc", task, name] | ["proc", _, "task", task, name] => (task, name),
        _ => return None,
    };
    let (process, tid) = find_task(world, call, task)?;
    let read = |name| {
        let bytes = world.failures.check_resources(procfs::read(tid, name))?;
        Some(world.aliases().visible_text(&bytes))
    };
    let text = match name {
        // The ID of a process that has exited may already belong to one of the host.
        "cmdline" | "environ" | "maps" if process.exit_status.is_some() => String::new(),
        "cmdline" | "environ" => return read(name),
        "maps" => contents::anonymize_maps(&String::from_utf8_lossy(&read(name)?)),
        _ => contents::process_stub(
            name,
            &ProcessView {
                id: world.tasks.ids().to_virtual(tid)?,
                process: world.tasks.ids().to_virtual(process.tid)?,
                parent: pids::parent_pid(world, process),
                group: process.group,
                session: process.session,
                name: String::from_utf8_lossy(&read("comm")?).trim_end(),
                state: match process.exit_status {
                    Some(_) => "Z (zombie)",
                    None if tid == call.memory.0 => "R (running)",
                    None => "S (sleeping)",
                },
                threads: process.threads.len().max(1),
                ignored_signals: (1..=64)
                    .filter(|it| process.signal_actions.get(*it) == SignalAction::Ignore)
                    .map(signal_bit)
                    .sum(),
                started_ns: process.started_ns,
                cpus: world.settings.visible_cpus,
            },
        )?,
    };
    Some(text.into())
}

/// Renumbers the target of a descriptor's link, if it has the form `socket:[1]` or `pipe:[1]`.
pub(super) fn visible_link(world: &mut World, target: &[u8]) -> Option<Vec<u8>> {
    let (kind, inode) = str::from_utf8(target)
        .ok()?
        .strip_suffix(']')?
        .split_once(":[")?;
    Some(
        format!(
            "{kind}:[{}]",
            world.files.table.anonymous_inode(inode.parse().ok()?)
        )
        .into(),
    )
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
    let mut lines = vec![
        "sl local_address rem_address st tx_queue rx_queue tr tm->when retrnsmt uid timeout inode"
            .to_owned(),
    ];
    for inode in open_sockets(world, node) {
        if let Some(socket) = world.network.socket(inode)
            && (socket.protocol, socket.family) == (protocol, family)
            && socket.local.is_some()
        {
            let [local, peer] = [socket.local, socket.peer]
                .map(|it| format_address(it.unwrap_or(addresses::unspecified(family)), family));
            let (slot, state, inode) = (
                lines.len() - 1,
                socket.state.kernel_number(),
                world.files.table.anonymous_inode(inode),
            );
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
    let (network, mut seen) = (&world.network, BTreeSet::new());
    let near = world
        .tasks
        .processes()
        .values()
        .filter(|it| network.host_index(it.node) == network.host_index(node));
    let entries = near
        .flat_map(|it| fs::read_dir(format!("/proc/{}/fd", it.tid)))
        .flatten()
        .flatten();
    let inodes =
        entries.filter_map(|it| socket_inode(it.path().read_link().ok()?.as_os_str().as_bytes()));
    inodes.filter(|it| seen.insert(*it)).collect()
}

/// Formats an address as the kernel does: in hexadecimal words of the host's byte order.
fn format_address(address: SocketAddr, family: i32) -> String {
    let octets: Vec<u8> = match address.ip() {
        IpAddr::V4(ip) if family == libc::AF_INET => ip.octets().into(),
        IpAddr::V4(ip) => ip.to_ipv6_mapped().octets().into(),
        IpAddr::V6(ip) => ip.octets().into(),
    };
    let words = octets
        .as_chunks()
        .0
        .iter()
        .map(|it| format!("{:08X}", u32::from_le_bytes(*it)));
    format!("{}:{:04X}", String::from_iter(words), address.port())
}
