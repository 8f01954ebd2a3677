//! Finds the HTTP request of a test that a server has refused, which often explains its failure.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::formatting::{format_seconds, truncate};
use checker::report::CheckResult;
use serde::Deserialize;

use crate::event::{MessageEvent, MessageEventKind};
use crate::workload::scenario::{Layout, TaskPhase};

/// The lowest status with which a server reports an error of its own.
const MIN_SERVER_ERROR: u16 = 500;
/// The length at which a path is cut off.
const MAX_PATH_CHARS: usize = 80;

/// The first refusal that the latest test with any refusal has received.
pub(super) struct Refusals {
    tests: Vec<String>,
    /// The method and the path of each unanswered request, by message ID.
    pending: BTreeMap<u64, String>,
    refusal: Option<Refusal>,
}

struct Refusal {
    test: Arc<str>,
    sentence: String,
    /// The IDs of the request and the response.
    messages: [u64; 2],
}

/// The fields of the journal's HTTP messages that matter here.
#[derive(Deserialize)]
struct HttpFields {
    method: Option<String>,
    path: Option<String>,
    status: Option<u16>,
    in_reply_to: Option<u64>,
}

impl Refusals {
    pub(super) fn new(layout: &Layout) -> Self {
        let tests = std::iter::zip(&layout.ids, &layout.processes)
            .filter(|(_, process)| process.runs_in(TaskPhase::Test))
            .map(|(id, _)| id.clone());
        Self {
            tests: tests.collect(),
            pending: BTreeMap::new(),
            refusal: None,
        }
    }

    pub(super) fn on_message(&mut self, message: &MessageEvent) {
        let endpoint = match message.kind {
            MessageEventKind::Send => &message.src,
            MessageEventKind::Deliver => &message.dest,
            MessageEventKind::Drop => return,
        };
        if !self.tests.iter().any(|test| **test == **endpoint) {
            return;
        }
        let Ok(fields) = serde_json::from_str::<HttpFields>(message.body.get()) else {
            return;
        };

        if let Some((method, path)) = fields.method.zip(fields.path) {
            let request = format!("{method} {}", truncate(&path, MAX_PATH_CHARS));
            self.pending.insert(message.id, request);
        } else if let Some((status, id)) = fields.status.zip(fields.in_reply_to)
            && let Some(request) = self.pending.remove(&id)
            && status >= MIN_SERVER_ERROR
        {
            self.on_refusal(message, id, &request, status);
        }
    }

    fn on_refusal(&mut self, response: &MessageEvent, id: u64, request: &str, status: u16) {
        let MessageEvent { src, dest, .. } = response;
        if self
            .refusal
            .as_ref()
            .is_some_and(|first| first.test == *dest)
        {
            return;
        }
        self.refusal = Some(Refusal {
            test: Arc::clone(dest),
            sentence: format!(
                "At {}, {src} refused {dest}'s request {request} with status {status}.",
                format_seconds(response.time_ns)
            ),
            messages: [id, response.id],
        });
    }

    /// Adds the refusal to a check that has failed.
    pub(super) fn explain(&self, check: &mut CheckResult) {
        if let Some(refusal) = &self.refusal
            && let Some(anomaly) = check.anomalies.first_mut()
        {
            anomaly.messages.extend(refusal.messages);
            check.add_note(0, &refusal.sentence);
        }
    }
}
