//! Judges all rules of a run while messages are sent and delivered.
//!
//! A message is scanned once and its type looked up. Only if a rule is about that type, the fields
//! that patterns name are built, and each such rule looks into its table.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::EventKind;
use checker::run::{CheckResult, Findings};
use protocol::RawValue;

use super::bounds::{Allowed, AtMost};
use super::context::Context;
use super::happened_before::Clock;
use super::index::Index;
use super::message::{Fields, Message, Participant, RawFields, Sent};
use super::precedence::Precedence;
use super::property::{Groups, Property, Tally};
use super::recent::Recent;
use super::response::Response;
use super::rule::{MessagePattern, Rule, Verb};
use super::values::{Lamport, One, Rises};
use crate::event::{Event, MessageEvent, MessageStep, NodeEventKind};
use crate::monitor::Monitor;

/// Maximum number of message types that are listed where a rule was not tested.
const MAX_TYPES: usize = 20;

/// See the module.
pub(crate) struct RulesMonitor {
    rules: Vec<(&'static str, Box<dyn Property>, Tally)>,
    index: Index,
    context: Context,
    /// By number. A lost message stays, because a duplicate of it may still arrive.
    in_flight: Recent<u64, InFlight>,
    /// By [`Self::link`] and `msg_id`: number and body.
    requests: Recent<([Participant; 2], u64), (u64, Arc<RawValue>)>,
    /// The types of what nodes sent.
    types: BTreeSet<String>,
    is_cut_short: bool,
}

struct InFlight {
    sent: Sent,
    /// The sender's clocks, by delivered and by read messages.
    clocks: [Option<Clock>; 2],
    /// Its `msg_id`, if rules may look at it as a request.
    msg_id: Option<u64>,
    /// Whether a rule is about its delivery.
    is_awaited: bool,
}

fn property(verb: Verb) -> Box<dyn Property> {
    match verb {
        Verb::One(name) => Box::new(One(name, Groups::default())),
        Verb::Rises { variable, strictly } => Box::new(Rises {
            variable,
            strictly,
            last: Groups::default(),
        }),
        Verb::Lamport(name) => Box::new(Lamport(name, Default::default())),
        Verb::AtMost { most, sum } => Box::new(AtMost {
            most,
            sum,
            groups: Groups::default(),
        }),
        Verb::Needs(quorum) => Box::new(Precedence::new(Some(quorum))),
        Verb::NeverAfter => Box::new(Precedence::new(None)),
        Verb::LeadsTo => Box::<Response>::default(),
        Verb::Allowed => Box::new(Allowed),
    }
}

impl RulesMonitor {
    /// The monitor of these rules, each with the name of its check.
    pub(crate) fn new(rules: &[(&'static str, &'static Rule)], nodes: &[String]) -> Self {
        let tally = |rule| Tally {
            rule,
            tested: 0,
            findings: Findings::new(),
            doubt: None,
        };
        let states = rules
            .iter()
            .map(|(name, rule)| (*name, property(rule.verb), tally(*rule)));
        Self {
            rules: states.collect(),
            index: Index::of(&rules.iter().map(|(_, rule)| *rule).collect::<Vec<_>>()),
            context: Context::new(nodes),
            in_flight: Recent::default(),
            requests: Recent::default(),
            types: BTreeSet::new(),
            is_cut_short: false,
        }
    }

    /// Nodes may number their requests for each peer; a client may be answered by any node.
    fn link(&self, asker: Participant, asked: Participant) -> [Participant; 2] {
        [
            asker,
            if self.context.is_node(asker) {
                asked
            } else {
                asker
            },
        ]
    }

    fn on_send(&mut self, event: &MessageEvent) {
        let (src, dest) = (
            self.context.number(&event.src),
            self.context.number(&event.dest),
        );
        let sent = Sent {
            id: event.id,
            time_ns: event.time_ns,
            src,
            dest,
            request: None,
        };
        let raw = RawFields::of(&event.body);
        let kind = raw.kind();
        if self.context.is_node(src) {
            self.context.catch_up(src);
            if !self.types.contains(&*kind)
                && (self.types.len() < MAX_TYPES || self.index.names(&kind))
            {
                self.types.insert(kind.to_string());
            }
        }
        let is_awaited = self.judge(event, sent, &raw, &kind);
        let is_request =
            is_awaited || !self.context.is_node(src) || self.index.may_be_request(&raw);
        let in_flight = InFlight {
            sent,
            clocks: [self.context.delivered.of(src), self.context.read.of(src)],
            msg_id: is_request.then(|| raw.id("msg_id")).flatten(),
            is_awaited,
        };
        self.in_flight.insert(event.id, in_flight);
    }

