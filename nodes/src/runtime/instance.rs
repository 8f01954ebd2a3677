//! An in-process node, driven by input lines and an external clock.

use protocol::Service;
use serde::Deserialize;

use crate::runtime::context::{Context, INCARNATION_MARKER, Outputs};
use crate::runtime::message::Message;
use crate::runtime::node::Node;
use crate::runtime::storage::SyncPolicy;

/// The configuration of an [`Instance`].
#[derive(Debug, Clone, Copy, Default)]
pub struct InstanceConfig<'a> {
    /// Seed for the node's random number generator.
    pub seed: u64,
    /// Offset of the wall clock from the `now_ns` passed to [`Instance::on_line`], in nanoseconds.
    pub wall_offset_ns: i64,
    /// The concatenated [`Outputs::stored`] of all earlier incarnations, or empty for a new node. A
    /// last line without a newline is treated as a torn write and ignored.
    pub storage: &'a [u8],
}

/// A node that runs in process.
///
/// To kill the node, drop the instance. To restart it, create a new instance with everything that
/// the node has stored.
pub struct Instance {
    node: Box<dyn Node>,
    ctx: Context,
    pub(crate) sync_policy: SyncPolicy,
}

/// The body of an `init` request.
#[derive(Deserialize)]
struct Init {
    node_id: String,
    node_ids: Vec<String>,
}

impl Instance {
    /// Creates an instance and recovers the node's state from storage. Use [`build`](crate::build)
    /// for a reference node.
    #[must_use]
    pub fn new(mut node: Box<dyn Node>, config: InstanceConfig) -> Self {
        let mut incarnations = 0;
        for record in records(config.storage) {
            match record {
                INCARNATION_MARKER => incarnations += 1,
                _ => node.recover(record),
            }
        }

        let ctx = Context::new(config.seed, config.wall_offset_ns, incarnations);
        Self {
            node,
            ctx,
            sync_policy: SyncPolicy::default(),
        }
    }

    /// Returns the point at which the records in the most recent [`Outputs`] must be synced.
    #[must_use]
    pub fn sync_policy(&self) -> SyncPolicy {
        if self.ctx.syncs_after_sending {
            SyncPolicy::AfterSending
        } else {
            self.sync_policy
        }
    }

    /// Sets the offset of the wall clock from the monotonic clock, in nanoseconds.
    pub fn set_wall_offset_ns(&mut self, wall_offset_ns: i64) {
        self.ctx.wall_offset_ns = wall_offset_ns;
    }

    /// Handles a line of stdin, with or without the newline. `now_ns` must never decrease.
    pub fn on_line(&mut self, now_ns: u64, line: &[u8]) -> Outputs {
        self.ctx.now_ns = now_ns;
        self.ctx.syncs_after_sending = false;

        let line = line.trim_ascii();
        match Message::parse(line) {
            Ok(message) => self.on_message(&message),
            Err(_) if line.is_empty() => {}
            Err(error) => self.ctx.log(&format!("Ignored a line on stdin: {error}.")),
        }
        std::mem::take(&mut self.ctx.out)
    }

    /// Returns the time at which [`Instance::on_timer`] must be called next, or `None` if nothing
    /// is scheduled.
    #[must_use]
    pub fn next_deadline_ns(&self) -> Option<u64> {
        let next_timer_ns = self.ctx.timers.values().min().copied();
        let next_retry_ns = self.ctx.calls.next_retry_ns();
        match (next_timer_ns, next_retry_ns) {
            (Some(timer_ns), Some(retry_ns)) => Some(timer_ns.min(retry_ns)),
            _ => next_timer_ns.or(next_retry_ns),
        }
    }

    /// Runs all timers and retries that are due. Has no effect if none is due.
    pub fn on_timer(&mut self, now_ns: u64) -> Outputs {
        self.ctx.now_ns = now_ns;
        self.ctx.syncs_after_sending = false;

        // Timers run in the order of their deadlines, and their names break ties.
        let mut due_timers = Vec::new();
        for (&name, &deadline_ns) in &self.ctx.timers {
            if deadline_ns <= now_ns {
                due_timers.push((deadline_ns, name));
            }
        }
        due_timers.sort_unstable();

        for (_, name) in due_timers {
            self.ctx.timers.remove(name);
            self.node.on_timer(&mut self.ctx, name);
        }
        self.ctx.calls.retry_due(now_ns, &mut self.ctx.out.stdout);
        std::mem::take(&mut self.ctx.out)
    }

    fn on_message(&mut self, message: &Message) {
        if message.kind == "init" {
            self.on_init(message);
        } else if let Some(call) = message.in_reply_to {
            self.on_reply(call, message);
        } else if self.ctx.node_ids.iter().any(|id| *id == message.src) {
            self.on_peer_message(message);
        } else {
            self.on_request(message);
        }
    }

    /// Passes a reply to the node if it completes a pending call or comes from a service.
    fn on_reply(&mut self, call: u64, reply: &Message) {
        // An error does not complete a call, because a peer that is not yet initialized replies
        // with one.
        let mut has_completed = false;
        if reply.kind != "error" {
            has_completed = self.ctx.calls.complete(call, &reply.src);
        }

        if has_completed || Service::from_address(&reply.src).is_some() {
            self.node.on_reply(&mut self.ctx, call, reply);
        }
    }

    /// Passes a peer's message to the node, and logs any error.
    fn on_peer_message(&mut self, message: &Message) {
        if let Err(error) = self.node.on_peer_message(&mut self.ctx, message) {
            let Message { kind, src, .. } = message;
            let text = format!("Ignored {kind} from {src}: {}", error.text);
            self.ctx.log(&text);
        }
    }

