//! Handles `getsockopt` and `setsockopt` on TCP sockets. The seccomp filter accepts and ignores
//! most options that a Unix socket does not have.

use libc::{IPPROTO_IPV6, IPPROTO_TCP, IPV6_V6ONLY, SOL_SOCKET};

use super::{NetResult, Target};
use crate::tracer::World;
use crate::tracer::network::SocketState;
use crate::tracer::syscalls::filter::IGNORED_OPTIONS;
use crate::tracer::syscalls::{Syscall, SyscallAction};

/// The reported maximum segment size, which is that of Ethernet.
const MSS_BYTES: i32 = 1448;

/// Maximum size of an option's value. Structures such as `tcp_info` are filled with zeros.
const MAX_VALUE_BYTES: usize = 256;

pub(super) fn set(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    if (call.int_arg(1), call.int_arg(2)) == (IPPROTO_IPV6, IPV6_V6ONLY) {
        target.socket.is_v6_only = call.memory.read_u32(call.args[3]).ok_or(libc::EFAULT)? != 0;
        target.save(world);
    }
    let mut ignored = IGNORED_OPTIONS.into_iter();
    if let Some((.., name)) = ignored.find(|it| (it.0, it.1) == (call.int_arg(1), call.int_arg(2)))
        && call.memory.read_u32(call.args[3]) != Some(0)
    {
        let description = format!("setsockopt() for {name}, which virtual time ignores");
        super::report_unsupported(world, call, &description);
    }
    Ok(SyscallAction::Return(0))
}

pub(super) fn get(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let socket = target.socket;
    let value = match (call.int_arg(1), call.int_arg(2), socket.state) {
        (SOL_SOCKET, libc::SO_ERROR, SocketState::Failed(errno)) => {
            target.socket.state = SocketState::Failed(0);
            target.save(world);
            errno
        }
        (SOL_SOCKET, libc::SO_DOMAIN, _) => socket.family,
        (SOL_SOCKET, libc::SO_PROTOCOL, _) => IPPROTO_TCP,
        (SOL_SOCKET, libc::SO_ACCEPTCONN, state) => i32::from(state == SocketState::Listening),
        (SOL_SOCKET, libc::SO_PEERCRED, _) => 0,
        (SOL_SOCKET, ..) => return Ok(SyscallAction::PassThrough),
        (IPPROTO_IPV6, IPV6_V6ONLY, _) => i32::from(socket.is_v6_only),
        (IPPROTO_TCP, libc::TCP_NODELAY, _) => 1,
        (IPPROTO_TCP, libc::TCP_MAXSEG, _) => MSS_BYTES,
        // The value is a list of options, which is empty.
        (libc::IPPROTO_IP, libc::IP_OPTIONS, _) => return write_value(call, &[]),
        _ => 0,
    };
    let mut bytes = value.to_le_bytes().to_vec();
    if (call.int_arg(1), call.int_arg(2)) == (IPPROTO_TCP, libc::TCP_INFO) {
        bytes.resize(MAX_VALUE_BYTES, 0);
    }
    write_value(call, &bytes)
}

fn write_value(call: &Syscall, value: &[u8]) -> NetResult {
    let capacity = call.memory.read_u32(call.args[4]).ok_or(libc::EFAULT)? as usize;
    let value = &value[..capacity.min(value.len())];
    let is_written = call.memory.write(call.args[3], value)
        && call
            .memory
            .write(call.args[4], &(value.len() as u32).to_le_bytes());
    is_written
        .then_some(SyscallAction::Return(0))
        .ok_or(libc::EFAULT)
}
