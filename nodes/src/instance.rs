//! A node without a process: driven by lines of input and an external clock.

use protocol::Service;
use serde::Deserialize;

use crate::context::{Context, INCARNATION};
use crate::{Failure, Message, Node};

/// The parameters of an instance.
#[derive(Debug, Clone, Copy, Default)]
pub struct Setup<'a> {
    /// Seed of the node's random stream.
    pub seed: u64,
    /// The wall clock minus the `now_ns` of [`Instance::on_line`].
    pub wall_offset_ns: i64,
    /// The concatenated [`Outputs::stored`] of all earlier incarnations; empty for a new node. A
    /// last line without its newline is ignored: it was torn.
    pub storage: &'a [u8],
}

/// The outputs of one step. `stored` must be durable before `stdout` leaves the node.
#[derive(Debug, Default)]
pub struct Outputs {
    /// To be appended to the node's storage.
    pub stored: Vec<u8>,
    /// Lines to the network, each with its newline.
    pub stdout: Vec<u8>,
    /// Lines for the log, each with its newline.
    pub stderr: Vec<u8>,
}

impl Outputs {
    /// The lines of `stdout` without their newlines.
    pub fn lines(&self) -> impl Iterator<Item = &[u8]> {
        self.stdout.split_inclusive(|b| *b == b'\n').map(|line| {
            let end = line.len() - usize::from(line.ends_with(b"\n"));
            &line[..end]
        })
    }
}

/// A running node.
///
/// To kill it, drop it; to restart it, build a new one with everything that was stored.
pub struct Instance {
    node: Box<dyn Node>,
    ctx: Context,
}

impl Instance {
    /// Starts a node. [`build`](crate::build) does this with a reference node.
    #[must_use]
    pub fn new(mut node: Box<dyn Node>, setup: Setup) -> Self {
        let mut incarnations = 0;
        for record in records(setup.storage) {
            match record {
                INCARNATION => incarnations += 1,
                _ => node.recover(record),
            }
        }
        let ctx = Context::new(setup.seed, setup.wall_offset_ns, incarnations);
        Self { node, ctx }
    }

    /// Sets the wall clock.
    pub fn set_wall_offset_ns(&mut self, wall_offset_ns: i64) {
        self.ctx.wall_offset_ns = wall_offset_ns;
    }

    /// Handles a line of stdin, with or without the newline. `now_ns` must never decrease.
    pub fn on_line(&mut self, now_ns: u64, line: &[u8]) -> Outputs {
        self.ctx.now_ns = now_ns;
        match Message::parse(line.trim_ascii()) {
            Ok(message) => self.on_message(&message),
            Err(_) if line.trim_ascii().is_empty() => {}
            Err(e) => self.ctx.log(&format!("Ignored a line on stdin: {e}.")),
        }
        std::mem::take(&mut self.ctx.out)
    }

    /// When [`Instance::on_timer`] must be called next; `None` if nothing is scheduled.
    #[must_use]
    pub fn next_deadline_ns(&self) -> Option<u64> {
        let timer = self.ctx.timers.values().min().copied();
        timer.into_iter().chain(self.ctx.calls.next_due_ns()).min()
    }

    /// Runs all timers and retries that are due. Calling it too early or too often does nothing.
    pub fn on_timer(&mut self, now_ns: u64) -> Outputs {
        self.ctx.now_ns = now_ns;
        let timers = &self.ctx.timers;
        let mut due: Vec<_> = timers.iter().filter(|t| *t.1 <= now_ns).collect();
        due.sort_unstable_by_key(|t| (t.1, t.0));
        let due: Vec<_> = due.into_iter().map(|t| *t.0).collect();
        for name in due {
            self.ctx.timers.remove(name);
            self.node.timer(&mut self.ctx, name);
        }
        self.ctx.calls.repeat(now_ns, &mut self.ctx.out.stdout);
        std::mem::take(&mut self.ctx.out)
    }

    fn on_message(&mut self, message: &Message) {
        if message.kind == "init" {
            return self.on_init(message);
        }
        if let Some(call) = message.in_reply_to {
            // An error does not complete a call: a peer sends one before it is initialised.
            let completes = message.kind != "error" && self.ctx.calls.complete(call, &message.src);
            if completes || Service::at(&message.src).is_some() {
                self.node.answered(&mut self.ctx, call, message);
            }
            return;
        }
        if self.ctx.node_ids.iter().any(|id| *id == message.src) {
            if let Err(failure) = self.node.peer(&mut self.ctx, message) {
                let Message { kind, src, .. } = message;
                let text = format!("Ignored {kind} from {src}: {}", failure.text);
                self.ctx.log(&text);
            }
        } else if let Err(failure) = self.node.handle(&mut self.ctx, message) {
            self.ctx.reply_error(message, &failure);
        }
    }

    fn on_init(&mut self, message: &Message) {
        match self.set_ids(message) {
            Err(failure) => self.ctx.reply_error(message, &failure),
            Ok(first) => {
                self.ctx.reply(message, "init_ok", ());
                if first {
                    self.node.start(&mut self.ctx);
                }
            }
        }
    }

