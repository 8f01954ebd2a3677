//! Handles calls on a program's own Unix sockets, which the kernel implements.
//!
//! The hosts of a network can read each other's directories. To keep traffic from bypassing the
//! network, a program may only reach a name that was bound on its own host. The same rule protects
//! the services of the real host if the sandbox cannot.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;

use super::{
    ARGUMENT, AddressOutput, NetResult, SocketCall, inject, report_unsupported, write_memory,
    write_name,
};
use crate::model::paths::contents::USER_ID;
use crate::sys::fd::open_in_root;
use crate::tracer::World;
use crate::tracer::syscalls::fd_probe::{FdProbe, fd_target, socket_inode};
use crate::tracer::syscalls::{Buffer, PathArg, Syscall, SyscallAction, fail_with};

/// Size of `struct sockaddr_un`.
const SOCKADDR_UN_BYTES: usize = 110;
/// The offset of `sun_path` in that structure, which follows the family.
const PATH_OFFSET: usize = 2;

pub(super) fn handle(world: &mut World, call: &Syscall, socket_call: SocketCall) -> SyscallAction {
    let node = &world.nodes[world.node_index(call.thread)];
    let checks_names = world.network.has_hosts() || node.forbids_unix_sockets;

    let result = match socket_call {
        SocketCall::Accept => Ok(accept(world, call)),
        // Kernels differ in whether a Unix socket accepts this option.
        SocketCall::SetOption if is_option(call, libc::SO_REUSEPORT) => {
            Ok(SyscallAction::Return(0))
        }
        SocketCall::GetOption if is_option(call, libc::SO_PEERCRED) => {
            peer_credentials(world, call)
        }
        SocketCall::GetName | SocketCall::GetPeerName => socket_name(world, call),
        SocketCall::Bind => bind(world, call),
        SocketCall::Connect if checks_names => connect(world, call),
        SocketCall::Connect
        | SocketCall::Listen
        | SocketCall::GetOption
        | SocketCall::SetOption => Ok(SyscallAction::PassThrough),
    };
    result.unwrap_or_else(fail_with)
}

/// Returns whether a `getsockopt` or `setsockopt` call is for this `SOL_SOCKET` option.
fn is_option(call: &Syscall, wanted: i32) -> bool {
    let [_, level, name, ..] = call.int_args();
    level == libc::SOL_SOCKET && name == wanted
}

/// Passes `accept` to the kernel once it would not block.
fn accept(world: &mut World, call: &Syscall) -> SyscallAction {
    let probe = FdProbe::new(world, call, call.int_arg(0));
    if probe.poll(world, call, libc::POLLIN) != 0 {
        world.thread_process_mut(call.thread).poll_backoff.reset();
    } else if probe.is_nonblocking(world, call) {
        world.charge_empty_poll(call.thread);
    } else {
        return probe.block(world, call, libc::POLLIN);
    }
    SyscallAction::PassThrough
}

/// Runs `bind`, and records that the name belongs to the caller's host.
fn bind(world: &mut World, call: &Syscall) -> NetResult {
    let node = world.node_index(call.thread);
    let [fd, address, length, ..] = call.args;
    let length = u64::from(length as u32);
    let sockaddr = if length == PATH_OFFSET as u64 {
        autobind_address(world, call)
    } else {
        Buffer { address, length }
    };

    let args = [fd, sockaddr.address, sockaddr.length];
    let result = inject(world, call, call.number, &args);
    let Some(mut name) = identify(call, sockaddr) else {
        return result.map(SyscallAction::Return);
    };
    match result {
        Ok(_) => {}
        Err(libc::EADDRINUSE) if is_abstract(&name) && !is_held_by_host(world, call, &name) => {
            name = bind_substitute(world, call, sockaddr, &name)?;
        }
        Err(errno) => return Err(errno),
    }

    let host = calling_host(world, call);
    let inode = socket_inode(&fd_target(call, call.int_arg(0))).ok_or(libc::EIO)?;
    let shares_names = world.nodes[node].forbids_unix_sockets;
    let names = world.network.unix_names_mut();
    if shares_names {
        names.remove_from_others(host, &name);
    }
    names.bind(host, name, inode);
    Ok(SyscallAction::Return(0))
}

