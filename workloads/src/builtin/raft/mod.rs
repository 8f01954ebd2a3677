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

use checker::report::{Anomaly, AnomalyKind, CheckResult, Evidence};

use crate::client::generator::RunSetup;
use crate::event::{Event, MessageEvent, MessageEventKind, NodeEventKind};
use crate::monitor::{Monitor, MonitorFactory, MonitorSettings};
use crate::rules::RawFields;
use crate::timeline::FaultTimeline;
use coverage::Coverage;
use message::{InvalidField, LogPosition, Message};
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
#[derive(Debug, Clone, Copy)]
struct Witness {
    request: u64,
    reply: u64,
}

impl Witness {
    fn without_reply(request: u64) -> Self {
        Self {
            request,
            reply: request,
        }
    }

    fn has_reply(self) -> bool {
        self.reply != self.request
    }
}

/// The node indices of the sender and the receiver of a message.
#[derive(Clone, Copy)]
struct Link {
    src: usize,
    dest: usize,
}

/// The last entry of a log or snapshot that a node has sent or acknowledged.
#[derive(Debug, Clone, Copy)]
struct LogEnd {
    /// The term of the request.
    term: i64,
    last: LogPosition,
    witness: Witness,
}

impl LogEnd {
    fn new(action: &Action<'_>, last: LogPosition) -> Self {
        Self {
            term: action.term,
            last,
            witness: action.witness,
        }
    }
}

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
        if names.is_empty() {
            String::new()
        } else {
            format!(" ({})", names.join(", "))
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
        let Self(anomaly) = &mut self;
        for witness in witnesses {
            anomaly.messages.extend([witness.request, witness.reply]);
        }
        anomaly.messages.sort_unstable();
        anomaly.messages.dedup();
        self
    }
}

/// A finding after which the monitor checks no further messages.
enum Outcome {
    Violation(Box<Anomaly>),
    /// The reason why no verdict is possible.
    Unknown(String),
}

/// The monitor that checks Raft's rules on the messages that a table describes.
pub(crate) struct RaftMonitor<'a> {
    table: &'a RaftTable,
    names: Vec<String>,
    rules: Rules,
    coverage: Coverage<'a>,
    outcome: Option<Outcome>,
}

impl<'a> RaftMonitor<'a> {
    pub(crate) fn new(table: &'a RaftTable, names: &[String]) -> Self {
        let unknown_voter = table
            .initial_voters
            .iter()
            .find(|voter| !names.contains(voter));
        let outcome = unknown_voter.map(|name| {
            Outcome::Unknown(format!(
                "Not tested: `initial_voters` has {name}, but the nodes are {}.",
                names.join(", ")
            ))
        });

        Self {
            table,
            names: names.to_vec(),
            rules: Rules::new(table, names),
            coverage: Coverage::new(table),
            outcome,
        }
    }

    fn node_index(&self, name: &str) -> Option<usize> {
        self.names.iter().position(|other| other == name)
    }

    /// Returns the link of a message, unless it is not between two different nodes.
    fn link(&self, event: &MessageEvent) -> Option<Link> {
        let src = self.node_index(&event.src)?;
        let dest = self.node_index(&event.dest)?;
        (src != dest).then_some(Link { src, dest })
    }

    /// Handles the sending or the delivery of any message.
    fn on_message(&mut self, event: &MessageEvent) {
        let Some(link) = self.link(event) else {
            return;
        };

        let fields = RawFields::from_body(&event.body);
        let Some(message) = Message::recognize(self.table, &fields) else {
            let may_be_snapshot = self.coverage.on_unrecognized(&fields);
            if may_be_snapshot {
                self.rules.logs.on_unknown_snapshot(link.dest);
            }
            return;
        };

        self.coverage.on_message(&message, &fields);
        if self.outcome.is_some() {
            return;
        }

        let is_reply = message.kind.request().is_some();
        let result = if is_reply {
            self.on_reply(event, link, &message)
        } else {
            self.on_request(event, link, &message)
        };

        if let Err(InvalidField { path }) = result {
            self.outcome = Some(Outcome::Unknown(format!(
                "Not tested: `{path}` is missing or invalid in this message from {}: {:.200}",
                event.src,
                event.body.get()
            )));
        }
    }

