//! System calls on sockets. See `tracer::network` for the design.
//!
//! - `server`: `bind`, `listen` and `accept`.
//! - `client`: `connect`.
//! - `streams`: sending, receiving and `shutdown` on TCP sockets.
//! - `options`: socket options.
//! - `unix`: keeps a program's own Unix sockets within its host.
//! - `datagrams`: sending and receiving on UDP and netlink sockets.
//! - `interfaces`: the `ioctl` requests that describe network interfaces.

mod client;
mod datagrams;
mod interfaces;
mod options;
mod server;
mod streams;
mod unix;

use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::Path;

use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, UnixAddr, recv};

use super::fd_probe::{FdProbe, fd_target, socket_inode};
use super::{Buffer, Syscall, SyscallAction, Transfer, fail_with};
use crate::image::page;
use crate::model::addresses;
use crate::tracer::World;
use crate::tracer::network::{
    Mailbox, Network, Protocol, Socket, SocketOwner, SocketRole, SocketState,
};
pub(super) use unix::receive_with_sender;

/// Address of the buffer for the arguments of injected socket calls.
const ARGUMENT: u64 = page::SCRATCH + 128;

/// The bits of a socket type that are not flags.
const TYPE_MASK: i32 = 0xf;

/// The result of a handler: an action, or an errno.
type NetResult = Result<SyscallAction, i32>;

/// The memory in which a call returns a socket address.
#[derive(Clone, Copy)]
struct AddressOutput {
    buffer: u64,
    /// Points to the capacity of the buffer, which the call replaces with the address's length.
    length_pointer: u64,
}

impl AddressOutput {
    /// Returns the output of `accept`, `getsockname` or `getpeername`.
    fn from_call(call: &Syscall) -> Self {
        let [_, buffer, length_pointer, ..] = call.args;
        Self {
            buffer,
            length_pointer,
        }
    }
}

/// The simulated socket that a call refers to.
struct Target {
    socket: Socket,
    owner: SocketOwner,
    node: usize,
}

impl Target {
    /// Looks up the call's first argument, given the target of its link in `/proc`.
    fn find(world: &World, call: &Syscall, link: &[u8]) -> Option<Self> {
        let fd = call.int_arg(0);
        let inode = socket_inode(link)?;
        Some(Self {
            socket: world.network.socket(inode)?.clone(),
            owner: SocketOwner { fd, inode },
            node: world.node_index(call.thread),
        })
    }

    /// Stores the changes that were made to `socket`.
    fn save(&self, world: &mut World) {
        world
            .network
            .save_socket(self.owner.inode, self.socket.clone());
    }

    /// Returns the error that the program has yet to see, and clears it.
    fn take_error(&mut self, world: &mut World, call: &Syscall) -> Option<i32> {
        if self.socket.protocol != Protocol::Tcp {
            return datagrams::take_error(world, call, self);
        }

        let errno = self.socket.error.take()?;
        self.save(world);
        // The kernel has its own error, for `poll`. Reading it clears it.
        let length = ARGUMENT + 4;
        call.memory.write(length, &4_u32.to_le_bytes());
        let [level, name] = [libc::SOL_SOCKET as u64, libc::SO_ERROR as u64];
        let args = [call.args[0], level, name, ARGUMENT, length];
        let _ = inject(world, call, libc::SYS_getsockopt, &args);
        Some(errno)
    }

    /// Reads a socket address.
    fn read_address(&self, call: &Syscall, name: Buffer) -> Result<SocketAddr, i32> {
        let length = (name.length as u32 as usize).min(addresses::SOCKADDR_IN6_BYTES);
        let bytes = call
            .memory
            .read_vec(name.address, length)
            .ok_or(libc::EFAULT)?;

        let mut address = addresses::decode(&bytes, self.socket.family);
        if address.is_none() && self.socket.protocol == Protocol::Udp {
            // A UDP socket of either family takes an IPv4 address.
            address = addresses::decode(&bytes, libc::AF_INET);
        }
        address.ok_or(libc::EAFNOSUPPORT)
    }

    /// Like [`Self::read_address`], but the wildcard address stands for the host itself.
    fn read_destination(&self, call: &Syscall, name: Buffer) -> Result<SocketAddr, i32> {
        let mut to = self.read_address(call, name)?;
        if to.ip().is_unspecified() {
            to.set_ip(addresses::loopback_like(to.ip()));
        }
        Ok(to)
    }
}

