//! Parses the lines that nodes write to stdout, routes the messages, and reports protocol errors.

use std::sync::Arc;
use std::time::Duration;

use checker::history::EndReason;
use protocol::{BodyHeader, Envelope, EnvelopeError, RawValue, Service};
use serde_json::{Number, Value};
use workloads::event::{DropReason, Excerpt, FormatMistake, MessageEventKind, Problem, Symptom};
use workloads::scenario::Role;

use super::Engine;
use super::ids::ClientId;
use super::recorder::{Message, ProblemDetails};
use super::router::streams::Route;
use super::services::report_forbidden_service;

/// A limit just under 2^53, below which a float represents every integer.
const MAX_EXACT_FLOAT: f64 = 9e15;

/// The participant that a `src` or `dest` string refers to.
#[derive(Clone, Copy)]
pub(super) enum Address {
    Node(usize),
    Service(Service),
    Client(ClientId),
    Admin,
    Unknown,
}

/// The parsed `in_reply_to` field of a message.
enum InReplyTo {
    Missing,
    Number(u64),
    /// An integer written as a float, such as `3.0`.
    Float(u64),
    Invalid,
}

impl Engine<'_> {
    /// Handles a line from a node's stdout. Blank lines are ignored.
    pub(super) fn on_line(&mut self, from: usize, line: &[u8]) {
        let line = self.strip_byte_order_mark(from, line);
        if line.iter().all(u8::is_ascii_whitespace) {
            return;
        }

        self.nodes[from].record_line(line);

        let ops = self.clients.op_count();
        self.storm
            .check_line(&mut self.cx, &self.router, from, line, ops);
        match Envelope::parse(line) {
            Ok(envelope) => self.route_envelope(from, &envelope),
            Err(error) => self.report_invalid_line(from, line, error),
        }
    }

    /// Strips and reports a leading byte order mark, which some runtimes write by default.
    fn strip_byte_order_mark<'l>(&mut self, from: usize, line: &'l [u8]) -> &'l [u8] {
        let Some(rest) = line.strip_prefix("\u{feff}".as_bytes()) else {
            return line;
        };
        let symptom = Symptom::ByteOrderMark(Excerpt::new(rest));
        self.cx
            .report_problem(from, Problem::ByteOrderMark, symptom, ProblemDetails::NONE);
        rest
    }

    fn route_envelope(&mut self, from: usize, envelope: &Envelope<'_>) {
        let sender = &self.nodes[self.plan.layout.node_of(from)];
        if *envelope.src != *sender.id {
            self.report_foreign_source(from, envelope);
        }

        let receiver = self.resolve_receiver(from, &envelope.dest);
        if matches!(receiver, Address::Client(_) | Address::Admin) {
            self.nodes[from].compute_time = Duration::ZERO;
        }

        let src = self.intern_address(&envelope.src);
        let dest = match receiver {
            Address::Service(service) => self.services.mark_used(service),
            _ => self.intern_address(&envelope.dest),
        };
        let body: Arc<RawValue> = Arc::from(envelope.body.to_owned());
        let between_nodes = match receiver {
            Address::Node(to) => from != to,
            Address::Service(_) => true,
            _ => false,
        };

        let message = self.cx.new_message(src, dest, body, between_nodes);
        self.cx.record_send(from, &message);
        self.route_message(from, receiver, &message);
    }

    /// Resolves a `dest`. A participant that the process `from` cannot send to counts as unknown.
    fn resolve_receiver(&self, from: usize, dest: &str) -> Address {
        let receiver = self.resolve_address(dest);
        // An adapter can only respond.
        let own_client = self.cx.client_of(from);
        let is_adapter = own_client.is_some();
        let is_allowed = match receiver {
            Address::Client(client) => !is_adapter || own_client == Some(client),
            Address::Node(to) => !is_adapter && self.nodes[to].role == Role::Node,
            Address::Service(_) => !is_adapter,
            Address::Admin | Address::Unknown => true,
        };
        if is_allowed {
            receiver
        } else {
            Address::Unknown
        }
    }

    fn route_message(&mut self, from: usize, receiver: Address, message: &Message) {
        match receiver {
            Address::Node(to) => {
                let route = Route { from, to };
                let is_held = self.nemesis.intercept(&mut self.cx, route, message);
                if !is_held {
                    self.transmit(from, to, message);
                }
            }
            Address::Service(service) => {
                if !self.plan.options.services {
                    report_forbidden_service(&mut self.cx, from, message);
                }
                self.transmit(from, self.router.service_endpoint(service), message);
            }
            Address::Client(client) => self.deliver_to_client(client, from, message),
            Address::Admin => {
                self.cx
                    .record_message(MessageEventKind::Deliver, message, None);
                let msg_id = self.check_in_reply_to(from, message);
                self.on_admin_reply(from, message, msg_id);
            }
            Address::Unknown => {
                self.cx.record_drop(message, DropReason::UnknownDestination);
                self.report_unknown_destination(from, message);
            }
        }
    }

    /// Delivers a message to a client. Protocol errors in it are attributed to the node `from`.
    pub(super) fn deliver_to_client(&mut self, client: ClientId, from: usize, message: &Message) {
        self.cx
            .record_message(MessageEventKind::Deliver, message, None);
        if let Some(msg_id) = self.check_in_reply_to(from, message) {
            self.clients
                .on_message(&mut self.cx, &self.nodes, from, client, message, msg_id);
        }
    }

    /// Resolves an ID such as `n1`, `c2` or `lin-kv` to a participant.
    pub(super) fn resolve_address(&self, id: &str) -> Address {
        if let Some(service) = Service::from_address(id) {
            return Address::Service(service);
        }

        if let Some(number) = parse_numbered_id(id, 'c') {
            if number == 0 {
                return Address::Admin;
            }
            let client = ClientId(number - 1);
            return match self.clients.name(client) {
                Some(_) => Address::Client(client),
                None => Address::Unknown,
            };
        }

        // Most nodes are named after their index, which saves the search.
        let nodes = &self.nodes[..self.plan.layout.node_count];
        if let Some(index) = parse_numbered_id(id, 'n')
            && let Some(node) = nodes.get(index)
            && *node.id == *id
        {
            return Address::Node(index);
        }
        if let Some(index) = nodes.iter().position(|node| *node.id == *id) {
            return Address::Node(index);
        }

        for client in self.clients.ids() {
            if self.clients.name(client).is_some_and(|name| **name == *id) {
                return Address::Client(client);
            }
        }
        Address::Unknown
    }

    /// Returns `id` as a shared string. Does not allocate for nodes and clients.
    fn intern_address(&self, id: &str) -> Arc<str> {
        match self.resolve_address(id) {
            Address::Node(node) => self.cx.name(node),
            Address::Client(client) => match self.clients.name(client) {
                Some(name) => Arc::clone(name),
                None => id.into(),
            },
            Address::Service(_) | Address::Admin | Address::Unknown => id.into(),
        }
    }

    fn report_invalid_line(&mut self, from: usize, line: &[u8], error: EnvelopeError) {
        let problem = if self.plan.options.lenient {
            Problem::StdoutLog
        } else {
            match error {
                EnvelopeError::NotUtf8(_) => Problem::NotUtf8,
                EnvelopeError::NotJson(_) => Problem::NotJson,
                _ => Problem::BadEnvelope,
            }
        };

        let symptom = Symptom::InvalidLine {
            line: Excerpt::new(line),
            mistake: find_format_mistake(line, &error),
            error,
            language: self.limits.language,
        };
        self.cx
            .report_problem(from, problem, symptom, ProblemDetails::NONE);
    }

    /// Reports a line of more than `limit_bytes`, and ends the run, because that line may not.
    pub(super) fn on_line_too_long(&mut self, from: usize, prefix: &[u8], limit_bytes: usize) {
        let symptom = Symptom::LineTooLong {
            prefix: Excerpt::new(&prefix[..prefix.len().min(Excerpt::MAX_BYTES)]),
            limit_bytes,
        };
        self.cx
            .report_problem(from, Problem::LineTooLong, symptom, ProblemDetails::NONE);
        self.cx.cut_short(EndReason::Violation);
    }

    /// Reports an unterminated last line of a node that exited.
    pub(super) fn on_partial_line(&mut self, from: usize, partial: &[u8]) {
        // A process may be killed in the middle of a line.
        if self.nodes[from].unreachable_reason().is_none() {
            let symptom = Symptom::PartialLine(Excerpt::new(partial));
            self.cx
                .report_problem(from, Problem::PartialLine, symptom, ProblemDetails::NONE);
        }
    }

    /// Records that a node wrote `text` without a terminating newline. This never affects the run
    /// or its verdict, only the explanation of a later timeout.
    pub fn record_unterminated(&mut self, node: usize, text: &[u8]) {
        self.nodes[node].unterminated = Some(text.to_vec());
    }

    /// Reports a `src` that is not the sender's ID. A client's ID is allowed, because nodes
    /// commonly forward requests on behalf of clients.
    fn report_foreign_source(&mut self, from: usize, envelope: &Envelope<'_>) {
        let problem = match self.resolve_address(&envelope.src) {
            Address::Unknown => Problem::UnknownSource,
            Address::Client(_) => return,
            Address::Node(_) | Address::Service(_) | Address::Admin => Problem::ForeignSource,
        };
        let symptom = Symptom::WrongSource {
            src: envelope.src.to_string(),
            body: Excerpt::new(envelope.body.get().as_bytes()),
        };
        self.cx
            .report_problem(from, problem, symptom, ProblemDetails::NONE);
    }

    fn report_unknown_destination(&mut self, from: usize, message: &Message) {
        let symptom = Symptom::UnknownDestination {
            dest: message.dest.to_string(),
            body: message.excerpt(),
        };
        let details = ProblemDetails::message(Some(message.id));
        self.cx
            .report_problem(from, Problem::UnknownDestination, symptom, details);
    }

    /// Returns the `in_reply_to` of a message to a client, and reports it if missing or malformed.
    fn check_in_reply_to(&mut self, from: usize, message: &Message) -> Option<u64> {
        let head = BodyHeader::parse(&message.body);
        let parsed = parse_in_reply_to(head.in_reply_to);
        let problem = match parsed {
            InReplyTo::Number(msg_id) => return Some(msg_id),
            InReplyTo::Float(_) => Problem::DecimalNumber,
            InReplyTo::Missing => Problem::MissingInReplyTo,
            InReplyTo::Invalid => Problem::BadInReplyTo,
        };

        let symptom = Symptom::InReplyTo {
            client: message.dest.to_string(),
            body: message.excerpt(),
        };
        let details = ProblemDetails::message(Some(message.id));
        self.cx.report_problem(from, problem, symptom, details);
        match parsed {
            InReplyTo::Float(msg_id) => Some(msg_id),
            _ => None,
        }
    }
}

