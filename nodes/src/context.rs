//! The interface of a node to its environment: messages, calls, timers, storage, log, randomness.

use std::collections::BTreeMap;

use protocol::{RawValue, Service};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde::Serialize;

use crate::calls::Calls;
use crate::{Failure, Message, Outputs};

/// The line in storage that marks an incarnation. Records are JSON, so none can equal it.
pub(crate) const INCARNATION: &str = "life";

/// The interface of a node to its environment. It collects effects, which the driver executes.
///
/// Bodies are anything that serialises to a JSON object; `()` is a body without further fields.
#[derive(Debug)]
pub struct Context {
    pub(crate) node_id: String,
    pub(crate) node_ids: Vec<String>,
    pub(crate) now_ns: u64,
    pub(crate) wall_offset_ns: i64,
    pub(crate) out: Outputs,
    pub(crate) timers: BTreeMap<&'static str, u64>,
    pub(crate) calls: Calls,
    rng: ChaCha8Rng,
    replies: u64,
    earlier_incarnations: u64,
    incarnation: Option<u64>,
    last_call: u64,
}

impl Context {
    pub(crate) fn new(seed: u64, wall_offset_ns: i64, earlier_incarnations: u64) -> Self {
        Self {
            node_id: String::new(),
            node_ids: Vec::new(),
            now_ns: 0,
            wall_offset_ns,
            out: Outputs::default(),
            timers: BTreeMap::new(),
            calls: Calls::default(),
            rng: ChaCha8Rng::seed_from_u64(seed),
            replies: 0,
            earlier_incarnations,
            incarnation: None,
            last_call: 0,
        }
    }

    /// This node's id; empty before `init`.
    #[must_use]
    pub fn node_id(&self) -> &str {
        &self.node_id
    }

    /// The ids of all other nodes.
    pub fn peers(&self) -> impl Iterator<Item = &str> {
        let others = self.node_ids.iter().filter(|id| **id != self.node_id);
        others.map(String::as_str)
    }

    /// The first of all nodes, which is the same for each of them.
    #[must_use]
    pub fn primary(&self) -> &str {
        self.node_ids.first().map_or("", String::as_str)
    }

    /// Monotonic time, from an arbitrary origin before the start.
    #[must_use]
    pub fn now_ns(&self) -> u64 {
        self.now_ns
    }

    /// Wall-clock time since 1970. It may jump.
    #[must_use]
    pub fn wall_ns(&self) -> u64 {
        self.now_ns.saturating_add_signed(self.wall_offset_ns)
    }

    /// The node's random number generator.
    pub fn rng(&mut self) -> &mut ChaCha8Rng {
        &mut self.rng
    }

    /// The number of this incarnation, from 1, unique among those of the node. The first use is
    /// stored; an incarnation that never calls this is not counted.
    pub fn incarnation(&mut self) -> u64 {
        if let Some(incarnation) = self.incarnation {
            return incarnation;
        }
        self.out.stored.extend_from_slice(INCARNATION.as_bytes());
        self.out.stored.push(b'\n');
        *self.incarnation.insert(self.earlier_incarnations + 1)
    }

    /// Appends a record to storage, which [`Node::recover`](crate::Node::recover) gets in later
    /// incarnations. It is durable before anything sent in this step leaves the node.
    pub fn store(&mut self, record: &impl Serialize) {
        // Writing to memory cannot fail, and all keys of records are valid in JSON.
        let _ = serde_json::to_writer(&mut self.out.stored, record);
        self.out.stored.push(b'\n');
    }

    /// Writes a line to stderr.
    pub fn log(&mut self, text: &str) {
        self.out.stderr.extend_from_slice(text.as_bytes());
        self.out.stderr.push(b'\n');
    }

    /// Schedules [`Node::timer`](crate::Node::timer) with this name after this delay. There is one
    /// timer per name; setting it again replaces it.
    pub fn set_timer(&mut self, name: &'static str, after_ns: u64) {
        self.timers.insert(name, self.now_ns + after_ns);
    }

    /// Cancels a timer.
    pub fn cancel_timer(&mut self, name: &'static str) {
        self.timers.remove(name);
    }

    /// Sends a message without expecting a reply.
    pub fn send(&mut self, dest: &str, kind: &str, body: impl Serialize) {
        let head = Head {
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
        let node_id = match self.node_id.as_str() {
            "" => request.dest.clone().into_owned(),
            id => id.to_owned(),
        };
        self.reply_from(&node_id, &request.src, msg_id, kind, body);
    }

    /// Replies to a request of which only the client and the id were kept.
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
        let head = Head {
            kind,
            msg_id: Some(self.replies),
            in_reply_to: Some(msg_id),
        };
        self.replies += 1;
        write_line(&mut self.out.stdout, node_id, client, &head, &body);
    }

