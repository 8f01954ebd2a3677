//! Recognizes the messages with which tools and runtimes report that the machine lacks something.
//!
//! These are the last resort, for causes that no exit status or record shows. A program can print
//! any of them, so they only ever raise a suspicion. `messages.toml` has the patterns.

use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

use regex::bytes::{Regex, RegexBuilder};
use serde::Deserialize;

static MESSAGES: LazyLock<BTreeMap<Lack, Vec<Message>>> =
    LazyLock::new(|| toml::from_str(include_str!("messages.toml")).expect("the table is valid"));

/// Something that a program or its build did not get from the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Lack {
    /// Another process or thread.
    Processes,
    /// The address space that a sanitizer reserves.
    ShadowMemory,
    /// A library for an interpreter.
    Library,
    /// A longer file.
    FileSize,
    /// A system call.
    SystemCall,
    /// A date at which its certificate is valid.
    Date,
    /// A connection, during a build.
    Network,
    /// Memory or writable disk space, during a build.
    Space,
    /// The time to finish, because a signal has ended a part of a build.
    Time,
    /// A tool or a library, or a newer version of it, during a build.
    Toolchain,
}

/// A pattern for the lines of one message.
#[derive(Deserialize)]
pub(super) struct Message {
    pattern: String,
    /// The pattern, compiled when it is first used.
    #[serde(skip)]
    regex: OnceLock<Regex>,
    #[cfg(test)]
    example: String,
    #[cfg(test)]
    lookalike: String,
}

impl Lack {
    /// Returns the line of `output` that reports this lack, if there is one.
    pub(crate) fn find_in(self, output: &str) -> Option<&str> {
        if output.is_empty() {
            return None;
        }
        MESSAGES[&self]
            .iter()
            .find_map(|message| message.find_in(output))
    }
}

impl Message {
    /// Returns the line of `output` that matches, if there is one.
    pub(super) fn find_in<'a>(&self, output: &'a str) -> Option<&'a str> {
        // ASCII classes compile much faster than those of Unicode.
        let regex = self.regex.get_or_init(|| {
            RegexBuilder::new(&format!("^(?:{})$", self.pattern))
                .multi_line(true)
                .unicode(false)
                .build()
                .expect("the pattern is valid")
        });
        let captures = regex.captures(output.as_bytes())?;
        let line = captures.name("line").or(captures.get(0))?;
        Some(output[line.range()].trim())
    }
}

/// Asserts that each pattern of `table` matches its example, and none of the table's lookalikes.
#[cfg(test)]
pub(super) fn assert_patterns_are_exact<Kind>(table: &BTreeMap<Kind, Vec<Message>>) {
    let messages: Vec<&Message> = table.values().flatten().collect();
    let mut lookalikes = String::new();
    for message in &messages {
        lookalikes += &format!("{}\n\n", message.lookalike);
    }

    for message in messages {
        let output = format!("starting\n{}\nexiting", message.example);
        assert!(message.find_in(&output).is_some(), "{}", message.pattern);
        assert_eq!(message.find_in(&lookalikes), None, "{}", message.pattern);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pattern_matches_its_message_and_no_lookalike() {
        assert_patterns_are_exact(&MESSAGES);
    }
}
