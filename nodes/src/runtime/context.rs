//! The interface of a node to its environment: messages, calls, timers, storage, log, randomness.

use std::collections::BTreeMap;

use protocol::{RawValue, Service};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde::Serialize;

use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::rpc::PendingCalls;

/// The storage line that marks a new incarnation, which is one run of a node from a start to the
/// next kill. It is not valid JSON, so it cannot be confused with a record.
pub(crate) const INCARNATION_MARKER: &str = "life";

/// The outputs from handling one input line or timer event. `stored` must be durable before
/// `stdout` leaves the node.
#[derive(Debug, Default)]
pub struct Outputs {
    /// Bytes to append to the node's storage.
    pub stored: Vec<u8>,
    /// Messages to send, as newline-terminated lines.
    pub stdout: Vec<u8>,
    /// Log output, as newline-terminated lines.
    pub stderr: Vec<u8>,
}

impl Outputs {
    /// Returns the lines of `stdout` without their newlines.
    pub fn lines(&self) -> impl Iterator<Item = &[u8]> {
        self.stdout
            .split_inclusive(|byte| *byte == b'\n')
            .map(|line| line.strip_suffix(b"\n").unwrap_or(line))
    }
}

/// A node's interface to its environment. Collects the messages, storage records and log lines that
/// the node produces, which `Instance` then returns as `Outputs`.
///
/// A message body can be any value that serializes to a JSON object. Pass `()` for a body without
/// additional fields.
#[derive(Debug)]
pub struct Context {
    pub(crate) node_id: String,
    pub(crate) node_ids: Vec<String>,
    pub(crate) now_ns: u64,
    pub(crate) wall_offset_ns: i64,
    pub(crate) out: Outputs,
    /// The deadline of each timer in monotonic nanoseconds, by name.
    pub(crate) timers: BTreeMap<&'static str, u64>,
    pub(crate) calls: PendingCalls,
    /// Whether the current handler's records are synced only after its messages are sent. Only
    /// injected bugs set this.
    pub(crate) syncs_after_sending: bool,
    rng: ChaCha8Rng,
    next_reply_id: u64,
    earlier_incarnations: u64,
    incarnation: Option<u64>,
    last_call_id: u64,
}

impl Context {
    /// Creates the context of a node that has not yet received `init`.
    pub(crate) fn new(seed: u64, wall_offset_ns: i64, earlier_incarnations: u64) -> Self {
        Self {
            node_id: String::new(),
            node_ids: Vec::new(),
            now_ns: 0,
            wall_offset_ns,
            out: Outputs::default(),
            timers: BTreeMap::new(),
            calls: PendingCalls::default(),
            syncs_after_sending: false,
            rng: ChaCha8Rng::seed_from_u64(seed),
            next_reply_id: 0,
            earlier_incarnations,
            incarnation: None,
            last_call_id: 0,
        }
    }

    /// Returns this node's ID, which is empty before `init`.
    #[must_use]
    pub fn node_id(&self) -> &str {
        &self.node_id
    }

    /// Returns the IDs of all other nodes.
    pub fn peers(&self) -> impl Iterator<Item = &str> {
        self.node_ids
            .iter()
            .map(String::as_str)
            .filter(|id| *id != self.node_id)
    }

    /// Returns the first node ID from `init`, which is the same on every node. It is empty before
    /// `init`.
    #[must_use]
    pub fn primary(&self) -> &str {
        self.node_ids.first().map_or("", String::as_str)
    }

    /// Returns the monotonic time in nanoseconds, from an arbitrary origin.
    #[must_use]
    pub fn now_ns(&self) -> u64 {
        self.now_ns
    }

    /// Returns the wall-clock time in nanoseconds since the Unix epoch. This clock can jump.
    #[must_use]
    pub fn wall_ns(&self) -> u64 {
        self.now_ns.saturating_add_signed(self.wall_offset_ns)
    }

    /// Returns the node's seeded random number generator.
    pub fn rng(&mut self) -> &mut ChaCha8Rng {
        &mut self.rng
    }

    /// Returns the incarnation number, which starts at 1 and is unique across restarts of the node.
    ///
    /// The first call after each start appends a marker to storage. Starts during which this method
    /// is never called are not counted.
    pub fn incarnation(&mut self) -> u64 {
        if let Some(incarnation) = self.incarnation {
            return incarnation;
        }

        self.out
            .stored
            .extend_from_slice(INCARNATION_MARKER.as_bytes());
        self.out.stored.push(b'\n');

        let incarnation = self.earlier_incarnations + 1;
        self.incarnation = Some(incarnation);
        incarnation
    }

