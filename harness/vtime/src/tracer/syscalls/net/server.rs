//! Handles `bind`, `listen` and `accept`.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::os::fd::AsFd;

use hardware::socket::{End, SocketEvent};

use super::{
    AddressOutput, NetResult, Target, create_paired_socket, discard_input, pair_with_tracer,
    write_address,
};
use crate::model::addresses::{self, Binding};
use crate::sys::fd::send_nonblocking;
use crate::tracer::World;
use crate::tracer::network::{Listener, Network, Protocol, Socket, SocketRole, SocketState};
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{Syscall, SyscallAction};

pub(super) fn bind(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    let address = target.read_address(call, call.buffer_arg(1))?;
    if let Protocol::Netlink(_) = target.socket.protocol {
        return Ok(SyscallAction::Return(0));
    }
    if target.socket.local.is_some() {
        return Err(libc::EINVAL);
    }

    let ip = address.ip();
    if !ip.is_unspecified() && !world.network.is_local(target.node, ip) {
        return Err(libc::EADDRNOTAVAIL);
    }
    let binding = claim(world, &target, address)?;
    target.socket.local = Some(binding.address);
    target.socket.bound = target.socket.local;
    if target.socket.protocol == Protocol::Udp {
        world
            .network
            .on_udp_bind(target.node, binding.address.port());
        world.report_socket_event(target.node, SocketEvent::Bound(binding.address));
    }
    target.save(world);
    Ok(SyscallAction::Return(0))
}

/// Checks that `address` is free, and chooses a port if it has none. TCP sockets that do not
/// listen never conflict, as with `SO_REUSEADDR`.
fn claim(world: &mut World, target: &Target, mut address: SocketAddr) -> Result<Binding, i32> {
    world.update_network(Network::remove_closed_listeners);
    world.update_network(Network::collect_datagrams);

    let node = target.node;
    let protocol = target.socket.protocol;
    if address.port() == 0 {
        address.set_port(world.network.allocate_port(node, protocol));
    }

    let binding = target.socket.binding(address);
    for (_, other) in world.network.bindings_near(node, protocol) {
        if other.conflicts_with(binding) {
            return Err(libc::EADDRINUSE);
        }
    }
    Ok(binding)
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
    let stream = pair_with_tracer(world, call, target.owner.fd, &probe, SocketRole::Listener)?;
    world.network.add_listener(Listener {
        node: target.node,
        inode: target.owner.inode,
        binding,
        stream,
        backlog: VecDeque::new(),
    });
    target.socket.local = Some(binding.address);
    target.socket.state = SocketState::Listening;
    target.save(world);
    world.report_socket_event(target.node, SocketEvent::Listening(binding.address));
    Ok(SyscallAction::Return(0))
}

pub(super) fn accept(world: &mut World, call: &Syscall, target: &Target) -> NetResult {
    let index = world
        .network
        .find_listener(target.owner.inode)
        .ok_or(libc::EINVAL)?;
    let probe = FdProbe::new(world, call, target.owner.fd);
    let Some(&pending) = world.network.listener(index).backlog.front() else {
        if probe.poll(world, call, libc::POLLIN) != 0 {
            // The program has shut the listener down.
            return Err(libc::EINVAL);
        }
        if probe.is_nonblocking(world, call) {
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
    let end = End::server(pending.connection);
    let (stream, owner) = create_paired_socket(world, call, flags, SocketRole::End(end))?;
    pop_backlog(world, call, &probe, index);

    let socket = Socket {
        local: Some(pending.to),
        peer: Some(pending.from),
        state: SocketState::Connected,
        end: Some(end),
        ..target.socket.clone()
    };

    // The socket inherits the timeouts of its listener.
    world.network.on_options_changed(end);
    world.network.save_socket(owner.inode, socket);
    world.update_network(|network| network.attach_server_end(end, (stream, owner)));
    world.thread_process_mut(call.thread).poll_backoff.reset();

    let out = AddressOutput::from_call(call);
    if out.buffer != 0 {
        write_address(call, out, pending.from, target.socket.family)?;
    }
    Ok(SyscallAction::Return(owner.fd.into()))
}

/// Removes the first connection from a listener's backlog, and one byte from its socket.
fn pop_backlog(world: &mut World, call: &Syscall, probe: &FdProbe, index: usize) {
    discard_input(world, call, probe);
    world.network.pop_backlog(index);
    // The socket holds only a few hundred single bytes, so a long backlog has fewer than it needs.
    if !world.network.listener(index).backlog.is_empty()
        && probe.poll(world, call, libc::POLLIN) == 0
    {
        let _ = send_nonblocking(world.network.listener(index).stream.as_fd(), &[0]);
    }
}
