//! Handles calls on a program's own Unix sockets, which the kernel implements.
//!
//! The hosts of a network can read each other's directories. To keep traffic from bypassing the
//! network, a program may only reach a name that was bound on its own host. The same rule protects
//! the services of the real host if the sandbox cannot.

use std::os::unix::fs::MetadataExt;

use super::{
    ARGUMENT, AddressOutput, NetResult, SocketCall, inject, report_unsupported, write_memory,
    write_name,
};
use crate::model::paths::contents::USER_ID;
use crate::sys::fd::open_in_root;
use crate::tracer::World;
use crate::tracer::syscalls::fd_probe::FdProbe;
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
        SocketCall::Bind if checks_names => bind(world, call),
        SocketCall::Connect if checks_names => connect(world, call),
        SocketCall::Bind
        | SocketCall::Connect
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
    if let Some(name) = identify(call, sockaddr)
        && result.is_ok()
    {
        let host = world.network.host_index(node);
        let shares_names = world.nodes[node].forbids_unix_sockets;
        world.network.bind_unix_name(host, name, shares_names);
    }
    result.map(SyscallAction::Return)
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

/// Handles `getsockname` and `getpeername`, and translates the path in the result.
fn socket_name(world: &mut World, call: &Syscall) -> NetResult {
    const LENGTH_POINTER: u64 = ARGUMENT;
    const BUFFER: u64 = ARGUMENT + 8;

    let fd = call.args[0];
    write_memory(call, LENGTH_POINTER, &SOCKADDR_UN_BYTES.to_le_bytes())?;
    inject(world, call, call.number, &[fd, BUFFER, LENGTH_POINTER])?;

    // The program can write to this page. The kernel counts a null byte even after a full path.
    let length = call.memory.read_u32(LENGTH_POINTER).ok_or(libc::EFAULT)? as usize;
    let mut name = call
        .memory
        .read_vec(BUFFER, length.clamp(PATH_OFFSET, SOCKADDR_UN_BYTES + 1))
        .ok_or(libc::EFAULT)?;
    if let Some(path) = world.aliases().visible_path(&name[PATH_OFFSET..]) {
        name.splice(PATH_OFFSET.., path);
    }
    write_name(call, AddressOutput::from_call(call), &name)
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
    let host = world.network.host_index(world.node_index(call.thread));
    let key = (host, identify(call, address).ok_or(libc::ENOENT)?);
    let names = world.network.unix_names();
    if names.contains(&key) {
        return Ok(());
    }

    let (_, name) = key;
    if names.iter().any(|(_, other)| *other == name) {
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
    let name = bytes.get(PATH_OFFSET..)?;
    let is_abstract = *name.first()? == 0;
    if is_abstract {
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