    /// Passes a client's request to the node, and sends any error to the client.
    fn on_request(&mut self, request: &Message) {
        if let Err(error) = self.node.on_request(&mut self.ctx, request) {
            self.ctx.reply_error(request, &error);
        }
    }

    /// Stores the node IDs and starts the node. A repeated `init` is only acknowledged.
    fn on_init(&mut self, message: &Message) {
        let init: Init = match message.parse_body() {
            Ok(init) => init,
            Err(error) => {
                self.ctx.reply_error(message, &error);
                return;
            }
        };

        let is_initialized = !self.ctx.node_id.is_empty();
        if is_initialized {
            self.ctx.reply(message, "init_ok", ());
            return;
        }

        self.ctx.node_id = init.node_id;
        self.ctx.node_ids = init.node_ids;
        self.ctx.reply(message, "init_ok", ());
        self.node.on_start(&mut self.ctx);
    }
}

/// Returns the complete lines in `storage`. Skips a torn last line and lines that are not UTF-8.
fn records(storage: &[u8]) -> impl Iterator<Item = &str> {
    storage
        .split_inclusive(|byte| *byte == b'\n')
        .filter_map(|line| line.strip_suffix(b"\n"))
        .filter_map(|line| std::str::from_utf8(line).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::error_reply::ErrorReply;
    use crate::runtime::node::HandlerResult;
    use serde_json::json;

    /// A node that calls n1 when a client sends `go`, and notifies the client of the reply.
    #[derive(Default)]
    struct Caller {
        recovered_records: usize,
    }

    impl Node for Caller {
        fn recover(&mut self, record: &str) {
            assert_eq!(record, r#""gone""#);
            self.recovered_records += 1;
        }

        fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
            if message.kind != "go" {
                return Err(ErrorReply::not_supported(&message.kind));
            }
            ctx.store(&"gone");
            ctx.call("n1", "hello", json!({"lives": self.recovered_records}), 100);
            ctx.set_timer("tick", 30);
            Ok(())
        }

        fn on_reply(&mut self, ctx: &mut Context, call: u64, _reply: &Message) {
            ctx.send("c1", "told", json!({"call": call}));
        }

        fn on_timer(&mut self, ctx: &mut Context, name: &'static str) {
            ctx.send("c1", name, ());
        }
    }

    fn start(storage: &[u8]) -> Instance {
        let config = InstanceConfig {
            storage,
            ..InstanceConfig::default()
        };
        let mut instance = Instance::new(Box::new(Caller::default()), config);
        let init = json!({"type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0", "n1"]});
        let outputs = send(&mut instance, 0, "c0", &init);
        assert_eq!(outputs.lines().count(), 1);
        instance
    }

    fn send(instance: &mut Instance, now_ns: u64, src: &str, body: &serde_json::Value) -> Outputs {
        let line = json!({"src": src, "dest": "n0", "body": body}).to_string();
        instance.on_line(now_ns, line.as_bytes())
    }

    fn stdout_text(outputs: &Outputs) -> String {
        String::from_utf8(outputs.stdout.clone()).expect("UTF-8")
    }

    #[test]
    fn retries_and_timers_follow_external_clock() {
        let mut instance = start(b"");
        assert_eq!(instance.next_deadline_ns(), None);

        // The request sets a timer for 30 ns, and makes a call that is retried after 100 ns.
        let call = stdout_text(&send(&mut instance, 10, "c1", &json!({"type": "go"})));
        assert_eq!(instance.next_deadline_ns(), Some(40));
        assert!(stdout_text(&instance.on_timer(40)).contains("tick"));
        assert_eq!(instance.next_deadline_ns(), Some(110));
        assert_eq!(stdout_text(&instance.on_timer(109)), "");
        assert_eq!(stdout_text(&instance.on_timer(110)), call);

        // Only the first reply that is not an error reaches the node.
        let id = (1_u64 << 32) + 1;
        let error = json!({"type": "error", "in_reply_to": id, "code": 11});
        assert_eq!(stdout_text(&send(&mut instance, 120, "n1", &error)), "");
        let reply = json!({"type": "hello_ok", "in_reply_to": id});
        assert!(stdout_text(&send(&mut instance, 120, "n1", &reply)).contains("told"));
        assert_eq!(stdout_text(&send(&mut instance, 120, "n1", &reply)), "");
        assert_eq!(instance.next_deadline_ns(), None);
    }

    #[test]
    fn restart_recovers_from_storage() {
        let mut instance = start(b"\"gone\"\nlife\n\"gone\"\n\"torn");
        let outputs = send(&mut instance, 0, "c1", &json!({"type": "go"}));
        assert_eq!(outputs.stored, b"\"gone\"\nlife\n");
        let sent = stdout_text(&outputs);
        let id = (2_u64 << 32) + 1;
        assert!(sent.contains(r#""lives":2"#), "{sent}");
        assert!(sent.contains(&format!(r#""msg_id":{id}"#)), "{sent}");
    }

    #[test]
    fn logs_invalid_lines_and_rejects_unknown_requests() {
        let mut instance = start(b"");
        let outputs = instance.on_line(0, b"hello\n");
        assert!(outputs.stdout.is_empty());
        assert!(
            outputs
                .stderr
                .starts_with(b"Ignored a line on stdin: not JSON")
        );
        assert!(instance.on_line(0, b"\n").stderr.is_empty());

        let unknown = json!({"type": "stop", "msg_id": 2});
        let to_client = send(&mut instance, 0, "c1", &unknown);
        assert!(stdout_text(&to_client).contains(r#""code":10"#));
        let to_peer = send(&mut instance, 0, "n1", &unknown);
        assert_eq!(stdout_text(&to_peer), "");
    }
}
