//! System calls on sockets. See `tracer::network` for the design.
//!
//! - `server`: `bind`, `listen` and `accept`.
//! - `client`: `connect`.
//! - `options`: socket options.
//! - `unix`: keeps a program's own Unix sockets within its host.
//! - `unsupported`: UDP and netlink.

mod client;
mod options;
mod server;
mod unix;
mod unsupported;

use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;

use nix::errno::Errno;
use nix::sys::socket::UnixAddr;

use super::fd_probe::{FdProbe, fd_target, socket_inode};
use super::{Syscall, SyscallAction, fail_with};
use crate::image::page;
use crate::model::addresses;
use crate::socket::End;
use crate::tracer::World;
use crate::tracer::network::{Socket, SocketOwner, SocketState, StubKind};

/// Address of the buffer for the arguments of injected socket calls.
const ARGUMENT: u64 = page::SCRATCH + 128;

/// The bits of a socket type that are not flags.
const TYPE_MASK: i32 = 0xf;

/// Maximum number of open connection ends of one node.
const MAX_ENDS_PER_NODE: usize = 8192;

/// The result of a handler: an action, or an errno.
type NetResult = Result<SyscallAction, i32>;

/// The TCP socket that a call refers to.
struct Target {
    socket: Socket,
    owner: SocketOwner,
    node: usize,
}

impl Target {
    /// Stores the changes that were made to `socket`.
    fn save(&self, world: &mut World) {
        world.network.sockets.insert(self.owner.inode, self.socket);
    }

    /// Reads the address in the call's second and third arguments.
    fn read_address(&self, call: &Syscall) -> Result<SocketAddr, i32> {
        let length = (call.int_arg(2) as usize).min(addresses::SOCKADDR_IN6_BYTES);
        let bytes = call
            .memory
            .read_vec(call.args[1], length)
            .ok_or(libc::EFAULT)?;
        addresses::decode(&bytes, self.socket.family).ok_or(libc::EAFNOSUPPORT)
    }
}

/// Handles a system call that creates, names or configures a socket.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    if call.number == libc::SYS_socket {
        return socket(world, call).unwrap_or_else(fail_with);
    }
    if call.number == libc::SYS_ioctl {
        unsupported::report(world, call, "ioctl", "interface lists");
        return fail_with(libc::EOPNOTSUPP);
    }
    let owner = find_owner(call, call.int_arg(0));
    if let Some(&kind) = owner.and_then(|owner| world.network.stubs.get(&owner.inode)) {
        return unsupported::handle(world, call, kind).unwrap_or_else(fail_with);
    }
    let socket = owner.and_then(|owner| world.network.sockets.get(&owner.inode).copied());
    let Some((socket, owner)) = socket.zip(owner) else {
        return unix::handle(world, call);
    };
    let node = world.node_index(call.thread);
    let target = Target {
        socket,
        owner,
        node,
    };
    let is_connected = matches!(
        socket.state,
        SocketState::JustConnected | SocketState::Connected
    );
    let result = match call.number {
        libc::SYS_bind => server::bind(world, call, target),
        libc::SYS_listen => server::listen(world, call, target),
        libc::SYS_accept | libc::SYS_accept4 => server::accept(world, call, &target),
        libc::SYS_connect => client::connect(world, call, target),
        libc::SYS_getsockname => {
            let local = socket
                .local
                .unwrap_or(addresses::unspecified(socket.family));
            write_address(call, local, socket.family)
        }
        libc::SYS_getpeername => match socket.peer.filter(|_| is_connected) {
            Some(peer) => write_address(call, peer, socket.family),
            None => Err(libc::ENOTCONN),
        },
        libc::SYS_setsockopt => options::set(world, call, target),
        _ => options::get(world, call, target),
    };
    result.unwrap_or_else(fail_with)
}

/// Checks the destination of a `sendto` or `sendmsg` on a network of hosts. Returns the action for
/// a datagram that must not be sent.
pub(super) fn check_destination(
    world: &mut World,
    call: &Syscall,
    probe: &FdProbe,
) -> Option<SyscallAction> {
    let (name, address, length) = match call.number {
        _ if world.network.hosts.is_empty() => return None,
        libc::SYS_sendto => ("sendto", call.args[4], call.args[5] as u32),
        libc::SYS_sendmsg => {
            let address = call.memory.read_u64(call.args[1])?;
            ("sendmsg", address, call.memory.read_u32(call.args[1] + 8)?)
        }
        _ => return None,
    };
    if address == 0 || length == 0 || probe.socket_type(world, call) != libc::SOCK_DGRAM {
        return None;
    }
    let owner = find_owner(call, call.int_arg(0))?;
    let errno = match world.network.stubs.get(&owner.inode) {
        Some(&kind) => unsupported::handle(world, call, kind).err(),
        None => unix::check_access(world, call, name, (address, length)).err(),
    };
    errno.map(fail_with)
}

