//! Parses the fields of Raft's messages that the checks need.

use std::fmt;

use protocol::RawValue;

use super::captures::Captures;
use super::table::{Kind, RaftTable};
use crate::rules::{RawFields, parse_id};
use crate::syntax::pattern::Pattern;

/// The term and index of a log entry. The log whose last entry compares greater is more up to date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct LogPosition {
    pub(super) term: i64,
    pub(super) index: i64,
}

impl fmt::Display for LogPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} of term {}", self.index, self.term)
    }
}

/// A request from a candidate or a leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Request {
    pub(super) kind: Kind,
    pub(super) msg_id: Option<u64>,
    pub(super) term: i64,
    /// The last entry of the candidate or of the snapshot, or the entry that precedes those that
    /// the leader sends. Zero in a heartbeat.
    pub(super) base: LogPosition,
    pub(super) entries: Vec<LogPosition>,
    /// An index that the leader knows to be committed. `None` in a `request_vote`.
    pub(super) commit: Option<i64>,
}

impl Request {
    /// Returns whether this is a `request_vote`.
    pub(super) fn is_vote(&self) -> bool {
        self.kind == Kind::Vote
    }

    /// Returns the last entry in the request, or `base` if there are no entries.
    pub(super) fn last(&self) -> LogPosition {
        self.entries.last().copied().unwrap_or(self.base)
    }

    /// Returns each entry together with the one that precedes it.
    pub(super) fn entries_with_previous(&self) -> impl Iterator<Item = (LogPosition, LogPosition)> {
        self.entries.iter().copied().zip(self.positions())
    }

    /// Returns `base` followed by the entries, in log order.
    pub(super) fn positions(&self) -> impl Iterator<Item = LogPosition> {
        std::iter::once(self.base).chain(self.entries.iter().copied())
    }
}

/// The unparsed contents of a log entry.
pub(super) struct Payload<'a> {
    pub(super) op: &'a str,
    /// The voters, if this is a configuration entry. `null` if the table cannot name them.
    pub(super) voters: Option<&'a str>,
}

/// A reply to a [`Request`].
pub(super) struct Reply {
    /// The kind of the request.
    pub(super) kind: Kind,
    pub(super) in_reply_to: Option<u64>,
    pub(super) term: Option<i64>,
    /// `None` if replies of this kind do not report it.
    pub(super) is_success: Option<bool>,
    /// The last index that the follower acknowledges.
    pub(super) index: Option<i64>,
}

/// A field of a message that is missing or has an invalid value.
pub(super) struct InvalidField {
    /// The dotted path of the field.
    pub(super) path: String,
}

/// A message that matches a pattern of the table.
pub(super) struct Message<'a> {
    pub(super) kind: Kind,
    pub(super) captures: Captures<'a>,
    pattern: &'a Pattern,
    table: &'a RaftTable,
}

impl<'a> Message<'a> {
    /// Returns the message with these fields, or `None` if the table does not describe it.
    pub(super) fn recognize(table: &'a RaftTable, fields: &RawFields<'a>) -> Option<Self> {
        let message = table.messages.iter().find_map(|(kind, pattern)| {
            Some(Self {
                kind: *kind,
                captures: Captures::from_match(pattern, fields)?,
                pattern,
                table,
            })
        })?;
        if table.is_custom {
            return Some(message);
        }

        // The workload lets programs define their own snapshot messages under the same names.
        let is_specified = match message.kind {
            Kind::Snapshot => message.captures.get("voters").is_some() && message.request().is_ok(),
            Kind::SnapshotReply => message.reply().is_ok(),
            _ => true,
        };
        is_specified.then_some(message)
    }

    /// Parses a request, and returns it with the contents of each entry.
    ///
    /// # Errors
    ///
    /// Returns the path of a missing or invalid field.
    pub(super) fn request(&self) -> Result<(Request, Vec<Payload<'a>>), InvalidField> {
        let base = match self.kind {
            Kind::Vote => self.position("last_log_term", "last_log_index")?,
            Kind::Snapshot => self.position("last_included_term", "last_included_index")?,
            _ => self.position("prev_log_term", "prev_log_index")?,
        };

        let term = self
            .optional_integer("term")
            .ok_or_else(|| self.invalid_field("term"))?;
        let commit = match self.kind {
            Kind::Vote => None,
            Kind::Snapshot => Some(base.index),
            _ => Some(self.integer("leader_commit")?),
        };

        let mut request = Request {
            kind: self.kind,
            msg_id: self.id("msg_id"),
            term,
            base,
            entries: Vec::new(),
            commit,
        };

        let mut payloads = Vec::new();
        for entry in self.raw_entries()? {
            let (entry_term, payload) = self.entry(entry).ok_or_else(|| self.invalid_entry())?;
            let index = request.last().index.saturating_add(1);
            request.entries.push(LogPosition {
                term: entry_term,
                index,
            });
            payloads.push(payload);
        }
        Ok((request, payloads))
    }