/// A call that connects, names or configures the socket in its first argument.
#[derive(Clone, Copy)]
pub(super) enum SocketCall {
    Bind,
    Listen,
    Accept,
    Connect,
    GetName,
    GetPeerName,
    GetOption,
    SetOption,
    Shutdown,
}

/// Handles `socket`.
pub(super) fn socket(world: &mut World, call: &Syscall) -> SyscallAction {
    open_socket(world, call).unwrap_or_else(fail_with)
}

/// Handles an `ioctl` request about network interfaces.
pub(super) fn ioctl(world: &mut World, call: &Syscall) -> SyscallAction {
    interfaces::ioctl(world, call).unwrap_or_else(fail_with)
}

/// Handles `FIONREAD`, which would count the connections that wait for a listener.
pub(super) fn count_input(world: &World, call: &Syscall) -> SyscallAction {
    match Target::find(world, call, &fd_target(call, call.int_arg(0))) {
        Some(target) if target.socket.state == SocketState::Listening => fail_with(libc::EINVAL),
        _ => SyscallAction::PassThrough,
    }
}

/// Handles a call on a simulated socket, or on one of the program's own Unix sockets.
pub(super) fn handle(world: &mut World, call: &Syscall, socket_call: SocketCall) -> SyscallAction {
    let Some(target) = Target::find(world, call, &fd_target(call, call.int_arg(0))) else {
        return unix::handle(world, call, socket_call);
    };

    let socket = &target.socket;
    let out = AddressOutput::from_call(call);
    let is_tcp = socket.protocol == Protocol::Tcp;
    let is_connected = world.network.is_connected(socket);
    let result = match socket_call {
        SocketCall::Bind => server::bind(world, call, target),
        SocketCall::Listen | SocketCall::Accept if !is_tcp => Err(libc::EOPNOTSUPP),
        SocketCall::Connect if !is_tcp => datagrams::connect(world, call, target),
        SocketCall::Listen => server::listen(world, call, target),
        SocketCall::Accept => server::accept(world, call, &target),
        SocketCall::Connect => client::connect(world, call, target),
        SocketCall::GetName => {
            let local = socket
                .local
                .unwrap_or(addresses::unspecified(socket.family));
            write_address(call, out, local, socket.family)
        }
        SocketCall::GetPeerName => match socket.peer {
            Some(peer) if is_connected => write_address(call, out, peer, socket.family),
            _ => Err(libc::ENOTCONN),
        },
        SocketCall::Shutdown if !is_tcp => datagrams::shut_down(world, call, is_connected),
        SocketCall::Shutdown => streams::shut_down(world, call, target),
        SocketCall::SetOption => options::set(world, call, target),
        SocketCall::GetOption => options::get(world, call, target),
    };
    result.unwrap_or_else(fail_with)
}

/// Handles a read whose result the kernel does not know. `link` is the descriptor's target.
pub(super) fn receive(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    link: &[u8],
) -> Option<SyscallAction> {
    let target = Target::find(world, call, link)?;
    let result = if target.socket.protocol == Protocol::Tcp {
        streams::receive(world, call, transfer, target)?
    } else {
        datagrams::receive(world, call, transfer, &target)
    };
    Some(result.unwrap_or_else(fail_with))
}

/// Handles a write whose result the kernel does not know. `link` is the descriptor's target.
pub(super) fn send(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    link: &[u8],
) -> Option<SyscallAction> {
    if let Some(target) = Target::find(world, call, link) {
        let result = if target.socket.protocol == Protocol::Tcp {
            streams::send(world, call, transfer, target)
        } else {
            Some(datagrams::send(world, call, transfer, &target))
        };
        if let Some(result) = result {
            return Some(result.unwrap_or_else(fail_with));
        }
    }

    // On a Unix socket, its destinations could bypass the network.
    if transfer == Transfer::Batch {
        return Some(fail_with(libc::ENOSYS));
    }
    None
}

