//! A queue that applies latency and a bandwidth limit to a byte stream.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;

/// Number of bytes in flight in one direction at which the link stops reading.
const MAX_BYTES_IN_FLIGHT: usize = 256 * 1024;

/// The bytes in flight in one direction of a connection. Times are relative to an arbitrary epoch.
#[derive(Debug, Default)]
pub(super) struct DelayQueue {
    /// The queued chunks in order, each with its arrival time.
    chunks: VecDeque<(Duration, Bytes)>,
    bytes: usize,
    /// The time at which transmission of the last queued byte finishes, before latency is added.
    departs_at: Duration,
    /// The arrival time of the last queued byte. Later bytes never overtake earlier ones.
    arrives_at: Duration,
}

impl DelayQueue {
    /// Returns whether the queue is below its size limit.
    pub(super) fn has_capacity(&self) -> bool {
        self.bytes < MAX_BYTES_IN_FLIGHT
    }

    pub(super) fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// Queues a chunk. Chunks are transmitted in order at `bytes_per_s`, and arrive `latency`
    /// later.
    pub(super) fn push(
        &mut self,
        now: Duration,
        latency: Duration,
        bytes_per_s: Option<f64>,
        chunk: Bytes,
    ) {
        let starts_at = now.max(self.departs_at);
        let transmit_s = bytes_per_s.map(|rate| chunk.len() as f64 / rate);
        self.departs_at = starts_at + Duration::from_secs_f64(transmit_s.unwrap_or(0.0));
        self.arrives_at = self.arrives_at.max(self.departs_at + latency);
        self.bytes += chunk.len();
        self.chunks.push_back((self.arrives_at, chunk));
    }

    /// Returns the arrival time of the next chunk.
    pub(super) fn next_arrival(&self) -> Option<Duration> {
        self.chunks.front().map(|(due, _)| *due)
    }

    /// Removes and returns the next chunk, if it is due at `now`.
    pub(super) fn pop_due(&mut self, now: Duration) -> Option<Bytes> {
        let is_due = self.next_arrival().is_some_and(|due| due <= now);
        let (_, chunk) = self.chunks.pop_front_if(|_| is_due)?;
        self.bytes -= chunk.len();
        Some(chunk)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn bytes_arrive_in_order_after_latency() {
        let mut queue = DelayQueue::default();
        queue.push(10 * MS, 5 * MS, None, Bytes::from_static(b"a"));
        // After the latency drops, no byte overtakes another.
        queue.push(11 * MS, MS, None, Bytes::from_static(b"b"));
        assert_eq!(queue.next_arrival(), Some(15 * MS));
        assert_eq!(queue.pop_due(14 * MS), None);
        assert_eq!(queue.pop_due(15 * MS).as_deref(), Some(&b"a"[..]));
        assert_eq!(queue.pop_due(15 * MS).as_deref(), Some(&b"b"[..]));
        assert!(queue.is_empty());
    }

    #[test]
    fn rate_limit_serializes_chunks() {
        let mut queue = DelayQueue::default();
        for _ in 0..3 {
            queue.push(
                Duration::ZERO,
                2 * MS,
                Some(1000.0),
                Bytes::from_static(b"ten bytes!"),
            );
        }
        let mut due = Vec::new();
        while let Some(at) = queue.next_arrival() {
            due.push(at.as_millis());
            queue.pop_due(at);
        }
        assert_eq!(due, [12, 22, 32]);
    }

    #[test]
    fn limits_bytes_in_flight() {
        let mut queue = DelayQueue::default();
        queue.push(MS, MS, None, Bytes::from(vec![0; MAX_BYTES_IN_FLIGHT]));
        assert!(!queue.has_capacity());
        queue.pop_due(2 * MS);
        assert!(queue.has_capacity());
    }
}
