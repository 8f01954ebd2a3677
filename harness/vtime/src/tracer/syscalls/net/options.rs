//! Handles `getsockopt` and `setsockopt` on simulated sockets. Options that only tune performance
//! are stored, and have no effect.

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, SOL_SOCKET};

use super::{ARGUMENT, NetResult, Target, inject, report_unsupported, write_memory};
use crate::tracer::World;
use crate::tracer::fields::read_i32;
use crate::tracer::network::{Protocol, Socket, SocketState};
use crate::tracer::syscalls::{Syscall, SyscallAction};

/// The size of `struct tcp_info`, of which only the state is filled in.
const TCP_INFO_BYTES: usize = 232;
/// An upper bound for the levels and the names of options.
const MAX_LEVEL: i32 = libc::SOL_NETLINK;
const MAX_NAME: i32 = 127;
/// The size of `struct linger`, which is the largest value that the tracer examines.
const MAX_VALUE_BYTES: usize = 8;
/// The offset of `l_linger` in that structure.
const LINGER_SECONDS_OFFSET: usize = 4;
/// The Boolean options of the socket level, which `accept` passes on.
const FLAGS: [i32; 5] = [
    libc::SO_BROADCAST,
    libc::SO_KEEPALIVE,
    libc::SO_OOBINLINE,
    libc::SO_REUSEADDR,
    libc::SO_REUSEPORT,
];

/// Gives a new Unix socket the one flag of `socket` that the kernel implements.
pub(super) fn inherit(world: &mut World, call: &Syscall, socket: &Socket, fd: i32) {
    if socket.has_option(SOL_SOCKET, libc::SO_OOBINLINE) {
        call.memory.write(ARGUMENT, &1_i32.to_le_bytes());
        let [fd, level, name] = [fd, SOL_SOCKET, libc::SO_OOBINLINE].map(|arg| arg as u64);
        let _ = inject(
            world,
            call,
            libc::SYS_setsockopt,
            &[fd, level, name, ARGUMENT, 4],
        );
    }
}

pub(super) fn set(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let (level, name) = option_key(call)?;
    let optval = call.args[3];
    let optlen = (call.int_arg(4) as usize).min(MAX_VALUE_BYTES);
    let mut bytes = call.memory.read_vec(optval, optlen).ok_or(libc::EFAULT)?;
    bytes.resize(MAX_VALUE_BYTES, 0);

    let mut value = read_i32(&bytes, 0);
    match (level, name) {
        (SOL_SOCKET, libc::SO_LINGER) => {
            let resets_on_close = value != 0 && read_i32(&bytes, LINGER_SECONDS_OFFSET) == 0;
            value = resets_on_close.into();
        }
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

    target.socket.options.insert((level, name), value);
    target.save(world);
    if let Some(end) = target.socket.end {
        world.network.on_options_changed(end);
    }

    // The kernel implements buffer sizes and timeouts.
    if level == SOL_SOCKET && name != libc::SO_REUSEPORT {
        Ok(SyscallAction::PassThrough)
    } else {
        Ok(SyscallAction::Return(0))
    }
}

pub(super) fn get(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let socket = &target.socket;
    let (kind, protocol) = match socket.protocol {
        Protocol::Tcp => (libc::SOCK_STREAM, IPPROTO_TCP),
        Protocol::Udp => (libc::SOCK_DGRAM, IPPROTO_UDP),
        Protocol::Netlink(family) => (libc::SOCK_RAW, family),
    };

    let value = match option_key(call)? {
        (SOL_SOCKET, libc::SO_ERROR)
            if socket.protocol != Protocol::Tcp || socket.error.is_some() =>
        {
            target.take_error(world, call).unwrap_or(0)
        }
        (SOL_SOCKET, libc::SO_DOMAIN) => socket.family,
        (SOL_SOCKET, libc::SO_TYPE) => kind,
        (SOL_SOCKET, libc::SO_PROTOCOL) => protocol,
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => (socket.state == SocketState::Listening).into(),
        (SOL_SOCKET, libc::SO_PEERCRED) => 0,
        (SOL_SOCKET, name) if FLAGS.contains(&name) => socket.has_option(SOL_SOCKET, name).into(),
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
    let [_, level, name, ..] = call.int_args();
    let is_in_range = (0..=MAX_LEVEL).contains(&level) && (0..=MAX_NAME).contains(&name);
    if !is_in_range || level == IPPROTO_UDP {
        return Err(libc::ENOPROTOOPT);
    }
    Ok((level, name))
}

fn write_value(call: &Syscall, value: &[u8]) -> NetResult {
    let [_, _, _, optval, optlen, _] = call.args;
    let capacity = call.memory.read_u32(optlen).ok_or(libc::EFAULT)? as usize;
    let value = &value[..capacity.min(value.len())];
    write_memory(call, optval, value)?;
    write_memory(call, optlen, &(value.len() as u32).to_le_bytes())
}