/// Checks the destination of a `sendto` or `sendmsg` on a network of hosts. Returns the action for
/// a datagram that must not be sent.
pub(super) fn check_destination(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    probe: &FdProbe,
) -> Option<SyscallAction> {
    if !world.network.has_hosts() {
        return None;
    }

    let (call_name, destination) = match transfer {
        Transfer::Addressed => ("sendto", call.buffer_arg(4)),
        // A `struct msghdr` starts with a pointer and a length, like an `iovec`.
        Transfer::Message => match call.read_iovecs(call.args[1], 1) {
            Ok(pairs) => ("sendmsg", pairs[0]),
            Err(errno) => return Some(fail_with(errno)),
        },
        Transfer::Buffer | Transfer::Vector | Transfer::Batch | Transfer::File => return None,
    };
    if destination.address == 0 || destination.length as u32 == 0 {
        return None;
    }

    let socket_type = probe.socket_type(world, call);
    if matches!(socket_type, libc::SOCK_STREAM | libc::SOCK_SEQPACKET) {
        return None;
    }
    match unix::check_access(world, call, call_name, destination) {
        Ok(()) => None,
        Err(errno) => Some(fail_with(errno)),
    }
}

fn open_socket(world: &mut World, call: &Syscall) -> NetResult {
    use libc::{AF_INET, AF_INET6, SOCK_DGRAM, SOCK_STREAM};
    let [family, kind, protocol_number, ..] = call.int_args();
    let node = world.node_index(call.thread);
    let has_hosts = world.network.has_hosts();
    let protocol = match (family, kind & TYPE_MASK, protocol_number) {
        // Without a network, `sendmsg` is not trapped, so a datagram could go anywhere.
        (libc::AF_UNIX, SOCK_DGRAM | libc::SOCK_RAW, _)
            if world.nodes[node].forbids_unix_sockets && !has_hosts =>
        {
            return Err(libc::EAFNOSUPPORT);
        }
        (libc::AF_UNIX, ..) => return Ok(SyscallAction::PassThrough),
        (AF_INET | AF_INET6, SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
        // Go tries Multipath TCP first, and falls back to TCP.
        (AF_INET | AF_INET6, SOCK_STREAM, libc::IPPROTO_MPTCP) => {
            return Err(libc::EPROTONOSUPPORT);
        }
        (AF_INET | AF_INET6, SOCK_DGRAM, 0 | libc::IPPROTO_UDP) if has_hosts => Protocol::Udp,
        (libc::AF_NETLINK, _, libc::NETLINK_ROUTE | libc::NETLINK_SOCK_DIAG) if has_hosts => {
            Protocol::Netlink(protocol_number)
        }
        _ => {
            let known = if has_hosts { "TCP, UDP" } else { "TCP" };
            let description =
                format!("socket() for a protocol other than {known} and Unix sockets");
            report_unsupported(world, call, &description);
            return match family {
                AF_INET | AF_INET6 => Err(libc::EPROTONOSUPPORT),
                _ => Err(libc::EAFNOSUPPORT),
            };
        }
    };

    let mut socket = Socket::new(node, family, protocol);
    let owner = if protocol == Protocol::Tcp {
        create_socket(world, call, kind, SOCK_STREAM)?
    } else {
        world.update_network(Network::collect_datagrams);
        let (end, owner) = create_paired_socket(world, call, kind, SocketRole::Mailbox)?;
        world
            .network
            .add_mailbox(Mailbox::new(node, owner.inode, end.into()));
        owner
    };

    // Netlink sockets talk only to the kernel, so they can all have the same ID.
    if family == libc::AF_NETLINK {
        socket.local = Some(SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), 1));
    }
    world.network.save_socket(owner.inode, socket);
    Ok(SyscallAction::Return(owner.fd.into()))
}

/// Records that the caller's program made a call that cannot be simulated.
fn report_unsupported(world: &mut World, call: &Syscall, description: &str) {
    let executable = std::fs::read_link(format!("/proc/{}/exe", call.tid())).unwrap_or_default();
    let program = executable.file_name().unwrap_or_default().to_string_lossy();
    let node = world.node_index(call.thread);
    world
        .diagnostics
        .record_note(Some(node), format!("{program} called {description}"));
}

/// Runs a system call in the caller's thread, and returns its result or errno.
fn inject(world: &mut World, call: &Syscall, number: i64, args: &[u64]) -> Result<i64, i32> {
    let mut padded_args = [0; 6];
    padded_args[..args.len()].copy_from_slice(args);
    match world.inject(call.thread, number, padded_args) {
        Some(result @ 0..) => Ok(result),
        Some(error) => Err(-error as i32),
        None => Err(libc::EIO),
    }
}

/// Consumes one byte or one datagram from the caller's socket, if it has any.
fn discard_input(world: &mut World, call: &Syscall, probe: &FdProbe) {
    if let Some(socket) = probe.descriptor() {
        let _ = recv(socket.as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT);
    } else {
        let args = [call.args[0], ARGUMENT, 1, libc::MSG_DONTWAIT as u64];
        let _ = inject(world, call, libc::SYS_recvfrom, &args);
    }
}

