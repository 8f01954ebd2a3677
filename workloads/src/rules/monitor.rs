//! Checks all rules of a run as messages are sent and delivered.
//!
//! Each message is scanned once to find its type. If any rule applies to that type, the fields that
//! patterns mention are parsed and passed to each such rule.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::EventKind;
use checker::history::Invocation;
use checker::report::{AnomalyCollector, CheckResult};
use protocol::RawValue;

use super::bounds::{Allowlist, AtMost};
use super::context::RuleContext;
use super::field_coverage::{FieldCoverage, describe_misspelled_type, describe_unknown_node};
use super::happened_before::VectorClock;
use super::index::RuleIndex;
use super::message::{Fields, Message, MessageMeta, ParticipantId, RawFields};
use super::precedence::Precedence;
use super::property::{GroupMap, Property, RuleStatus};
use super::recent::BoundedMap;
use super::response::LeadsTo;
use super::rule::{MessagePattern, Rule, RuleCondition};
use super::values::{Lamport, Monotonic, SameValue};
use crate::event::{Event, MessageEvent, MessageEventKind, NodeEventKind};
use crate::monitor::Monitor;

/// The maximum number of message types to list when a rule was not tested.
const MAX_TYPES: usize = 20;

/// The statistic that counts the messages to which a rule applied.
const MATCHES_STAT: &str = "messages";

/// The monitor that checks all message rules of a workload.
pub(crate) struct RulesMonitor<'a> {
    rules: Vec<(&'a str, Box<dyn Property + 'a>, RuleStatus<'a>)>,
    index: RuleIndex<'a>,
    context: RuleContext,
    /// Undelivered messages, by ID. A dropped message is kept, because a duplicate may still
    /// arrive.
    in_flight: BoundedMap<u64, InFlight>,
    /// The message ID and body of delivered requests, by [`Self::link`] and `msg_id`.
    requests: BoundedMap<([ParticipantId; 2], u64), (u64, Arc<RawValue>)>,
    /// The message types that nodes have sent.
    types: BTreeSet<String>,
    is_interrupted: bool,
    /// The node, type and key of each operation in the current pass of final operations.
    final_ops: BTreeSet<String>,
    /// The number of these operations that have not succeeded.
    unfinished_final_ops: usize,
}

struct InFlight {
    sent: MessageMeta,
    /// The sender's `delivered_clocks` and `read_clocks` entries at the time of sending, in that
    /// order.
    clocks: [Option<VectorClock>; 2],
    /// The `msg_id`, if a rule may need this message as a request.
    msg_id: Option<u64>,
    /// Whether any rule needs to see the delivery.
    needs_delivery: bool,
}

fn new_property(condition: &RuleCondition) -> Box<dyn Property + '_> {
    match condition {
        RuleCondition::SameValue(name) => Box::new(SameValue(name, GroupMap::default())),
        RuleCondition::Monotonic { variable, strictly } => Box::new(Monotonic {
            variable,
            strictly: *strictly,
            last: GroupMap::default(),
        }),
        RuleCondition::Lamport(name) => Box::new(Lamport(name, Default::default())),
        RuleCondition::AtMost { limit, sum } => Box::new(AtMost {
            limit: *limit,
            sum: sum.as_deref(),
            groups: GroupMap::default(),
        }),
        RuleCondition::Needs(quorum) => Box::new(Precedence::new(Some(*quorum))),
        RuleCondition::NeverAfter => Box::new(Precedence::new(None)),
        RuleCondition::LeadsTo => Box::<LeadsTo>::default(),
        RuleCondition::Allowed => Box::new(Allowlist),
    }
}

impl<'a> RulesMonitor<'a> {
    /// Creates a monitor for `rules`, each paired with the name of its check.
    pub(crate) fn new(rules: &[(&'a str, &'a Rule)], nodes: &[String]) -> Self {
        let status = |rule| RuleStatus {
            rule,
            checked_count: 0,
            fields: FieldCoverage::new(rule),
            anomalies: AnomalyCollector::new(),
            unknown_reason: describe_unknown_node(rule, nodes),
        };
        let states = rules
            .iter()
            .map(|(name, rule)| (*name, new_property(&rule.condition), status(*rule)));
        Self {
            rules: states.collect(),
            index: RuleIndex::new(&rules.iter().map(|(_, rule)| *rule).collect::<Vec<_>>()),
            context: RuleContext::new(nodes),
            in_flight: BoundedMap::default(),
            requests: BoundedMap::default(),
            types: BTreeSet::new(),
            is_interrupted: false,
            final_ops: BTreeSet::new(),
            unfinished_final_ops: 0,
        }
    }

    /// Returns the names of the rules that applied to a message, given the results of all rules.
    pub(crate) fn matched_rules(results: &[CheckResult]) -> Vec<String> {
        let has_matched =
            |it: &&CheckResult| it.stats.get(MATCHES_STAT).is_some_and(|count| count != 0);
        results
            .iter()
            .filter(has_matched)
            .map(|it| it.name.clone())
            .collect()
    }

