//! Checks the safety rules of Raft from its messages, in time linear in their total size. See
//! Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm* (2014), figures 2
//! and 3.
//!
//! The monitor stops at the first violation, because later ones are usually its consequences. It
//! makes no assumptions about the first log index, no-op entries, or the order of a node's threads.
//! It sees only messages, so it allows for entries that a leader appended but never sent.
//!
//! - `table` and `captures` map a program's messages to Raft's, and `message` parses them.
//!   `coverage` reports the parts of the table that matched nothing.
//! - `calls` matches replies to requests, and `membership` follows the configurations.
//! - `rules` passes each message to `elections`, `leaders`, `logs`, `commits`, `snapshots` and
//!   `writes`, which implement the rules.
//!
//! The tests are in `harness/tests/zoo`. They run a correct Raft under many interleavings, as well
//! as buggy variants.

mod calls;
mod captures;
mod commits;
mod coverage;
mod elections;
mod leaders;
mod logs;
mod membership;
mod message;
mod rules;
mod snapshots;
mod table;
mod writes;

use checker::report::{Anomaly, AnomalyKind, CheckResult};

use crate::client::generator::RunSetup;
use crate::event::{Event, MessageEvent, MessageEventKind, NodeEventKind};
use crate::monitor::{Monitor, MonitorFactory, MonitorSettings};
use crate::rules::RawFields;
use coverage::Coverage;
use message::{InvalidField, Message};
use rules::Rules;
use table::Kind;
pub(crate) use table::{RaftTable, RawRaftTable};

/// The monitors of this module, by their names in workload files.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] =
    &[(NAME, |setup| RaftTable::built_in().create(setup))];

impl MonitorSettings for RaftTable {
    fn create(&self, setup: &RunSetup<'_>) -> Box<dyn Monitor + '_> {
        Box::new(RaftMonitor::new(self, setup.node_ids))
    }
}

/// The name of the check.
pub(crate) const NAME: &str = "raft";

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

/// The monitor that checks Raft's rules on the messages that a table describes.
pub(crate) struct RaftMonitor<'a> {
    table: &'a RaftTable,
    names: Vec<String>,
    rules: Rules,
    coverage: Coverage<'a>,
    /// The first violation (`Ok`), or the reason that no verdict is possible (`Err`). `None` until
    /// either is found.
    outcome: Option<Result<Anomaly, String>>,
}

impl<'a> RaftMonitor<'a> {
    pub(crate) fn new(table: &'a RaftTable, names: &[String]) -> Self {
        let stranger = table.initial_voters.iter().find(|one| !names.contains(one));
        Self {
            table,
            names: names.to_vec(),
            rules: Rules::new(table, names),
            coverage: Coverage::new(table),
            outcome: stranger.map(|name| {
                Err(format!(
                    "Not tested: `initial_voters` has {name}, but the nodes are {}.",
                    names.join(", ")
                ))
            }),
        }
    }

    /// Checks a message between two nodes, whose indices are `link = [source, destination]`. Fails
    /// with the path of a missing or invalid field.
    fn on_message(&mut self, event: &MessageEvent, link: [usize; 2]) -> Result<(), InvalidField> {
        let (fields, [src, dest]) = (RawFields::from_body(&event.body), link);
        let Some(message) = Message::recognize(self.table, &fields) else {
            if self.coverage.on_unrecognized(&fields) {
                self.rules.logs.on_unknown_snapshot(dest);
            }
            return Ok(());
        };
        self.coverage.on_message(&message, &fields);
        let (is_reply, id) = (message.kind.request().is_some(), event.id);
        let result = match (is_reply, event.kind == MessageEventKind::Send) {
            _ if self.outcome.is_some() => Ok(()),
            (false, true) => {
                let (request, payloads) = message.request()?;
                let action = &Action {
                    node: src,
                    term: request.term,
                    witness: [id; 2],
                    names: &self.names,
                };
                let voters = message.captures.get("voters").map(|voters| voters.get());
                let result = self.rules.on_request(action, &request, &payloads, voters);
                result.map_err(|violation| violation.with_witnesses([action.witness]))
            }
            (false, false) => {
                self.rules.on_delivery(link, id, message.request()?.0);
                Ok(())
            }
            (true, true) => {
                let reply = message.reply()?;
                match self.rules.on_reply(link, id, &reply, &self.names) {
                    Some(result) => result,
                    None if reply.kind == Kind::Snapshot => Ok(()),
                    None => return Err(message.invalid_field("in_reply_to")),
                }
            }
            (true, false) => Ok(()),
        };
        if let Err(SafetyViolation(mut anomaly)) = result {
            anomaly.nodes.push(self.names[src].clone());
            self.outcome = Some(Ok(*anomaly));
        }
        Ok(())
    }
}

impl Monitor for RaftMonitor<'_> {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_event(&mut self, event: &Event) {
        let node_index = |name: &str| self.names.iter().position(|other| other == name);
        match event {
            Event::Message(message) if message.kind != MessageEventKind::Drop => {
                if let (Some(src), Some(dest)) =
                    (node_index(&message.src), node_index(&message.dest))
                    && src != dest
                    && let Err(InvalidField { path }) = self.on_message(message, [src, dest])
                {
                    self.outcome = Some(Err(format!(
                        "Not tested: `{path}` is missing or invalid in this message from {}: \
                         {:.200}",
                        message.src,
                        message.body.get()
                    )));
                }
            }
            Event::Complete(op) if self.outcome.is_none() => self.rules.writes.on_complete(op),
            Event::Node(event) if matches!(event.kind, NodeEventKind::Killed) => {
                if let Some(node) = node_index(&event.node) {
                    self.rules.on_kill(node);
                }
            }
            _ => {}
        }
    }

    fn is_violated(&self) -> bool {
        matches!(&self.outcome, Some(Ok(anomaly)) if self.coverage.gap(Some(anomaly)).is_none())
    }

    fn finish(&mut self) -> CheckResult {
        let rules = &mut self.rules;
        let entries = rules.commits.committed_count();
        let suspected = rules.membership.suspected.take().map(Ok);
        let end = suspected.or(self.outcome.take());
        let gap = (self.coverage).gap(end.as_ref().and_then(|end| end.as_ref().ok()));
        // Prefer a violation found in the messages, such as a minority commit, over a write that
        // was acknowledged too early, which is usually its consequence.
        let followers = rules.membership.min_quorum().saturating_sub(1);
        let end = end.or_else(|| rules.writes.violation(followers).map(Ok));
        let result = match (end, gap) {
            (None, Some(reason)) => CheckResult::untested(NAME, reason),
            (Some(Err(reason)), _) | (_, Some(reason)) => CheckResult::unknown(NAME, reason),
            (Some(Ok(mut anomaly)), None) => {
                anomaly.summary += &self.coverage.unseen_fields_note();
                CheckResult::from_anomalies(NAME, vec![anomaly], "")
            }
            (None, None) => {
                let summary = format!(
                    "No message violated Raft's rules.{}{}",
                    rules.membership.skipped_rules_note(),
                    self.coverage.skipped_rules_note()
                );
                CheckResult::valid(NAME, summary)
                    .require_coverage(entries as u64, "no leader committed an entry")
            }
        };
        result
            .with_stat("terms", rules.elections.term_count())
            .with_stat("committed", entries)
    }
}
