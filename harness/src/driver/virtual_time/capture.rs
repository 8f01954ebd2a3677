//! Writes the traffic of a run in the pcapng format (IETF draft-ietf-opsawg-pcapng).
//!
//! Each connection appears as at its server, which is the end that always belongs to a program.
//! The simulation has only byte streams, so the segments are made up, and none is retransmitted.
//! A datagram appears when it arrives at another host.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::net::{IpAddr, SocketAddr};

use etherparse::{IpHeaders, PacketBuilder, PacketBuilderStep, TcpHeader};
use vtime::{ConnectionId, Datagram, End, Side, SocketCommand, SocketEvent};
use workloads::scenario::{Layout, ipv6_address};

/// The types of blocks.
const SECTION: u32 = 0x0a0d_0d0a;
const INTERFACE: u32 = 1;
const NAMES: u32 = 4;
const PACKET: u32 = 6;

/// The types of records in a block of names.
const IPV4_RECORD: u32 = 1;
const IPV6_RECORD: u32 = 2;
const END_OF_RECORDS: [u8; 4] = [0; 4];

/// The size of a block's type and of its length, which appears at both ends.
const BLOCK_FRAME_BYTES: usize = 12;
const TIME_TO_LIVE: u8 = 64;
const BYTE_ORDER_MAGIC: u32 = 0x1a2b_3c4d;
const LINKTYPE_RAW: u32 = 101;
const MAX_SEGMENT_BYTES: usize = 32 << 10;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Segment<'a> {
    Syn,
    Data(&'a [u8]),
    Fin,
    Reset,
}

/// One end of a TCP connection.
#[derive(Clone, Copy)]
struct Endpoint {
    address: SocketAddr,
    next_sequence: u32,
}

/// Both ends of a TCP connection.
struct Connection {
    client: Endpoint,
    server: Endpoint,
}

/// A capture file in progress. Its timestamps count from the start of the run.
pub(crate) struct Capture {
    /// The file, or the first error.
    file: io::Result<BufWriter<File>>,
    connections: BTreeMap<ConnectionId, Connection>,
    layout: Layout,
}

impl Capture {
    /// Starts a capture that names the hosts of `layout`.
    pub(crate) fn new(file: File, layout: &Layout) -> Self {
        let mut capture = Self {
            file: Ok(BufWriter::new(file)),
            connections: BTreeMap::new(),
            layout: layout.clone(),
        };
        // Version 1.0 of the format, and a section of unspecified length.
        capture.write_block(SECTION, &[BYTE_ORDER_MAGIC, 1, u32::MAX, u32::MAX], &[]);
        capture.write_block(INTERFACE, &[LINKTYPE_RAW, 0], &[]);

        for (index, name) in layout.endpoint_names().iter().enumerate() {
            capture.write_name(IPV4_RECORD, &layout.ipv4_address(index).octets(), name);
            capture.write_name(IPV6_RECORD, &ipv6_address(index).octets(), name);
        }
        capture
    }

    /// Completes the file, or returns the first error.
    pub(crate) fn finish(self) -> io::Result<()> {
        self.file?.flush()
    }

    /// Records a server's incoming traffic.
    pub(super) fn on_command(&mut self, now_ns: u64, command: &SocketCommand) {
        let (receiver, segment) = match *command {
            SocketCommand::Open {
                connection,
                node,
                from,
                to,
            } => {
                self.add_connection(connection, node, from, to);
                (End::server(connection), Segment::Syn)
            }
            SocketCommand::Write(end, ref bytes) => (end, Segment::Data(bytes)),
            SocketCommand::Shutdown(end) => (end, Segment::Fin),
            SocketCommand::Reset(end) => (end, Segment::Reset),
            SocketCommand::Deliver(_, ref datagram) => {
                self.write_datagram(now_ns, datagram);
                return;
            }
            _ => return,
        };
        if receiver.side == Side::Server {
            self.write_segment(now_ns, receiver.peer(), segment);
        }
    }

    /// Records a server's outgoing traffic.
    pub(super) fn on_event(&mut self, now_ns: u64, event: &SocketEvent) {
        let (sender, segment) = match *event {
            SocketEvent::Accepted(id) => (End::server(id), Segment::Syn),
            SocketEvent::Refused(id) => (End::server(id), Segment::Reset),
            SocketEvent::Data(end, ref bytes) => (end, Segment::Data(bytes)),
            SocketEvent::Eof(end) => (end, Segment::Fin),
            SocketEvent::Reset(end) => (end, Segment::Reset),
            _ => return,
        };
        if sender.side == Side::Server {
            self.write_segment(now_ns, sender, segment);
        }
    }