    /// Returns the scope in which a request's `msg_id` is unique. Nodes may number their requests
    /// per peer, whereas any node may respond to a client.
    fn link(&self, requester: ParticipantId, responder: ParticipantId) -> [ParticipantId; 2] {
        [
            requester,
            if self.context.is_node(requester) {
                responder
            } else {
                requester
            },
        ]
    }

    fn on_send(&mut self, event: &MessageEvent) {
        let (src, dest) = (
            self.context.intern(&event.src),
            self.context.intern(&event.dest),
        );
        let sent = MessageMeta {
            id: event.id,
            time_ns: event.time_ns,
            src,
            dest,
            request: None,
        };
        let raw = RawFields::from_body(&event.body);
        let kind = raw.message_type();
        for (.., status) in &mut self.rules {
            status.fields.on_message(&kind, &raw);
        }
        if self.context.is_node(src) {
            self.context.merge_read_messages(src);
            if !self.types.contains(&*kind)
                && (self.types.len() < MAX_TYPES || self.index.contains_type(&kind))
            {
                self.types.insert(kind.to_string());
            }
        }
        let needs_delivery = self.dispatch(event, sent, &raw, &kind);
        let is_request =
            needs_delivery || !self.context.is_node(src) || self.index.may_be_request(&raw);
        let in_flight = InFlight {
            sent,
            clocks: [
                self.context.delivered_clocks.get(src),
                self.context.read_clocks.get(src),
            ],
            msg_id: is_request.then(|| raw.get_id("msg_id")).flatten(),
            needs_delivery,
        };
        self.in_flight.insert(event.id, in_flight);
    }

    /// Gives the eventual rules a fresh start if `op` begins a pass, by being the first or a
    /// repetition.
    fn on_final_op(&mut self, op: &Invocation) {
        let id = serde_json::json!([op.node, op.f, op.key]).to_string();
        if self.final_ops.is_empty() || self.final_ops.contains(&id) {
            self.final_ops.clear();
            self.unfinished_final_ops = 0;
            for (_, property, status) in self.rules.iter_mut().filter(|it| it.2.rule.is_eventual) {
                *property = new_property(&status.rule.condition);
                status.anomalies = AnomalyCollector::new();
            }
        }
        self.final_ops.insert(id);
        self.unfinished_final_ops += 1;
    }

    /// Returns whether there has been a pass of final operations, and all in the latest one
    /// succeeded.
    fn is_final_pass_complete(&self) -> bool {
        !self.final_ops.is_empty() && self.unfinished_final_ops == 0
    }

    fn on_deliver(&mut self, event: &MessageEvent) {
        let Some(InFlight {
            mut sent,
            clocks: [delivered, read],
            msg_id,
            needs_delivery: should_dispatch,
        }) = self.in_flight.remove(&event.id)
        else {
            return;
        };
        sent.time_ns = event.time_ns;
        if self.index.needs_delivered {
            self.context
                .delivered_clocks
                .receive(&sent, delivered.as_ref());
        }
        if !self.context.is_node(sent.dest) {
            return;
        }
        if self.index.needs_read {
            self.context.enqueue_unread(sent, read);
        }
        if let Some(msg_id) = msg_id {
            let key = (self.link(sent.src, sent.dest), msg_id);
            self.requests
                .insert(key, (sent.id, Arc::clone(&event.body)));
        }
        if should_dispatch {
            let raw = RawFields::from_body(&event.body);
            self.dispatch(event, sent, &raw, &raw.message_type());
        }
    }

    /// Passes the send or delivery of a message to the rules for its type. Returns whether any rule
    /// needs to see the delivery.
    fn dispatch(
        &mut self,
        event: &MessageEvent,
        mut sent: MessageMeta,
        raw: &RawFields<'_>,
        kind: &str,
    ) -> bool {
        let interest = self.index.interest(kind);
        if interest.on_send.is_empty() {
            return false;
        }
        let key = raw
            .get_id("in_reply_to")
            .map(|id| (self.link(sent.dest, sent.src), id));
        let request = key.and_then(|key| self.requests.get(&key));
        sent.request = request.map(|(id, _)| *id);
        let (src, dest) = (&*event.src, &*event.dest);
        let envelope = interest.envelope.iter().map(|name| match *name {
            "src" => (*name, src.into()),
            "dest" => (*name, dest.into()),
            "type" => (*name, kind.into()),
            _ => (*name, sent.id.into()),
        });
        let request = request.filter(|_| !interest.request.is_empty());
        let message = Message {
            sent,
            kind,
            text: event.body.get(),
            fields: raw.parse(&interest.fields, [src, dest]),
            request: request
                .map(|(_, body)| RawFields::from_body(body).parse(&interest.request, [dest, src])),
            envelope: Fields(envelope.collect()),
        };
        let is_sent = event.kind == MessageEventKind::Send;
        for rule_index in if is_sent {
            &interest.on_send
        } else {
            &interest.on_deliver
        } {
            let (_, property, status) = &mut self.rules[*rule_index];
            match is_sent {
                true => property.on_send(&message, &self.context, status),
                false => property.on_deliver(&message, &self.context, status),
            }
        }
        !interest.on_deliver.is_empty()
    }

