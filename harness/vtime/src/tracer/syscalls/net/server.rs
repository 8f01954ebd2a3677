//! Handles `bind`, `listen` and `accept`.

use std::collections::VecDeque;
use std::net::{Shutdown, SocketAddr};
use std::os::fd::AsFd;

use hardware::socket::{End, SocketEvent};

use super::client::plug;
use super::{
    AddressOutput, NetResult, Target, create_paired_socket, discard_input, options,
    pair_with_tracer, write_address,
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
    if target.socket.protocol == Protocol::Tcp && address.port() != 0 {
        check_time_wait(world, &target, address)?;
    }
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

/// Fails if a connection that was closed a short time ago still holds `address`.
fn check_time_wait(world: &mut World, target: &Target, address: SocketAddr) -> Result<(), i32> {
    world.update_network(Network::find_readable_sockets);
    let binding = target.socket.binding(address);
    if !world.network.is_in_time_wait(target.node, binding) {
        return Ok(());
    }
    let note = format!(
        "could not bind port {}, which a closed connection holds for a minute (TIME_WAIT), as on \
         Linux. Set SO_REUSEADDR before bind",
        address.port()
    );
    world.diagnostics.record_note(Some(target.node), note);
    Err(libc::EADDRINUSE)
}

/// Checks that `address` is free, and chooses a port if it has none.
fn claim(world: &mut World, target: &Target, mut address: SocketAddr) -> Result<Binding, i32> {
    world.update_network(Network::remove_closed_listeners);
    world.update_network(Network::collect_datagrams);

    let node = target.node;
    let protocol = target.socket.protocol;
    let is_ephemeral = address.port() == 0;
    if is_ephemeral {
        address.set_port(world.network.allocate_port(node, protocol));
    }

    let binding = target.socket.binding(address);
    for (_, other) in world.network.bindings_near(node, protocol) {
        if other.conflicts_with(binding) {
            return Err(libc::EADDRINUSE);
        }
    }
    if protocol == Protocol::Tcp && !is_ephemeral && is_held_by_stream(world, target, binding) {
        return Err(libc::EADDRINUSE);
    }
    Ok(binding)
}

/// Returns whether an open TCP socket that does not listen conflicts with `binding`. The tracer
/// does not see `close`, so it looks at the descriptors of the host.
fn is_held_by_stream(world: &mut World, target: &Target, binding: Binding) -> bool {
    let mut rivals = Vec::new();
    for (inode, other) in world.network.bound_streams(target.node) {
        if inode != target.owner.inode && other.conflicts_with(binding) {
            rivals.push(inode);
        }
    }
    if rivals.is_empty() {
        return false;
    }

    let open = world.open_sockets_near(target.node);
    for &closed in rivals.iter().filter(|inode| !open.contains(inode)) {
        world.network.unbind(closed);
    }
    rivals.iter().any(|inode| open.contains(inode))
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
    // A listener is never writable, and a write to it fails.
    plug(world, call, &probe);
    let _ = stream.shutdown(Shutdown::Read);

    target.socket.local = Some(binding.address);
    target.socket.state = SocketState::Listening;
    world.network.add_listener(Listener {
        node: target.node,
        inode: target.owner.inode,
        binding: target.socket.binding(binding.address),
        stream,
        backlog: VecDeque::new(),
    });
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
        node: target.node,
        ..target.socket.clone()
    };

    // The socket inherits the options and timeouts of its listener.
    options::inherit(world, call, &socket, owner.fd);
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
