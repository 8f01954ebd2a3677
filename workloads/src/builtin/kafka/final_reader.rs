//! The final phase of `kafka` on one node. Each log is polled from start to end, its last offset is
//! committed, and the committed offset is read back.

use std::collections::BTreeMap;

use checker::history::OpError;
use serde_json::Value;

use super::MAX_KEYS_PER_REQUEST;
use super::wire::{self, COMMIT, Offsets, POLL};
use crate::client::generator::GeneratedOp;

/// The state of a log as far as clients know it from their sends.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LogExtent {
    /// Number of sends invoked, regardless of their outcome.
    pub(super) send_count: u32,
    /// The greatest acknowledged offset.
    pub(super) max_acked_offset: Option<u64>,
}

/// A position in a log.
#[derive(Debug, Clone)]
struct Cursor {
    key: String,
    /// The extent of the log. Each non-empty poll decrements its `send_count`, so that polling ends
    /// even if a node keeps inventing messages.
    extent: LogExtent,
    /// The greatest offset that was polled.
    polled: Option<u64>,
}

impl Cursor {
    fn is_at_end(&self) -> bool {
        self.polled.is_some() && self.polled >= self.extent.max_acked_offset
    }

    /// Returns the offset to commit.
    fn last_offset(&self) -> u64 {
        self.polled.unwrap_or(0)
    }

    /// Returns the offset from which to poll.
    fn next_offset(&self) -> u64 {
        self.polled.map_or(0, |last| last.saturating_add(1))
    }
}

fn offsets_by_key(cursors: &[Cursor], offset: fn(&Cursor) -> u64) -> Offsets {
    let mut offsets = Offsets::new();
    for cursor in cursors {
        offsets.insert(cursor.key.clone(), offset(cursor));
    }
    offsets
}

/// Reads all logs, a few at a time. If the node lags behind on a log, that log is resumed from the
/// same position in the next pass.
#[derive(Debug, Clone)]
pub(super) struct FinalReader {
    /// The logs that this pass has not started, in reverse order.
    waiting: Vec<Cursor>,
    /// The logs that are being polled. The last non-empty stage of `polling`, `committing` and
    /// `listing` determines the next request.
    polling: Vec<Cursor>,
    committing: Vec<Cursor>,
    listing: Vec<Cursor>,
    /// The logs that are deferred to the next pass.
    deferred: Vec<Cursor>,
}

impl FinalReader {
    pub(super) fn new(logs: &BTreeMap<String, LogExtent>) -> Self {
        let cursor = |(key, extent): (&String, &LogExtent)| Cursor {
            key: key.clone(),
            extent: *extent,
            polled: None,
        };

        Self {
            waiting: Vec::new(),
            polling: Vec::new(),
            committing: Vec::new(),
            listing: Vec::new(),
            deferred: logs.iter().map(cursor).collect(),
        }
    }

    pub(super) fn start_pass(&mut self) {
        self.waiting.extend(self.deferred.drain(..).rev());
    }

    /// Returns the next operation of this pass, or `None` if the pass is complete.
    pub(super) fn next_op(&mut self) -> Option<GeneratedOp> {
        if !self.listing.is_empty() {
            return Some(wire::list_op(self.listing.iter().map(|cursor| &cursor.key)));
        }

        while self.polling.len() + self.committing.len() < MAX_KEYS_PER_REQUEST
            && let Some(cursor) = self.waiting.pop()
        {
            if cursor.is_at_end() {
                self.committing.push(cursor);
            } else {
                self.polling.push(cursor);
            }
        }

        if !self.committing.is_empty() {
            let offsets = offsets_by_key(&self.committing, Cursor::last_offset);
            return Some(wire::commit_op(&offsets));
        }

        if !self.polling.is_empty() {
            let offsets = offsets_by_key(&self.polling, Cursor::next_offset);
            return Some(wire::poll_op(&offsets));
        }
        None
    }

    /// Handles the result of the last operation, whose function was `f`.
    pub(super) fn on_result(&mut self, f: &str, result: &Value) {
        match f {
            POLL => {
                for cursor in std::mem::take(&mut self.polling) {
                    self.advance(cursor, result);
                }
            }
            COMMIT => self.listing.append(&mut self.committing),
            _ => {
                for cursor in self.listing.drain(..) {
                    let listed = result[&cursor.key].as_u64().unwrap_or(0);
                    if listed < cursor.last_offset() {
                        self.deferred.push(cursor);
                    }
                }
            }
        }
    }

    fn advance(&mut self, mut cursor: Cursor, polled: &Value) {
        let last = wire::max_polled_offset(polled, &cursor.key);
        if last <= cursor.polled {
            // Retry in the next pass only if some send was acknowledged.
            if cursor.extent.max_acked_offset.is_some() {
                self.deferred.push(cursor);
            }
            return;
        }

        cursor.polled = last;
        cursor.extent.send_count = cursor.extent.send_count.saturating_sub(1);
        if cursor.is_at_end() {
            self.committing.push(cursor);
        } else if cursor.extent.send_count > 0 {
            self.polling.push(cursor);
        }
    }

    /// Defers the logs of the failed operation to the next pass. If the node did not respond at
    /// all, defers every remaining log.
    pub(super) fn on_error(&mut self, error: &OpError) {
        let mut stages = [&mut self.listing, &mut self.committing, &mut self.polling];
        if let Some(current) = stages.iter_mut().find(|stage| !stage.is_empty()) {
            self.deferred.append(current);
        }

        if error.code.is_none() {
            for stage in stages {
                self.deferred.append(stage);
            }
            self.deferred.extend(self.waiting.drain(..).rev());
        }
    }
}
