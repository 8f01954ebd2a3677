//! Measures the bytes that digest-based syncs send, compared with sending the full state every
//! time.

use checker::history::Operation;
use checker::report::CheckResult;
use protocol::BodyHeader;
use serde_json::Value;

use super::elements::ElementInterner;
use super::tracker::SetBounds;
use crate::event::{Event, MessageEventKind};

/// Counts the body bytes of digests and syncs between clients and nodes. Also estimates the bytes
/// needed if every sync had carried the lists of both sides.
#[derive(Debug, Default)]
pub(super) struct TrafficStats {
    sync_bytes: u64,
    /// Estimated size of the lists that syncs omitted.
    omitted_bytes: u64,
    /// Size of the digest requests and responses, which full-state syncs would not need.
    digest_bytes: u64,
}

impl TrafficStats {
    pub(super) fn on_event(&mut self, event: &Event) {
        let Event::Message(message) = event else {
            return;
        };
        if message.is_internal || message.kind != MessageEventKind::Send {
            return;
        }
        let bytes = message.body.get().len() as u64;
        match BodyHeader::parse(&message.body).kind.as_deref() {
            Some("digest_sync" | "digest_sync_ok") => self.sync_bytes += bytes,
            Some("digest" | "digest_ok") => self.digest_bytes += bytes,
            _ => {}
        }
    }

    /// Records the estimated size of each list that the sync omitted.
    pub(super) fn on_sync(
        &mut self,
        op: &Operation,
        bounds: &SetBounds,
        interner: &ElementInterner,
    ) {
        let list_bytes = interner.json_bytes(&bounds.certain);
        if op.invocation.value["remote_messages"].is_null() {
            self.omitted_bytes += list_bytes.saturating_sub("null".len() as u64);
        }
        if op
            .completion
            .value
            .get("local_messages")
            .is_none_or(Value::is_null)
        {
            self.omitted_bytes += list_bytes;
        }
    }

    /// Adds the byte counts to the statistics of `result`.
    pub(super) fn add_stats(&self, result: CheckResult) -> CheckResult {
        let full = self.sync_bytes + self.omitted_bytes;
        let sent = self.sync_bytes + self.digest_bytes;
        let saved = i128::from(full) - i128::from(sent);
        let saved_fraction = match full {
            0 => 0.0,
            _ => saved as f64 / full as f64,
        };
        result
            .with_stat("bytes_sent", sent)
            .with_stat("bytes_full_state", full)
            .with_stat("bytes_saved", saved as i64)
            .with_stat("bytes_saved_share", saved_fraction)
    }
}
