//! Emulates connecting, sending and receiving on UDP and netlink sockets.

use std::mem::offset_of;
use std::net::{IpAddr, Ipv6Addr};

use hardware::socket::Datagram;
use libc::{IPPROTO_IP, IPPROTO_IPV6, mmsghdr, msghdr};

use super::{
    AddressOutput, NetResult, Target, discard_input, inject, report_unsupported, write_address,
    write_memory,
};
use crate::model::interfaces;
use crate::tracer::World;
use crate::tracer::network::{Network, Protocol, Socket, SocketState};
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{Buffer, Syscall, SyscallAction, Transfer};

/// The largest payload of an IPv4 packet.
const MAX_PAYLOAD_BYTES: u64 = 65_507;
/// The size of `struct cmsghdr`.
const CMSGHDR_BYTES: usize = 16;
/// The time to live that every received datagram reports.
const HOP_LIMIT: i32 = 64;

/// The memory of one datagram in a call.
#[derive(Default)]
struct Message {
    parts: Vec<Buffer>,
    /// The socket address. `recvfrom` has a pointer to the length in place of the length.
    name: Buffer,
    control: Buffer,
    /// The location of the `struct msghdr`, if the call has one.
    header: Option<u64>,
}

impl Message {
    /// Reads the message with this index, which is 0 unless the call is a batch.
    fn read(call: &Syscall, transfer: Transfer, index: u64) -> Result<Self, i32> {
        let data = call.buffer_arg(1);
        let mut message = Self::default();
        match transfer {
            Transfer::Buffer => message.parts = vec![data],
            Transfer::Vector => message.parts = call.read_iovecs(data.address, data.length)?,
            Transfer::Addressed => {
                message.parts = vec![data];
                message.name = call.buffer_arg(4);
            }
            Transfer::File => return Err(libc::EINVAL),
            Transfer::Message | Transfer::Batch => {
                // A `struct msghdr` starts with three pairs of a pointer and a length.
                let header = data.address + index * size_of::<mmsghdr>() as u64;
                let [name, iov, control] = call.read_iovecs(header, 3)?[..] else {
                    unreachable!("three pairs were read");
                };
                message.parts = call.read_iovecs(iov.address, iov.length)?;
                message.name = name;
                message.control = control;
                message.header = Some(header);
            }
        }
        Ok(message)
    }

    /// Copies the payload from the caller's memory.
    fn read_payload(&self, call: &Syscall) -> Result<Vec<u8>, i32> {
        let mut payload = Vec::new();
        for part in &self.parts {
            if part.length > MAX_PAYLOAD_BYTES - payload.len() as u64 {
                return Err(libc::EMSGSIZE);
            }
            let bytes = call
                .memory
                .read_vec(part.address, part.length as usize)
                .ok_or(libc::EFAULT)?;
            payload.extend(bytes);
        }
        Ok(payload)
    }

    /// Copies a datagram to the caller, and returns the number of its bytes that fit.
    fn fill(&self, call: &Syscall, socket: &Socket, datagram: &Datagram) -> Result<usize, i32> {
        let mut rest = &datagram.bytes[..];
        for part in &self.parts {
            let count = rest.len().min(part.length as usize);
            write_memory(call, part.address, &rest[..count])?;
            rest = &rest[count..];
        }

        let mut source = AddressOutput {
            buffer: self.name.address,
            length_pointer: self.name.length,
        };
        if let Some(header) = self.header {
            let capacity = self.control.length as usize;
            let (control, is_truncated) = control_messages(socket, datagram.to.ip(), capacity);
            let mut flags: i32 = 0;
            if is_truncated {
                flags |= libc::MSG_CTRUNC;
            }
            if !rest.is_empty() {
                flags |= libc::MSG_TRUNC;
            }

            let msg_controllen = header + offset_of!(msghdr, msg_controllen) as u64;
            let msg_flags = header + offset_of!(msghdr, msg_flags) as u64;
            write_memory(call, self.control.address, &control)?;
            write_memory(call, msg_controllen, &control.len().to_le_bytes())?;
            write_memory(call, msg_flags, &flags.to_le_bytes())?;
            source.length_pointer = header + offset_of!(msghdr, msg_namelen) as u64;
        }

        if source.buffer != 0 {
            write_address(call, source, datagram.from, socket.family)?;
        }
        Ok(datagram.bytes.len() - rest.len())
    }
}

