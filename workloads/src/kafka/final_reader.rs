//! The final phase of `kafka` at one node: every log is polled from its beginning to its end, the
//! end is committed, and the committed offset is asked for.

use std::collections::BTreeMap;

use checker::run::OpError;
use serde_json::Value;

use super::KEYS_AT_ONCE;
use super::wire::{self, COMMIT, Offsets, POLL};
use crate::generator::Op;

/// What clients know of a log from their sends.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Extent {
    /// Number of sends, whatever became of them.
    pub(super) sends: u32,
    /// The greatest offset that was acknowledged.
    pub(super) last: Option<u64>,
}

/// A position in a log.
#[derive(Debug, Clone)]
struct Cursor {
    key: String,
    /// Each poll with messages uses up one of its sends, so that invented messages have an end.
    extent: Extent,
    /// The greatest offset that was polled.
    polled: Option<u64>,
}

impl Cursor {
    fn is_at_the_end(&self) -> bool {
        self.polled.is_some() && self.polled >= self.extent.last
    }
}

/// Works through the logs, a few at a time. A log that is behind is taken up again in the next
/// pass, where it was left.
#[derive(Debug, Clone)]
pub(super) struct FinalReader {
    /// The logs that this pass has not begun, the next one last.
    waiting: Vec<Cursor>,
    /// The logs that are being polled, committed and listed. The last list that is not empty says
    /// what is asked.
    polling: Vec<Cursor>,
    committing: Vec<Cursor>,
    listing: Vec<Cursor>,
    /// The logs for the next pass.
    later: Vec<Cursor>,
}

impl FinalReader {
    pub(super) fn new(logs: &BTreeMap<String, Extent>) -> Self {
        let cursor = |(key, extent): (&String, &Extent)| Cursor {
            key: key.clone(),
            extent: *extent,
            polled: None,
        };
        Self {
            waiting: Vec::new(),
            polling: Vec::new(),
            committing: Vec::new(),
            listing: Vec::new(),
            later: logs.iter().map(cursor).collect(),
        }
    }

    pub(super) fn begin_pass(&mut self) {
        self.waiting.extend(self.later.drain(..).rev());
    }

    /// The next request of this pass.
    pub(super) fn next(&mut self) -> Option<Op> {
        let offsets = |cursors: &[Cursor], beyond: u64| -> Offsets {
            let offset = |one: &Cursor| one.polled.map_or(0, |last| last.saturating_add(beyond));
            let all = cursors.iter().map(|one| (one.key.clone(), offset(one)));
            all.collect()
        };
        if !self.listing.is_empty() {
            return Some(wire::list(self.listing.iter().map(|cursor| &cursor.key)));
        }
        while self.polling.len() + self.committing.len() < KEYS_AT_ONCE
            && let Some(cursor) = self.waiting.pop()
        {
            match cursor.is_at_the_end() {
                true => self.committing.push(cursor),
                false => self.polling.push(cursor),
            }
        }
        if !self.committing.is_empty() {
            return Some(wire::commit(&offsets(&self.committing, 0)));
        }
        (!self.polling.is_empty()).then(|| wire::poll(&offsets(&self.polling, 1)))
    }

    /// Takes the result of the last request.
    pub(super) fn answered(&mut self, f: &str, result: &Value) {
        match f {
            POLL => {
                for cursor in std::mem::take(&mut self.polling) {
                    self.advance(cursor, result);
                }
            }
            COMMIT => self.listing.append(&mut self.committing),
            _ => {
                let listed = |cursor: &Cursor| result[&cursor.key].as_u64().unwrap_or(0);
                let is_behind = |cursor: &Cursor| Some(listed(cursor)) < cursor.polled;
                self.later.extend(self.listing.drain(..).filter(is_behind));
            }
        }
    }

    fn advance(&mut self, mut cursor: Cursor, polled: &Value) {
        let last = wire::pairs(polled, &cursor.key).map(|(offset, _)| offset);
        let last = last.max();
        if last <= cursor.polled {
            // Without an acknowledged send there is nothing to wait for.
            self.later.extend(cursor.extent.last.map(|_| cursor));
            return;
        }
        cursor.polled = last;
        cursor.extent.sends = cursor.extent.sends.saturating_sub(1);
        if cursor.is_at_the_end() {
            self.committing.push(cursor);
        } else if cursor.extent.sends > 0 {
            self.polling.push(cursor);
        }
    }

    /// The last request has failed. A node that is silent is not asked again in this pass.
    pub(super) fn failed(&mut self, error: &OpError) {
        let mut stages = [&mut self.listing, &mut self.committing, &mut self.polling];
        if let Some(asked) = stages.iter_mut().find(|stage| !stage.is_empty()) {
            self.later.append(asked);
        }
        if error.code.is_none() {
            for stage in stages {
                self.later.append(stage);
            }
            self.later.extend(self.waiting.drain(..).rev());
        }
    }
}