/// Returns whether the caller's host has an open socket with this name.
fn is_held_by_host(world: &World, call: &Syscall, name: &[u8]) -> bool {
    const INODE_COLUMN: usize = 6;

    let host = calling_host(world, call);
    let inodes: BTreeSet<u64> = world.network.unix_names().inodes(host, name).collect();
    if inodes.is_empty() {
        return false;
    }
    // The tracer does not see `close`, so only the kernel knows which sockets are open.
    let Ok(table) = std::fs::read(format!("/proc/{}/net/unix", call.tid())) else {
        return true;
    };
    String::from_utf8_lossy(&table)
        .lines()
        .filter_map(|row| row.split_whitespace().nth(INODE_COLUMN))
        .any(|column| column.parse().is_ok_and(|inode| inodes.contains(&inode)))
}

/// Binds the caller's socket to a free abstract name instead of `taken`, and returns that name.
fn bind_substitute(
    world: &mut World,
    call: &Syscall,
    sockaddr: Buffer,
    taken: &[u8],
) -> Result<Vec<u8>, i32> {
    // If the address ends after the family, the kernel chooses the name.
    let args = [call.args[0], sockaddr.address, PATH_OFFSET as u64];
    inject(world, call, libc::SYS_bind, &args)?;
    let real = real_address(world, call, libc::SYS_getsockname)?.split_off(PATH_OFFSET);

    let host = calling_host(world, call);
    world
        .network
        .unix_names_mut()
        .substitute(host, taken, real.clone());
    // On a network, `check_access` sees all traffic, so an unused socket need not be reported.
    if !world.network.has_hosts() {
        report_substitute(world, call);
    }
    Ok(real)
}

/// Records that the caller may notice a substitute name. Neither the address of a sender nor the
/// destination of `sendmsg` is translated.
fn report_substitute(world: &mut World, call: &Syscall) {
    let node = world.node_index(call.thread);
    world.diagnostics.record_nondeterminism(
        Some(node),
        "uses an abstract Unix socket name that another node or program holds, and has no \
         network namespace",
    );
}

fn calling_host(world: &World, call: &Syscall) -> usize {
    world.network.host_index(world.node_index(call.thread))
}

fn is_abstract(name: &[u8]) -> bool {
    name.starts_with(&[0])
}

/// Passes `connect` to the kernel if the name belongs to the caller's host.
fn connect(world: &mut World, call: &Syscall) -> NetResult {
    check_access(world, call, "connect", call.buffer_arg(1))?;
    Ok(SyscallAction::PassThrough)
}

/// Returns an abstract address for a `bind` without a name. The kernel would choose a random one.
fn autobind_address(world: &mut World, call: &Syscall) -> Buffer {
    // The name has five hexadecimal digits. See unix(7).
    let number = world.thread_process_mut(call.thread).entropy.below(1 << 20);
    let name = format!("\0{number:05x}");
    let family = (libc::AF_UNIX as u16).to_le_bytes();
    let sockaddr = [&family, name.as_bytes()].concat();

    call.memory.write(ARGUMENT, &sockaddr);
    Buffer {
        address: ARGUMENT,
        length: sockaddr.len() as u64,
    }
}

/// Handles `getsockname` and `getpeername`, and translates the name in the result.
fn socket_name(world: &mut World, call: &Syscall) -> NetResult {
    let mut address = real_address(world, call, call.number)?;

    let name = &address[PATH_OFFSET..];
    let host = calling_host(world, call);
    let visible = match world.network.unix_names().visible_name(host, name) {
        Some(abstract_name) => Some(abstract_name.to_vec()),
        None => world.aliases().visible_path(name),
    };
    if let Some(visible) = visible {
        address.splice(PATH_OFFSET.., visible);
    }
    write_name(call, AddressOutput::from_call(call), &address)
}