/// Returns the control messages that a socket has asked for, and whether they exceed `capacity`.
fn control_messages(socket: &Socket, to: IpAddr, capacity: usize) -> (Vec<u8>, bool) {
    let mut bytes = Vec::new();
    let mut is_truncated = false;
    for message in available_control_messages(to) {
        if !socket.has_option(message.level, message.option) {
            continue;
        }

        let full_length = CMSGHDR_BYTES + message.data.len();
        let length = full_length.min(capacity - bytes.len());
        is_truncated |= length < full_length;
        if length >= CMSGHDR_BYTES {
            bytes.extend(length.to_le_bytes());
            bytes.extend(message.level.to_le_bytes());
            bytes.extend(message.kind.to_le_bytes());
            bytes.extend(message.data);

            let padded_length = bytes.len().next_multiple_of(8);
            bytes.resize(padded_length.min(capacity), 0);
        }
    }
    (bytes, is_truncated)
}

/// Ancillary data for a received datagram. See cmsg(3).
struct ControlMessage {
    level: i32,
    /// The socket option that asks for the message.
    option: i32,
    kind: i32,
    data: Vec<u8>,
}

/// Returns the control messages that can come with a datagram for the address `to`.
fn available_control_messages(to: IpAddr) -> Vec<ControlMessage> {
    let ipv4 = |option, kind, data| ControlMessage {
        level: IPPROTO_IP,
        option,
        kind,
        data,
    };

    let ipv6 = |option, kind, data| ControlMessage {
        level: IPPROTO_IPV6,
        option,
        kind,
        data,
    };

    let interface = interfaces::index_of(to).to_le_bytes();
    let hops = HOP_LIMIT.to_le_bytes().to_vec();
    let ipv6_packet_info = |ip: Ipv6Addr| {
        let in6_pktinfo = [&ip.octets()[..], &interface].concat();
        ipv6(libc::IPV6_RECVPKTINFO, libc::IPV6_PKTINFO, in6_pktinfo)
    };

    match to {
        IpAddr::V4(ip) => {
            let in_pktinfo = [interface, ip.octets(), ip.octets()].concat();
            vec![
                ipv6_packet_info(ip.to_ipv6_mapped()),
                ipv4(libc::IP_PKTINFO, libc::IP_PKTINFO, in_pktinfo),
                ipv4(libc::IP_RECVTTL, libc::IP_TTL, hops),
                ipv4(libc::IP_RECVTOS, libc::IP_TOS, vec![0]),
            ]
        }
        IpAddr::V6(ip) => vec![
            ipv6_packet_info(ip),
            ipv6(libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, hops),
            ipv6(libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, vec![0; 4]),
        ],
    }
}

/// Sets the peer of a socket. Any address is accepted, because programs find their own by
/// connecting to a public one.
pub(super) fn connect(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    // Earlier writes go to the earlier peer.
    world.update_network(Network::collect_datagrams);

    let name = call.buffer_arg(1);
    let family = call.memory.read_array(name.address).map(u16::from_le_bytes);
    if family == Some(libc::AF_UNSPEC as u16) {
        target.socket.peer = None;
        target.socket.state = SocketState::Fresh;
        target.socket.local = target.socket.bound;
    } else if target.socket.protocol == Protocol::Udp {
        let to = target.read_destination(call, name)?;
        let socket = &mut target.socket;
        socket.local = Some(world.network.choose_source(target.node, socket, to.ip()));
        socket.peer = Some(to);
        socket.state = SocketState::Connected;
    }
    target.save(world);
    Ok(SyscallAction::Return(0))
}

/// Handles `shutdown`, which takes effect even if it fails.
pub(super) fn shut_down(world: &mut World, call: &Syscall, is_connected: bool) -> NetResult {
    inject(world, call, call.number, &call.args)?;
    if is_connected {
        Ok(SyscallAction::Return(0))
    } else {
        Err(libc::ENOTCONN)
    }
}

/// Returns the error that an earlier datagram has caused, and clears it.
pub(super) fn take_error(world: &mut World, call: &Syscall, target: &Target) -> Option<i32> {
    let mailbox = find_mailbox(world, target)?;
    let errno = world.network.mailbox(mailbox).error()?;
    discard_input(world, call, &FdProbe::new(world, call, target.owner.fd));
    world.network.pop_mailbox(mailbox);
    Some(errno)
}

