//! The `[raft]` table of a workload file, which maps a program's messages to Raft's.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::options::unknown_name_message;
use crate::syntax::pattern::Pattern;
use crate::syntax::toml_file::TableCursor;

type RawPattern = Map<String, Value>;

/// The messages of a program that does not use the names of the `raft` workload. Each value is a
/// message with constants that identify it and with variables such as "{term}" in place of Raft's
/// fields.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawRaftTable {
    /// A request for a vote, with {term}, {last_log_index}, {last_log_term} and optionally
    /// {msg_id}.
    request_vote: RawPattern,
    /// Its response, with {vote_granted} or {rejected}, and with {term} or {in_reply_to}.
    request_vote_res: RawPattern,
    /// A request to append entries, with {term}, {prev_log_index}, {prev_log_term}, {entries},
    /// {leader_commit} and optionally {msg_id}.
    append_entries: RawPattern,
    /// Its response, with {success} or {rejected}, with {term} or {in_reply_to}, and optionally
    /// with {index}, the last index that the follower acknowledges.
    append_entries_res: RawPattern,
    /// A heartbeat that has its own message type, with {term} and optionally {leader_commit} and
    /// {msg_id}.
    heartbeat: Option<RawPattern>,
    /// A snapshot, with {term}, {last_included_index}, {last_included_term} and optionally {voters}
    /// and {msg_id}.
    install_snapshot: Option<RawPattern>,
    /// Its response, if that is not an `append_entries_res`. The variables are the same, but
    /// {success} is optional.
    install_snapshot_res: Option<RawPattern>,
    /// An element of {entries}, with {term} and optionally {op}.
    entry: RawPattern,
    /// An element of {entries} that changes the membership, optionally with {voters}, a list of
    /// node names. Without this key, the membership is fixed.
    config_entry: Option<RawPattern>,
    /// Whether a configuration takes effect when it is committed, instead of when it is appended.
    #[serde(default)]
    config_at_commit: bool,
    /// The nodes that vote at the start. Defaults to all nodes.
    #[serde(default)]
    initial_voters: Vec<String>,
}

/// The role of a message in Raft.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    Vote,
    VoteReply,
    Append,
    AppendReply,
    Heartbeat,
    Snapshot,
    SnapshotReply,
}

impl Kind {
    /// Returns the key in the table.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Vote => "request_vote",
            Self::VoteReply => "request_vote_res",
            Self::Append => "append_entries",
            Self::AppendReply => "append_entries_res",
            Self::Heartbeat => "heartbeat",
            Self::Snapshot => "install_snapshot",
            Self::SnapshotReply => "install_snapshot_res",
        }
    }

    /// Returns the kind of the request, if this is a reply.
    pub(super) fn request(self) -> Option<Self> {
        match self {
            Self::VoteReply => Some(Self::Vote),
            Self::AppendReply => Some(Self::Append),
            Self::SnapshotReply => Some(Self::Snapshot),
            _ => None,
        }
    }

    /// Returns the variables that a pattern of this kind must have or may have.
    fn variables(self) -> Variables {
        let (required, optional) = match self {
            Self::Vote => ("term last_log_index last_log_term", "msg_id"),
            Self::VoteReply => ("vote_granted|rejected term|in_reply_to", ""),
            Self::Append => (
                "term prev_log_index prev_log_term entries leader_commit",
                "msg_id",
            ),
            Self::AppendReply => ("success|rejected term|in_reply_to", "index"),
            Self::Heartbeat => ("term", "leader_commit msg_id"),
            Self::Snapshot => (
                "term last_included_index last_included_term",
                "voters msg_id",
            ),
            Self::SnapshotReply => ("term|in_reply_to", "success rejected index"),
        };
        Variables { required, optional }
    }

    /// Returns all variables that a pattern of this kind may use.
    pub(super) fn variable_names(self) -> impl Iterator<Item = &'static str> {
        self.variables().names()
    }

    /// Returns the pattern of the `raft` workload, whose fields are named after the variables.
    fn built_in_pattern(self) -> Pattern {
        // Programs may add fields, so `rejected` and `index` could mean anything.
        let names: Vec<&str> = self
            .variable_names()
            .filter(|name| !["rejected", "index"].contains(name))
            .collect();

        let mut object = RawPattern::new();
        object.insert("type".to_owned(), self.as_str().into());
        for &name in &names {
            object.insert(name.to_owned(), format!("{{{name}}}").into());
        }
        parse_object(&object, &names).expect("every variable is allowed")
    }
}

