//! A node for {{workload}}. So far, it only handles init.

use serde_json::{json, Value};
use std::io::{self, BufRead, Write};

#[derive(Default)]
struct Node {
    /// This node's ID, set by init.
    id: String,
    /// All node IDs, including this one.
    ids: Vec<String>,
    next_msg_id: u64,
}

impl Node {
    /// Sends a message to a client or to another node.
    fn send(&mut self, dest: &Value, mut body: Value) -> io::Result<()> {
        body["msg_id"] = json!(self.next_msg_id);
        self.next_msg_id += 1;
        let message = json!({"src": self.id, "dest": dest, "body": body});

        let mut out = io::stdout().lock();
        writeln!(out, "{message}")?;
        // Without flush, the message may stay in a buffer and never be sent.
        out.flush()
    }

    /// Responds to a request, setting in_reply_to to the request's msg_id.
    fn reply(&mut self, request: &Value, mut body: Value) -> io::Result<()> {
        body["in_reply_to"] = request["body"]["msg_id"].clone();
        self.send(&request["src"], body)
    }

    fn handle(&mut self, message: &Value) -> io::Result<()> {
        let body = &message["body"];
        match body["type"].as_str().unwrap_or_default() {
            "init" => {
                self.id = body["node_id"].as_str().unwrap_or_default().to_owned();
                self.ids = serde_json::from_value(body["node_ids"].clone())?;
                // Log to stderr, because stdout is reserved for messages.
                eprintln!("Initialized {}, cluster: {:?}", self.id, self.ids);
                self.reply(message, json!({"type": "init_ok"}))
            }
            // Add a match arm here for each {{workload}} request:
            // {{rpcs}}
            _ if body.get("in_reply_to").is_some() => Ok(()), // a response to one of our requests
            _ if body.get("msg_id").is_none() => Ok(()),
            other => {
                let text = format!("this node does not know {other}");
                self.reply(message, json!({"type": "error", "code": 10, "text": text}))
            }
        }
    }
}

fn main() -> io::Result<()> {
    let mut node = Node::default();
    for line in io::stdin().lock().lines() {
        let line = line?;
        if !line.trim().is_empty() {
            let message: Value = serde_json::from_str(&line)?;
            node.handle(&message)?;
        }
    }
    Ok(())
}