/// Handles `write` and its variants, which never block.
pub(super) fn send(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    target: &Target,
) -> NetResult {
    if transfer.flags(call) & libc::MSG_OOB != 0 {
        return Err(libc::EOPNOTSUPP);
    }
    if let Some(errno) = take_error(world, call, target) {
        return Err(errno);
    }

    let mailbox = world
        .network
        .find_mailbox(target.owner.inode)
        .ok_or(libc::EPIPE)?;
    for_each_message(call, transfer, |message| {
        let bytes = message.read_payload(call)?;
        if message.control.length != 0 {
            let description = "sendmsg() with control messages for UDP, which are ignored";
            report_unsupported(world, call, description);
        }

        let to = if message.name.address == 0 {
            None
        } else {
            Some(target.read_destination(call, message.name)?)
        };
        let count = bytes.len();
        world.update_network(|network| network.send_datagram(mailbox, to, bytes.into()))?;
        Ok(count)
    })
}

/// Handles `read` and its variants. `recvmmsg` returns after the first datagram, as with
/// `MSG_WAITFORONE`.
pub(super) fn receive(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    target: &Target,
) -> NetResult {
    let flags = transfer.flags(call);
    let probe = FdProbe::new(world, call, target.owner.fd);
    if flags & libc::MSG_ERRQUEUE != 0 {
        return Err(libc::EAGAIN);
    }

    let mailbox = match find_mailbox(world, target) {
        Some(index) if world.network.mailbox(index).front().is_some() => index,
        _ => return wait_for_datagram(world, call, probe, flags),
    };

    world.thread_process_mut(call.thread).poll_backoff.reset();
    for_each_message(call, transfer, |message| {
        let Some(delivery) = world.network.mailbox(mailbox).front().cloned() else {
            return Err(libc::EAGAIN);
        };
        if flags & libc::MSG_PEEK == 0 || delivery.is_err() {
            discard_input(world, call, &probe);
            world.network.pop_mailbox(mailbox);
        }
        let datagram = delivery?;
        let count = message.fill(call, &target.socket, &datagram)?;
        if flags & libc::MSG_TRUNC == 0 {
            Ok(count)
        } else {
            Ok(datagram.bytes.len())
        }
    })
}

/// Handles a read from a socket whose mailbox is empty.
fn wait_for_datagram(world: &mut World, call: &Syscall, probe: FdProbe, flags: i32) -> NetResult {
    if flags & libc::MSG_DONTWAIT != 0 || probe.is_nonblocking(world, call) {
        world.charge_empty_poll(call.thread);
        return Err(libc::EAGAIN);
    }
    if probe.poll(world, call, libc::POLLIN) != 0 {
        // The program has shut the socket down.
        return Ok(SyscallAction::Return(0));
    }
    Ok(probe.block(world, call, libc::POLLIN))
}

/// Returns the index of a socket's mailbox, after all earlier writes have taken effect.
fn find_mailbox(world: &mut World, target: &Target) -> Option<usize> {
    world.update_network(Network::collect_datagrams);
    world.network.find_mailbox(target.owner.inode)
}

/// Calls `move_bytes`, which returns a number of bytes, for the messages of a call until one fails.
fn for_each_message(
    call: &Syscall,
    transfer: Transfer,
    mut move_bytes: impl FnMut(&Message) -> Result<usize, i32>,
) -> NetResult {
    let mut move_message = |index: usize| {
        let message = Message::read(call, transfer, index as u64)?;
        move_bytes(&message)
    };
    if transfer != Transfer::Batch {
        let bytes = move_message(0)?;
        return Ok(SyscallAction::Return(bytes as i64));
    }

    let headers = call.args[1];
    let count = call.int_arg(2).clamp(0, libc::UIO_MAXIOV) as usize;
    for index in 0..count {
        let bytes = match move_message(index) {
            Ok(bytes) => bytes as u32,
            Err(errno) if index == 0 => return Err(errno),
            Err(_) => return Ok(SyscallAction::Return(index as i64)),
        };
        let offset = index * size_of::<mmsghdr>() + offset_of!(mmsghdr, msg_len);
        write_memory(call, headers + offset as u64, &bytes.to_le_bytes())?;
    }
    Ok(SyscallAction::Return(count as i64))
}