    fn on_deliver(&mut self, event: &MessageEvent) {
        let Some(InFlight {
            mut sent,
            clocks: [delivered, read],
            msg_id,
            is_awaited,
        }) = self.in_flight.remove(&event.id)
        else {
            return;
        };
        sent.time_ns = event.time_ns;
        if self.index.needs_delivered {
            self.context.delivered.receive(&sent, delivered.as_ref());
        }
        if !self.context.is_node(sent.dest) {
            return;
        }
        if self.index.needs_read {
            self.context.queue(sent, read);
        }
        if let Some(msg_id) = msg_id {
            let key = (self.link(sent.src, sent.dest), msg_id);
            self.requests
                .insert(key, (sent.id, Arc::clone(&event.body)));
        }
        if is_awaited {
            let raw = RawFields::of(&event.body);
            self.judge(event, sent, &raw, &raw.kind());
        }
    }

    /// Passes a step of a message to the rules about it. Returns whether one awaits its delivery.
    fn judge(
        &mut self,
        event: &MessageEvent,
        mut sent: Sent,
        raw: &RawFields<'_>,
        kind: &str,
    ) -> bool {
        let interest = self.index.interest(kind);
        if interest.on_send.is_empty() {
            return false;
        }
        let key = raw
            .id("in_reply_to")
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
                .map(|(_, body)| RawFields::of(body).parse(&interest.request, [dest, src])),
            envelope: Fields(envelope.collect()),
        };
        let is_sent = event.step == MessageStep::Send;
        for number in if is_sent {
            &interest.on_send
        } else {
            &interest.on_deliver
        } {
            let (_, property, tally) = &mut self.rules[*number];
            match is_sent {
                true => property.sent(&message, &self.context, tally),
                false => property.delivered(&message, &self.context, tally),
            }
        }
        !interest.on_deliver.is_empty()
    }

    /// Whether a message that must not come had an occasion: its type came with other fields, or
    /// the type itself is what must not come.
    fn could_have_come(&self, pattern: &MessagePattern) -> bool {
        match pattern.kind {
            Some(kind) if kind != "error" && !pattern.fields.is_empty() => {
                self.types.contains(kind)
            }
            _ => self.types.iter().any(|kind| kind != "init_ok"),
        }
    }

    fn result(&self, name: &str, tally: Tally) -> CheckResult {
        let Tally {
            rule,
            tested,
            findings,
            doubt,
        } = tally;
        let is_absence =
            matches!(rule.verb, Verb::AtMost { most: 0, sum: None }) && rule.others.is_empty();
        let is_tested =
            tested > 0 || is_absence && rule.when.iter().any(|when| self.could_have_come(when));
        let not_tested = || {
            let types: Vec<&str> = self.types.iter().map(String::as_str).collect();
            let wanted = match rule.verb {
                Verb::LeadsTo => rule.messages().join(" and then "),
                _ => rule.messages()[..rule.when.len().max(1)].join(" or "),
            };
            format!(
                "Not tested: no node sent {wanted}. Message types seen: {}.",
                types.join(", ")
            )
        };
        let result = match doubt.or_else(|| (!is_tested).then(not_tested)) {
            Some(doubt) if findings.is_empty() => CheckResult::unknown(name, doubt),
            _ => findings.into_result(name, &format!("{}.", rule.title)),
        };
        result.with_figure("messages", tested)
    }
}

impl Monitor<Vec<CheckResult>> for RulesMonitor {
    fn name(&self) -> &'static str {
        "rules"
    }

    fn on_event(&mut self, event: &Event) {
        self.context.now_ns = event.time_ns();
        match event {
            _ if self.rules.is_empty() => {}
            Event::Message(message) if message.step == MessageStep::Send => self.on_send(message),
            Event::Message(message) if message.step == MessageStep::Deliver => {
                self.on_deliver(message);
            }
            Event::Fault(fault) => self.context.on_fault(fault.begins),
            Event::Node(event) => {
                let node = self.context.number(&event.node);
                self.context.on_node(node, &event.kind);
                if let NodeEventKind::Killed = event.kind {
                    self.rules
                        .iter_mut()
                        .for_each(|(_, property, _)| property.killed(node));
                }
            }
            Event::Complete(op) if op.completion.kind == EventKind::Info => {
                let first = &mut self.context.first_indeterminate;
                *first = first.iter().copied().chain(op.invocation.message).min();
            }
            _ => {}
        }
    }

    fn interrupted(&mut self) {
        self.is_cut_short = true;
    }

    fn is_violated(&self) -> bool {
        self.rules
            .iter()
            .any(|(.., tally)| !tally.findings.is_empty())
    }

    fn has_converged(&self) -> bool {
        !self
            .rules
            .iter()
            .any(|(_, property, _)| property.is_waiting())
    }

    fn finish(&mut self) -> Vec<CheckResult> {
        let rules = std::mem::take(&mut self.rules).into_iter();
        let results = rules.map(|(name, mut property, mut tally)| {
            if !self.is_cut_short {
                property.finish(&self.context, &mut tally);
            }
            self.result(name, tally)
        });
        results.collect()
    }
}