    /// Returns whether nodes had an opportunity to send a forbidden message. If the pattern
    /// restricts the fields of a type, that type must have been sent. Otherwise, any message other
    /// than `init_ok` is enough.
    fn was_exercised(&self, pattern: &MessagePattern) -> bool {
        match &pattern.kind {
            Some(kind) if kind != "error" && !pattern.fields.is_empty() => {
                self.types.contains(kind)
            }
            _ => self.types.iter().any(|kind| kind != "init_ok"),
        }
    }

    fn to_check_result(&self, name: &str, status: RuleStatus<'_>) -> CheckResult {
        let RuleStatus {
            rule,
            checked_count: tested,
            fields,
            anomalies: violations,
            unknown_reason: inconclusive_reason,
        } = status;
        let is_absence = matches!(
            rule.condition,
            RuleCondition::AtMost {
                limit: 0,
                sum: None
            }
        ) && rule.related.is_empty();
        let is_tested =
            tested > 0 || is_absence && rule.when.iter().any(|when| self.was_exercised(when));
        let not_tested = || {
            let types: Vec<&str> = self.types.iter().map(String::as_str).collect();
            let wanted = match rule.condition {
                RuleCondition::LeadsTo => rule.format_patterns().join(" and then "),
                _ => rule.format_patterns()[..rule.when.len().max(1)].join(" or "),
            };
            format!(
                "Not tested: no node sent {wanted}. Message types seen: {}.",
                types.join(", ")
            )
        };
        let gap = fields
            .describe_gap()
            .or_else(|| describe_misspelled_type(rule, &self.types))
            .or_else(|| (!is_tested).then(not_tested));
        let result = match (inconclusive_reason, gap) {
            (Some(reason), _) if violations.is_empty() => CheckResult::unknown(name, reason),
            (_, Some(gap)) if violations.is_empty() => CheckResult::untested(name, gap),
            _ => violations.into_result(name, &format!("{}.", rule.title)),
        };
        result.with_stat(MATCHES_STAT, tested)
    }
}

impl Monitor<Vec<CheckResult>> for RulesMonitor<'_> {
    fn name(&self) -> &'static str {
        "rules"
    }

    fn on_event(&mut self, event: &Event) {
        self.context.now_ns = event.time_ns();
        match event {
            _ if self.rules.is_empty() => {}
            Event::Message(message) if message.kind == MessageEventKind::Send => {
                self.on_send(message);
            }
            Event::Message(message) if message.kind == MessageEventKind::Deliver => {
                self.on_deliver(message);
            }
            Event::Fault(fault) => self.context.on_fault(fault.is_start),
            Event::Node(event) => {
                let node = self.context.intern(&event.node);
                self.context.on_node_event(node, &event.kind);
                if let NodeEventKind::Killed = event.kind {
                    self.rules
                        .iter_mut()
                        .for_each(|(_, property, _)| property.on_kill(node));
                }
            }
            Event::Invoke(op) if op.is_final => self.on_final_op(op),
            Event::Complete(op)
                if op.invocation.is_final && op.completion.kind == EventKind::Ok =>
            {
                self.unfinished_final_ops = self.unfinished_final_ops.saturating_sub(1);
            }
            Event::Complete(op) if op.completion.kind == EventKind::Info => {
                let first = &mut self.context.first_indeterminate;
                *first = first.iter().copied().chain(op.invocation.message).min();
            }
            _ => {}
        }
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn is_violated(&self) -> bool {
        self.rules
            .iter()
            .any(|(.., status)| !status.anomalies.is_empty() && !status.rule.is_eventual)
    }

    fn has_converged(&self) -> bool {
        let holds = |it: &RuleStatus<'_>| it.anomalies.is_empty() && self.unfinished_final_ops == 0;
        self.rules.iter().all(|(_, property, status)| {
            !property.has_pending() && (!status.rule.is_eventual || holds(status))
        })
    }

    fn finish(&mut self) -> Vec<CheckResult> {
        let rules = std::mem::take(&mut self.rules).into_iter();
        let results = rules.map(|(name, mut property, mut status)| {
            if !self.is_interrupted {
                property.finish(&self.context, &mut status);
            }
            match status.rule.is_eventual && (self.is_interrupted || !self.is_final_pass_complete())
            {
                true => CheckResult::untested(
                    name,
                    "Not tested: `eventually` needs final operations that all succeed.",
                ),
                false => self.to_check_result(name, status),
            }
        });
        results.collect()
    }
}
