//! Checks the safety rules of Raft from its messages, in time linear in their total size. See
//! Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm* (2014), figures 2
//! and 3.
//!
//! The monitor stops at the first violation, because later ones are usually its consequences. It
//! makes no assumptions about the first log index, no-op entries, or the order of a node's threads.
//!
//! - `message` parses the four message types, and `calls` matches replies to requests.
//! - `elections`, `logs`, `commits` and `writes` implement the rules.
//!
//! The tests are in `harness/tests/zoo`. They run a correct Raft under many interleavings, as well
//! as buggy variants.

mod calls;
mod commits;
mod elections;
mod logs;
mod message;
mod writes;

use checker::report::{Anomaly, AnomalyKind, CheckResult};
use rustc_hash::FxHashMap;

use crate::event::{Event, MessageEvent, MessageEventKind, NodeEventKind};
use crate::monitor::{Monitor, MonitorFactory};
use crate::rules::RawFields;
use calls::{CallTracker, DeliveredRequest, ReplyMatch};
use commits::CommitChecker;
use elections::ElectionChecker;
use logs::LogChecker;
use message::{MESSAGE_TYPES, Request};
use writes::WriteChecker;

/// The monitors of this module, by their names in workload files.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] =
    &[(NAME, |setup| Box::new(RaftMonitor::new(setup.node_ids)))];

const NAME: &str = "raft";

/// The message IDs of a request and its reply. Without a reply, both are the request's ID.
type Witness = [u64; 2];

/// A node sending a request or replying to one.
struct Action<'a> {
    node: usize,
    /// The term of the request.
    term: i64,
    witness: Witness,
    names: &'a [String],
}

impl Action<'_> {
    fn node_name(&self) -> &str {
        &self.names[self.node]
    }

    /// Formats node names as ` (n0, n2)`. Returns an empty string if there are none.
    fn format_nodes(&self, nodes: impl Iterator<Item = usize>) -> String {
        let mut names: Vec<&str> = nodes.map(|node| self.names[node].as_str()).collect();
        names.sort_unstable();
        match names.is_empty() {
            true => String::new(),
            false => format!(" ({})", names.join(", ")),
        }
    }
}

/// A violation of a Raft safety rule.
struct SafetyViolation(Box<Anomaly>);

type SafetyResult = Result<(), SafetyViolation>;

impl SafetyViolation {
    fn new(kind: AnomalyKind, text: impl std::fmt::Display) -> Self {
        let summary = format!("{}: {text}.", kind.label());
        Self(Box::new(Anomaly::new(kind, summary)))
    }

    /// Adds the messages in `witnesses` to the anomaly.
    fn with_witnesses(mut self, witnesses: impl IntoIterator<Item = Witness>) -> Self {
        self.0.messages.extend(witnesses.into_iter().flatten());
        self.0.messages.sort_unstable();
        self.0.messages.dedup();
        self
    }
}

fn majority(node_count: usize) -> usize {
    node_count / 2 + 1
}

struct RaftMonitor {
    names: Vec<String>,
    node_indices: FxHashMap<String, usize>,
    calls: CallTracker,
    elections: ElectionChecker,
    logs: LogChecker,
    commits: CommitChecker,
    writes: WriteChecker,
    /// Whether each of [`MESSAGE_TYPES`] was sent. If a program uses a different name for one, the
    /// verdict is unknown.
    was_sent: [bool; 4],
    /// The first violation (`Ok`), or the reason that no verdict is possible (`Err`). `None` until
    /// either is found.
    outcome: Option<Result<Anomaly, String>>,
}

impl RaftMonitor {
    fn new(names: &[String]) -> Self {
        Self {
            names: names.to_vec(),
            node_indices: names.iter().cloned().zip(0..).collect(),
            calls: CallTracker::default(),
            elections: ElectionChecker::new(names.len()),
            logs: LogChecker::new(names.len()),
            commits: CommitChecker::new(names.len()),
            writes: WriteChecker::new(names.len()),
            was_sent: [false; 4],
            outcome: None,
        }
    }

