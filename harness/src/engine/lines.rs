//! Parses the lines that nodes write to stdout, routes the messages, and reports protocol errors.

use std::sync::Arc;
use std::time::Duration;

use protocol::{BodyHeader, Envelope, EnvelopeError, RawValue, Service};
use serde_json::{Number, Value};
use workloads::event::{DropReason, Excerpt, MessageEventKind, Problem};

use super::Engine;
use super::recorder::{Message, ProblemDetails};

/// The participant that a `src` or `dest` string refers to.
pub(super) enum Address {
    Node(usize),
    Service(Service),
    Client(usize),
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

/// Quotes a line for display. Truncates it, and replaces control characters and invalid UTF-8.
pub(super) fn quote(line: &[u8]) -> String {
    Excerpt::new(line).to_string()
}

impl Engine<'_> {
    /// Handles a line from a node's stdout. Blank lines are ignored.
    pub(super) fn on_line(&mut self, from: usize, line: &[u8]) {
        let line = self.strip_byte_order_mark(from, line);
        if line.iter().all(u8::is_ascii_whitespace) {
            return;
        }
        self.nodes[from].record_line(line);
        self.check_for_storm(from, line);
        match Envelope::parse(line) {
            Ok(envelope) => self.route_envelope(from, &envelope),
            Err(error) => self.report_invalid_line(from, line, &error),
        }
    }

