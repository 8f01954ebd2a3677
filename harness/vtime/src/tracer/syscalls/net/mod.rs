//! System calls on sockets. See `tracer::network` for the design.
//!
//! - `server`: `bind`, `listen` and `accept`.
//! - `client`: `connect`.
//! - `options`: socket options.
//! - `unix`: keeps a program's own Unix sockets within its host.
//! - `datagrams`: sending and receiving on UDP and netlink sockets.
//! - `interfaces`: the `ioctl` requests that describe network interfaces.

mod client;
mod datagrams;
mod interfaces;
mod options;
mod server;
mod unix;

use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;

use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, UnixAddr, recv};

use super::fd_probe::{FdProbe, fd_target, socket_inode};
use super::{Syscall, SyscallAction, Transfer, fail_with};
use crate::image::page;
use crate::model::addresses;
use crate::tracer::network::{
    Mailbox, Network, Protocol, Socket, SocketOwner, SocketRole, SocketState,
};

use crate::tracer::World;

/// Address of the buffer for the arguments of injected socket calls.
const ARGUMENT: u64 = page::SCRATCH + 128;

/// The bits of a socket type that are not flags.
const TYPE_MASK: i32 = 0xf;

/// The result of a handler: an action, or an errno.
type NetResult = Result<SyscallAction, i32>;

/// The simulated socket that a call refers to.
struct Target {
    socket: Socket,
    owner: SocketOwner,
    node: usize,
}