    /// Returns a message type that the verdict depends on but that no node has sent.
    fn missing_type(&self) -> Option<&'static str> {
        let commit_kinds = [
            AnomalyKind::MinorityCommit,
            AnomalyKind::OldTermCommit,
            AnomalyKind::AckBeforeCommit,
            AnomalyKind::LostCommit,
        ];
        let count = match &self.outcome {
            Some(Ok(anomaly)) if !commit_kinds.contains(&anomaly.kind) => 2,
            _ => MESSAGE_TYPES.len(),
        };
        (0..count)
            .find(|i| !self.was_sent[*i])
            .map(|i| MESSAGE_TYPES[i])
    }

    /// Checks a message between two nodes, whose indices are `link = [source, destination]`. Fails
    /// with the name of a missing or invalid field.
    fn on_message(&mut self, message: &MessageEvent, link: [usize; 2]) -> Result<(), &'static str> {
        let (fields, [src, dest]) = (RawFields::from_body(&message.body), link);
        let (kind, is_sent) = (
            fields.message_type(),
            message.kind == MessageEventKind::Send,
        );
        let Some(type_index) = MESSAGE_TYPES.iter().position(|name| *name == kind) else {
            if kind.to_ascii_lowercase().contains("snapshot") {
                self.logs.on_snapshot(dest);
            }
            return Ok(());
        };
        self.was_sent[type_index] = true;
        let (is_vote, is_reply, id) = (type_index < 2, type_index % 2 == 1, message.id);
        let result = match (is_reply, is_sent) {
            _ if self.outcome.is_some() => Ok(()),
            (false, true) => {
                let (request, ops) = Request::parse(&fields, is_vote)?;
                self.writes.on_request(id, &request);
                let result = self.on_request(src, id, &request, &ops);
                result.map_err(|violation| violation.with_witnesses([[id; 2]]))
            }
            (false, false) => {
                self.on_delivery(link, id, Request::parse(&fields, is_vote)?.0);
                Ok(())
            }
            (true, true) => {
                let (msg_id, is_success) = message::parse_reply(&fields, is_vote)?;
                let matched = self
                    .calls
                    .match_reply((dest, src, is_vote, msg_id), is_success);
                self.on_reply(link, id, &matched.ok_or("in_reply_to")?, is_success)
            }
            (true, false) => Ok(()),
        };
        if let Err(SafetyViolation(mut anomaly)) = result {
            anomaly.nodes.push(self.names[src].clone());
            self.outcome = Some(Ok(*anomaly));
        }
        Ok(())
    }

    fn on_request(
        &mut self,
        node: usize,
        id: u64,
        request: &Request,
        ops: &[&str],
    ) -> SafetyResult {
        let action = &Action {
            node,
            term: request.term,
            witness: [id; 2],
            names: &self.names,
        };
        let earlier = self.elections.term_before_kill(node);
        if request.is_vote() {
            self.elections
                .check_term(action, earlier, "started an election in")?;
            self.elections.check_candidacy(action, request.base)?;
            return self.logs.check_vote(action, node, request.base);
        }
        self.elections
            .check_term(action, earlier, "acted as leader in")?;
        self.elections.check_leader(action)?;
        // A thread from an earlier leadership may send its old term along with parts of a newer
        // log.
        let newest = self.elections.latest_term(node).map(|record| record.term);
        if newest > Some(action.term) || self.logs.has_newer_leader(node, action.term) {
            return Ok(());
        }
        self.logs.check_log_matching(action, request, ops)?;
        self.commits.check_append(action, request, &self.elections)
    }

    fn on_delivery(&mut self, [src, dest]: [usize; 2], id: u64, request: Request) {
        if !request.is_vote() {
            self.logs.on_delivery(dest, &request);
        }
        let key = (src, dest, request.is_vote(), request.msg_id);
        let delivered = DeliveredRequest {
            id,
            request,
            receiver_term: self.elections.latest_term(dest),
        };
        self.calls.on_delivery(key, delivered);
    }

    fn on_reply(
        &mut self,
        link: [usize; 2],
        id: u64,
        matched: &ReplyMatch,
        is_success: bool,
    ) -> SafetyResult {
        let [node, caller] = link;
        for delivered in &matched.requests {
            let request = &delivered.request;
            let action = &Action {
                node,
                term: request.term,
                witness: [delivered.id, id],
                names: &self.names,
            };
            match (is_success, request.is_vote()) {
                (true, true) => self.elections.record_vote(action, caller),
                (true, false) => {
                    self.commits.record_match(action, request.last());
                    self.writes.on_accept(node, request.last());
                }
                (false, _) if matched.is_certain => self.logs.on_reject(node, request),
                (false, _) => {}
            }
            if is_success && matched.is_certain {
                let (elections, logs) = (&mut self.elections, &mut self.logs);
                let name = &self.names[caller];
                let result = match request.is_vote() {
                    true => elections
                        .check_term(action, delivered.receiver_term, "voted in")
                        .and_then(|()| elections.check_vote(action, caller))
                        .and_then(|()| logs.check_vote(action, caller, request.base)),
                    false => elections
                        .check_term(
                            action,
                            delivered.receiver_term,
                            &format!("followed {name} in"),
                        )
                        .and_then(|()| logs.check_accept(action, request, elections)),
                };
                result.map_err(|violation| violation.with_witnesses([action.witness]))?;
            }
        }
        Ok(())
    }
}

impl Monitor for RaftMonitor {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_event(&mut self, event: &Event) {
        let node_index = |name: &str| self.node_indices.get(name).copied();
        match event {
            Event::Message(message) if message.kind != MessageEventKind::Drop => {
                if let (Some(src), Some(dest)) =
                    (node_index(&message.src), node_index(&message.dest))
                    && src != dest
                    && let Err(field) = self.on_message(message, [src, dest])
                {
                    self.outcome = Some(Err(format!(
                        "Not tested: `{field}` is missing or invalid in this message from {}: \
                         {:.200}",
                        message.src,
                        message.body.get()
                    )));
                }
            }
            Event::Complete(op) if self.outcome.is_none() => self.writes.on_complete(op),
            Event::Node(event) if matches!(event.kind, NodeEventKind::Killed) => {
                if let Some(node) = node_index(&event.node) {
                    self.elections.on_kill(node);
                    self.logs.on_kill(node);
                }
            }
            _ => {}
        }
    }

    fn is_violated(&self) -> bool {
        matches!(self.outcome, Some(Ok(_))) && self.missing_type().is_none()
    }

    fn finish(&mut self) -> CheckResult {
        let (terms, entries) = (self.elections.term_count(), self.commits.committed_count());
        let missing = self.missing_type();
        // Prefer a violation found in the messages, such as a minority commit, over a write that
        // was acknowledged too early, which is usually its consequence.
        let end = self.outcome.take().or(self.writes.violation.take().map(Ok));
        let result = match (end, missing) {
            (Some(Err(reason)), _) => CheckResult::unknown(NAME, reason),
            (_, Some(kind)) => CheckResult::unknown(
                NAME,
                format!("Not tested: no node sent {kind}. See `splitbrain explain raft`."),
            ),
            (Some(Ok(anomaly)), None) => CheckResult::from_anomalies(NAME, vec![anomaly], ""),
            (None, None) => CheckResult::valid(NAME, "No message violated Raft's rules.")
                .require_coverage(entries as u64, "no leader committed an entry"),
        };
        result
            .with_stat("terms", terms)
            .with_stat("committed", entries)
    }
}
