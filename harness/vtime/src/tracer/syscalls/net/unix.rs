//! Handles calls on a program's own Unix sockets, which the kernel implements.
//!
//! The hosts of a network can read each other's directories. To keep traffic from bypassing the
//! network, a program may only reach a name that was bound on its own host. The same rule protects
//! the services of the real host if the sandbox cannot.

use std::collections::BTreeSet;
use std::mem::offset_of;
use std::os::unix::fs::MetadataExt;

use super::{
    ARGUMENT, AddressOutput, NetResult, SocketCall, inject, report_unsupported, write_memory,
    write_name,
};
use crate::model::paths::contents::USER_ID;
use crate::sys::fd::open_in_root;
use crate::tracer::World;
use crate::tracer::syscalls::fd_probe::{FdProbe, fd_target, socket_inode};
use crate::tracer::syscalls::paths::copy_header;
use crate::tracer::syscalls::{Buffer, PathArg, Syscall, SyscallAction, Transfer, fail_with};

/// Size of `struct sockaddr_un`.
const SOCKADDR_UN_BYTES: usize = 110;
/// The offset of `sun_path` in that structure, which follows the family.
const PATH_OFFSET: usize = 2;
/// The memory in which injected calls return a real address, and its length.
const NAME: u64 = ARGUMENT + 8;
const NAME_LENGTH: u64 = ARGUMENT;

pub(super) fn handle(world: &mut World, call: &Syscall, socket_call: SocketCall) -> SyscallAction {
    let node = &world.nodes[world.node_index(call.thread)];
    let checks_names = world.network.has_hosts() || node.forbids_unix_sockets;

    let result = match socket_call {
        SocketCall::Accept => accept(world, call),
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
        | SocketCall::SetOption
        | SocketCall::Shutdown => Ok(SyscallAction::PassThrough),
    };
    result.unwrap_or_else(fail_with)
}

/// Returns whether a `getsockopt` or `setsockopt` call is for this `SOL_SOCKET` option.
fn is_option(call: &Syscall, wanted: i32) -> bool {
    let [_, level, name, ..] = call.int_args();
    level == libc::SOL_SOCKET && name == wanted
}

/// Passes `accept` to the kernel once it would not block.
fn accept(world: &mut World, call: &Syscall) -> NetResult {
    let probe = FdProbe::new(world, call, call.int_arg(0));
    if probe.poll(world, call, libc::POLLIN) != 0 {
        world.thread_process_mut(call.thread).poll_backoff.reset();
    } else if probe.is_nonblocking(world, call) {
        world.charge_empty_poll(call.thread);
    } else {
        return Ok(probe.block(world, call, libc::POLLIN));
    }

    let out = AddressOutput::from_call(call);
    if out.buffer == 0 {
        return Ok(SyscallAction::PassThrough);
    }
    let args = [call.args[0], NAME, NAME_LENGTH, call.args[3]];
    let fd = inject_for_name(world, call, &args)?;
    write_visible_name(world, call, out, read_name(call, NAME_LENGTH)?)?;
    Ok(SyscallAction::Return(fd))
}

/// Runs a `recvfrom` or `recvmsg` that would not block, and translates the address of its sender.
pub(in crate::tracer::syscalls) fn receive_with_sender(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
) -> NetResult {
    let mut args = call.args;
    if transfer == Transfer::Addressed {
        let [.., buffer, length_pointer] = call.args;
        args[4..].copy_from_slice(&[NAME, NAME_LENGTH]);
        let count = inject_for_name(world, call, &args)?;
        let out = AddressOutput {
            buffer,
            length_pointer,
        };
        write_visible_name(world, call, out, read_name(call, NAME_LENGTH)?)?;
        return Ok(SyscallAction::Return(count));
    }

    // The kernel gets a copy of the header, which points to a buffer for the longest name.
    let header = call.args[1];
    let name_length = offset_of!(libc::msghdr, msg_namelen) as u64;
    let name = Buffer {
        address: NAME,
        length: SOCKADDR_UN_BYTES as u64,
    };
    args[1] = copy_header(call, header, name).ok_or(libc::EFAULT)?;
    let count = inject(world, call, call.number, &args)?;

    let results = offset_of!(libc::msghdr, msg_controllen);
    let copy = call
        .memory
        .read_vec(args[1], size_of::<libc::msghdr>())
        .ok_or(libc::EFAULT)?;
    write_memory(call, header + results as u64, &copy[results..])?;
    let out = AddressOutput {
        buffer: call.memory.read_u64(header).ok_or(libc::EFAULT)?,
        length_pointer: header + name_length,
    };
    write_visible_name(world, call, out, read_name(call, args[1] + name_length)?)?;
    Ok(SyscallAction::Return(count))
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
    write_memory(call, NAME_LENGTH, &SOCKADDR_UN_BYTES.to_le_bytes())?;
    inject(
        world,
        call,
        libc::SYS_getsockname,
        &[call.args[0], NAME, NAME_LENGTH],
    )?;
    let address = read_name(call, NAME_LENGTH)?;
    let real = address.get(PATH_OFFSET..).ok_or(libc::EIO)?.to_vec();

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

/// Records that the caller may notice a substitute name, as in `/proc/net/unix`.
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
    inject_for_name(world, call, &[call.args[0], NAME, NAME_LENGTH])?;
    let address = read_name(call, NAME_LENGTH)?;
    write_visible_name(world, call, AddressOutput::from_call(call), address)
}

/// Runs the call with `args`, which refer to [`NAME`] and [`NAME_LENGTH`].
fn inject_for_name(world: &mut World, call: &Syscall, args: &[u64]) -> Result<i64, i32> {
    write_memory(call, NAME_LENGTH, &SOCKADDR_UN_BYTES.to_le_bytes())?;
    inject(world, call, call.number, args)
}

/// Returns the `sockaddr_un` that the kernel has written to [`NAME`].
fn read_name(call: &Syscall, length_pointer: u64) -> Result<Vec<u8>, i32> {
    // The program can write to this page. The kernel counts a null byte even after a full path.
    let length = call.memory.read_u32(length_pointer).ok_or(libc::EFAULT)? as usize;
    call.memory
        .read_vec(NAME, length.min(SOCKADDR_UN_BYTES + 1))
        .ok_or(libc::EFAULT)
}

/// Returns a real address to the caller in the form in which it was bound.
fn write_visible_name(
    world: &World,
    call: &Syscall,
    out: AddressOutput,
    mut address: Vec<u8>,
) -> NetResult {
    let name = address.get(PATH_OFFSET..).unwrap_or_default();
    let host = calling_host(world, call);
    let visible = match world.network.unix_names().visible_name(host, name) {
        Some(abstract_name) => Some(abstract_name.to_vec()),
        None => world.aliases().visible_path(name),
    };
    if let Some(visible) = visible {
        address.splice(PATH_OFFSET.., visible);
    }
    write_name(call, out, &address)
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
