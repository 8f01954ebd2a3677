//! Parses the fields of Raft's four message types that the checks need.

use std::fmt;

use protocol::RawValue;

use crate::rules::RawFields;

/// The message types, with each request followed by its reply.
pub(super) const MESSAGE_TYPES: [&str; 4] = [
    "request_vote",
    "request_vote_res",
    "append_entries",
    "append_entries_res",
];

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

/// A `request_vote` or `append_entries` request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Request {
    pub(super) msg_id: u64,
    pub(super) term: i64,
    /// The candidate's last entry, or the entry that precedes those that the leader sends.
    pub(super) base: LogPosition,
    pub(super) entries: Vec<LogPosition>,
    /// The leader's commit index. `None` in a `request_vote`.
    pub(super) commit: Option<i64>,
}

impl Request {
    /// Parses a request, and returns it with the raw `op` of each entry.
    ///
    /// # Errors
    ///
    /// Returns the name of a missing or invalid field.
    pub(super) fn parse<'a>(
        fields: &RawFields<'a>,
        is_vote: bool,
    ) -> Result<(Self, Vec<&'a str>), &'static str> {
        let (term, index) = match is_vote {
            true => ("last_log_term", "last_log_index"),
            false => ("prev_log_term", "prev_log_index"),
        };
        let mut request = Self {
            msg_id: fields.get_id("msg_id").ok_or("msg_id")?,
            term: parse_integer(fields, "term")?,
            base: LogPosition {
                // An empty log has no last term.
                term: match fields.get(term) {
                    Some("null") => 0,
                    _ => parse_integer(fields, term)?,
                },
                index: parse_integer(fields, index)?,
            },
            entries: Vec::new(),
            commit: None,
        };
        let mut ops = Vec::new();
        if !is_vote {
            request.commit = Some(parse_integer(fields, "leader_commit")?);
            let entries = fields.get("entries").ok_or("entries")?;
            let entries: Option<Vec<&RawValue>> =
                serde_json::from_str(entries).map_err(|_| "entries")?;
            for entry in entries.into_iter().flatten().map(RawFields::from_body) {
                request.entries.push(LogPosition {
                    term: parse_integer(&entry, "term").map_err(|_| "entries[].term")?,
                    index: request.last().index.saturating_add(1),
                });
                ops.push(entry.get("op").unwrap_or("null"));
            }
        }
        Ok((request, ops))
    }

    /// Returns whether this is a `request_vote`.
    pub(super) fn is_vote(&self) -> bool {
        self.commit.is_none()
    }

    /// Returns the last entry in the request, or `base` if there are no entries.
    pub(super) fn last(&self) -> LogPosition {
        self.entries.last().copied().unwrap_or(self.base)
    }

    /// Returns `base` followed by the entries, in log order.
    pub(super) fn positions(&self) -> impl Iterator<Item = LogPosition> {
        std::iter::once(self.base).chain(self.entries.iter().copied())
    }
}

/// Parses a reply into its `in_reply_to` and its success flag. Fails with the name of a missing or
/// invalid field.
pub(super) fn parse_reply(
    fields: &RawFields<'_>,
    is_vote: bool,
) -> Result<(u64, bool), &'static str> {
    let name = if is_vote { "vote_granted" } else { "success" };
    let is_success = fields.get(name).and_then(|text| text.parse().ok());
    let msg_id = fields.get_id("in_reply_to").ok_or("in_reply_to")?;
    Ok((msg_id, is_success.ok_or(name)?))
}

fn parse_integer(fields: &RawFields<'_>, name: &'static str) -> Result<i64, &'static str> {
    let text = fields.get(name).ok_or(name)?;
    text.trim_end_matches(".0").parse().map_err(|_| name)
}
