//! Handles `connect` on TCP sockets.

use std::os::fd::AsFd;

use hardware::socket::{End, SocketEvent};
use libc::POLLOUT;

use super::{
    NetResult, Target, create_socket, inject, options, pair_with_tracer, report_unsupported,
};
use crate::arch::page::ADDRESS;
use crate::sys::fd::send_nonblocking;
use crate::tracer::World;
use crate::tracer::network::{SocketRole, SocketState};
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{Buffer, Syscall, SyscallAction, injected_io};

/// The unit in which a socket is plugged. One is enough for the default size of the send buffer.
static PLUG: [u8; 56 << 10] = [0; _];

pub(super) fn connect(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    match target.socket.state {
        SocketState::Fresh => {}
        SocketState::Failed => {
            // Within a host, a refusal takes no time, and the program may try again at once.
            world.charge_empty_poll(call.thread);
            let errno = target.socket.error.take().unwrap_or(libc::ECONNABORTED);
            replace_socket(world, call, &mut target)?;
            return Err(errno);
        }
        SocketState::JustConnected => {
            target.socket.state = SocketState::Connected;
            target.save(world);
            return Ok(SyscallAction::Return(0));
        }
        SocketState::Connecting => {
            let probe = FdProbe::new(world, call, target.owner.fd);
            return wait(world, call, probe, libc::EALREADY);
        }
        SocketState::Aborted | SocketState::Connected | SocketState::Listening => {
            return Err(libc::EISCONN);
        }
    }

    let to = target.read_destination(call, call.buffer_arg(1))?;
    if !world.network.has_route(to.ip()) {
        let description = format!("connect() to {to}, which is outside the simulated network");
        report_unsupported(world, call, &description);
        return Err(libc::ENETUNREACH);
    }

    let from = world
        .network
        .choose_source(target.node, &mut target.socket, to.ip());
    let connection = world.network.allocate_connection();
    let end = End::client(connection);

    let probe = FdProbe::new(world, call, target.owner.fd);
    let stream = pair_with_tracer(world, call, target.owner.fd, &probe, SocketRole::End(end))?;
    let plug_bytes = plug(world, call, &probe);
    world
        .network
        .add_client_end(end, target.node, (stream, target.owner), plug_bytes);
    if world.network.is_local(target.node, to.ip()) {
        world.network.add_loopback_end(target.node, end);
    }

    target.socket.local = Some(from);
    target.socket.peer = Some(to);
    target.socket.state = SocketState::Connecting;
    target.socket.end = Some(end);
    target.save(world);

    let event = SocketEvent::Connect {
        connection,
        from,
        to,
    };
    world.report_socket_event(target.node, event);
    wait(world, call, probe, libc::EINPROGRESS)
}

/// Blocks until the socket is writable, or fails with `errno` if it is non-blocking.
fn wait(world: &mut World, call: &Syscall, probe: FdProbe, errno: i32) -> NetResult {
    if probe.is_nonblocking(world, call) {
        Err(errno)
    } else {
        Ok(probe.block(world, call, POLLOUT))
    }
}

/// Sends bytes until the socket is no longer writable, and returns their number.
pub(super) fn plug(world: &mut World, call: &Syscall, probe: &FdProbe) -> usize {
    const PAGE_BYTES: u64 = 4096;
    let mut total = 0;
    loop {
        let sent = match probe.descriptor() {
            Some(socket) => send_nonblocking(socket.as_fd(), &PLUG).unwrap_or(0),
            None => {
                // The contents do not matter, so send the clock page repeatedly.
                let page = Buffer {
                    address: ADDRESS,
                    length: PAGE_BYTES,
                };
                let parts = [page; PLUG.len() / PAGE_BYTES as usize];
                let result = injected_io::send_parts(world, call, call.int_arg(0), &parts, 0);
                usize::try_from(result).unwrap_or(0)
            }
        };
        total += sent;
        if sent == 0 || probe.poll(world, call, POLLOUT) == 0 {
            return total;
        }
    }
}

/// Puts a new socket in place of one that failed to connect. Linux lets a program try again with
/// the same TCP socket, but a Unix socket can be connected only once.
fn replace_socket(world: &mut World, call: &Syscall, target: &mut Target) -> Result<(), i32> {
    let fd = call.args[0];
    let status = inject(world, call, libc::SYS_fcntl, &[fd, libc::F_GETFL as u64])?;
    let is_cloexec = inject(world, call, libc::SYS_fcntl, &[fd, libc::F_GETFD as u64])? != 0;
    let socket_flags = status as i32 & libc::SOCK_NONBLOCK;
    let new = create_socket(world, call, socket_flags, libc::SOCK_STREAM)?;

    let dup_flags = if is_cloexec { libc::O_CLOEXEC } else { 0 };
    let dup_args = [new.fd as u64, fd, dup_flags as u64];
    inject(world, call, libc::SYS_dup3, &dup_args)?;
    inject(world, call, libc::SYS_close, &[new.fd as u64])?;

    options::inherit(world, call, &target.socket, target.owner.fd);
    target.owner.inode = new.inode;
    target.socket.state = SocketState::Fresh;
    target.socket.end = None;
    target.socket.local = target.socket.bound;
    target.save(world);
    Ok(())
}
