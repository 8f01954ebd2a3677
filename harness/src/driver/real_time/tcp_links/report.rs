//! Reports the events of a connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Instant;

use super::{LinkEvent, LinkEventKind};

/// Sends the events of one connection.
pub(super) struct Reporter {
    pub(super) link: usize,
    pub(super) connection: u64,
    pub(super) start_time: Instant,
    pub(super) events: mpsc::UnboundedSender<LinkEvent>,
    /// Total number of bytes delivered over the link, in both directions.
    pub(super) delivered_bytes: Arc<AtomicU64>,
}

impl Reporter {
    /// Adds to the link's count of delivered bytes.
    pub(super) fn add_delivered_bytes(&self, bytes: u64) {
        self.delivered_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Returns the time elapsed since `start_time`.
    pub(super) fn now(&self) -> Duration {
        elapsed_since(self.start_time)
    }

    /// Sends an event that occurred `time` after `start_time`.
    pub(super) fn report(&self, time: Duration, kind: LinkEventKind) {
        // Sending fails at the end of a run, when the receiver has been dropped.
        let _ = self.events.send(LinkEvent {
            link: self.link,
            connection: self.connection,
            time,
            kind,
        });
    }
}

/// Returns the time elapsed since `start_time`.
fn elapsed_since(start_time: Instant) -> Duration {
    #[expect(clippy::disallowed_methods, reason = "links run in real time")]
    let now = Instant::now();
    now.duration_since(start_time)
}