    /// Starts to track a connection to a server on `node`.
    fn add_connection(
        &mut self,
        id: ConnectionId,
        node: usize,
        mut from: SocketAddr,
        mut to: SocketAddr,
    ) {
        // Every host has the same loopback addresses.
        if to.ip().is_loopback() {
            from.set_ip(self.layout.ipv4_address(node).into());
            to.set_ip(self.layout.ipv4_address(node).into());
        }

        let endpoint = |address| Endpoint {
            address,
            next_sequence: id as u32,
        };
        let connection = Connection {
            client: endpoint(from),
            server: endpoint(to),
        };
        self.connections.insert(id, connection);
    }

    /// Writes a TCP segment, or several if its data is too long for one.
    fn write_segment(&mut self, now_ns: u64, sender: End, segment: Segment<'_>) {
        let payload = match segment {
            Segment::Data(bytes) => bytes,
            _ => &[],
        };
        if payload.len() > MAX_SEGMENT_BYTES {
            for chunk in payload.chunks(MAX_SEGMENT_BYTES) {
                self.write_segment(now_ns, sender, Segment::Data(chunk));
            }
            return;
        }

        let Some(connection) = self.connections.get_mut(&sender.connection) else {
            return;
        };
        let (from, to) = match sender.side {
            Side::Client => (&mut connection.client, connection.server),
            Side::Server => (&mut connection.server, connection.client),
        };

        let mut tcp = TcpHeader::new(
            from.address.port(),
            to.address.port(),
            from.next_sequence,
            u16::MAX,
        );
        tcp.syn = segment == Segment::Syn;
        tcp.fin = segment == Segment::Fin;
        tcp.rst = segment == Segment::Reset;
        if !tcp.syn || sender.side == Side::Server {
            tcp.ack = true;
            tcp.acknowledgment_number = to.next_sequence;
        }

        // SYN and FIN have no payload here, but each takes a sequence number.
        let length = if tcp.syn || tcp.fin {
            1
        } else {
            payload.len() as u32
        };
        from.next_sequence = from.next_sequence.wrapping_add(length);

        let headers = ip_header(from.address, to.address).tcp_header(tcp);
        let mut packet = Vec::new();
        if headers.write(&mut packet, payload).is_ok() {
            self.write_packet(now_ns, &packet);
        }
    }

    /// Writes a UDP packet.
    fn write_datagram(&mut self, now_ns: u64, datagram: &Datagram) {
        let Datagram { from, to, bytes } = datagram;
        let headers = ip_header(*from, *to).udp(from.port(), to.port());
        let mut packet = Vec::new();
        if headers.write(&mut packet, bytes).is_ok() {
            self.write_packet(now_ns, &packet);
        }
    }

    /// Writes a block that gives a name to an address.
    fn write_name(&mut self, record_type: u32, address: &[u8], name: &str) {
        let mut data = [address, name.as_bytes(), b"\0"].concat();
        let record_header = record_type | (data.len() as u32) << 16;
        data.extend(END_OF_RECORDS);
        self.write_block(NAMES, &[record_header], &data);
    }

    fn write_packet(&mut self, now_ns: u64, packet: &[u8]) {
        let time_us = now_ns / 1000;
        let length = packet.len() as u32;
        // The interface, the two halves of the time, and the captured and the original length.
        let header = [0, (time_us >> 32) as u32, time_us as u32, length, length];
        self.write_block(PACKET, &header, packet);
    }

    fn write_block(&mut self, kind: u32, words: &[u32], data: &[u8]) {
        let length = BLOCK_FRAME_BYTES + size_of_val(words) + data.len().next_multiple_of(4);
        let length_field = (length as u32).to_le_bytes();

        let mut block = Vec::with_capacity(length);
        block.extend(kind.to_le_bytes());
        block.extend(length_field);
        for word in words {
            block.extend(word.to_le_bytes());
        }
        block.extend(data);
        block.resize(length - length_field.len(), 0);
        block.extend(length_field);

        if let Ok(file) = &mut self.file
            && let Err(error) = file.write_all(&block)
        {
            self.file = Err(error);
        }
    }
}

fn ip_header(from: SocketAddr, to: SocketAddr) -> PacketBuilderStep<IpHeaders> {
    let to_v6 = |ip| match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped().octets(),
        IpAddr::V6(ip) => ip.octets(),
    };
    match (from.ip(), to.ip()) {
        (IpAddr::V4(from), IpAddr::V4(to)) => {
            PacketBuilder::ipv4(from.octets(), to.octets(), TIME_TO_LIVE)
        }
        (from, to) => PacketBuilder::ipv6(to_v6(from), to_v6(to), TIME_TO_LIVE),
    }
}