/// Runs `getsockname` or `getpeername` on the caller's socket, and returns the `sockaddr_un`.
fn real_address(world: &mut World, call: &Syscall, number: i64) -> Result<Vec<u8>, i32> {
    const LENGTH_POINTER: u64 = ARGUMENT;
    const BUFFER: u64 = ARGUMENT + 8;

    let fd = call.args[0];
    write_memory(call, LENGTH_POINTER, &SOCKADDR_UN_BYTES.to_le_bytes())?;
    inject(world, call, number, &[fd, BUFFER, LENGTH_POINTER])?;

    // The program can write to this page. The kernel counts a null byte even after a full path.
    let length = call.memory.read_u32(LENGTH_POINTER).ok_or(libc::EFAULT)? as usize;
    call.memory
        .read_vec(BUFFER, length.clamp(PATH_OFFSET, SOCKADDR_UN_BYTES + 1))
        .ok_or(libc::EFAULT)
}

/// Handles `SO_PEERCRED`, by which PostgreSQL and MariaDB authenticate local clients.
fn peer_credentials(world: &mut World, call: &Syscall) -> NetResult {
    inject(world, call, call.number, &call.args)?;

    let [_, _, _, optval, optlen, _] = call.args;
    if call.memory.read_u32(optlen) == Some(size_of::<libc::ucred>() as u32) {
        // The process ID is 0, as for a peer in another PID namespace.
        let ucred = [0, USER_ID, USER_ID].map(u32::to_le_bytes);
        call.memory.write(optval, ucred.as_flattened());
    }
    Ok(SyscallAction::Return(0))
}

/// Returns an errno unless the socket at `address` was bound on the caller's host.
pub(super) fn check_access(
    world: &mut World,
    call: &Syscall,
    call_name: &str,
    address: Buffer,
) -> Result<(), i32> {
    let host = calling_host(world, call);
    let name = identify(call, address).ok_or(libc::ENOENT)?;
    let names = world.network.unix_names();
    // Only `sendmsg` gets here with a name that has not been translated.
    if names.real_name(host, &name).is_some() {
        let refusal = format!(
            "called {call_name}() with an abstract name that another node or program holds"
        );
        let node = world.node_index(call.thread);
        world.diagnostics.record_refusal(node, refusal);
        report_substitute(world, call);
        return Err(libc::ECONNREFUSED);
    }
    if names.inodes(host, &name).next().is_some() {
        if names.has_substitutes(host) {
            report_substitute(world, call);
        }
        return Ok(());
    }

    if names.is_known(&name) {
        let description = format!(
            "{call_name}() to a Unix socket of another node, which would bypass the network"
        );
        report_unsupported(world, call, &description);
    }
    Err(libc::ECONNREFUSED)
}

/// Returns a key for a `sockaddr_un`: an abstract name, or the device and inode of a path.
fn identify(call: &Syscall, sockaddr: Buffer) -> Option<Vec<u8>> {
    let length = (sockaddr.length as u32 as usize).min(SOCKADDR_UN_BYTES);
    let bytes = call.memory.read_vec(sockaddr.address, length)?;
    let name = bytes.get(PATH_OFFSET..).filter(|name| !name.is_empty())?;
    if is_abstract(name) {
        return Some(name.to_vec());
    }

    let given = name.split(|byte| *byte == 0).next()?;
    let path = PathArg::Cwd(1).resolve(call, given)?;
    let root = format!("/proc/{}/root", call.tid());

    // This refuses the links in `/proc/self`, which lead elsewhere for the tracer.
    let file = open_in_root(root.as_ref(), &path, true).ok()?;
    let metadata = file.metadata().ok()?;
    Some(format!("{}:{}", metadata.dev(), metadata.ino()).into_bytes())
}