/// The names of the variables of a pattern, separated by spaces.
#[derive(Clone, Copy)]
struct Variables {
    /// `a|b` requires one of the two.
    required: &'static str,
    optional: &'static str,
}

impl Variables {
    const ENTRY: Self = Self {
        required: "term",
        optional: "op",
    };
    const CONFIG_ENTRY: Self = Self {
        required: "",
        optional: "voters",
    };

    fn names(self) -> impl Iterator<Item = &'static str> {
        let required = self.required.split_terminator([' ', '|']);
        required.chain(self.optional.split_whitespace())
    }
}

/// A validated `[raft]` table.
#[derive(Debug)]
pub(crate) struct RaftTable {
    /// The patterns of the messages. The first match counts.
    pub(super) messages: Vec<(Kind, Pattern)>,
    pub(super) entry: Pattern,
    pub(super) config_entry: Option<Pattern>,
    pub(super) is_config_at_commit: bool,
    pub(super) initial_voters: Vec<String>,
    /// Whether the table is from a workload file. The built-in one holds programs to the stricter
    /// specification of the `raft` workload.
    pub(super) is_custom: bool,
}

impl RaftTable {
    /// Returns the table for the message names of the `raft` workload.
    pub(super) fn built_in() -> &'static Self {
        static TABLE: LazyLock<RaftTable> = LazyLock::new(|| {
            let kinds = [
                Kind::Append,
                Kind::AppendReply,
                Kind::Vote,
                Kind::VoteReply,
                Kind::Snapshot,
                Kind::SnapshotReply,
            ];
            RaftTable {
                messages: kinds.map(|kind| (kind, kind.built_in_pattern())).into(),
                entry: Pattern::from_json_str(r#"{"term":"{term}","op":"{op}"}"#),
                config_entry: Some(Pattern::from_json_str(r#"{"voters":"{voters}"}"#)),
                is_config_at_commit: false,
                initial_voters: Vec::new(),
                is_custom: false,
            }
        });
        &TABLE
    }

    /// Returns the pattern for messages of `kind`.
    pub(super) fn pattern(&self, kind: Kind) -> Option<&Pattern> {
        let (_, pattern) = self.messages.iter().find(|(other, _)| *other == kind)?;
        Some(pattern)
    }
}

impl RawRaftTable {
    /// Validates the table, and reports errors at their keys.
    pub(crate) fn parse(&self, cursor: &mut TableCursor<'_, '_>) -> RaftTable {
        let mut messages = Vec::new();
        for (kind, raw) in [
            (Kind::Heartbeat, self.heartbeat.as_ref()),
            (Kind::Append, Some(&self.append_entries)),
            (Kind::AppendReply, Some(&self.append_entries_res)),
            (Kind::Vote, Some(&self.request_vote)),
            (Kind::VoteReply, Some(&self.request_vote_res)),
            (Kind::Snapshot, self.install_snapshot.as_ref()),
            (Kind::SnapshotReply, self.install_snapshot_res.as_ref()),
        ] {
            let key = kind.as_str();
            let Some(raw) = raw else { continue };
            let Some(pattern) = parse_pattern(cursor, key, raw, kind.variables()) else {
                continue;
            };
            if !pattern.constrains_values() {
                let error = "matches every message: add a constant such as type = \"Vote\"";
                cursor.error(key, format!("`{key}` {error}"));
            }
            messages.push((kind, pattern));
        }

        let config_entry = match &self.config_entry {
            Some(raw) => parse_pattern(cursor, "config_entry", raw, Variables::CONFIG_ENTRY),
            None => None,
        };

        if let Some(pattern) = &config_entry
            && !pattern.constrains_values()
            && !pattern.has_variable("voters")
        {
            let error = "matches every entry: add a constant such as Type = 1, or \"{voters}\"";
            cursor.error("config_entry", format!("`config_entry` {error}"));
        }

        let entry = parse_pattern(cursor, "entry", &self.entry, Variables::ENTRY);
        RaftTable {
            messages,
            entry: entry.unwrap_or(Pattern::Map(Vec::new())),
            config_entry,
            is_config_at_commit: self.config_at_commit,
            initial_voters: self.initial_voters.clone(),
            is_custom: true,
        }
    }
}

/// Parses the pattern at `key`.
fn parse_pattern(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    raw: &RawPattern,
    variables: Variables,
) -> Option<Pattern> {
    let names: Vec<_> = variables.names().collect();
    let pattern = match parse_object(raw, &names) {
        Ok(pattern) => pattern,
        Err(error) => {
            cursor.error_at_substring(key, &error.part, error.message);
            return None;
        }
    };

    for choices in variables.required.split_whitespace() {
        if !choices.split('|').any(|name| pattern.has_variable(name)) {
            let choices = choices.replace('|', "}\" or \"{");
            let error = format!(
                "`{key}` lacks \"{{{choices}}}\": add it as the value of the field that holds it"
            );
            cursor.error(key, error);
        }
    }
    Some(pattern)
}

/// A field that a pattern of the table cannot have.
#[derive(Debug)]
struct FieldError {
    /// The text in the file that the error points at.
    part: String,
    message: String,
}

/// Parses a pattern that has only constants, conditions, nested objects and the given `variables`.
fn parse_object(object: &RawPattern, variables: &[&str]) -> Result<Pattern, FieldError> {
    let mut fields = Vec::new();
    for (key, value) in object {
        let field = match value {
            Value::Object(inner) => parse_object(inner, variables)?,
            Value::String(text) if text.starts_with('{') => parse_variable(text, variables)?,
            Value::String(_) | Value::Number(_) | Value::Bool(_) => Pattern::Literal(value.clone()),
            Value::Array(_) | Value::Null => {
                let message = format!(
                    "`{key}`: expected a constant, a table or a variable such as \"{{{}}}\". To \
                     allow several values, use a condition such as \"{{_: 1..2}}\". Describe a \
                     log entry with the key `entry`",
                    variables[0]
                );
                return Err(FieldError {
                    part: key.clone(),
                    message,
                });
            }
        };
        fields.push((Pattern::Literal(key.as_str().into()), field));
    }

    // Constants come first, because they rule out other messages most cheaply.
    fields.sort_by_key(|(_, field)| !matches!(field, Pattern::Literal(_)));
    Ok(Pattern::Map(fields))
}

/// Parses one of `variables`, or a wildcard whose conditions do not refer to variables.
fn parse_variable(text: &str, variables: &[&str]) -> Result<Pattern, FieldError> {
    let field_error = |message| FieldError {
        part: text.to_owned(),
        message,
    };

    if !text.starts_with("{_:") {
        let name = text.trim_matches(['{', '}']);
        if !variables.contains(&name) {
            let message = unknown_name_message("variable", name, variables.iter().copied());
            return Err(field_error(message));
        }
        return Ok(Pattern::from_json_str(&format!("\"{{{name}}}\"")));
    }

    let value = Value::from(text);
    let pattern = Pattern::parse(&value).map_err(|error| field_error(error.to_string()))?;
    let operand = pattern.first_unbound_operand(&mut BTreeSet::new());
    match &pattern {
        Pattern::Variable(variable) if variable.has_conditions() && operand.is_none() => {
            Ok(pattern)
        }
        _ => Err(field_error(format!(
            "invalid condition {value}: expected one without variables, such as \"{{_: 1..2}}\""
        ))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lists_and_invalid_conditions_are_rejected() {
        for field in [
            json!([1, 2]),
            json!("{_: > term}"),
            json!("{_: 1 or 2}"),
            json!("{_: 1..2"),
            json!("{_:}"),
        ] {
            let object = Map::from_iter([("f".into(), field.clone())]);
            assert!(parse_object(&object, &["term"]).is_err(), "{field}");
        }
    }
}