    /// Appends a record to storage. After a restart, it is passed to
    /// [`Node::recover`](crate::Node::recover). The record is durable before any message from the
    /// current handler leaves the node.
    pub fn store(&mut self, record: &impl Serialize) {
        // Writing to memory cannot fail, and records contain no map keys that JSON cannot
        // represent.
        let _ = serde_json::to_writer(&mut self.out.stored, record);
        self.out.stored.push(b'\n');
    }

    /// Writes a line to stderr.
    pub fn log(&mut self, text: &str) {
        self.out.stderr.extend_from_slice(text.as_bytes());
        self.out.stderr.push(b'\n');
    }

    /// Schedules a call to [`Node::on_timer`](crate::Node::on_timer) after `delay_ns` nanoseconds.
    /// Replaces any timer with the same name.
    pub fn set_timer(&mut self, name: &'static str, delay_ns: u64) {
        self.timers.insert(name, self.now_ns + delay_ns);
    }

    /// Cancels a timer.
    pub fn cancel_timer(&mut self, name: &'static str) {
        self.timers.remove(name);
    }

    /// Sends a message without expecting a reply.
    pub fn send(&mut self, dest: &str, kind: &str, body: impl Serialize) {
        let head = BodyHeader {
            kind,
            msg_id: None,
            in_reply_to: None,
        };
        write_line(&mut self.out.stdout, &self.node_id, dest, &head, &body);
    }

    /// Replies to a request. Requests without a `msg_id` get no reply.
    pub fn reply(&mut self, request: &Message, kind: &str, body: impl Serialize) {
        let Some(msg_id) = request.msg_id else { return };
        // Before `init`, only the envelope contains the node's id.
        let node_id = if self.node_id.is_empty() {
            request.dest.to_string()
        } else {
            self.node_id.clone()
        };
        self.reply_from(&node_id, &request.src, msg_id, kind, body);
    }

    /// Replies to a request that is identified by its client and `msg_id`.
    pub fn reply_to(&mut self, client: &str, msg_id: &RawValue, kind: &str, body: impl Serialize) {
        let node_id = self.node_id.clone();
        self.reply_from(&node_id, client, msg_id, kind, body);
    }

    fn reply_from(
        &mut self,
        node_id: &str,
        client: &str,
        msg_id: &RawValue,
        kind: &str,
        body: impl Serialize,
    ) {
        let head = BodyHeader {
            kind,
            msg_id: Some(self.next_reply_id),
            in_reply_to: Some(msg_id),
        };
        self.next_reply_id += 1;
        write_line(&mut self.out.stdout, node_id, client, &head, &body);
    }

    /// Replies to a request with an error.
    pub fn reply_error(&mut self, request: &Message, error: &ErrorReply) {
        #[derive(Serialize)]
        struct Body<'a> {
            code: i64,
            text: &'a str,
        }

        let body = Body {
            code: error.code,
            text: &error.text,
        };
        self.reply(request, "error", body);
    }

    /// Sends an RPC to a peer, and resends it every `retry_ns` nanoseconds until the peer sends a
    /// reply that is not an error. Returns the call ID, which is passed to
    /// [`Node::on_reply`](crate::Node::on_reply) with the first such reply.
    ///
    /// This tolerates lost, duplicated and reordered messages, and restarts of the peer. The peer
    /// may receive the request several times, even after it has replied.
    pub fn call(&mut self, dest: &str, kind: &str, body: impl Serialize, retry_ns: u64) -> u64 {
        let line = self.send_request(dest, kind, &body);
        self.calls
            .insert(self.last_call_id, dest, line, self.now_ns, retry_ns);
        self.last_call_id
    }

    /// Sends a request to a service, without retries. Returns the call ID, which is passed to
    /// [`Node::on_reply`](crate::Node::on_reply) with the reply. The reply may be an error.
    pub fn call_service(&mut self, service: Service, kind: &str, body: impl Serialize) -> u64 {
        self.send_request(service.name(), kind, &body);
        self.last_call_id
    }

    /// Sends a request with the next call ID, and returns the serialized line.
    fn send_request(&mut self, dest: &str, kind: &str, body: &impl Serialize) -> Vec<u8> {
        // The upper 32 bits of a call ID are the incarnation, so a reply to a call from before a
        // restart cannot match a new call.
        let base_id = self.incarnation() << 32;
        self.last_call_id = self.last_call_id.max(base_id) + 1;

        let head = BodyHeader {
            kind,
            msg_id: Some(self.last_call_id),
            in_reply_to: None,
        };
        let mut line = Vec::new();
        write_line(&mut line, &self.node_id, dest, &head, body);
        self.out.stdout.extend_from_slice(&line);
        line
    }

    /// Cancels a call. A reply that is still in flight is ignored.
    pub fn cancel_call(&mut self, call: u64) {
        self.calls.cancel(call);
    }
}