fn socket(world: &mut World, call: &Syscall) -> NetResult {
    let (family, kind) = (call.int_arg(0), call.int_arg(1));
    let node = world.node_index(call.thread);
    let is_tcp = [0, libc::IPPROTO_TCP].contains(&call.int_arg(2));
    let has_hosts = !world.network.hosts.is_empty();
    let feature = match (family, kind & TYPE_MASK) {
        // Without a network, `sendmsg` is not trapped, so a datagram could go anywhere.
        (libc::AF_UNIX, libc::SOCK_DGRAM | libc::SOCK_RAW)
            if world.nodes[node].forbids_unix_sockets && !has_hosts =>
        {
            return Err(libc::EAFNOSUPPORT);
        }
        (libc::AF_UNIX, _) => return Ok(SyscallAction::PassThrough),
        (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM) if is_tcp => {
            let owner = create_socket(world, call, kind)?;
            let socket = Socket {
                family,
                is_v6_only: false,
                local: None,
                peer: None,
                state: SocketState::Fresh,
            };
            Target {
                socket,
                owner,
                node,
            }
            .save(world);
            return Ok(SyscallAction::Return(owner.fd.into()));
        }
        // Go tries Multipath TCP first, and falls back to TCP.
        (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM) => return Err(libc::EPROTONOSUPPORT),
        (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM) if has_hosts => {
            return create_stub(world, call, StubKind::Udp { family });
        }
        (libc::AF_NETLINK, _) if has_hosts => return create_stub(world, call, StubKind::Netlink),
        (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM) => "UDP",
        (libc::AF_INET | libc::AF_INET6, _) => "raw IP",
        (libc::AF_NETLINK, _) => "netlink",
        _ => "this address family",
    };
    unsupported::report(world, call, "socket", feature);
    Err(libc::EAFNOSUPPORT)
}

fn create_stub(world: &mut World, call: &Syscall, stub: StubKind) -> NetResult {
    let kind = call.int_arg(1) & !TYPE_MASK | libc::SOCK_DGRAM;
    let fd = inject(
        world,
        call,
        libc::SYS_socket,
        &[libc::AF_UNIX as u64, kind as u64],
    )?;
    let owner = find_owner(call, fd as i32).ok_or(libc::EIO)?;
    world.network.stubs.insert(owner.inode, stub);
    Ok(SyscallAction::Return(fd))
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

/// Creates a Unix stream socket in the caller's process, with the flags in `kind`.
fn create_socket(world: &mut World, call: &Syscall, kind: i32) -> Result<SocketOwner, i32> {
    let kind = kind & !TYPE_MASK | libc::SOCK_STREAM;
    let fd = inject(
        world,
        call,
        libc::SYS_socket,
        &[libc::AF_UNIX as u64, kind as u64],
    )?;
    find_owner(call, fd as i32).ok_or(libc::EIO)
}

/// Identifies the caller's descriptor `fd`, if it is a socket.
fn find_owner(call: &Syscall, fd: i32) -> Option<SocketOwner> {
    Some(SocketOwner {
        fd,
        inode: socket_inode(&fd_target(call, fd))?,
    })
}

/// Connects the caller's socket `fd` to the hub, and returns the tracer's end. `end` is `None` for
/// a listener.
fn pair_with_tracer(
    world: &mut World,
    call: &Syscall,
    (fd, probe): (i32, &FdProbe),
    end: Option<End>,
) -> Result<UnixStream, i32> {
    let node = world.node_index(call.thread);
    let ends = world.network.ends.values();
    if ends.len() >= MAX_ENDS_PER_NODE
        && ends.filter(|it| it.node == node).count() >= MAX_ENDS_PER_NODE
        || world.network.listeners.len() >= MAX_ENDS_PER_NODE
    {
        return Err(libc::ENFILE);
    }
    let directory = world
        .stub_directory()
        .ok_or_else(|| world.fail_run(&Errno::ENOENT.into()))?;
    let hub = world.network.prepare_hub(&directory);
    let hub = hub.map_err(|error| world.fail_run(&error))?;
    let result = if let Some(socket) = probe.descriptor() {
        let connect = |address| nix::sys::socket::connect(socket.as_raw_fd(), &address);
        UnixAddr::new(&hub).and_then(connect)
    } else {
        let family = (libc::AF_UNIX as u16).to_le_bytes();
        let address = [&family, hub.as_os_str().as_bytes(), &[0]].concat();
        call.memory.write(ARGUMENT, &address);
        let args = [fd as u64, ARGUMENT, address.len() as u64];
        inject(world, call, libc::SYS_connect, &args)
            .map(drop)
            .map_err(Errno::from_raw)
    };
    result.map_err(|errno| match errno {
        // The sandbox hides the hub, which is not the program's fault.
        Errno::EACCES | Errno::ENOENT => world.fail_run(&errno.into()),
        _ => errno as i32,
    })?;
    let stream = world.network.accept_from_hub(end);
    stream.map_err(|error| world.fail_run(&error))
}

/// Writes an address and its length to the call's second and third arguments.
fn write_address(call: &Syscall, address: SocketAddr, family: i32) -> NetResult {
    let bytes = addresses::encode(address, family);
    let capacity = call.memory.read_u32(call.args[2]).ok_or(libc::EFAULT)? as usize;
    let is_written = call
        .memory
        .write(call.args[1], &bytes[..capacity.min(bytes.len())])
        && call
            .memory
            .write(call.args[2], &(bytes.len() as u32).to_le_bytes());
    is_written
        .then_some(SyscallAction::Return(0))
        .ok_or(libc::EFAULT)
}
