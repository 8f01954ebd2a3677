//! Tracks the messages and fields of the table that a run has matched. A wrong name must make the
//! verdict unknown, instead of passing the program or blaming it.

use std::collections::BTreeSet;

use checker::report::{Anomaly, AnomalyKind};

use super::message::Message;
use super::table::{Kind, RaftTable};
use crate::rules::RawFields;

/// The maximum number of message types to list.
const MAX_TYPES: usize = 20;

/// The variables that are non-zero in some message of every run that commits a few entries.
const ESSENTIAL_VARIABLES: [&str; 6] = [
    "vote_granted",
    "success",
    "entries",
    "leader_commit",
    "prev_log_index",
    "prev_log_term",
];

/// The violations that can only be trusted if the messages of log replication were recognized.
const COMMIT_ANOMALIES: [AnomalyKind; 6] = [
    AnomalyKind::MinorityCommit,
    AnomalyKind::OldTermCommit,
    AnomalyKind::AckBeforeCommit,
    AnomalyKind::LostCommit,
    AnomalyKind::OverlappingConfigChanges,
    AnomalyKind::EarlyConfigChange,
];

/// A field that was missing from all messages of a kind that was sent.
struct UnseenField {
    description: String,
    is_essential: bool,
}

/// The messages and fields that nodes have sent to each other.
pub(super) struct Coverage<'a> {
    table: &'a RaftTable,
    kinds: Vec<Kind>,
    /// The JSON of the `type` fields.
    types: BTreeSet<String>,
    /// The variables of a custom table whose fields no message has had.
    unseen: Vec<(Kind, &'static str)>,
    /// Whether a message was taken for a snapshot because a custom table describes none.
    has_guessed_snapshot: bool,
}

impl<'a> Coverage<'a> {
    pub(super) fn new(table: &'a RaftTable) -> Self {
        let mut unseen = Vec::new();
        if table.is_custom {
            for (kind, pattern) in &table.messages {
                for name in kind.variable_names() {
                    if pattern.has_variable(name) {
                        unseen.push((*kind, name));
                    }
                }
            }
        }

        Self {
            table,
            kinds: Vec::new(),
            types: BTreeSet::new(),
            unseen,
            has_guessed_snapshot: false,
        }
    }

    /// Records a message that the table describes.
    pub(super) fn on_message(&mut self, message: &Message<'_>, fields: &RawFields<'_>) {
        if !self.kinds.contains(&message.kind) {
            self.kinds.push(message.kind);
            self.record_type(fields);
        }
        self.unseen
            .retain(|(kind, name)| *kind != message.kind || !message.captures.contains(name));
    }

    /// Records a message that the table does not describe. Returns whether it may be a snapshot.
    pub(super) fn on_unrecognized(&mut self, fields: &RawFields<'_>) -> bool {
        self.record_type(fields);
        if !self.table.is_custom {
            let kind = fields.message_type().to_ascii_lowercase();
            return kind.contains("snapshot");
        }
        self.has_guessed_snapshot = self.table.pattern(Kind::Snapshot).is_none();
        self.has_guessed_snapshot
    }

    fn record_type(&mut self, fields: &RawFields<'_>) {
        let kind = fields.get("type").unwrap_or("(no type)");
        if self.types.len() < MAX_TYPES && !self.types.contains(kind) {
            self.types.insert(format!("{kind:.40}"));
        }
    }

    /// Returns the reason why `violation`, or the absence of one, cannot be trusted.
    pub(super) fn gap(&self, violation: Option<&Anomaly>) -> Option<String> {
        // A sole voter requests no votes.
        let needs_votes = self.table.initial_voters.len() != 1;
        let needs_appends =
            violation.is_none_or(|anomaly| COMMIT_ANOMALIES.contains(&anomaly.kind));
        for (kind, is_needed) in [
            (Kind::Vote, needs_votes),
            (Kind::VoteReply, needs_votes),
            (Kind::Append, needs_appends),
            (Kind::AppendReply, needs_appends),
        ] {
            if is_needed && !self.kinds.contains(&kind) {
                return Some(self.missing_kind_reason(kind));
            }
        }

        let field = self.unseen_fields().find(|field| field.is_essential)?;
        Some(format!(
            "Not tested: no message had {}. Check that name in the [raft] table.",
            field.description
        ))
    }

    fn missing_kind_reason(&self, kind: Kind) -> String {
        let key = kind.as_str();
        let types: Vec<&str> = self.types.iter().map(String::as_str).collect();
        if types.is_empty() {
            return format!("Not tested: no node sent {key}. See `splitbrain explain raft`.");
        }

        let advice = if self.table.is_custom {
            format!("Check the constants of `{key}` in the [raft] table")
        } else {
            "To use other names, write a workload file with extends = \"raft\" and a [raft] table \
             that has a line for each message, such as request_vote = { type = \"Vote\", \
             Term = \"{term}\", Index = \"{last_log_index}\", LogTerm = \"{last_log_term}\" }"
                .to_owned()
        };

        format!(
            "Not tested: no node sent {key}. Message types between nodes: {}. {advice}. See \
             `splitbrain explain raft`.",
            types.join(", ")
        )
    }

    /// Describes each field that was missing from all messages of a kind that was sent.
    fn unseen_fields(&self) -> impl Iterator<Item = UnseenField> {
        self.unseen.iter().filter_map(|(kind, name)| {
            if !self.kinds.contains(kind) {
                return None;
            }
            let path = self.table.pattern(*kind)?.path_of(name)?;
            let is_optional = matches!(kind, Kind::Heartbeat | Kind::SnapshotReply);
            Some(UnseenField {
                description: format!("`{path}` of {}", kind.as_str()),
                is_essential: !is_optional && ESSENTIAL_VARIABLES.contains(name),
            })
        })
    }

    /// Returns sentences about the fields that may be misspelled, or an empty string.
    pub(super) fn unseen_fields_note(&self) -> String {
        let fields: Vec<String> = self
            .unseen_fields()
            .map(|field| field.description)
            .collect();
        if fields.is_empty() {
            String::new()
        } else {
            format!(
                " No message had {}. Unless the program omits zero values, check the [raft] table.",
                fields.join(" or ")
            )
        }
    }

    /// Returns a sentence about the rules that were skipped, or an empty string.
    pub(super) fn skipped_rules_note(&self) -> &'static str {
        if !self.has_guessed_snapshot {
            return "";
        }
        " The table has no `install_snapshot`, so any other message may be a snapshot, and the \
         rules about a follower's log were skipped."
    }
}