    /// Replies to a request with an error.
    pub fn reply_error(&mut self, request: &Message, failure: &Failure) {
        #[derive(Serialize)]
        struct Body<'a> {
            code: i64,
            text: &'a str,
        }
        let Failure { code, text } = failure;
        self.reply(request, "error", Body { code: *code, text });
    }

    /// Calls a peer: the message is sent now, and again every `retry_ns` until the peer replies
    /// with anything but an error. This tolerates lost, duplicated and reordered messages and
    /// restarts of the peer, which may get the message several times, also after its reply. Returns
    /// the call's id, which [`Node::answered`](crate::Node::answered) gets exactly once.
    pub fn call(&mut self, dest: &str, kind: &str, body: impl Serialize, retry_ns: u64) -> u64 {
        let line = self.request(dest, kind, &body);
        self.calls
            .add(self.last_call, dest, line, self.now_ns, retry_ns);
        self.last_call
    }

    /// Asks a service, once. Returns the id with which [`Node::answered`](crate::Node::answered)
    /// gets the reply, which may be an error.
    pub fn ask(&mut self, service: Service, kind: &str, body: impl Serialize) -> u64 {
        self.request(service.name(), kind, &body);
        self.last_call
    }

    /// Sends a request with the next id, and returns its line.
    fn request(&mut self, dest: &str, kind: &str, body: &impl Serialize) -> Vec<u8> {
        // A reply to a call of an earlier incarnation must not match a call of this one.
        self.last_call = self.last_call.max(self.incarnation() << 32) + 1;
        let head = Head {
            kind,
            msg_id: Some(self.last_call),
            in_reply_to: None,
        };
        let mut line = Vec::new();
        write_line(&mut line, &self.node_id, dest, &head, body);
        self.out.stdout.extend_from_slice(&line);
        line
    }

    /// Cancels a call; a reply that is still in flight is ignored.
    pub fn cancel_call(&mut self, call: u64) {
        self.calls.cancel(call);
    }
}

/// The fields that come first in a body.
struct Head<'a> {
    kind: &'a str,
    msg_id: Option<u64>,
    in_reply_to: Option<&'a RawValue>,
}

/// Writes a whole line: envelope, head, the body's own fields. Writing to memory cannot fail.
fn write_line(out: &mut Vec<u8>, src: &str, dest: &str, head: &Head, body: &impl Serialize) {
    let json = |out: &mut Vec<u8>, label: &str, text: &str| {
        out.extend_from_slice(label.as_bytes());
        let _ = serde_json::to_writer(out, text);
    };
    json(out, "{\"src\":", src);
    json(out, ",\"dest\":", dest);
    json(out, ",\"body\":{\"type\":", head.kind);
    if let Some(id) = head.msg_id {
        out.extend_from_slice(b",\"msg_id\":");
        out.extend_from_slice(id.to_string().as_bytes());
    }
    if let Some(id) = head.in_reply_to {
        out.extend_from_slice(b",\"in_reply_to\":");
        out.extend_from_slice(id.get().as_bytes());
    }
    let fields = out.len();
    let _ = serde_json::to_writer(&mut *out, body);
    match &out[fields..] {
        // The body's opening brace becomes the comma after the head.
        [b'{', b'"', ..] => out[fields] = b',',
        _ => {
            out.truncate(fields);
            out.push(b'}');
        }
    }
    out.extend_from_slice(b"}\n");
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
    fn a_reply_repeats_the_number_as_it_was_written() {
        let mut ctx = context();
        let line = br#"{"src":"c1","dest":"n0","body":{"type":"read","msg_id":1.50}}"#;
        let request = Message::parse(line).expect("well-formed");
        ctx.reply(&request, "read_ok", json!({"value": 3}));
        ctx.reply(&request, "read_ok", ());
        assert_eq!(
            stdout(&ctx),
            concat!(
                r#"{"src":"n0","dest":"c1","body":{"type":"read_ok","msg_id":0,"in_reply_to":1.50,"value":3}}"#,
                "\n",
                r#"{"src":"n0","dest":"c1","body":{"type":"read_ok","msg_id":1,"in_reply_to":1.50}}"#,
                "\n"
            )
        );
    }

    #[test]
    fn calls_of_two_lives_never_share_an_id() {
        let mut first = context();
        let (a, b) = (
            first.call("n1", "x", (), 1_000),
            first.call("n1", "x", (), 1_000),
        );
        assert_eq!(first.out.stored, b"life\n");
        let mut second = Context::new(1, 0, 1);
        let c = second.call("n1", "x", (), 1_000);
        assert!(a != b && a != c && b != c, "{a} {b} {c}");
    }

    #[test]
    fn the_wall_clock_is_the_clock_with_an_offset() {
        let mut ctx = Context::new(1, 1_700_000_000_000_000_000, 0);
        ctx.now_ns = 5;
        assert_eq!(ctx.wall_ns(), 1_700_000_000_000_000_005);
    }
}