/// Returns whether `line` starts with a complete JSON value, regardless of the rest.
fn starts_with_json_value(line: &[u8]) -> bool {
    let mut values = serde_json::Deserializer::from_slice(line).into_iter::<Value>();
    values.next().is_some_and(|value| value.is_ok())
}

/// Recognizes a common serialization error, such as a printed Python dict.
fn find_format_mistake(line: &[u8], error: &EnvelopeError) -> Option<FormatMistake> {
    let EnvelopeError::NotJson(_) = error else {
        return None;
    };
    if line.starts_with(b"{'") {
        Some(FormatMistake::PythonDict)
    } else if line.starts_with(b"{ ") && line.ends_with(b" }") {
        Some(FormatMistake::JavascriptObject)
    } else if line == b"{" {
        Some(FormatMistake::Indented)
    } else if line.starts_with(b"map[") {
        Some(FormatMistake::GoMap)
    } else if line.starts_with(b"{") && starts_with_json_value(line) {
        Some(FormatMistake::TwoMessages)
    } else {
        None
    }
}

/// Returns whether `digits` is in canonical decimal form: `7`, but not `07` or `+7`.
fn is_canonical_decimal(digits: &str) -> bool {
    let has_leading_zero = digits.starts_with('0') && digits != "0";
    !has_leading_zero && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the number in an ID such as `n1` or `c2`, if it starts with `prefix`.
fn parse_numbered_id(id: &str, prefix: char) -> Option<usize> {
    let digits = id.strip_prefix(prefix)?;
    if !is_canonical_decimal(digits) {
        return None;
    }
    digits.parse().ok()
}

/// Parses `in_reply_to`. Integral floats count, since a language without integers may write `3.0`.
fn parse_in_reply_to(raw: Option<&RawValue>) -> InReplyTo {
    let text = match raw.map(RawValue::get) {
        None | Some("null") => return InReplyTo::Missing,
        Some(text) => text,
    };
    if let Ok(number) = text.parse() {
        return InReplyTo::Number(number);
    }

    if let Ok(number) = serde_json::from_str::<Number>(text)
        && let Some(float) = number.as_f64()
        && float.fract() == 0.0
        && (0.0..MAX_EXACT_FLOAT).contains(&float)
    {
        return InReplyTo::Float(float as u64);
    }
    InReplyTo::Invalid
}
