//! The calls on TCP sockets whose result differs from that of the Unix socket behind them.

use super::{ARGUMENT, NetResult, Target, inject};
use crate::tracer::World;
use crate::tracer::network::SocketState;
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{Syscall, SyscallAction, Transfer, injected_io, reads, writes};

/// Handles a read, or returns `None` if the kernel can.
pub(super) fn receive(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    mut target: Target,
) -> Option<NetResult> {
    let flags = transfer.flags(call);
    match target.socket.state {
        SocketState::Listening => return Some(Err(libc::ENOTCONN)),
        SocketState::Fresh if flags & libc::MSG_OOB != 0 => return Some(Err(libc::EINVAL)),
        SocketState::Fresh => return Some(Err(libc::ENOTCONN)),
        _ if flags & libc::MSG_OOB != 0 => return None,
        _ => {}
    }

    if flags & libc::MSG_PEEK == 0 && world.network.has_had_urgent_data(&target.socket) {
        skip_urgent_byte(world, call);
    }
    // Data that arrived before a failure comes first.
    let errno = target.socket.error?;
    if has_input(world, call) {
        return None;
    }
    if errno == libc::EPIPE {
        if let Some(pointer) = reads::source_length_pointer(call, transfer) {
            call.memory.write(pointer, &0_u32.to_le_bytes());
        }
        return Some(Ok(SyscallAction::Return(0)));
    }
    target.take_error(world, call).map(Err)
}

fn has_input(world: &mut World, call: &Syscall) -> bool {
    let args = [call.args[0], libc::FIONREAD, ARGUMENT];
    inject(world, call, libc::SYS_ioctl, &args).is_ok() && call.memory.read_u32(ARGUMENT) != Some(0)
}

/// Reads past an urgent byte that nothing follows. It makes a Unix socket readable, although a
/// read would block.
fn skip_urgent_byte(world: &mut World, call: &Syscall) {
    let mut receive = |flags: i32| {
        let args = [
            call.args[0],
            ARGUMENT,
            1,
            (flags | libc::MSG_DONTWAIT) as u64,
        ];
        inject(world, call, libc::SYS_recvfrom, &args)
    };
    if receive(libc::MSG_PEEK) == Err(libc::EAGAIN) {
        let _ = receive(0);
    }
}

/// Handles a write, or returns `None` if the kernel can.
pub(super) fn send(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    mut target: Target,
) -> Option<NetResult> {
    // The kernel raises the `SIGPIPE` that comes with `EPIPE`.
    match target.take_error(world, call) {
        None | Some(libc::EPIPE) => {}
        Some(errno) => return Some(Err(errno)),
    }
    if target.socket.state == SocketState::Fresh {
        return Some(Err(libc::EPIPE));
    }

    let flags = transfer.flags(call);
    if flags & libc::MSG_OOB == 0 {
        return None;
    }
    let Some(parts) = writes::buffers(call, transfer) else {
        return Some(Err(libc::EOPNOTSUPP));
    };
    let fd = target.owner.fd;
    let result = injected_io::send_parts(world, call, fd, &parts, flags & !libc::MSG_OOB);
    if result > 0
        && let Some(end) = target.socket.end
    {
        world.update_network(|network| network.mark_urgent(end));
    }

    let probe = FdProbe::new(world, call, fd);
    let must_wait = result == -i64::from(libc::EAGAIN)
        && flags & libc::MSG_DONTWAIT == 0
        && !probe.is_nonblocking(world, call);
    if must_wait {
        return Some(Ok(probe.block(world, call, libc::POLLOUT)));
    }
    Some(Ok(SyscallAction::Return(result)))
}

pub(super) fn shut_down(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let socket = &target.socket;
    let may_shut_down = matches!(
        socket.state,
        SocketState::Connecting | SocketState::Listening
    ) || world.network.is_connected(socket);
    if !may_shut_down {
        return Err(libc::ENOTCONN);
    }
    let Some(end) = socket.end else {
        return Ok(SyscallAction::PassThrough);
    };

    let how = call.int_arg(1);
    if matches!(how, libc::SHUT_RD | libc::SHUT_RDWR) {
        world.network.discard_input(end);
    }
    if matches!(how, libc::SHUT_WR | libc::SHUT_RDWR)
        && world
            .update_network(|network| network.finish_output(end))
            .is_some()
    {
        let flags = (libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL) as u64;
        let _ = inject(
            world,
            call,
            libc::SYS_sendto,
            &[call.args[0], ARGUMENT, 1, flags],
        );
    }
    if target.socket.state == SocketState::JustConnected {
        target.socket.state = SocketState::Connected;
        target.save(world);
    }
    Ok(SyscallAction::PassThrough)
}