    /// Strips and reports a leading byte order mark, which some runtimes write by default.
    fn strip_byte_order_mark<'l>(&mut self, from: usize, line: &'l [u8]) -> &'l [u8] {
        let Some(rest) = line.strip_prefix("\u{feff}".as_bytes()) else {
            return line;
        };
        let id = &self.nodes[from].id;
        let description = format!("{id} wrote a byte order mark before {}.", quote(rest));
        self.report_problem(
            from,
            Problem::ByteOrderMark,
            description,
            ProblemDetails::default(),
        );
        rest
    }

    fn route_envelope(&mut self, from: usize, envelope: &Envelope<'_>) {
        let body: Arc<RawValue> = Arc::from(envelope.body.to_owned());
        let src = self.intern_address(&envelope.src);
        let dest = self.intern_address(&envelope.dest);
        if *envelope.src != *self.nodes[self.plan.node_of(from)].id {
            self.report_foreign_source(from, envelope);
        }
        let receiver = match (
            self.resolve_address(&envelope.dest),
            self.plan.client_of(from),
        ) {
            // An adapter can only respond.
            (Address::Client(slot), Some(own)) if slot != own => Address::Unknown,
            (Address::Node(_) | Address::Service(_), Some(_)) => Address::Unknown,
            (receiver, _) => receiver,
        };
        if matches!(receiver, Address::Client(_) | Address::Admin) {
            self.nodes[from].compute_time = Duration::ZERO;
        }
        match receiver {
            Address::Node(to) => {
                let message = self.recorder.new_message(&src, &dest, body, from != to);
                self.record_send(from, &message);
                self.send_between_nodes(from, to, &message);
            }
            Address::Service(service) => {
                let dest = self.services.mark_used(service);
                let message = self.recorder.new_message(&src, &dest, body, true);
                self.record_send(from, &message);
                if !self.plan.options.services {
                    self.report_forbidden_service(from, &message);
                }
                self.transmit(from, self.router.service_endpoint(service), &message);
            }
            Address::Client(slot) => {
                let message = self.recorder.new_message(&src, &dest, body, false);
                self.record_send(from, &message);
                self.deliver_to_client(slot, from, &message);
            }
            Address::Admin => {
                let message = self.recorder.new_message(&src, &dest, body, false);
                self.record_send(from, &message);
                self.record_message(MessageEventKind::Deliver, &message, None);
                let msg_id = self.check_in_reply_to(from, &message);
                self.on_admin_reply(from, &message, msg_id);
            }
            Address::Unknown => {
                let message = self.recorder.new_message(&src, &dest, body, false);
                self.record_send(from, &message);
                self.record_drop(&message, DropReason::UnknownDestination);
                self.report_unknown_destination(from, &message);
            }
        }
    }

    /// Delivers a message to a client. Protocol errors in it are attributed to the node `from`.
    pub(super) fn deliver_to_client(&mut self, slot: usize, from: usize, message: &Message) {
        self.record_message(MessageEventKind::Deliver, message, None);
        if let Some(msg_id) = self.check_in_reply_to(from, message) {
            self.on_client_reply(slot, from, message, msg_id);
        }
    }

    /// Resolves an ID such as `n1`, `c2` or `lin-kv` to a participant.
    pub(super) fn resolve_address(&self, id: &str) -> Address {
        if let Some(service) = Service::from_address(id) {
            return Address::Service(service);
        }
        let index = |digits: &str| {
            digits
                .parse::<usize>()
                .ok()
                .filter(|_| is_canonical_decimal(digits))
        };
        if let Some(slot) = id.strip_prefix('c').and_then(index) {
            return match slot {
                0 => Address::Admin,
                s if s <= self.clients.len() => Address::Client(s - 1),
                _ => Address::Unknown,
            };
        }
        match id.strip_prefix('n').and_then(index) {
            Some(node) if node < self.nodes.len() && self.plan.node_of(node) == node => {
                Address::Node(node)
            }
            // Clients that impersonate nodes have custom names.
            _ => match self.clients.iter().position(|client| *client.id == *id) {
                Some(slot) => Address::Client(slot),
                None => Address::Unknown,
            },
        }
    }

    /// Returns `id` as a shared string. Does not allocate for nodes and clients.
    fn intern_address(&self, id: &str) -> Arc<str> {
        match self.resolve_address(id) {
            Address::Node(node) => self.node_id(node),
            Address::Client(slot) => Arc::clone(&self.clients[slot].id),
            Address::Service(_) | Address::Admin | Address::Unknown => id.into(),
        }
    }

    fn report_invalid_line(&mut self, from: usize, line: &[u8], error: &EnvelopeError) {
        let problem = match error {
            _ if self.plan.options.lenient => Problem::StdoutLog,
            EnvelopeError::NotUtf8(_) => Problem::NotUtf8,
            EnvelopeError::NotJson(_) => Problem::NotJson,
            EnvelopeError::NotObject(_) | EnvelopeError::InvalidField { .. } => {
                Problem::BadEnvelope
            }
        };
        let id = &self.nodes[from].id;
        let description = format!(
            "{id} wrote a line that is no message ({error}): {}.",
            quote(line)
        );
        let details = ProblemDetails {
            hint: serialization_hint(line, error)
                .map(str::to_owned)
                .or_else(|| self.logging_hint(problem)),
            ..ProblemDetails::default()
        };
        self.report_problem(from, problem, description, details);
    }

    /// Reports a line of more than `limit` bytes, which was dropped.
    pub(super) fn on_line_too_long(&mut self, from: usize, prefix: &[u8], limit: usize) {
        let id = &self.nodes[from].id;
        let description = format!(
            "{id} wrote a line of more than {limit} bytes, which was dropped; it begins with {}.",
            quote(&prefix[..prefix.len().min(Excerpt::MAX_BYTES)])
        );
        self.report_problem(
            from,
            Problem::LineTooLong,
            description,
            ProblemDetails::default(),
        );
    }

    /// Reports an unterminated last line of a node that exited.
    pub(super) fn on_partial_line(&mut self, from: usize, partial: &[u8]) {
        let node = &self.nodes[from];
        // A process may be killed in the middle of a line.
        if node.unreachable_reason().is_some() {
            return;
        }
        let description = format!(
            "{} ended in the middle of a line: {}.",
            node.id,
            quote(partial)
        );
        self.report_problem(
            from,
            Problem::PartialLine,
            description,
            ProblemDetails::default(),
        );
    }

    /// Reports a `src` that is not the sender's ID. A client's ID is allowed, because nodes
    /// commonly forward requests on behalf of clients.
    fn report_foreign_source(&mut self, from: usize, envelope: &Envelope<'_>) {
        let problem = match self.resolve_address(&envelope.src) {
            Address::Unknown => Problem::UnknownSource,
            Address::Client(_) => return,
            Address::Node(_) | Address::Service(_) | Address::Admin => Problem::ForeignSource,
        };
        let description = format!(
            "{} sent a message with src `{}`, which is not its id: {}.",
            self.nodes[from].id,
            envelope.src,
            quote(envelope.body.get().as_bytes())
        );
        self.report_problem(from, problem, description, ProblemDetails::default());
    }

    fn report_unknown_destination(&mut self, from: usize, message: &Message) {
        let id = &self.nodes[from].id;
        let description = format!(
            "{id} sent a message to `{}`, and there is nobody of this name: {}.",
            message.dest,
            quote(message.body.get().as_bytes())
        );
        let details = ProblemDetails {
            message: Some(message.id),
            ..ProblemDetails::default()
        };
        self.report_problem(from, Problem::UnknownDestination, description, details);
    }

    /// Returns the `in_reply_to` of a message to a client, and reports it if missing or malformed.
    fn check_in_reply_to(&mut self, from: usize, message: &Message) -> Option<u64> {
        let head = BodyHeader::parse(&message.body);
        let parsed = parse_in_reply_to(head.in_reply_to);
        let (problem, detail) = match parsed {
            InReplyTo::Number(msg_id) => return Some(msg_id),
            InReplyTo::Float(_) => (Problem::DecimalNumber, "whose in_reply_to has a point"),
            InReplyTo::Missing => (Problem::MissingInReplyTo, "without in_reply_to"),
            InReplyTo::Invalid => (Problem::BadInReplyTo, "whose in_reply_to is no msg_id"),
        };
        let description = format!(
            "{} sent {} a message {detail}: {}.",
            self.nodes[from].id,
            message.dest,
            quote(message.body.get().as_bytes())
        );
        let details = ProblemDetails {
            message: Some(message.id),
            ..ProblemDetails::default()
        };
        self.report_problem(from, problem, description, details);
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

/// Returns a hint if the line shows a common serialization error, such as a printed Python dict.
fn serialization_hint(line: &[u8], error: &EnvelopeError) -> Option<&'static str> {
    let EnvelopeError::NotJson(_) = error else {
        return None;
    };
    if line.starts_with(b"{'") {
        Some("This is how Python prints a dict. Print json.dumps(...) of it.")
    } else if line.starts_with(b"{ ") && line.ends_with(b" }") {
        Some("This is how JavaScript prints an object. Print JSON.stringify(...) of it.")
    } else if line == b"{" {
        Some("A message must stand on one line: print JSON without indentation.")
    } else if line.starts_with(b"map[") {
        Some("This is how Go prints a map. Print what json.Marshal makes of it.")
    } else if line.starts_with(b"{") && starts_with_json_value(line) {
        Some("Two messages on one line? Each needs a line of its own, with a newline at its end.")
    } else {
        None
    }
}

/// Returns whether `digits` is in canonical decimal form: `7`, but not `07` or `+7`.
fn is_canonical_decimal(digits: &str) -> bool {
    digits.bytes().all(|b| b.is_ascii_digit()) && (digits == "0" || !digits.starts_with('0'))
}

/// Parses `in_reply_to`. Integral floats count, since a language without integers may write `3.0`.
fn parse_in_reply_to(raw: Option<&RawValue>) -> InReplyTo {
    let Some(raw) = raw.filter(|r| r.get() != "null") else {
        return InReplyTo::Missing;
    };
    if let Ok(number) = raw.get().parse() {
        return InReplyTo::Number(number);
    }
    let as_integral = |n: &Number| {
        n.as_f64()
            .filter(|f| f.fract() == 0.0 && (0.0..9e15).contains(f))
    };
    match serde_json::from_str::<Number>(raw.get()) {
        Ok(number) => {
            as_integral(&number).map_or(InReplyTo::Invalid, |f| InReplyTo::Float(f as u64))
        }
        Err(_) => InReplyTo::Invalid,
    }
}
