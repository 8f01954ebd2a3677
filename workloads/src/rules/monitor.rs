//! Checks all rules of a run as messages are sent and delivered.
//!
//! Each message is scanned once to find its type. If any rule applies to that type, the fields that
//! patterns mention are parsed and passed to each such rule.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::EventKind;
use checker::history::{Invocation, Operation};
use checker::report::{AnomalyCollector, CheckResult, Evidence};
use protocol::RawValue;

use super::context::RuleContext;
use super::field_coverage::{FieldCoverage, describe_misspelled_type, describe_unknown_node};
use super::happened_before::VectorClock;
use super::index::RuleIndex;
use super::message::{Fields, Message, MessageMeta, ParticipantId, RawFields};
use super::property::RuleStatus;
use super::recent::BoundedMap;
use super::rule::{MessagePattern, Rule, RuleCondition};
use super::rule_check::{RuleCheck, new_property};
use super::unreadable;
use crate::event::{Event, MessageEvent, MessageEventKind, NodeEventKind};
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// The maximum number of message types to list when a rule was not tested.
const MAX_TYPES: usize = 20;

/// The statistic that counts the messages to which a rule applied.
const MATCHES_STAT: &str = "messages";

/// The monitor that checks all message rules of a workload.
pub(crate) struct RulesMonitor<'a> {
    rules: Vec<RuleCheck<'a>>,
    index: RuleIndex<'a>,
    context: RuleContext,
    /// Undelivered messages, by ID. A dropped message is kept, because a duplicate may still
    /// arrive.
    in_flight: BoundedMap<u64, InFlight>,
    /// The delivered requests.
    requests: BoundedMap<RequestKey, Request>,
    /// The message types that nodes have sent.
    types: BTreeSet<String>,
    /// The number of messages that nodes have sent.
    sent_count: u64,
    is_interrupted: bool,
    /// The node, type and key of each operation in the current pass of final operations.
    final_ops: BTreeSet<String>,
    /// The number of these operations that have not succeeded.
    unfinished_final_ops: usize,
}

/// The `msg_id` of a request, with the scope in which it is unique.
#[derive(PartialEq, Eq, Hash)]
struct RequestKey {
    requester: ParticipantId,
    /// The responder if the requester is a node, or else the requester again.
    scope: ParticipantId,
    msg_id: u64,
}

/// The message ID and the body of a request.
struct Request {
    id: u64,
    body: Arc<RawValue>,
}

struct InFlight {
    sent: MessageMeta,
    /// The sender's entry of `delivered_clocks` at the time of sending.
    delivered_clock: Option<VectorClock>,
    /// The sender's entry of `read_clocks` at the time of sending.
    read_clock: Option<VectorClock>,
    /// The `msg_id`, if a rule may need this message as a request.
    msg_id: Option<u64>,
    /// Whether any rule needs to see the delivery.
    needs_delivery: bool,
}

impl<'a> RulesMonitor<'a> {
    /// Creates a monitor for `rules`, each paired with the name of its check.
    pub(crate) fn new(rules: &[(&'a str, &'a Rule)], nodes: &[String]) -> Self {
        let mut checks = Vec::new();
        let mut definitions = Vec::new();
        for &(name, rule) in rules {
            let status = RuleStatus {
                rule,
                checked_count: 0,
                fields: FieldCoverage::new(rule),
                anomalies: AnomalyCollector::new(),
                unknown_reason: describe_unknown_node(rule, nodes),
                is_abandoned: false,
            };
            checks.push(RuleCheck {
                name,
                property: new_property(&rule.condition),
                status,
            });
            definitions.push(rule);
        }

        Self {
            rules: checks,
            index: RuleIndex::new(&definitions),
            context: RuleContext::new(nodes),
            in_flight: BoundedMap::default(),
            requests: BoundedMap::default(),
            types: BTreeSet::new(),
            sent_count: 0,
            is_interrupted: false,
            final_ops: BTreeSet::new(),
            unfinished_final_ops: 0,
        }
    }

    /// Returns the names of the rules that applied to a message, given the results of all rules.
    pub(crate) fn matched_rules(results: &[CheckResult]) -> Vec<String> {
        let mut names = Vec::new();
        for result in results {
            if let Some(count) = result.stats.get(MATCHES_STAT)
                && count != 0
            {
                names.push(result.name.clone());
            }
        }
        names
    }

    /// Returns the key of a request. Nodes may number their requests per peer, whereas any node may
    /// respond to a client.
    fn request_key(
        &self,
        requester: ParticipantId,
        responder: ParticipantId,
        msg_id: u64,
    ) -> RequestKey {
        let is_from_node = self.context.is_node(requester);
        RequestKey {
            requester,
            scope: if is_from_node { responder } else { requester },
            msg_id,
        }
    }

