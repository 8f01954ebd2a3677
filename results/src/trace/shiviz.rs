//! Exports a trace as a ShiViz log.
//!
//! The log starts with the regular expression that parses it and a blank line. Each event then
//! takes two lines: the host with its vector clock, and a description.

use std::collections::BTreeMap;

use serde_json::json;

use super::model::Trace;
use crate::quote::truncate_middle;
use crate::run_dir::JournalEvent;

const LOG_REGEX: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

impl Trace {
    /// Formats the trace as a log that can be uploaded to ShiViz.
    #[must_use]
    pub fn to_shiviz(&self) -> String {
        let mut log = format!("{LOG_REGEX}\n\n");
        let mut clocks = vec![vec![0_u32; self.names.len()]; self.names.len()];
        let mut message_clocks = vec![Vec::new(); self.messages.len()];
        for step in &self.events {
            let (host, text) = match (step.event, self.messages.get(step.subject)) {
                (JournalEvent::Node, _) => (step.subject, step.description.clone()),
                (JournalEvent::Send, Some(message)) => (
                    message.src,
                    format!(
                        "to {}: {}",
                        self.names[message.dest],
                        truncate_middle(&message.body, 200)
                    ),
                ),
                (JournalEvent::Deliver, Some(message)) => {
                    for (own, other) in clocks[message.dest]
                        .iter_mut()
                        .zip(&message_clocks[step.subject])
                    {
                        *own = (*own).max(*other);
                    }
                    (
                        message.dest,
                        format!("from {}: {}", self.names[message.src], message.kind),
                    )
                }
                _ => continue,
            };
            clocks[host][host] += 1;
            if step.event == JournalEvent::Send {
                message_clocks[step.subject].clone_from(&clocks[host]);
            }
            let clock: BTreeMap<_, _> = self
                .names
                .iter()
                .zip(&clocks[host])
                .filter(|(_, time)| **time > 0)
                .collect();
            log += &format!("{} {}\n{text}\n", self.names[host], json!(clock));
        }
        log
    }
}
