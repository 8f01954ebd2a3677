//! The `[raft]` table of a workload file, which maps a program's messages to Raft's.

use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::template::Template;
use crate::syntax::toml_file::TableCursor;

type RawTemplate = Map<String, Value>;

/// The messages of a program that does not use the names of the `raft` workload. Each value is a
/// message with constants that identify it and with variables such as "{term}" in place of Raft's
/// fields.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawRaftTable {
    /// A request for a vote, with {term}, {last_log_index}, {last_log_term} and optionally
    /// {msg_id}.
    request_vote: RawTemplate,
    /// Its response, with {vote_granted} or {rejected}, and with {term} or {in_reply_to}.
    request_vote_res: RawTemplate,
    /// A request to append entries, with {term}, {prev_log_index}, {prev_log_term}, {entries},
    /// {leader_commit} and optionally {msg_id}.
    append_entries: RawTemplate,
    /// Its response, with {success} or {rejected}, with {term} or {in_reply_to}, and optionally
    /// with {index}, the last index that the follower acknowledges.
    append_entries_res: RawTemplate,
    /// A heartbeat that has its own message type, with {term} and optionally {leader_commit} and
    /// {msg_id}.
    heartbeat: Option<RawTemplate>,
    /// A snapshot, with {term}, {last_included_index}, {last_included_term} and optionally {voters}
    /// and {msg_id}.
    install_snapshot: Option<RawTemplate>,
    /// Its response, if that is not an `append_entries_res`. The variables are the same, but
    /// {success} is optional.
    install_snapshot_res: Option<RawTemplate>,
    /// An element of {entries}, with {term} and optionally {op}.
    entry: RawTemplate,
    /// An element of {entries} that changes the membership, optionally with {voters}, a list of
    /// node names. Without this key, the membership is fixed.
    config_entry: Option<RawTemplate>,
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

    /// Returns the required variables and the optional ones. `a|b` requires one of the two.
    fn variables(self) -> [&'static str; 2] {
        match self {
            Self::Vote => ["term last_log_index last_log_term", "msg_id"],
            Self::VoteReply => ["vote_granted|rejected term|in_reply_to", ""],
            Self::Append => [
                "term prev_log_index prev_log_term entries leader_commit",
                "msg_id",
            ],
            Self::AppendReply => ["success|rejected term|in_reply_to", "index"],
            Self::Heartbeat => ["term", "leader_commit msg_id"],
            Self::Snapshot => [
                "term last_included_index last_included_term",
                "voters msg_id",
            ],
            Self::SnapshotReply => ["term|in_reply_to", "success rejected index"],
        }
    }

    /// Returns all variables that a template of this kind may use.
    pub(super) fn variable_names(self) -> impl Iterator<Item = &'static str> {
        variable_names(self.variables())
    }
}

fn variable_names(lists: [&'static str; 2]) -> impl Iterator<Item = &'static str> {
    let names = lists.into_iter().flat_map(|list| list.split([' ', '|']));
    names.filter(|name| !name.is_empty())
}

/// A validated `[raft]` table.
#[derive(Debug, Default)]
pub(crate) struct RaftTable {
    /// The templates of the messages. The first match counts.
    pub(super) messages: Vec<(Kind, Template)>,
    pub(super) entry: Template,
    pub(super) config_entry: Option<Template>,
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
            let template = |kind: Option<Kind>, names: &[&'static str]| {
                let field = |name: &&str| ((*name).to_owned(), format!("{{{name}}}").into());
                let mut object: RawTemplate = names.iter().map(field).collect();
                object.extend(kind.map(|kind| ("type".to_owned(), kind.as_str().into())));
                Template::parse(&object, names).expect("every variable is allowed")
            };
            let message = |kind: Kind| {
                // Programs may add fields, so `rejected` and `index` could mean anything.
                let is_specified = |name: &&str| !["rejected", "index"].contains(name);
                let names: Vec<_> = kind.variable_names().filter(is_specified).collect();
                (kind, template(Some(kind), &names))
            };
            let kinds = [
                Kind::Append,
                Kind::AppendReply,
                Kind::Vote,
                Kind::VoteReply,
                Kind::Snapshot,
                Kind::SnapshotReply,
            ];
            RaftTable {
                messages: kinds.map(message).into(),
                entry: template(None, &["term", "op"]),
                config_entry: Some(template(None, &["voters"])),
                ..RaftTable::default()
            }
        });
        &TABLE
    }

    /// Returns the template for messages of `kind`.
    pub(super) fn template(&self, kind: Kind) -> Option<&Template> {
        Some(&self.messages.iter().find(|(other, _)| *other == kind)?.1)
    }
}

impl RawRaftTable {
    /// Validates the table, and reports errors at their keys.
    pub(crate) fn parse(&self, at: &mut TableCursor<'_, '_>) -> RaftTable {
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
            let template = raw.and_then(|raw| parse_template(at, key, raw, kind.variables()));
            if template.as_ref().is_some_and(|it| !it.has_constant()) {
                let error = "matches every message: add a constant such as type = \"Vote\"";
                at.error(key, format!("`{key}` {error}"));
            }
            messages.extend(template.map(|template| (kind, template)));
        }
        let config_entry = self.config_entry.as_ref();
        let config_entry =
            config_entry.and_then(|raw| parse_template(at, "config_entry", raw, ["", "voters"]));
        if (config_entry.as_ref()).is_some_and(|it| !it.has_constant() && !it.has("voters")) {
            let error = "matches every entry: add a constant such as Type = 1, or \"{voters}\"";
            at.error("config_entry", format!("`config_entry` {error}"));
        }
        RaftTable {
            messages,
            entry: parse_template(at, "entry", &self.entry, ["term", "op"]).unwrap_or_default(),
            config_entry,
            is_config_at_commit: self.config_at_commit,
            initial_voters: self.initial_voters.clone(),
            is_custom: true,
        }
    }
}

/// Parses the template at `key`. `variables` has the form of [`Kind::variables`].
fn parse_template(
    at: &mut TableCursor<'_, '_>,
    key: &str,
    raw: &RawTemplate,
    variables: [&'static str; 2],
) -> Option<Template> {
    let names: Vec<_> = variable_names(variables).collect();
    let template = Template::parse(raw, &names);
    let template = template.map_err(|(part, error)| at.error_at_substring(key, &part, error));
    let template = template.ok()?;
    for choices in variables[0].split_whitespace() {
        if !choices.split('|').any(|name| template.has(name)) {
            let choices = choices.replace('|', "}\" or \"{");
            let error = format!(
                "`{key}` lacks \"{{{choices}}}\": add it as the value of the field that holds it"
            );
            at.error(key, error);
        }
    }
    Some(template)
}