    /// Takes the node ids from `init`; returns false if they were known already.
    fn set_ids(&mut self, message: &Message) -> Result<bool, Failure> {
        #[derive(Deserialize)]
        struct Init {
            node_id: String,
            node_ids: Vec<String>,
        }
        let Init { node_id, node_ids } = message.body()?;
        let first = self.ctx.node_id.is_empty();
        if first {
            self.ctx.node_id = node_id;
            self.ctx.node_ids = node_ids;
        }
        Ok(first)
    }
}

/// The complete lines of a storage. A torn last line, and lines that are not UTF-8, are dropped.
fn records(storage: &[u8]) -> impl Iterator<Item = &str> {
    storage
        .split_inclusive(|b| *b == b'\n')
        .filter_map(|line| std::str::from_utf8(line.strip_suffix(b"\n")?).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Calls n1 when a client says `go`, and notifies the client of the reply.
    #[derive(Default)]
    struct Caller {
        lives: usize,
    }

    impl Node for Caller {
        fn recover(&mut self, record: &str) {
            assert_eq!(record, r#""gone""#);
            self.lives += 1;
        }

        fn handle(&mut self, ctx: &mut Context, message: &Message) -> crate::Handled {
            if message.kind != "go" {
                return Err(Failure::not_supported(&message.kind));
            }
            ctx.store(&"gone");
            ctx.call("n1", "hello", json!({"lives": self.lives}), 100);
            ctx.set_timer("tick", 30);
            Ok(())
        }

        fn answered(&mut self, ctx: &mut Context, call: u64, _reply: &Message) {
            ctx.send("c1", "told", json!({"call": call}));
        }

        fn timer(&mut self, ctx: &mut Context, name: &'static str) {
            ctx.send("c1", name, ());
        }
    }

    fn start(storage: &[u8]) -> Instance {
        let setup = Setup {
            storage,
            ..Setup::default()
        };
        let mut instance = Instance::new(Box::new(Caller::default()), setup);
        let ids = json!({"type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0", "n1"]});
        assert_eq!(send(&mut instance, 0, "c0", &ids).lines().count(), 1);
        instance
    }

    fn send(instance: &mut Instance, now_ns: u64, src: &str, body: &serde_json::Value) -> Outputs {
        let line = json!({"src": src, "dest": "n0", "body": body}).to_string();
        instance.on_line(now_ns, line.as_bytes())
    }

    fn sent(outputs: &Outputs) -> String {
        String::from_utf8(outputs.stdout.clone()).expect("UTF-8")
    }

    #[test]
    fn calls_and_timers_run_by_the_clock_they_are_given() {
        let mut instance = start(b"");
        assert_eq!(instance.next_deadline_ns(), None);
        let first = sent(&send(&mut instance, 10, "c1", &json!({"type": "go"})));
        assert_eq!(instance.next_deadline_ns(), Some(40));
        assert!(sent(&instance.on_timer(40)).contains("tick"));
        assert_eq!(instance.next_deadline_ns(), Some(110));
        assert_eq!(sent(&instance.on_timer(109)), "");
        assert_eq!(sent(&instance.on_timer(110)), first);

        let id = (1_u64 << 32) + 1;
        let error = json!({"type": "error", "in_reply_to": id, "code": 11});
        assert_eq!(sent(&send(&mut instance, 120, "n1", &error)), "");
        let answer = json!({"type": "hello_ok", "in_reply_to": id});
        assert!(sent(&send(&mut instance, 120, "n1", &answer)).contains("told"));
        assert_eq!(sent(&send(&mut instance, 120, "n1", &answer)), "");
        assert_eq!(instance.next_deadline_ns(), None);
    }

    #[test]
    fn a_new_life_begins_with_what_was_stored() {
        let mut instance = start(b"\"gone\"\nlife\n\"gone\"\n\"torn");
        let outputs = send(&mut instance, 0, "c1", &json!({"type": "go"}));
        assert_eq!(outputs.stored, b"\"gone\"\nlife\n");
        let sent = sent(&outputs);
        let id = (2_u64 << 32) + 1;
        assert!(
            sent.contains(r#""lives":2"#) && sent.contains(&format!(r#""msg_id":{id}"#)),
            "{sent}"
        );
    }

    #[test]
    fn lines_that_are_no_messages_are_logged_and_unknown_requests_refused() {
        let mut instance = start(b"");
        let outputs = instance.on_line(0, b"hello\n");
        assert!(outputs.stdout.is_empty());
        assert!(
            outputs
                .stderr
                .starts_with(b"Ignored a line on stdin: not JSON")
        );
        assert!(instance.on_line(0, b"\n").stderr.is_empty());
        let refused = send(
            &mut instance,
            0,
            "c1",
            &json!({"type": "stop", "msg_id": 2}),
        );
        assert!(sent(&refused).contains(r#""code":10"#));
        let ignored = send(
            &mut instance,
            0,
            "n1",
            &json!({"type": "stop", "msg_id": 2}),
        );
        assert_eq!(sent(&ignored), "");
    }
}
