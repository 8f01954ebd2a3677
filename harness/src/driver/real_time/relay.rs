//! Moves bytes between one real socket and the engine.

use std::io;
use std::net::SocketAddr;

use bytes::{Buf, BytesMut};
use nix::libc::linger;
use nix::sys::socket::{setsockopt, sockopt::Linger};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use vtime::{End, Side, SocketCommand, SocketEvent};

/// Maximum number of bytes per read. More unwritten bytes than this count as congestion.
const CHUNK_BYTES: usize = 64 * 1024;
/// Closing a socket with a linger time of zero sends RST.
const RESET_ON_CLOSE: linger = linger {
    l_onoff: 1,
    l_linger: 0,
};

/// The proxy's socket for one end of a connection.
pub(super) struct Relay {
    node: usize,
    end: End,
    commands: mpsc::UnboundedReceiver<SocketCommand>,
    events: mpsc::Sender<(usize, SocketEvent)>,
    /// The bytes that the program's socket has not taken yet.
    outbox: BytesMut,
    is_throttled: bool,
    is_congested: bool,
    has_read_eof: bool,
    /// Whether to send EOF once `outbox` is empty.
    needs_shutdown: bool,
    /// Whether to close the socket once `outbox` is empty.
    is_released: bool,
}

impl Relay {
    pub(super) fn new(
        node: usize,
        end: End,
        commands: mpsc::UnboundedReceiver<SocketCommand>,
        events: mpsc::Sender<(usize, SocketEvent)>,
    ) -> Self {
        Self {
            node,
            end,
            commands,
            events,
            outbox: BytesMut::new(),
            // The kernel has already completed a client's handshake, but the router has not.
            is_throttled: end.side == Side::Client,
            is_congested: false,
            has_read_eof: false,
            needs_shutdown: false,
            is_released: false,
        }
    }

    /// Connects to a server, and relays the connection.
    pub(super) async fn connect(self, address: SocketAddr) {
        match TcpStream::connect(address).await {
            Ok(stream) => {
                self.report(SocketEvent::Accepted(self.end.connection))
                    .await;
                self.run(stream).await;
            }
            Err(_) => self.report(SocketEvent::Refused(self.end.connection)).await,
        }
    }

    /// Relays a connection until the engine or the program ends it.
    pub(super) async fn run(mut self, mut stream: TcpStream) {
        // Nagle's algorithm would add delays that are not in the plan.
        let _ = stream.set_nodelay(true);
        if self.relay(&mut stream).await.is_err() {
            self.report(SocketEvent::Reset(self.end)).await;
        }
    }

    async fn report(&self, event: SocketEvent) {
        // Sending fails only after the run has ended.
        let _ = self.events.send((self.node, event)).await;
    }

    async fn relay(&mut self, stream: &mut TcpStream) -> io::Result<()> {
        while !(self.is_released && self.outbox.is_empty()) {
            let is_reading = !(self.is_throttled || self.has_read_eof || self.is_released);
            tokio::select! {
                command = self.commands.recv(), if !self.is_released => match command {
                    Some(SocketCommand::Establish(_)) => self.is_throttled = false,
                    Some(SocketCommand::Write(_, bytes)) => self.outbox.extend_from_slice(&bytes),
                    Some(SocketCommand::Shutdown(_)) => self.needs_shutdown = true,
                    Some(SocketCommand::Throttle(_, is_on)) => self.is_throttled = is_on,
                    Some(SocketCommand::Release(_)) => self.is_released = true,
                    _ => {
                        setsockopt(stream, Linger, &RESET_ON_CLOSE)?;
                        return Ok(());
                    }
                },
                ready = stream.readable(), if is_reading => {
                    ready?;
                    self.read(stream).await?;
                }
                ready = stream.writable(), if !self.outbox.is_empty() => {
                    ready?;
                    let count = unless_blocked(stream.try_write(&self.outbox))?;
                    self.outbox.advance(count.unwrap_or(0));
                }
            }

            if self.needs_shutdown && self.outbox.is_empty() {
                self.needs_shutdown = false;
                stream.shutdown().await?;
            }

            let is_congested = self.outbox.len() > CHUNK_BYTES;
            if is_congested != self.is_congested {
                self.is_congested = is_congested;
                self.report(SocketEvent::Congested(self.end, is_congested))
                    .await;
            }
        }
        Ok(())
    }

    async fn read(&mut self, stream: &TcpStream) -> io::Result<()> {
        let mut buffer = Vec::with_capacity(CHUNK_BYTES);
        match unless_blocked(stream.try_read_buf(&mut buffer))? {
            None => {}
            Some(0) => {
                self.has_read_eof = true;
                self.report(SocketEvent::Eof(self.end)).await;
            }
            Some(_) => {
                buffer.shrink_to_fit();
                self.report(SocketEvent::Data(self.end, buffer.into()))
                    .await;
            }
        }
        Ok(())
    }
}

/// Converts `WouldBlock` to `None`.
fn unless_blocked(result: io::Result<usize>) -> io::Result<Option<usize>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
        other => other.map(Some),
    }
}
