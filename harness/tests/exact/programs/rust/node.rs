//! The broadcast node that the three Rust test programs share.
#![expect(
    clippy::disallowed_types,
    reason = "this program deliberately depends on hash set order"
)]

use std::collections::HashSet;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::time::Duration;

use serde_json::{Value, json};

use crate::chance;

/// The interval between gossip messages.
pub(crate) const GOSSIP_INTERVAL: Duration = Duration::from_millis(100);

/// A broadcast node that writes each value to a file before exposing it, so that a crash loses
/// nothing.
pub(crate) struct Node {
    /// Whether to skip sampling nondeterministic values. Set by the `quiet` argument.
    pub(crate) quiet: bool,
    id: String,
    peers: Vec<String>,
    seen: HashSet<i64>,
    file: File,
}

impl Node {
    /// Creates a node and recovers any values that were stored before a crash.
    pub(crate) fn open() -> io::Result<Self> {
        let path = "seen.txt";
        let file = OpenOptions::new().append(true).create(true).open(path)?;
        let stored = std::fs::read_to_string(path)?;
        Ok(Self {
            quiet: std::env::args().any(|arg| arg == "quiet"),
            id: String::new(),
            peers: Vec::new(),
            seen: stored
                .lines()
                .filter_map(|line| line.parse().ok())
                .collect(),
            file,
        })
    }

    /// Handles one JSON message and sends the response, if it needs one.
    pub(crate) fn handle(&mut self, line: &str) -> io::Result<()> {
        let message: Value = serde_json::from_str(line)?;
        let body = &message["body"];
        let kind = body["type"].as_str().unwrap_or_default();
        let mut response = json!({"type": format!("{kind}_ok"), "in_reply_to": body["msg_id"]});
        match kind {
            "init" => {
                self.id = to_string(&body["node_id"]);
                self.peers = array_items(&body["node_ids"]).map(to_string).collect();
                self.peers.retain(|peer| *peer != self.id);
            }
            "broadcast" => self.add(&body["message"])?,
            "read" => response["messages"] = self.values(),
            "gossip" => return array_items(&body["values"]).try_for_each(|value| self.add(value)),
            _ => {}
        }
        self.send(&message["src"], &response)
    }

    /// Sends all known values to a random peer. Each message carries the full set, so message loss
    /// is harmless.
    pub(crate) fn gossip(&self, samples: Option<&Value>) -> io::Result<()> {
        if self.peers.is_empty() {
            return Ok(());
        }
        let peer_index =
            usize::try_from(chance::random_u64() % self.peers.len() as u64).unwrap_or_default();
        let body = json!({"type": "gossip", "values": self.values(), "chance": samples});
        self.send(&json!(self.peers[peer_index]), &body)
    }

    /// Returns the values in hash set order, which normally differs between processes.
    fn values(&self) -> Value {
        self.seen.iter().copied().collect()
    }

    fn add(&mut self, value: &Value) -> io::Result<()> {
        let value = value.as_i64().ok_or(io::ErrorKind::InvalidData)?;
        if self.seen.insert(value) {
            writeln!(self.file, "{value}")?;
        }
        Ok(())
    }

    fn send(&self, dest: &Value, body: &Value) -> io::Result<()> {
        let line = json!({"src": self.id, "dest": dest, "body": body});
        let mut stdout = io::stdout().lock();
        writeln!(stdout, "{line}")?;
        stdout.flush()
    }
}

fn to_string(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn array_items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
