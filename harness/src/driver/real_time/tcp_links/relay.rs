//! Forwards the bytes of one connection, subject to the link's active faults.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use workloads::scenario::FailureMode;

use super::condition::LinkState;
use super::delay_queue::DelayQueue;
use super::http::{ConnectionParser, HttpMessage};
use super::loss::LossPolicy;
use super::report::Reporter;
use super::{AbortReason, LinkEventKind, Side};

/// Maximum number of bytes per read.
const CHUNK_BYTES: usize = 16 * 1024;

/// Forwards bytes in both directions until both are closed or the connection is aborted. Returns
/// the abort reason, if any, and the bytes delivered as `[from client, from server]`.
pub(super) async fn relay(
    client: &mut TcpStream,
    server: &mut TcpStream,
    condition: &watch::Receiver<LinkState>,
    loss_policy: &LossPolicy,
    reporter: &Reporter,
) -> (Option<AbortReason>, [u64; 2]) {
    let state = Arc::new(Mutex::new(ConnectionState::default()));
    let kills = condition.borrow().kill_count();
    let abort_reason = {
        let (client_read, client_write) = client.split();
        let (server_read, server_write) = server.split();
        let direction = |side, from, to| Direction {
            side,
            from,
            to,
            queue: DelayQueue::default(),
            condition: condition.clone(),
            kill_count: kills,
            loss_policy,
            reporter,
            state: Arc::clone(&state),
            closed: false,
            delivered_bytes: 0,
        };
        let forward = direction(Side::Client, client_read, server_write);
        let backward = direction(Side::Server, server_read, client_write);
        tokio::try_join!(forward.run(), backward.run()).err()
    };
    let bytes = state
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .delivered_bytes;
    (abort_reason, bytes)
}

/// State of the connection that both directions share.
#[derive(Default)]
struct ConnectionState {
    parser: ConnectionParser,
    /// The sequence number and end offset of each HTTP message in flight, by side.
    in_flight: [std::collections::VecDeque<(u64, u64)>; 2],
    sent_messages: [u64; 2],
    delivered_bytes: [u64; 2],
}

/// One direction of a connection.
struct Direction<'a> {
    side: Side,
    from: ReadHalf<'a>,
    to: WriteHalf<'a>,
    queue: DelayQueue,
    condition: watch::Receiver<LinkState>,
    /// The link's kill count when the connection was opened.
    kill_count: u64,
    loss_policy: &'a LossPolicy,
    reporter: &'a Reporter,
    state: Arc<Mutex<ConnectionState>>,
    /// Whether the sender has closed its side.
    closed: bool,
    /// Number of bytes delivered.
    delivered_bytes: u64,
}

