//! Emulates connecting, sending and receiving on UDP and netlink sockets.

use std::mem::offset_of;
use std::net::IpAddr;

use libc::{IPPROTO_IP, IPPROTO_IPV6, mmsghdr, msghdr};

use super::{NetResult, Target, discard_input, report_unsupported, write_address, write_memory};
use crate::model::interfaces;
use crate::socket::Datagram;
use crate::tracer::World;
use crate::tracer::network::{Network, Protocol, Socket, SocketState};
use crate::tracer::syscalls::fd_probe::FdProbe;
use crate::tracer::syscalls::{Syscall, SyscallAction, Transfer};

/// The largest payload of an IPv4 packet.
const MAX_PAYLOAD_BYTES: u64 = 65_507;
/// The size of `struct cmsghdr`.
const CMSGHDR_BYTES: usize = 16;

/// The memory of one datagram in a call. Each buffer is a pointer and a length.
#[derive(Default)]
struct Message {
    parts: Vec<(u64, u64)>,
    /// The socket address. `recvfrom` has a pointer to the length in place of the length.
    name: (u64, u64),
    control: (u64, u64),
    /// The location of the `struct msghdr`, if the call has one.
    header: Option<u64>,
}

impl Message {
    /// Reads the message with this index, which is 0 unless the call is a batch.
    fn read(call: &Syscall, transfer: Transfer, index: u64) -> Result<Self, i32> {
        let [_, buffer, length, _, name, name_length] = call.args;
        let mut message = Self::default();
        message.parts = match transfer {
            Transfer::Buffer => vec![(buffer, length)],
            Transfer::Vector => call.read_iovecs(buffer, length)?,
            Transfer::Addressed => {
                message.name = (name, name_length);
                vec![(buffer, length)]
            }
            Transfer::File => return Err(libc::EINVAL),
            Transfer::Message | Transfer::Batch => {
                // A `struct msghdr` starts with three pairs of a pointer and a length.
                let header = buffer + index * size_of::<mmsghdr>() as u64;
                let pairs = call.read_iovecs(header, 3)?;
                (message.name, message.control, message.header) =
                    (pairs[0], pairs[2], Some(header));
                call.read_iovecs(pairs[1].0, pairs[1].1)?
            }
        };
        Ok(message)
    }

    /// Copies a datagram to the caller, and returns the number of its bytes that fit.
    fn fill(&self, call: &Syscall, socket: &Socket, datagram: &Datagram) -> Result<usize, i32> {
        let (mut rest, mut name) = (&datagram.bytes[..], self.name);
        for &(pointer, capacity) in &self.parts {
            let (part, next) = rest.split_at(rest.len().min(capacity as usize));
            write_memory(call, pointer, part)?;
            rest = next;
        }
        if let Some(header) = self.header {
            let (control, is_truncated) =
                control_messages(socket, datagram.to.ip(), self.control.1 as usize);
            let flags = (i32::from(is_truncated) * libc::MSG_CTRUNC)
                | (i32::from(!rest.is_empty()) * libc::MSG_TRUNC);
            let field = |offset: usize| header + offset as u64;
            write_memory(call, self.control.0, &control)?;
            write_memory(
                call,
                field(offset_of!(msghdr, msg_controllen)),
                &control.len().to_le_bytes(),
            )?;
            write_memory(
                call,
                field(offset_of!(msghdr, msg_flags)),
                &flags.to_le_bytes(),
            )?;
            name.1 = field(offset_of!(msghdr, msg_namelen));
        }
        if name.0 != 0 {
            write_address(call, name, datagram.from, socket.family)?;
        }
        Ok(datagram.bytes.len() - rest.len())
    }
}

/// Returns the control messages that a socket has asked for, and whether they exceed `capacity`.
fn control_messages(socket: &Socket, to: IpAddr, capacity: usize) -> (Vec<u8>, bool) {
    let (index, hops) = (interfaces::index_of(to).to_le_bytes(), 64i32.to_le_bytes());
    let ipv6_info = |ip: std::net::Ipv6Addr| {
        (
            IPPROTO_IPV6,
            libc::IPV6_RECVPKTINFO,
            libc::IPV6_PKTINFO,
            [&ip.octets()[..], &index].concat(),
        )
    };
    let all = match to {
        IpAddr::V4(ip) => vec![
            ipv6_info(ip.to_ipv6_mapped()),
            (
                IPPROTO_IP,
                libc::IP_PKTINFO,
                libc::IP_PKTINFO,
                [index, ip.octets(), ip.octets()].concat(),
            ),
            (IPPROTO_IP, libc::IP_RECVTTL, libc::IP_TTL, hops.into()),
            (IPPROTO_IP, libc::IP_RECVTOS, libc::IP_TOS, vec![0]),
        ],
        IpAddr::V6(ip) => vec![
            ipv6_info(ip),
            (
                IPPROTO_IPV6,
                libc::IPV6_RECVHOPLIMIT,
                libc::IPV6_HOPLIMIT,
                hops.into(),
            ),
            (
                IPPROTO_IPV6,
                libc::IPV6_RECVTCLASS,
                libc::IPV6_TCLASS,
                vec![0; 4],
            ),
        ],
    };
    let (mut bytes, mut is_truncated) = (Vec::new(), false);
    for (level, _, kind, data) in all.iter().filter(|it| socket.has_option(it.0, it.1)) {
        let length = (CMSGHDR_BYTES + data.len()).min(capacity - bytes.len());
        is_truncated |= length < CMSGHDR_BYTES + data.len();
        if length >= CMSGHDR_BYTES {
            bytes.extend(
                [length as i32, 0, *level, *kind]
                    .map(i32::to_le_bytes)
                    .concat(),
            );
            bytes.extend(data);
            bytes.resize(bytes.len().next_multiple_of(8).min(capacity), 0);
        }
    }
    (bytes, is_truncated)
}

