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
        let patterns = table.messages.iter().filter(|_| table.is_custom);
        let unseen = patterns.flat_map(|(kind, pattern)| {
            let used = kind
                .variable_names()
                .filter(|name| pattern.has_variable(name));
            used.map(|name| (*kind, name))
        });
        Self {
            table,
            kinds: Vec::new(),
            types: BTreeSet::new(),
            unseen: unseen.collect(),
            has_guessed_snapshot: false,
        }
    }

    /// Records a message that the table describes.
    pub(super) fn on_message(&mut self, message: &Message<'_>, fields: &RawFields<'_>) {
        if !self.kinds.contains(&message.kind) {
            self.kinds.push(message.kind);
            self.record_type(fields);
        }
        (self.unseen)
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
        let commit_kinds = [
            AnomalyKind::MinorityCommit,
            AnomalyKind::OldTermCommit,
            AnomalyKind::AckBeforeCommit,
            AnomalyKind::LostCommit,
            AnomalyKind::OverlappingConfigChanges,
            AnomalyKind::EarlyConfigChange,
        ];
        let needed = [Kind::Vote, Kind::VoteReply, Kind::Append, Kind::AppendReply];
        // A sole voter requests no votes.
        let start = 2 * usize::from(self.table.initial_voters.len() == 1);
        let end = match violation {
            Some(anomaly) if !commit_kinds.contains(&anomaly.kind) => 2,
            _ => needed.len(),
        };
        let mut needed = needed[start..end].iter();
        if let Some(kind) = needed.find(|kind| !self.kinds.contains(kind)) {
            return Some(self.missing_kind_reason(*kind));
        }
        let (_, field) = self
            .unseen_fields()
            .find(|(is_essential, _)| *is_essential)?;
        Some(format!(
            "Not tested: no message had {field}. Check that name in the [raft] table."
        ))
    }

    fn missing_kind_reason(&self, kind: Kind) -> String {
        let key = kind.as_str();
        let types: Vec<&str> = self.types.iter().map(String::as_str).collect();
        if types.is_empty() {
            return format!("Not tested: no node sent {key}. See `splitbrain explain raft`.");
        }
        let advice = match self.table.is_custom {
            true => format!("Check the constants of `{key}` in the [raft] table"),
            false => "To use other names, write a workload file with extends = \"raft\" and a \
                      [raft] table that has a line for each message, such as request_vote = { type \
                      = \"Vote\", Term = \"{term}\", Index = \"{last_log_index}\", LogTerm = \
                      \"{last_log_term}\" }"
                .to_owned(),
        };
        format!(
            "Not tested: no node sent {key}. Message types between nodes: {}. {advice}. See \
             `splitbrain explain raft`.",
            types.join(", ")
        )
    }

    /// Describes each field that was missing from all messages of a kind that was sent, and returns
    /// whether it is essential.
    fn unseen_fields(&self) -> impl Iterator<Item = (bool, String)> {
        let unseen = self.unseen.iter();
        let unseen = unseen.filter(|(kind, _)| self.kinds.contains(kind));
        unseen.filter_map(|(kind, name)| {
            let path = self.table.pattern(*kind)?.path_of(name)?;
            let is_optional = matches!(kind, Kind::Heartbeat | Kind::SnapshotReply);
            let is_essential = !is_optional && ESSENTIAL_VARIABLES.contains(name);
            Some((is_essential, format!("`{path}` of {}", kind.as_str())))
        })
    }

    /// Returns sentences about the fields that may be misspelled, or an empty string.
    pub(super) fn unseen_fields_note(&self) -> String {
        let fields: Vec<String> = self.unseen_fields().map(|(_, field)| field).collect();
        match fields.is_empty() {
            true => String::new(),
            false => format!(
                " No message had {}. Unless the program omits zero values, check the [raft] table.",
                fields.join(" or ")
            ),
        }
    }

    /// Returns a sentence about the rules that were skipped, or an empty string.
    pub(super) fn skipped_rules_note(&self) -> &'static str {
        match self.has_guessed_snapshot {
            true => {
                " The table has no `install_snapshot`, so any other message may be a snapshot, and \
                 the rules about a follower's log were skipped."
            }
            false => "",
        }
    }
}
