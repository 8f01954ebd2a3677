//! Handles `getsockopt` and `setsockopt` on simulated sockets. Options that only tune performance
//! are stored, and have no effect.

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, SOL_SOCKET};

use super::{NetResult, Target, report_unsupported, write_memory};
use crate::tracer::World;
use crate::tracer::network::{Protocol, SocketState};
use crate::tracer::syscalls::{Syscall, SyscallAction};

/// The size of `struct tcp_info`, of which only the state is filled in.
const TCP_INFO_BYTES: usize = 232;
/// An upper bound for the levels and the names of options.
const MAX_LEVEL: i32 = libc::SOL_NETLINK;
const MAX_NAME: i32 = 127;

pub(super) fn set(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let key = option_key(call)?;
    let mut bytes = call
        .memory
        .read_vec(call.args[3], (call.int_arg(4) as usize).min(8))
        .ok_or(libc::EFAULT)?;
    bytes.resize(8, 0);
    let [mut value, second] = [0, 1].map(|it| i32::from_le_bytes(bytes.as_chunks().0[it]));
    match key {
        (SOL_SOCKET, libc::SO_LINGER) => value = (value != 0 && second == 0).into(),
        (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL | libc::TCP_KEEPCNT)
            if !(1..=i16::MAX.into()).contains(&value) =>
        {
            return Err(libc::EINVAL);
        }
        (IPPROTO_IP, libc::IP_ADD_MEMBERSHIP) | (IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP) => {
            report_unsupported(
                world,
                call,
                "setsockopt() for multicast, which is not simulated",
            );
        }
        _ => {}
    }
    target.socket.options.insert(key, value);
    target.save(world);
    if let Some(end) = target.socket.end {
        world.network.on_options_changed(end);
    }
    // The kernel implements buffer sizes and timeouts.
    Ok(match key.0 == SOL_SOCKET && key.1 != libc::SO_REUSEPORT {
        true => SyscallAction::PassThrough,
        false => SyscallAction::Return(0),
    })
}

pub(super) fn get(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let socket = &target.socket;
    let (kind, protocol) = match socket.protocol {
        Protocol::Tcp => (libc::SOCK_STREAM, IPPROTO_TCP),
        Protocol::Udp => (libc::SOCK_DGRAM, IPPROTO_UDP),
        Protocol::Netlink(family) => (libc::SOCK_RAW, family),
    };
    let value = match option_key(call)? {
        (SOL_SOCKET, libc::SO_ERROR) if let SocketState::Failed(errno) = socket.state => {
            target.socket.state = SocketState::Failed(0);
            target.save(world);
            errno
        }
        (SOL_SOCKET, libc::SO_DOMAIN) => socket.family,
        (SOL_SOCKET, libc::SO_TYPE) => kind,
        (SOL_SOCKET, libc::SO_PROTOCOL) => protocol,
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => (socket.state == SocketState::Listening).into(),
        (SOL_SOCKET, libc::SO_PEERCRED) => 0,
        (SOL_SOCKET, name @ (libc::SO_KEEPALIVE | libc::SO_REUSEADDR | libc::SO_REUSEPORT)) => {
            socket.has_option(SOL_SOCKET, name).into()
        }
        (SOL_SOCKET, _) => return Ok(SyscallAction::PassThrough),
        // The value is a list of options, which is empty.
        (IPPROTO_IP, libc::IP_OPTIONS) => return write_value(call, &[]),
        (IPPROTO_TCP, libc::TCP_INFO) => {
            let mut info = [0; TCP_INFO_BYTES];
            info[0] = socket.state.kernel_number();
            return write_value(call, &info);
        }
        (level, name) => socket.option(level, name),
    };
    write_value(call, &value.to_le_bytes())
}

/// Returns the level and the name of the call's option. Those of UDP are refused, so that QUIC
/// libraries do not use segmentation offload.
fn option_key(call: &Syscall) -> Result<(i32, i32), i32> {
    match (call.int_arg(1), call.int_arg(2)) {
        key @ (0..=MAX_LEVEL, 0..=MAX_NAME) if key.0 != IPPROTO_UDP => Ok(key),
        _ => Err(libc::ENOPROTOOPT),
    }
}

fn write_value(call: &Syscall, value: &[u8]) -> NetResult {
    let capacity = call.memory.read_u32(call.args[4]).ok_or(libc::EFAULT)? as usize;
    let value = &value[..capacity.min(value.len())];
    write_memory(call, call.args[3], value)?;
    write_memory(call, call.args[4], &(value.len() as u32).to_le_bytes())
}