/// Sets the peer of a socket. Any address is accepted, because programs find their own by
/// connecting to a public one.
pub(super) fn connect(world: &mut World, call: &Syscall, mut target: Target) -> NetResult {
    // Earlier writes go to the earlier peer.
    world.update_network(Network::collect_datagrams);
    if call.memory.read_array(call.args[1]) == Some([libc::AF_UNSPEC as u8; 2]) {
        (target.socket.peer, target.socket.state) = (None, SocketState::Fresh);
        target.socket.local = target.socket.bound;
    } else if target.socket.protocol == Protocol::Udp {
        let to = target.read_destination(call, (call.args[1], call.args[2]))?;
        let socket = &mut target.socket;
        socket.local = Some(world.network.choose_source(target.node, socket, to.ip()));
        (socket.peer, socket.state) = (Some(to), SocketState::Connected);
    }
    target.save(world);
    Ok(SyscallAction::Return(0))
}

/// Handles `write` and its variants, which never block.
pub(super) fn send(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    target: &Target,
) -> NetResult {
    let mailbox = find_mailbox(world, target).ok_or(libc::EPIPE)?;
    for_each_message(call, transfer, |message| {
        let mut bytes = Vec::new();
        for &(pointer, length) in &message.parts {
            if length > MAX_PAYLOAD_BYTES - bytes.len() as u64 {
                return Err(libc::EMSGSIZE);
            }
            bytes.extend(
                call.memory
                    .read_vec(pointer, length as usize)
                    .ok_or(libc::EFAULT)?,
            );
        }
        if message.control.1 != 0 {
            report_unsupported(
                world,
                call,
                "sendmsg() with control messages for UDP, which are ignored",
            );
        }
        let to = match message.name {
            (0, _) => None,
            name => Some(target.read_destination(call, name)?),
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
    let (flags, probe) = (
        transfer.flags(call),
        FdProbe::new(world, call, target.owner.fd),
    );
    if flags & libc::MSG_ERRQUEUE != 0 {
        return Err(libc::EAGAIN);
    }
    let mailbox =
        find_mailbox(world, target).filter(|&index| world.network.mailbox(index).front().is_some());
    let Some(mailbox) = mailbox else {
        if flags & libc::MSG_DONTWAIT != 0 || probe.is_nonblocking(world, call) {
            world.charge_empty_poll(call.thread);
            return Err(libc::EAGAIN);
        }
        return Ok(match probe.poll(world, call, libc::POLLIN) {
            0 => probe.block(world, call, libc::POLLIN),
            // The program has shut the socket down.
            _ => SyscallAction::Return(0),
        });
    };
    world.thread_process_mut(call.thread).poll_backoff.reset();
    for_each_message(call, transfer, |message| {
        let delivery = world
            .network
            .mailbox(mailbox)
            .front()
            .ok_or(libc::EAGAIN)?
            .clone();
        if flags & libc::MSG_PEEK == 0 || delivery.is_err() {
            discard_input(world, call, &probe);
            world.network.pop_mailbox(mailbox);
        }
        let datagram = delivery?;
        let count = message.fill(call, &target.socket, &datagram)?;
        Ok(if flags & libc::MSG_TRUNC == 0 {
            count
        } else {
            datagram.bytes.len()
        })
    })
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
    if transfer != Transfer::Batch {
        return Ok(SyscallAction::Return(
            move_bytes(&Message::read(call, transfer, 0)?)? as i64,
        ));
    }
    let count = call.int_arg(2).clamp(0, libc::UIO_MAXIOV) as usize;
    for index in 0..count {
        let bytes = match Message::read(call, transfer, index as u64).and_then(|it| move_bytes(&it))
        {
            Err(_) if index > 0 => return Ok(SyscallAction::Return(index as i64)),
            result => result? as u32,
        };
        let offset = index * size_of::<mmsghdr>() + offset_of!(mmsghdr, msg_len);
        write_memory(call, call.args[1] + offset as u64, &bytes.to_le_bytes())?;
    }
    Ok(SyscallAction::Return(count as i64))
}
