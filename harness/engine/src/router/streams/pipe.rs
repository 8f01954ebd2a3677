//! One direction of a connection: the segments in flight, with their arrival times.

use std::collections::VecDeque;

use bytes::Bytes;
use workloads::fault::LinkFault;
use workloads::options::MAX_DURATION_S;

use crate::{NS_PER_MS, TimeNs};

/// Number of bytes in flight above which the sender is throttled.
pub(super) const WINDOW_BYTES: usize = 512 << 10;

/// The first retransmission timeout, which is the minimum on Linux.
const INITIAL_RTO_NS: TimeNs = 200 * NS_PER_MS;

/// The longest retransmission timeout. Linux allows two minutes, but then a correct program could
/// miss a deadline long after a partition has healed.
pub(super) const MAX_RTO_NS: TimeNs = 1_000 * NS_PER_MS;

/// Number of pieces per second in which a slow link delivers.
const SLOW_PIECES_PER_S: f64 = 50.0;

/// A unit that crosses the network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Segment {
    Syn,
    SynAck,
    /// The reset that answers a `Syn` to a closed port.
    Refusal,
    Data(Bytes),
    Fin,
    Reset,
}

/// The segments that one end has sent and the other has not received yet.
#[derive(Debug, Default)]
pub(super) struct Pipe {
    /// The segments with their arrival times. One that is due still waits for those before it.
    queue: VecDeque<(TimeNs, Segment)>,
    queued_bytes: usize,
    /// The time at which a slow link has finished transmitting the queued bytes.
    departs_ns: TimeNs,
    /// The delay before the first segment was last retransmitted, or 0.
    rto_ns: TimeNs,
    /// The time at which the first segment was first lost.
    pub(super) lost_since_ns: Option<TimeNs>,
    /// The time of the last timer that was requested.
    pub(super) timer_ns: TimeNs,
    pub(super) delivered_bytes: u64,
    /// Whether the receiver has no room for more bytes.
    pub(super) is_blocked: bool,
    pub(super) is_throttled: bool,
    pub(super) has_sent_fin: bool,
    /// Whether the receiver has got EOF.
    pub(super) is_finished: bool,
}

impl Pipe {
    /// Queues a segment. The delays and bandwidth limits in `faults` apply only to data.
    pub(super) fn push(
        &mut self,
        now_ns: TimeNs,
        latency_ns: TimeNs,
        faults: &[(usize, LinkFault)],
        segment: Segment,
    ) {
        self.has_sent_fin |= segment == Segment::Fin;
        let Segment::Data(mut bytes) = segment else {
            self.queue.push_back((now_ns + latency_ns, segment));
            return;
        };

        let (delay_ns, bytes_per_s) = delay_and_rate(faults);
        let piece_bytes = (bytes_per_s / SLOW_PIECES_PER_S) as usize;
        self.queued_bytes += bytes.len();
        while !bytes.is_empty() {
            let piece = bytes.split_to(piece_bytes.clamp(1, bytes.len()));
            let transmission_ns = to_ns(piece.len() as f64 / bytes_per_s);
            let departs_ns = self.departs_ns.max(now_ns) + transmission_ns;
            self.departs_ns = departs_ns.min(now_ns + to_ns(MAX_DURATION_S));

            let at_ns = self.departs_ns + latency_ns + delay_ns;
            self.queue.push_back((at_ns, Segment::Data(piece)));
        }
    }

    /// Returns the next segment and its arrival time.
    pub(super) fn front(&self) -> Option<&(TimeNs, Segment)> {
        self.queue.front()
    }

    /// Removes the next segment, but at most `max_bytes` of its data.
    pub(super) fn pop(&mut self, max_bytes: u64) -> Option<Segment> {
        self.rto_ns = 0;
        self.lost_since_ns = None;

        let segment = match self.queue.front_mut()? {
            (_, Segment::Data(bytes)) if bytes.len() as u64 > max_bytes => {
                Segment::Data(bytes.split_to(max_bytes as usize))
            }
            _ => {
                let (_, segment) = self.queue.pop_front()?;
                segment
            }
        };

        if let Segment::Data(bytes) = &segment {
            self.queued_bytes -= bytes.len();
            self.delivered_bytes += bytes.len() as u64;
        }
        Some(segment)
    }

    /// Postpones the next segment until its retransmission.
    pub(super) fn back_off(&mut self, now_ns: TimeNs) {
        self.rto_ns = (2 * self.rto_ns).clamp(INITIAL_RTO_NS, MAX_RTO_NS);
        if let Some((at_ns, _)) = self.queue.front_mut() {
            *at_ns = now_ns + self.rto_ns;
        }
    }

    /// Discards all segments.
    pub(super) fn clear(&mut self) {
        self.queue.clear();
        self.queued_bytes = 0;
    }

    pub(super) fn is_full(&self) -> bool {
        self.queued_bytes > WINDOW_BYTES
    }
}

/// Converts seconds to nanoseconds, limited so that sums of times cannot overflow.
pub(crate) fn to_ns(seconds: f64) -> TimeNs {
    (seconds.min(MAX_DURATION_S) * 1e9) as TimeNs
}

/// Returns the latency that `faults` add, and the bandwidth that they leave in bytes per second.
pub(crate) fn delay_and_rate(faults: &[(usize, LinkFault)]) -> (TimeNs, f64) {
    let mut delay_ns = 0;
    let mut rate = f64::INFINITY;
    for (_, fault) in faults {
        match *fault {
            LinkFault::Delay { latency_ms } => delay_ns += to_ns(latency_ms / 1e3),
            LinkFault::Slow { bytes_per_s } => rate = rate.min(bytes_per_s),
            LinkFault::Cut { .. } | LinkFault::Loss { .. } => {}
        }
    }
    (delay_ns, rate)
}
