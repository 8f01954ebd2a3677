//! The storage file of a node in this process, with a simple model of power loss.

use engine::TimeNs;
use hardware::LostChange;
use nodes::SyncPolicy;

/// The duration of a sync that a node does not wait for.
const SYNC_NS: TimeNs = 5_000_000;

/// An append-only file. A power loss cuts off everything that is not synced.
#[derive(Default)]
pub(super) struct Storage {
    pub(super) bytes: Vec<u8>,
    synced_len: usize,
    /// The time from which all bytes are durable, if a sync is in progress.
    sync_end_ns: Option<TimeNs>,
}

impl Storage {
    /// Appends `bytes`. If that starts a sync, returns the time at which it completes. A node that
    /// waits for its sync does so in no time, because its outputs cannot be delayed.
    pub(super) fn append(
        &mut self,
        bytes: &[u8],
        policy: SyncPolicy,
        now_ns: TimeNs,
    ) -> Option<TimeNs> {
        if bytes.is_empty() {
            return None;
        }

        self.complete_sync(now_ns);
        self.bytes.extend_from_slice(bytes);
        self.sync_end_ns = match policy {
            SyncPolicy::BeforeSending => Some(now_ns),
            SyncPolicy::AfterSending => Some(now_ns + SYNC_NS),
            SyncPolicy::Never => None,
        };
        self.sync_end_ns
    }

    /// Removes the unsynced bytes, and returns the loss.
    pub(super) fn lose_power(&mut self, now_ns: TimeNs) -> Option<LostChange> {
        self.complete_sync(now_ns);
        let count = (self.bytes.len() - self.synced_len) as u64;
        if count == 0 {
            return None;
        }

        self.bytes.truncate(self.synced_len);
        Some(LostChange::Bytes {
            path: nodes::STORAGE_FILE.to_owned(),
            count,
        })
    }

    fn complete_sync(&mut self, now_ns: TimeNs) {
        if self.sync_end_ns.is_some_and(|end_ns| end_ns <= now_ns) {
            self.sync_end_ns = None;
            self.synced_len = self.bytes.len();
        }
    }
}