    fn on_request(
        &mut self,
        event: &MessageEvent,
        link: Link,
        message: &Message<'_>,
    ) -> Result<(), InvalidField> {
        let (request, payloads) = message.request()?;
        if event.kind == MessageEventKind::Deliver {
            self.rules.on_delivery(link, event.id, request);
            return Ok(());
        }

        let witness = Witness::without_reply(event.id);
        let action = Action {
            node: link.src,
            term: request.term,
            witness,
            names: &self.names,
        };

        let voters = message.captures.get("voters").map(|voters| voters.get());
        if let Err(violation) = self.rules.on_request(&action, &request, &payloads, voters) {
            self.report(link.src, violation.with_witnesses([witness]));
        }
        Ok(())
    }

    fn on_reply(
        &mut self,
        event: &MessageEvent,
        link: Link,
        message: &Message<'_>,
    ) -> Result<(), InvalidField> {
        if event.kind == MessageEventKind::Deliver {
            return Ok(());
        }

        let reply = message.reply()?;
        match self.rules.on_reply(link, event.id, &reply, &self.names) {
            Some(Ok(())) => {}
            Some(Err(violation)) => self.report(link.src, violation),
            None if reply.kind == Kind::Snapshot => {}
            None => return Err(message.invalid_field("in_reply_to")),
        }
        Ok(())
    }

    fn report(&mut self, node: usize, violation: SafetyViolation) {
        let SafetyViolation(mut anomaly) = violation;
        anomaly.nodes.push(self.names[node].clone());
        self.outcome = Some(Outcome::Violation(anomaly));
    }

    /// Returns the result of the check, without its statistics.
    fn take_result(&mut self) -> CheckResult {
        let message_violation = match (self.rules.membership.suspected.take(), self.outcome.take())
        {
            (Some(suspected), _) => Some(suspected),
            (None, Some(Outcome::Violation(anomaly))) => Some(*anomaly),
            (None, Some(Outcome::Unknown(reason))) => return CheckResult::unknown(NAME, reason),
            (None, None) => None,
        };
        let gap = self.coverage.gap(message_violation.as_ref());

        // Prefer a violation found in the messages, such as a minority commit, over a write that
        // was acknowledged too early, which is usually its consequence.
        let followers = self.rules.membership.min_quorum().saturating_sub(1);
        let violation = message_violation.or_else(|| self.rules.writes.violation(followers));

        match (violation, gap) {
            (None, Some(reason)) => CheckResult::untested(NAME, reason),
            (Some(_), Some(reason)) => CheckResult::unknown(NAME, reason),
            (Some(mut anomaly), None) => {
                anomaly.summary += &self.coverage.unseen_fields_note();
                CheckResult::from_anomaly(NAME, anomaly)
            }
            (None, None) => {
                let summary = format!(
                    "No message violated Raft's rules.{}{}",
                    self.rules.membership.skipped_rules_note(),
                    self.coverage.skipped_rules_note()
                );
                let committed_count = self.rules.commits.committed_count() as u64;
                let evidence =
                    Evidence::new(committed_count, "commit").ok_or("no leader committed an entry");
                CheckResult::from_evidence(NAME, &summary, evidence)
            }
        }
    }
}

impl Monitor for RaftMonitor<'_> {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        match event {
            Event::Message(message) if message.kind != MessageEventKind::Drop => {
                self.on_message(message);
            }
            Event::Complete(op) if self.outcome.is_none() => self.rules.writes.on_complete(op),
            Event::Node(event)
                if matches!(
                    event.kind,
                    NodeEventKind::Killed | NodeEventKind::Stopped(_)
                ) =>
            {
                if let Some(node) = self.node_index(&event.node) {
                    self.rules.on_kill(node);
                }
            }
            _ => {}
        }
    }

    fn is_violated(&self) -> bool {
        match &self.outcome {
            Some(Outcome::Violation(anomaly)) => self.coverage.gap(Some(anomaly)).is_none(),
            _ => false,
        }
    }

    fn finish(&mut self) -> CheckResult {
        self.take_result()
            .with_stat("terms", self.rules.elections.term_count())
            .with_stat("committed", self.rules.commits.committed_count())
    }
}