/// The protocol fields at the start of a message body.
struct BodyHeader<'a> {
    kind: &'a str,
    msg_id: Option<u64>,
    in_reply_to: Option<&'a RawValue>,
}

/// Serializes a message as one line: the envelope, the header, and then the fields of `body`.
/// Errors are ignored, because writing to memory cannot fail.
fn write_line(out: &mut Vec<u8>, src: &str, dest: &str, head: &BodyHeader, body: &impl Serialize) {
    write_line_start(out, src, dest, head);

    let body_start = out.len();
    let _ = serde_json::to_writer(&mut *out, body);
    let has_fields = out[body_start..].starts_with(b"{\"");
    if has_fields {
        // Replace the body's opening brace with a comma, to merge its fields with the header.
        out[body_start] = b',';
    } else {
        out.truncate(body_start);
        out.push(b'}');
    }

    out.extend_from_slice(b"}\n");
}

/// Serializes the envelope and the header of a message, and leaves both JSON objects open.
fn write_line_start(out: &mut Vec<u8>, src: &str, dest: &str, head: &BodyHeader) {
    out.extend_from_slice(b"{\"src\":");
    let _ = serde_json::to_writer(&mut *out, src);
    out.extend_from_slice(b",\"dest\":");
    let _ = serde_json::to_writer(&mut *out, dest);

    out.extend_from_slice(b",\"body\":{\"type\":");
    let _ = serde_json::to_writer(&mut *out, head.kind);
    if let Some(id) = head.msg_id {
        out.extend_from_slice(b",\"msg_id\":");
        out.extend_from_slice(id.to_string().as_bytes());
    }
    if let Some(id) = head.in_reply_to {
        out.extend_from_slice(b",\"in_reply_to\":");
        out.extend_from_slice(id.get().as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn context() -> Context {
        let mut ctx = Context::new(1, 0, 0);
        ctx.node_id = "n0".to_owned();
        ctx
    }

    fn stdout(ctx: &Context) -> &str {
        std::str::from_utf8(&ctx.out.stdout).expect("UTF-8")
    }

    #[test]
    fn reply_echoes_msg_id_verbatim() {
        let mut ctx = context();
        let line = br#"{"src":"c1","dest":"n0","body":{"type":"read","msg_id":1.50}}"#;
        let request = Message::parse(line).expect("well-formed");
        ctx.reply(&request, "read_ok", json!({"value": 3}));
        ctx.reply(&request, "read_ok", ());
        assert_eq!(
            stdout(&ctx),
            concat!(
                r#"{"src":"n0","dest":"c1","body":"#,
                r#"{"type":"read_ok","msg_id":0,"in_reply_to":1.50,"value":3}}"#,
                "\n",
                r#"{"src":"n0","dest":"c1","body":"#,
                r#"{"type":"read_ok","msg_id":1,"in_reply_to":1.50}}"#,
                "\n"
            )
        );
    }

    #[test]
    fn call_ids_are_unique_across_incarnations() {
        let mut ctx = context();
        let first_id = ctx.call("n1", "x", (), 1_000);
        let second_id = ctx.call("n1", "x", (), 1_000);
        assert_eq!(ctx.out.stored, b"life\n");
        assert_ne!(first_id, second_id);

        let mut restarted_ctx = Context::new(1, 0, 1);
        let id_after_restart = restarted_ctx.call("n1", "x", (), 1_000);
        assert_ne!(id_after_restart, first_id);
        assert_ne!(id_after_restart, second_id);
    }

    #[test]
    fn wall_clock_is_monotonic_clock_plus_offset() {
        let mut ctx = Context::new(1, 1_700_000_000_000_000_000, 0);
        ctx.now_ns = 5;
        assert_eq!(ctx.wall_ns(), 1_700_000_000_000_000_005);
    }
}
