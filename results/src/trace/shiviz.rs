//! A log for ShiViz: the regular expression that parses it, an empty line, and for each event its
//! host with a vector clock, and its text.

use std::collections::BTreeMap;

use serde_json::json;

use super::model::Trace;
use crate::quote::shorten;
use crate::run_dir::JournalEvent;

const PARSER: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

impl Trace {
    /// The file to upload.
    #[must_use]
    pub fn to_shiviz(&self) -> String {
        let mut log = format!("{PARSER}\n\n");
        let mut clocks = vec![vec![0_u32; self.names.len()]; self.names.len()];
        let mut carried = vec![Vec::new(); self.messages.len()];
        for step in &self.steps {
            let (host, text) = match (step.event, self.messages.get(step.about)) {
                (JournalEvent::Node, _) => (step.about, step.why.clone()),
                (JournalEvent::Send, Some(message)) => (
                    message.src,
                    format!(
                        "to {}: {}",
                        self.names[message.dest],
                        shorten(&message.body, 200)
                    ),
                ),
                (JournalEvent::Deliver, Some(message)) => {
                    for (own, other) in clocks[message.dest].iter_mut().zip(&carried[step.about]) {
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
                carried[step.about].clone_from(&clocks[host]);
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
