//! Handles `bind`, `listen` and `accept` on TCP sockets.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd};

use nix::sys::socket::{MsgFlags, recv};

use super::{ARGUMENT, NetResult, Target, create_socket, inject, pair_with_tracer, write_address};
use crate::model::addresses::{self, Binding};
use crate::socket::{End, SocketEvent};
use crate::sys::fd::send_nonblocking;
use crate::tracer::World;
use crate::tracer::network::{Listener, Socket, SocketState};
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{Syscall, SyscallAction};

pub(super) fn bind(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let address = target.read_address(call)?;
    if target.socket.local.is_some() {
        return Err(libc::EINVAL);
    }
    let (ip, host) = (address.ip(), world.network.host(target.node));
    if !ip.is_loopback() && !ip.is_unspecified() && !host.is_some_and(|it| it.has_address(ip)) {
        return Err(libc::EADDRNOTAVAIL);
    }
    target.socket.local = Some(claim(world, &target, address)?.address);
    target.save(world);
    Ok(SyscallAction::Return(0))
}

/// Checks that nothing listens on `address`, and chooses a port if it has none. Sockets that do not
/// listen never conflict, as with `SO_REUSEADDR`.
fn claim(world: &mut World, target: &Target, mut address: SocketAddr) -> Result<Binding, i32> {
    world.remove_closed_listeners();
    if address.port() == 0 {
        address.set_port(world.network.allocate_port(target.node));
    }
    let is_v6_only = target.socket.is_v6_only;
    let binding = Binding {
        address,
        is_v6_only,
    };
    let mut listeners = world.network.listeners_near(target.node);
    match listeners.any(|(_, other)| other.binding.conflicts_with(binding)) {
        true => Err(libc::EADDRINUSE),
        false => Ok(binding),
    }
}

pub(super) fn listen(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    match target.socket.state {
        SocketState::Fresh => {}
        SocketState::Listening => return Ok(SyscallAction::Return(0)),
        _ => return Err(libc::EINVAL),
    }
    let wildcard = addresses::unspecified(target.socket.family);
    let binding = claim(world, &target, target.socket.local.unwrap_or(wildcard))?;
    let probe = FdProbe::new(world, call, target.owner.fd);
    let stream = pair_with_tracer(world, call, (target.owner.fd, &probe), None)?;
    world.network.listeners.push(Listener {
        node: target.node,
        inode: target.owner.inode,
        binding,
        stream,
        backlog: VecDeque::new(),
    });
    (target.socket.local, target.socket.state) = (Some(binding.address), SocketState::Listening);
    target.save(world);
    world.report_socket_event(target.node, SocketEvent::Listening(binding.address));
    Ok(SyscallAction::Return(0))
}

pub(super) fn accept(world: &mut World, call: &Syscall, target: &Target) -> NetResult {
    let mut listeners = world.network.listeners.iter();
    let index = listeners.position(|listener| listener.inode == target.owner.inode);
    let index = index.ok_or(libc::EINVAL)?;
    let probe = FdProbe::new(world, call, target.owner.fd);
    let Some(&(connection, from, to)) = world.network.listeners[index].backlog.front() else {
        if probe.poll(world, call, libc::POLLIN) != 0 {
            // The program has shut the listener down.
            return Err(libc::EINVAL);
        } else if probe.is_nonblocking(world, call) {
            world.charge_empty_poll(call.thread);
            return Err(libc::EAGAIN);
        }
        return Ok(probe.block(world, call, libc::POLLIN));
    };
    let flags = if call.number == libc::SYS_accept4 {
        call.int_arg(3)
    } else {
        0
    };
    let owner = create_socket(world, call, flags)?;
    let end = End::server(connection);
    let new_probe = FdProbe::new(world, call, owner.fd);
    let stream = pair_with_tracer(world, call, (owner.fd, &new_probe), Some(end));
    let stream =
        stream.inspect_err(|_| _ = inject(world, call, libc::SYS_close, &[owner.fd as u64]))?;
    pop_backlog(world, call, &probe, index);
    let socket = Socket {
        local: Some(to),
        peer: Some(from),
        state: SocketState::Connected,
        ..target.socket
    };
    world.network.sockets.insert(owner.inode, socket);
    world.attach_server_end(end, (stream, owner));
    world.thread_process_mut(call.thread).poll_backoff.reset();
    if call.args[1] != 0 {
        write_address(call, from, socket.family)?;
    }
    Ok(SyscallAction::Return(owner.fd.into()))
}

/// Removes the first connection from a listener's backlog, and one byte from its socket.
fn pop_backlog(world: &mut World, call: &Syscall, probe: &FdProbe, index: usize) {
    // A failure means that the program has already consumed the byte.
    if let Some(socket) = probe.descriptor() {
        let _ = recv(socket.as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT);
    } else {
        let args = [call.args[0], ARGUMENT, 1, libc::MSG_DONTWAIT as u64];
        let _ = inject(world, call, libc::SYS_recvfrom, &args);
    }
    world.network.listeners[index].backlog.pop_front();
    // The socket holds only a few hundred single bytes, so a long backlog has fewer than it needs.
    if !world.network.listeners[index].backlog.is_empty()
        && probe.poll(world, call, libc::POLLIN) == 0
    {
        let _ = send_nonblocking(world.network.listeners[index].stream.as_fd(), &[0]);
    }
}