/// Creates a socket in the caller's process, and returns it with the tracer's end.
fn create_paired_socket(
    world: &mut World,
    call: &Syscall,
    flags: i32,
    role: SocketRole,
) -> Result<(UnixStream, SocketOwner), i32> {
    let kind = if role == SocketRole::Mailbox {
        libc::SOCK_SEQPACKET
    } else {
        libc::SOCK_STREAM
    };

    let owner = create_socket(world, call, flags, kind)?;
    let probe = FdProbe::new(world, call, owner.fd);
    match pair_with_tracer(world, call, owner.fd, &probe, role) {
        Ok(end) => Ok((end, owner)),
        Err(errno) => {
            let _ = inject(world, call, libc::SYS_close, &[owner.fd as u64]);
            Err(errno)
        }
    }
}

/// Creates a Unix socket of the type `kind` in the caller's process.
fn create_socket(
    world: &mut World,
    call: &Syscall,
    flags: i32,
    kind: i32,
) -> Result<SocketOwner, i32> {
    let socket_type = kind | (flags & !TYPE_MASK);
    let args = [libc::AF_UNIX as u64, socket_type as u64];
    let fd = inject(world, call, libc::SYS_socket, &args)? as i32;
    let inode = socket_inode(&fd_target(call, fd)).ok_or(libc::EIO)?;
    Ok(SocketOwner { fd, inode })
}

/// Connects the caller's socket `fd` to the hub, and returns the tracer's end.
fn pair_with_tracer(
    world: &mut World,
    call: &Syscall,
    fd: i32,
    probe: &FdProbe,
    role: SocketRole,
) -> Result<UnixStream, i32> {
    let node = world.node_index(call.thread);
    if world.network.is_full(node) {
        return Err(libc::ENFILE);
    }
    let Some(directory) = world.stub_directory() else {
        return Err(world.failures.fail_run(&Errno::ENOENT.into()));
    };

    let hub = world
        .network
        .prepare_hub(&directory, role)
        .map_err(|error| world.failures.fail_run(&error))?;

    if let Err(errno) = connect_to_hub(world, call, fd, probe, &hub) {
        if matches!(errno, Errno::EACCES | Errno::ENOENT) {
            // The sandbox hides the hub, which is not the program's fault.
            world.failures.fail_run(&errno.into());
        }
        return Err(errno as i32);
    }

    world
        .network
        .accept_from_hub(role)
        .map_err(|error| world.failures.fail_run(&error))
}

/// Calls `connect` on the tracer's duplicate of a socket, or else in the caller's thread.
fn connect_to_hub(
    world: &mut World,
    call: &Syscall,
    fd: i32,
    probe: &FdProbe,
    hub: &Path,
) -> nix::Result<()> {
    if let Some(socket) = probe.descriptor() {
        return nix::sys::socket::connect(socket.as_raw_fd(), &UnixAddr::new(hub)?);
    }

    let family = (libc::AF_UNIX as u16).to_le_bytes();
    let address = [&family, hub.as_os_str().as_bytes(), &[0]].concat();
    if !call.memory.write(ARGUMENT, &address) {
        return Err(Errno::EFAULT);
    }

    let args = [fd as u64, ARGUMENT, address.len() as u64];
    inject(world, call, libc::SYS_connect, &args).map_err(Errno::from_raw)?;
    Ok(())
}

/// Returns a socket address to the caller.
fn write_address(
    call: &Syscall,
    out: AddressOutput,
    address: SocketAddr,
    family: i32,
) -> NetResult {
    write_name(call, out, &addresses::encode(address, family))
}

fn write_name(call: &Syscall, out: AddressOutput, name: &[u8]) -> NetResult {
    let capacity = call
        .memory
        .read_u32(out.length_pointer)
        .ok_or(libc::EFAULT)?;
    let count = name.len().min(capacity as usize);
    write_memory(call, out.buffer, &name[..count])?;
    write_memory(call, out.length_pointer, &(name.len() as u32).to_le_bytes())
}

/// Writes a result of the call to the caller's memory.
fn write_memory(call: &Syscall, pointer: u64, bytes: &[u8]) -> NetResult {
    if call.memory.write(pointer, bytes) {
        Ok(SyscallAction::Return(0))
    } else {
        Err(libc::EFAULT)
    }
}