    /// Returns the unparsed entries, which only an `append_entries` has.
    fn raw_entries(&self) -> Result<Vec<&'a RawValue>, InvalidField> {
        if self.kind != Kind::Append {
            return Ok(Vec::new());
        }
        self.value("entries", "[]")
            .and_then(|json| serde_json::from_str(json).ok())
            .ok_or_else(|| self.invalid_field("entries"))
    }

    /// Returns the error for an entry that has no valid term.
    fn invalid_entry(&self) -> InvalidField {
        let term = self.table.entry.path_of("term").unwrap_or_default();
        let entries = self.pattern.path_of("entries").unwrap_or_default();
        InvalidField {
            path: format!("{entries}[].{term}"),
        }
    }

    /// Returns the term and the contents of an entry.
    fn entry(&self, entry: &'a RawValue) -> Option<(i64, Payload<'a>)> {
        let fields = RawFields::from_body(entry);
        let captures = Captures::from_match(&self.table.entry, &fields)?;
        let term = captures.get("term").and_then(parse_integer)?;
        let payload = Payload {
            op: captures.get("op").map_or("null", RawValue::get),
            voters: self.entry_voters(&fields),
        };
        Some((term, payload))
    }

    /// Returns [`Payload::voters`] for the entry with these fields.
    fn entry_voters(&self, fields: &RawFields<'a>) -> Option<&'a str> {
        let pattern = self.table.config_entry.as_ref()?;
        let captures = Captures::from_match(pattern, fields)?;
        match captures.get("voters") {
            Some(voters) => Some(voters.get()),
            None if pattern.constrains_values() => Some("null"),
            None => None,
        }
    }

    /// Parses a reply.
    ///
    /// # Errors
    ///
    /// Returns the path of a missing or invalid field.
    pub(super) fn reply(&self) -> Result<Reply, InvalidField> {
        let is_success = if self.pattern.has_variable("success") {
            Some(self.boolean("success")?)
        } else if self.pattern.has_variable("vote_granted") {
            Some(self.boolean("vote_granted")?)
        } else if self.pattern.has_variable("rejected") {
            Some(!self.boolean("rejected")?)
        } else {
            None
        };

        Ok(Reply {
            kind: self.kind.request().unwrap_or(self.kind),
            in_reply_to: self.id("in_reply_to"),
            term: self.optional_integer("term"),
            is_success,
            index: self.optional_integer("index"),
        })
    }

    /// Returns the error for the field that holds `variable`.
    pub(super) fn invalid_field(&self, variable: &str) -> InvalidField {
        InvalidField {
            path: self.pattern.path_of(variable).unwrap_or_default(),
        }
    }

    /// Returns the JSON of `variable`. A null, such as the last term of an empty log, is `zero`.
    /// With a custom table, so is a missing field.
    fn value(&self, variable: &str, zero: &'a str) -> Option<&'a str> {
        match self.captures.get(variable) {
            Some(value) => Some(value.get()),
            None if self.table.is_custom || self.captures.contains(variable) => Some(zero),
            None => None,
        }
    }

    fn boolean(&self, variable: &str) -> Result<bool, InvalidField> {
        self.value(variable, "false")
            .and_then(|text| text.parse().ok())
            .ok_or_else(|| self.invalid_field(variable))
    }

    fn position(
        &self,
        term_variable: &str,
        index_variable: &str,
    ) -> Result<LogPosition, InvalidField> {
        Ok(LogPosition {
            term: self.integer(term_variable)?,
            index: self.integer(index_variable)?,
        })
    }

    fn optional_integer(&self, variable: &str) -> Option<i64> {
        self.captures.get(variable).and_then(parse_integer)
    }

    fn integer(&self, variable: &str) -> Result<i64, InvalidField> {
        let value = self.value(variable, "0").and_then(parse_integer_text);
        value.ok_or_else(|| self.invalid_field(variable))
    }

    fn id(&self, variable: &str) -> Option<u64> {
        let value = self.captures.get(variable)?;
        Some(parse_id(value.get()))
    }
}

fn parse_integer(value: &RawValue) -> Option<i64> {
    parse_integer_text(value.get())
}

/// Parses `7`, `7.0` or `"7"`. The JSON mapping of Protobuf writes 64-bit integers as strings.
fn parse_integer_text(text: &str) -> Option<i64> {
    text.trim_matches('"').trim_end_matches(".0").parse().ok()
}