impl Direction<'_> {
    async fn run(mut self) -> Result<(), AbortReason> {
        let mut buffer = vec![0; CHUNK_BYTES];
        loop {
            let condition = self.condition.borrow_and_update().clone();
            let cut = condition.cut_mode();
            if let Some(reason) = find_abort_reason(&condition, self.kill_count) {
                return Err(reason);
            }
            if self.closed && self.queue.is_empty() {
                let _ = self.to.shutdown().await;
                // A response without a length is only complete when the connection closes.
                self.record_delivery(0);
                return Ok(());
            }
            let due = self.queue.next_arrival().filter(|_| cut.is_none());
            let due = due.map(|due| self.reporter.start_time + due);
            tokio::select! {
                read = self.from.read(&mut buffer),
                    if !self.closed && self.queue.has_capacity() => {
                    let count = read.map_err(|_| AbortReason::PeerReset)?;
                    self.on_read(&buffer[..count], &condition);
                }
                () = sleep_until_deadline(due) => {}
                changed = self.condition.changed() => {
                    // The sender was dropped: the link is being closed.
                    changed.map_err(|_| AbortReason::Fault(FailureMode::Reset))?;
                    continue;
                }
            }
            if cut.is_none() {
                self.deliver().await?;
            }
        }
    }

    /// Parses and queues bytes from the sender. An empty slice means EOF.
    fn on_read(&mut self, sent: &[u8], condition: &LinkState) {
        let now = self.reporter.now();
        let reporter = self.reporter;
        let side = self.side;
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let ConnectionState {
            parser: conversation,
            in_flight,
            sent_messages: counts,
            ..
        } = &mut *state;
        let mut on_message = |message: HttpMessage| {
            let number = counts[side as usize];
            counts[side as usize] += 1;
            in_flight[side as usize].push_back((number, message.end_offset));
            reporter.report(now, LinkEventKind::Sent(side, number, message));
        };
        if sent.is_empty() {
            self.closed = true;
            if side == Side::Server {
                conversation.on_server_eof(&mut on_message);
            }
            return;
        }
        match side {
            Side::Client => conversation.feed_client(sent, &mut on_message),
            Side::Server => conversation.feed_server(sent, &mut on_message),
        }
        let (latency, rate) = (condition.latency(), condition.bytes_per_s());
        match rate {
            None => self
                .queue
                .push(now, latency, rate, Bytes::copy_from_slice(sent)),
            // A rate-limited link delivers chunks that each take 20 ms to send.
            Some(bytes_per_s) => {
                let size = ((bytes_per_s / 50.0) as usize).clamp(1, CHUNK_BYTES);
                for piece in sent.chunks(size) {
                    self.queue
                        .push(now, latency, rate, Bytes::copy_from_slice(piece));
                }
            }
        }
    }

    /// Writes the queued bytes that are due. Fails if a loss fault drops the connection.
    async fn deliver(&mut self) -> Result<(), AbortReason> {
        while let Some(mut chunk) = self.queue.pop_due(self.reporter.now()) {
            while !chunk.is_empty() {
                let condition = self.condition.borrow().clone();
                let limit = self
                    .loss_policy
                    .bytes_until_loss(&condition, self.delivered_bytes);
                let limit = usize::try_from(limit).unwrap_or(usize::MAX);
                let piece = chunk.split_to(limit.min(chunk.len()));
                self.write(&piece).await?;
                if let Some(loss) = self.loss_policy.try_drop(&condition, self.delivered_bytes) {
                    return Err(AbortReason::Fault(loss));
                }
            }
        }
        Ok(())
    }

    async fn write(&mut self, piece: &[u8]) -> Result<(), AbortReason> {
        let mut condition = self.condition.clone();
        let kills = self.kill_count;
        let is_broken = |condition: &LinkState| find_abort_reason(condition, kills).is_some();
        tokio::select! {
            written = self.to.write_all(piece) => written.map_err(|_| AbortReason::PeerReset)?,
            now = condition.wait_for(is_broken) => {
                let reason = now.ok().and_then(|now| find_abort_reason(&now, kills));
                return Err(reason.unwrap_or(AbortReason::Fault(FailureMode::default())));
            }
        }
        self.delivered_bytes += piece.len() as u64;
        self.record_delivery(piece.len() as u64);
        Ok(())
    }

    fn record_delivery(&self, count: u64) {
        self.reporter.add_delivered_bytes(count);
        let now = self.reporter.now();
        let side = self.side as usize;
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.delivered_bytes[side] += count;
        let delivered = state.delivered_bytes[side];
        while let Some((number, _)) =
            state.in_flight[side].pop_front_if(|(_, end)| *end <= delivered)
        {
            let kind = LinkEventKind::Delivered(self.side, number);
            self.reporter.report(now, kind);
        }
    }
}

/// Returns the reason to abort a connection, if any. `kill_count` is the link's kill count at the
/// time the connection was opened.
fn find_abort_reason(condition: &LinkState, kill_count: u64) -> Option<AbortReason> {
    match condition.kill_count() == kill_count {
        true => condition.abort_mode().map(AbortReason::Fault),
        false => Some(AbortReason::PeerReset),
    }
}

/// Sleeps until `deadline`, or forever if it is `None`.
async fn sleep_until_deadline(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
