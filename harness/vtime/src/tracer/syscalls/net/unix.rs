//! Handles calls on a program's own Unix sockets, which the kernel implements.
//!
//! The hosts of a network can read each other's directories. To keep traffic from bypassing the
//! network, a program may only reach a name that was bound on its own host. The same rule protects
//! the services of the real host if the sandbox cannot.

use std::os::unix::fs::MetadataExt;

use super::{
    ARGUMENT, NetResult, SocketCall, inject, report_unsupported, write_memory, write_name,
};
use crate::model::paths::contents::USER_ID;
use crate::sys::fd::open_in_root;
use crate::tracer::World;
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{PathArg, Syscall, SyscallAction, fail_with};

/// Size of `struct sockaddr_un`.
const SOCKADDR_UN_BYTES: usize = 110;

pub(super) fn handle(world: &mut World, call: &Syscall, socket_call: SocketCall) -> SyscallAction {
    let host = world.network.host_index(world.node_index(call.thread));
    let shares_names = world.nodes[world.node_index(call.thread)].forbids_unix_sockets;
    let address = (call.args[1], call.args[2] as u32);
    match socket_call {
        SocketCall::Accept => {
            let probe = FdProbe::new(world, call, call.int_arg(0));
            match probe.poll(world, call, libc::POLLIN) {
                0 if !probe.is_nonblocking(world, call) => {
                    return probe.block(world, call, libc::POLLIN);
                }
                0 => world.charge_empty_poll(call.thread),
                _ => world.thread_process_mut(call.thread).poll_backoff.reset(),
            }
            SyscallAction::PassThrough
        }
        // Kernels differ in whether a Unix socket accepts this option.
        SocketCall::SetOption
            if (call.int_arg(1), call.int_arg(2)) == (libc::SOL_SOCKET, libc::SO_REUSEPORT) =>
        {
            SyscallAction::Return(0)
        }
        SocketCall::GetOption
            if (call.int_arg(1), call.int_arg(2)) == (libc::SOL_SOCKET, libc::SO_PEERCRED) =>
        {
            peer_credentials(world, call).unwrap_or_else(fail_with)
        }
        SocketCall::GetName | SocketCall::GetPeerName => {
            socket_name(world, call).unwrap_or_else(fail_with)
        }
        _ if !world.network.has_hosts() && !shares_names => SyscallAction::PassThrough,
        SocketCall::Bind => {
            let address = if address.1 == 2 {
                autobind_address(world, call)
            } else {
                address
            };
            let result = inject(
                world,
                call,
                call.number,
                &[call.args[0], address.0, address.1.into()],
            );
            if let Some(name) = identify(call, address)
                && result.is_ok()
            {
                world.network.bind_unix_name(host, name, shares_names);
            }
            result.map_or_else(fail_with, SyscallAction::Return)
        }
        SocketCall::Connect => check_access(world, call, "connect", address)
            .map_or_else(fail_with, |()| SyscallAction::PassThrough),
        SocketCall::Listen | SocketCall::GetOption | SocketCall::SetOption => {
            SyscallAction::PassThrough
        }
    }
}

/// Returns an abstract address for a `bind` without a name. The kernel would choose a random one.
fn autobind_address(world: &mut World, call: &Syscall) -> (u64, u32) {
    let number = world.thread_process_mut(call.thread).entropy.below(1 << 20);
    let address = [
        &(libc::AF_UNIX as u16).to_le_bytes(),
        format!("\0{number:05x}").as_bytes(),
    ]
    .concat();
    call.memory.write(ARGUMENT, &address);
    (ARGUMENT, address.len() as u32)
}

/// Handles `getsockname` and `getpeername`, and translates the path in the result.
fn socket_name(world: &mut World, call: &Syscall) -> NetResult {
    write_memory(call, ARGUMENT, &SOCKADDR_UN_BYTES.to_le_bytes())?;
    inject(
        world,
        call,
        call.number,
        &[call.args[0], ARGUMENT + 8, ARGUMENT],
    )?;
    let length = call.memory.read_u32(ARGUMENT).ok_or(libc::EFAULT)?.max(2);
    let mut name = call
        .memory
        .read_vec(ARGUMENT + 8, length as usize)
        .ok_or(libc::EFAULT)?;
    if let Some(path) = world.aliases().visible_path(&name[2..]) {
        name.splice(2.., path);
    }
    write_name(call, (call.args[1], call.args[2]), &name)
}

/// Handles `SO_PEERCRED`, by which PostgreSQL and MariaDB authenticate local clients.
fn peer_credentials(world: &mut World, call: &Syscall) -> NetResult {
    inject(world, call, call.number, &call.args)?;
    if call.memory.read_u32(call.args[4]) == Some(size_of::<libc::ucred>() as u32) {
        // The process ID is 0, as for a peer in another PID namespace.
        call.memory.write(
            call.args[3],
            [0, USER_ID, USER_ID].map(u32::to_le_bytes).as_flattened(),
        );
    }
    Ok(SyscallAction::Return(0))
}

/// Returns an errno unless the socket at `address`, given as (pointer, length), was bound on the
/// caller's host.
pub(super) fn check_access(
    world: &mut World,
    call: &Syscall,
    call_name: &str,
    address: (u64, u32),
) -> Result<(), i32> {
    let host = world.network.host_index(world.node_index(call.thread));
    let key = (host, identify(call, address).ok_or(libc::ENOENT)?);
    let names = world.network.unix_names();
    if names.contains(&key) {
        return Ok(());
    }
    if names.iter().any(|(_, name)| *name == key.1) {
        let description = format!(
            "{call_name}() to a Unix socket of another node, which would bypass the network"
        );
        report_unsupported(world, call, &description);
    }
    Err(libc::ECONNREFUSED)
}

/// Returns a key for a `sockaddr_un`: an abstract name, or the device and inode of a path.
fn identify(call: &Syscall, (pointer, length): (u64, u32)) -> Option<Vec<u8>> {
    let length = (length as usize).min(SOCKADDR_UN_BYTES);
    let address = call.memory.read_vec(pointer, length)?;
    let name = address.get(2..)?;
    if *name.first()? == 0 {
        return Some(name.to_vec());
    }
    let path = PathArg::Cwd(1).resolve(call, name.split(|byte| *byte == 0).next()?)?;
    // This refuses the links in `/proc/self`, which lead elsewhere for the tracer.
    let file = open_in_root(
        format!("/proc/{}/root", call.memory.0).as_ref(),
        &path,
        true,
    )
    .ok()?
    .metadata()
    .ok()?;
    Some(format!("{}:{}", file.dev(), file.ino()).into_bytes())
}
