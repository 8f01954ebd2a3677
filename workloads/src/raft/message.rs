//! Raft's four messages, as far as the rules read them.

use std::fmt;

use protocol::RawValue;

use crate::rules::RawFields;

/// The types of the requests and their replies.
pub(super) const TYPES: [&str; 4] = [
    "request_vote",
    "request_vote_res",
    "append_entries",
    "append_entries_res",
];

/// The identity of a log entry. Of two logs, that with the greater last one is more up to date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Position {
    pub(super) term: i64,
    pub(super) index: i64,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} of term {}", self.index, self.term)
    }
}

/// A `request_vote` or an `append_entries`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Request {
    pub(super) msg_id: u64,
    pub(super) term: i64,
    /// The last entry of a candidate, or the entry before those that a leader sends.
    pub(super) base: Position,
    pub(super) entries: Vec<Position>,
    /// None in a `request_vote`.
    pub(super) commit: Option<i64>,
}

impl Request {
    /// Reads a request and the `op` of each of its entries; the error is the field that is wrong.
    pub(super) fn read<'a>(
        fields: &RawFields<'a>,
        is_vote: bool,
    ) -> Result<(Self, Vec<&'a str>), &'static str> {
        let (term, index) = match is_vote {
            true => ("last_log_term", "last_log_index"),
            false => ("prev_log_term", "prev_log_index"),
        };
        let mut request = Self {
            msg_id: fields.id("msg_id").ok_or("msg_id")?,
            term: integer(fields, "term")?,
            base: Position {
                // An empty log has no last term.
                term: match fields.get(term) {
                    Some("null") => 0,
                    _ => integer(fields, term)?,
                },
                index: integer(fields, index)?,
            },
            entries: Vec::new(),
            commit: None,
        };
        let mut ops = Vec::new();
        if !is_vote {
            request.commit = Some(integer(fields, "leader_commit")?);
            let entries = fields.get("entries").ok_or("entries")?;
            let entries: Option<Vec<&RawValue>> =
                serde_json::from_str(entries).map_err(|_| "entries")?;
            for entry in entries.into_iter().flatten().map(RawFields::of) {
                request.entries.push(Position {
                    term: integer(&entry, "term").map_err(|_| "entries[].term")?,
                    index: request.last().index.saturating_add(1),
                });
                ops.push(entry.get("op").unwrap_or("null"));
            }
        }
        Ok((request, ops))
    }

    pub(super) fn is_vote(&self) -> bool {
        self.commit.is_none()
    }

    /// The last entry that it names.
    pub(super) fn last(&self) -> Position {
        self.entries.last().copied().unwrap_or(self.base)
    }

    /// All entries that it names, in order.
    pub(super) fn positions(&self) -> impl Iterator<Item = Position> {
        std::iter::once(self.base).chain(self.entries.iter().copied())
    }
}

/// Reads a reply: the `msg_id` that it answers, and whether it says yes.
pub(super) fn reply(fields: &RawFields<'_>, is_vote: bool) -> Result<(u64, bool), &'static str> {
    let name = if is_vote { "vote_granted" } else { "success" };
    let is_yes = fields.get(name).and_then(|text| text.parse().ok());
    let msg_id = fields.id("in_reply_to").ok_or("in_reply_to")?;
    Ok((msg_id, is_yes.ok_or(name)?))
}

fn integer(fields: &RawFields<'_>, name: &'static str) -> Result<i64, &'static str> {
    let text = fields.get(name).ok_or(name)?;
    text.trim_end_matches(".0").parse().map_err(|_| name)
}