impl Target {
    /// Looks up the call's first argument, given the target of its link in `/proc`.
    fn find(world: &World, call: &Syscall, link: &[u8]) -> Option<Self> {
        let (fd, inode) = (call.int_arg(0), socket_inode(link)?);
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

    /// Reads a socket address, given as (pointer, length).
    fn read_address(
        &self,
        call: &Syscall,
        (pointer, length): (u64, u64),
    ) -> Result<SocketAddr, i32> {
        let length = (length as u32 as usize).min(addresses::SOCKADDR_IN6_BYTES);
        let bytes = call.memory.read_vec(pointer, length).ok_or(libc::EFAULT)?;
        // A UDP socket of either family takes an IPv4 address.
        let as_ipv4 = || {
            addresses::decode(&bytes, libc::AF_INET)
                .filter(|_| self.socket.protocol == Protocol::Udp)
        };
        addresses::decode(&bytes, self.socket.family)
            .or_else(as_ipv4)
            .ok_or(libc::EAFNOSUPPORT)
    }

    /// Like [`Self::read_address`], but the wildcard address stands for the host itself.
    fn read_destination(&self, call: &Syscall, address: (u64, u64)) -> Result<SocketAddr, i32> {
        let mut to = self.read_address(call, address)?;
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
}

/// Handles `socket`.
pub(super) fn socket(world: &mut World, call: &Syscall) -> SyscallAction {
    open_socket(world, call).unwrap_or_else(fail_with)
}

/// Handles an `ioctl` request about network interfaces.
pub(super) fn ioctl(world: &mut World, call: &Syscall) -> SyscallAction {
    interfaces::ioctl(world, call).unwrap_or_else(fail_with)
}

/// Handles a call on a simulated socket, or on one of the program's own Unix sockets.
pub(super) fn handle(world: &mut World, call: &Syscall, socket_call: SocketCall) -> SyscallAction {
    let Some(target) = Target::find(world, call, &fd_target(call, call.int_arg(0))) else {
        return unix::handle(world, call, socket_call);
    };
    let (socket, out) = (&target.socket, (call.args[1], call.args[2]));
    let is_tcp = socket.protocol == Protocol::Tcp;
    let is_connected = matches!(
        socket.state,
        SocketState::JustConnected | SocketState::Connected
    );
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
        SocketCall::GetPeerName => match socket.peer.filter(|_| is_connected) {
            Some(peer) => write_address(call, out, peer, socket.family),
            None => Err(libc::ENOTCONN),
        },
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
    let mut target = Target::find(world, call, link)?;
    let result = match (target.socket.protocol, target.socket.state) {
        (Protocol::Tcp, SocketState::Fresh | SocketState::Listening) => Err(libc::ENOTCONN),
        (Protocol::Tcp, SocketState::Failed(errno @ 1..)) => {
            match inject(world, call, call.number, &call.args) {
                Ok(count @ 1..) => Ok(SyscallAction::Return(count)),
                _ => {
                    target.socket.state = SocketState::Failed(0);
                    target.save(world);
                    Err(errno)
                }
            }
        }
        (Protocol::Tcp, _) => return None,
        _ => datagrams::receive(world, call, transfer, &target),
    };
    Some(result.unwrap_or_else(fail_with))
}

/// Handles a write to a UDP or netlink socket. `link` is the descriptor's target.
pub(super) fn send(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    link: &[u8],
) -> Option<SyscallAction> {
    match Target::find(world, call, link).filter(|it| it.socket.protocol != Protocol::Tcp) {
        Some(target) => {
            Some(datagrams::send(world, call, transfer, &target).unwrap_or_else(fail_with))
        }
        // On a Unix socket, its destinations could bypass the network.
        None => (transfer == Transfer::Batch).then(|| fail_with(libc::ENOSYS)),
    }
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

    let (name, address, length) = match transfer {
        Transfer::Addressed => ("sendto", call.args[4], call.args[5] as u32),
        Transfer::Message => {
            // A `struct msghdr` starts with a pointer and a length, like an `iovec`.
            let (address, length) = match call.read_iovecs(call.args[1], 1) {
                Ok(pairs) => pairs[0],
                Err(errno) => return Some(fail_with(errno)),
            };
            ("sendmsg", address, length as u32)
        }
        Transfer::Buffer | Transfer::Vector | Transfer::Batch | Transfer::File => return None,
    };
    if address == 0
        || length == 0
        || matches!(
            probe.socket_type(world, call),
            libc::SOCK_STREAM | libc::SOCK_SEQPACKET
        )
    {
        return None;
    }
    unix::check_access(world, call, name, (address, length))
        .err()
        .map(fail_with)
}

fn open_socket(world: &mut World, call: &Syscall) -> NetResult {
    use libc::{AF_INET, AF_INET6, SOCK_DGRAM, SOCK_STREAM};
    let (family, kind, node) = (
        call.int_arg(0),
        call.int_arg(1),
        world.node_index(call.thread),
    );
    let has_hosts = world.network.has_hosts();
    let protocol = match (family, kind & TYPE_MASK, call.int_arg(2)) {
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
        (libc::AF_NETLINK, _, it @ (libc::NETLINK_ROUTE | libc::NETLINK_SOCK_DIAG))
            if has_hosts =>
        {
            Protocol::Netlink(it)
        }
        _ => {
            let known = if has_hosts { "TCP, UDP" } else { "TCP" };
            report_unsupported(
                world,
                call,
                &format!("socket() for a protocol other than {known} and Unix sockets"),
            );
            return Err(if let AF_INET | AF_INET6 = family {
                libc::EPROTONOSUPPORT
            } else {
                libc::EAFNOSUPPORT
            });
        }
    };
    let mut socket = Socket::new(family, protocol);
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
    socket.local = (family == libc::AF_NETLINK).then(|| ([0; 4], 1).into());
    world.network.save_socket(owner.inode, socket);
    Ok(SyscallAction::Return(owner.fd.into()))
}

/// Records that the caller's program made a call that cannot be simulated.
fn report_unsupported(world: &mut World, call: &Syscall, description: &str) {
    let executable = std::fs::read_link(format!("/proc/{}/exe", call.memory.0)).unwrap_or_default();
    let program = executable.file_name().unwrap_or_default().to_string_lossy();
    let node = world.node_index(call.thread);
    world
        .diagnostics
        .record_note(Some(node), format!("{program} called {description}"));
}

/// Runs a system call in the caller's thread, and returns its result or errno.
fn inject(world: &mut World, call: &Syscall, number: i64, args: &[u64]) -> Result<i64, i32> {
    let args = std::array::from_fn(|index| args.get(index).copied().unwrap_or(0));
    match world.inject(call.thread, number, args) {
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
    let end = pair_with_tracer(world, call, (owner.fd, &probe), role)
        .inspect_err(|_| _ = inject(world, call, libc::SYS_close, &[owner.fd as u64]))?;
    Ok((end, owner))
}

/// Creates a Unix socket of the type `kind` in the caller's process.
fn create_socket(
    world: &mut World,
    call: &Syscall,
    flags: i32,
    kind: i32,
) -> Result<SocketOwner, i32> {
    let kind = flags & !TYPE_MASK | kind;
    let fd = inject(
        world,
        call,
        libc::SYS_socket,
        &[libc::AF_UNIX as u64, kind as u64],
    )?;
    let inode = socket_inode(&fd_target(call, fd as i32)).ok_or(libc::EIO)?;
    Ok(SocketOwner {
        fd: fd as i32,
        inode,
    })
}

/// Connects the caller's socket `fd` to the hub, and returns the tracer's end.
fn pair_with_tracer(
    world: &mut World,
    call: &Syscall,
    (fd, probe): (i32, &FdProbe),
    role: SocketRole,
) -> Result<UnixStream, i32> {
    let node = world.node_index(call.thread);
    if world.network.is_full(node) {
        return Err(libc::ENFILE);
    }
    let directory = world
        .stub_directory()
        .ok_or_else(|| world.failures.fail_run(&Errno::ENOENT.into()))?;
    let hub = world.network.prepare_hub(&directory, role);
    let hub = hub.map_err(|error| world.failures.fail_run(&error))?;
    let result = if let Some(socket) = probe.descriptor() {
        let connect = |address| nix::sys::socket::connect(socket.as_raw_fd(), &address);
        UnixAddr::new(&hub).and_then(connect)
    } else {
        let family = (libc::AF_UNIX as u16).to_le_bytes();
        let address = [&family, hub.as_os_str().as_bytes(), &[0]].concat();
        write_memory(call, ARGUMENT, &address)?;
        let args = [fd as u64, ARGUMENT, address.len() as u64];
        inject(world, call, libc::SYS_connect, &args)
            .map(drop)
            .map_err(Errno::from_raw)
    };
    result.map_err(|errno| match errno {
        // The sandbox hides the hub, which is not the program's fault.
        Errno::EACCES | Errno::ENOENT => world.failures.fail_run(&errno.into()),
        _ => errno as i32,
    })?;
    let stream = world.network.accept_from_hub(role);
    stream.map_err(|error| world.failures.fail_run(&error))
}

/// Writes an address to a buffer, given as (pointer, pointer to its length).
fn write_address(call: &Syscall, out: (u64, u64), address: SocketAddr, family: i32) -> NetResult {
    write_name(call, out, &addresses::encode(address, family))
}

fn write_name(call: &Syscall, (buffer, length): (u64, u64), bytes: &[u8]) -> NetResult {
    let capacity = call.memory.read_u32(length).ok_or(libc::EFAULT)? as usize;
    write_memory(call, buffer, &bytes[..capacity.min(bytes.len())])?;
    write_memory(call, length, &(bytes.len() as u32).to_le_bytes())
}

/// Writes a result of the call to the caller's memory.
fn write_memory(call: &Syscall, pointer: u64, bytes: &[u8]) -> NetResult {
    call.memory
        .write(pointer, bytes)
        .then_some(SyscallAction::Return(0))
        .ok_or(libc::EFAULT)
}