    /// Returns the request that a message responds to, if it is known.
    fn find_request(&self, sent: &MessageMeta, raw: &RawFields<'_>) -> Option<&Request> {
        let msg_id = raw.get_id("in_reply_to")?;
        let key = self.request_key(sent.dest, sent.src, msg_id);
        self.requests.get(&key)
    }

    fn on_send(&mut self, event: &MessageEvent) {
        let src = self.context.intern(&event.src);
        let dest = self.context.intern(&event.dest);
        let sent = MessageMeta {
            id: event.id,
            time_ns: event.time_ns,
            src,
            dest,
            request: None,
        };

        let raw = RawFields::from_body(&event.body);
        let kind = raw.message_type();
        for check in &mut self.rules {
            check.status.fields.on_message(&kind, &raw);
        }
        if kind == "data"
            && let Some(reason) = raw.unreadable_reason()
        {
            self.on_malformed_http(event.id, &reason);
        }

        if self.context.is_node(src) {
            self.sent_count += 1;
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
        let msg_id = if is_request {
            raw.get_id("msg_id")
        } else {
            None
        };

        let in_flight = InFlight {
            sent,
            delivered_clock: self.context.delivered_clocks.get(src),
            read_clock: self.context.read_clocks.get(src),
            msg_id,
            needs_delivery,
        };
        self.in_flight.insert(event.id, in_flight);
    }

    /// Handles data that hides requests or responses.
    fn on_malformed_http(&mut self, id: u64, reason: &str) {
        let is_http = |pattern: &MessagePattern| {
            pattern.matches_type("request") || pattern.matches_type("response")
        };
        for check in &mut self.rules {
            let rule = check.status.rule;
            if rule.patterns().any(is_http) {
                check.on_unreadable(id, reason, rule.related.iter().any(is_http));
            }
        }
    }

    /// Gives the eventual rules a fresh start if `op` begins a pass, by being the first or a
    /// repetition.
    fn on_final_op(&mut self, op: &Invocation) {
        let id = serde_json::json!([op.node, op.f, op.key]).to_string();
        if self.final_ops.is_empty() || self.final_ops.contains(&id) {
            self.final_ops.clear();
            self.unfinished_final_ops = 0;
            for check in &mut self.rules {
                if check.status.rule.is_eventual {
                    check.property = new_property(&check.status.rule.condition);
                    check.status.anomalies = AnomalyCollector::new();
                }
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
        let Some(in_flight) = self.in_flight.remove(&event.id) else {
            return;
        };
        let mut sent = in_flight.sent;
        sent.time_ns = event.time_ns;

        if self.index.needs_delivered {
            let clock = in_flight.delivered_clock.as_ref();
            self.context.delivered_clocks.receive(&sent, clock);
        }
        if !self.context.is_node(sent.dest) {
            return;
        }

        if self.index.needs_read {
            self.context.enqueue_unread(sent, in_flight.read_clock);
        }
        if let Some(msg_id) = in_flight.msg_id {
            let key = self.request_key(sent.src, sent.dest, msg_id);
            let body = Arc::clone(&event.body);
            self.requests.insert(key, Request { id: sent.id, body });
        }
        if in_flight.needs_delivery {
            let raw = RawFields::from_body(&event.body);
            self.dispatch(event, sent, &raw, &raw.message_type());
        }
    }

    /// Records a successful final operation, or an indeterminate outcome.
    fn record_outcome(&mut self, op: &Operation) {
        match op.completion.kind {
            EventKind::Ok if op.invocation.is_final => {
                self.unfinished_final_ops = self.unfinished_final_ops.saturating_sub(1);
            }
            EventKind::Info if let Some(request) = op.invocation.message => {
                let first = self.context.first_indeterminate.unwrap_or(request);
                self.context.first_indeterminate = Some(first.min(request));
            }
            _ => {}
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

        let src = &*event.src;
        let dest = &*event.dest;
        let mut request_fields = None;
        if let Some(request) = self.find_request(&sent, raw) {
            sent.request = Some(request.id);
            if !interest.request.is_empty() {
                let raw_request = RawFields::from_body(&request.body);
                request_fields = Some(raw_request.parse(&interest.request, dest, src));
            }
        }

        let envelope = interest.envelope.iter().map(|&name| match name {
            "src" => (name, src.into()),
            "dest" => (name, dest.into()),
            "type" => (name, kind.into()),
            _ => (name, sent.id.into()),
        });

        let message = Message {
            sent,
            kind,
            text: event.body.get(),
            fields: raw.parse(&interest.fields, src, dest),
            request: request_fields,
            envelope: Fields {
                values: envelope.collect(),
                unreadable: Vec::new(),
            },
        };

        if unreadable::is_possible(&message) {
            for &index in &interest.on_send {
                self.rules[index].screen(&message);
            }
        }

        let context = &self.context;
        if event.kind == MessageEventKind::Send {
            for &index in &interest.on_send {
                let check = &mut self.rules[index];
                check.property.on_send(&message, context, &mut check.status);
            }
        } else {
            for &index in &interest.on_deliver {
                let check = &mut self.rules[index];
                check
                    .property
                    .on_deliver(&message, context, &mut check.status);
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

    /// Returns the reason why the run has not tested a rule, if there is one.
    fn describe_gap(&self, status: &RuleStatus<'_>) -> Option<String> {
        let rule = status.rule;
        if let Some(gap) = status.fields.describe_gap() {
            return Some(gap);
        }
        if let Some(gap) = describe_misspelled_type(rule, &self.types) {
            return Some(gap);
        }

        let has_avoided_message =
            rule.forbids_messages() && rule.when.iter().any(|when| self.was_exercised(when));
        if status.checked_count > 0 || has_avoided_message {
            return None;
        }

        let patterns = rule.format_patterns();
        let wanted = match rule.condition {
            RuleCondition::LeadsTo => patterns.join(" and then "),
            // An allowlist has no `when`, so its first pattern stands in.
            _ => patterns[..rule.when.len().max(1)].join(" or "),
        };

        let types: Vec<&str> = self.types.iter().map(String::as_str).collect();
        Some(format!(
            "Not tested: no node sent {wanted}. Message types seen: {}.",
            types.join(", ")
        ))
    }

    fn to_check_result(&self, name: &str, status: RuleStatus<'_>) -> CheckResult {
        if status.rule.is_eventual && (self.is_interrupted || !self.is_final_pass_complete()) {
            let reason = "Not tested: `eventually` needs final operations that all succeed.";
            return CheckResult::untested(name, reason);
        }

        let gap = self.describe_gap(&status);
        let holds = status.anomalies.is_empty();
        let result = if holds && let Some(reason) = status.unknown_reason {
            CheckResult::unknown(name, reason)
        } else if holds && let Some(gap) = gap {
            CheckResult::untested(name, gap)
        } else {
            let pass_summary = format!("{}.", status.rule.title);
            let count = if status.rule.forbids_messages() {
                self.sent_count
            } else {
                status.checked_count
            };
            let evidence = Evidence::new(count, "message").ok_or("no message matched the rule");
            status.anomalies.into_result(name, &pass_summary, evidence)
        };
        result.with_stat(MATCHES_STAT, status.checked_count)
    }
}

impl Monitor<Vec<CheckResult>> for RulesMonitor<'_> {
    fn name(&self) -> &'static str {
        "rules"
    }

    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        self.context.now_ns = event.time_ns();
        if self.rules.is_empty() {
            return;
        }

        self.context.excused_until_ns = faults.excused_until_ns();
        match event {
            Event::Message(message) => match message.kind {
                MessageEventKind::Send => self.on_send(message),
                MessageEventKind::Deliver => self.on_deliver(message),
                MessageEventKind::Drop => {}
            },

            Event::Node(event) => {
                let node = self.context.intern(&event.node);
                self.context.on_node_event(node, &event.kind);
                if let NodeEventKind::Killed | NodeEventKind::Stopped(_) = event.kind {
                    for check in &mut self.rules {
                        check.property.on_kill(node);
                    }
                }
            }
            Event::Invoke(op) if op.is_final => self.on_final_op(op),
            Event::Invoke(_) | Event::Fault(_) => {}
            Event::Complete(op) => self.record_outcome(op),
        }
    }

    fn on_next_round(&mut self) {
        self.final_ops.clear();
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn is_violated(&self) -> bool {
        self.rules
            .iter()
            .any(|check| !check.status.anomalies.is_empty() && !check.status.rule.is_eventual)
    }

    fn is_eventual(&self) -> bool {
        self.rules.iter().any(|check| check.status.rule.is_eventual)
    }

    fn has_converged(&self) -> bool {
        self.rules.iter().all(|check| {
            let holds = check.status.anomalies.is_empty() && self.unfinished_final_ops == 0;
            let needs_another_pass = check.status.rule.is_eventual && !holds;
            !check.property.has_pending() && !needs_another_pass
        })
    }

    fn finish(&mut self) -> Vec<CheckResult> {
        let mut results = Vec::new();
        for mut check in std::mem::take(&mut self.rules) {
            if !self.is_interrupted {
                check.property.finish(&self.context, &mut check.status);
            }
            results.push(self.to_check_result(check.name, check.status));
        }
        results
    }
}
