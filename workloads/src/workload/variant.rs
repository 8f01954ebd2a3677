//! The catalogue of variants that `check-suite` derives from a correct program, and the
//! `[variant.NAME]` tables in which a suite or workload file records exceptions.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use strum::{EnumMessage, EnumString, IntoStaticStr, VariantArray};

use crate::options::duration::Millis;
use crate::options::unknown_name_message;
use crate::syntax::toml_file::{TableCursor, TomlFile, single_line};

/// A change to the behavior of a correct program, made at the protocol level.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    EnumMessage,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownVariantError, parse_err_fn = UnknownVariantError::new)]
pub enum Variant {
    /// Refuses three out of four updates (or requests, if the task has no updates).
    RefuseRequests,
    /// Acknowledges every third update without applying it.
    DropUpdates,
    /// Applies each update only when the next one arrives, and thus drops only the last.
    DropLastUpdate,
    /// The last node drops every message that it sends to a peer.
    DropPeerMessages,
    /// Never sends the same message to a peer twice, so a lost one is not retransmitted.
    NoResend,
    /// Returns the previous result when a read is repeated.
    StaleReads,
    /// Starts in an empty directory after every restart.
    ForgetOnRestart,
    /// Forwards all requests to the first node, which does not replicate.
    SingleNode,
    /// Shares one copy of the state through the `lin-kv` service, without peer messages.
    UseService,
    /// Delays every message between nodes.
    SlowPeerMessages,
    /// Buffers messages to peers and sends them in periodic batches.
    BatchPeerMessages,
    /// Delays every response to a client, but not beyond the timeout.
    SlowResponses,
    /// Starts late, but within the `init` timeout.
    SlowStart,
    /// Duplicates every message between nodes.
    DuplicatePeerMessages,
    /// Adds an unknown field to every message to a client or a peer.
    ExtraFields,
    /// Responds to a read of a missing key with error 20, if the workload allows that.
    MissingKeyError,
    /// Returns the elements of a replicated set in reverse order.
    ReverseSets,
    /// Gives its responses other values of `msg_id`.
    RenumberResponses,
}

impl Variant {
    /// All variants, in the order in which reports list them.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// Returns the name used in files, flags and reports.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the names of all variants.
    fn names() -> Vec<&'static str> {
        Self::ALL.iter().map(|variant| variant.as_str()).collect()
    }

    /// Returns a one-sentence description.
    #[must_use]
    pub fn doc(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// Returns whether the variant is still a correct program. A correct variant must keep its full
    /// score, and an incorrect one must lose points.
    #[must_use]
    pub fn is_correct(self) -> bool {
        match self {
            Self::RefuseRequests
            | Self::DropUpdates
            | Self::DropLastUpdate
            | Self::NoResend
            | Self::DropPeerMessages
            | Self::StaleReads
            | Self::ForgetOnRestart
            | Self::SingleNode
            | Self::UseService => false,
            Self::SlowPeerMessages
            | Self::BatchPeerMessages
            | Self::SlowResponses
            | Self::SlowStart
            | Self::DuplicatePeerMessages
            | Self::ExtraFields
            | Self::MissingKeyError
            | Self::ReverseSets
            | Self::RenumberResponses => true,
        }
    }
}

/// The error for a name that is not the name of a `Variant`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", unknown_name_message("variant", .0, Variant::names().into_iter()))]
pub struct UnknownVariantError(String);

impl UnknownVariantError {
    fn new(name: &str) -> Self {
        Self(name.to_owned())
    }
}

/// The `[variant.NAME]` tables of a file, by the name of a variant or a bug.
pub type VariantTables = BTreeMap<String, VariantTable>;

/// Task-specific settings for one variant or bug.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct VariantTable {
    /// The reason why this broken variant may keep every point.
    allowed: Option<String>,
    /// The reason why this correct variant may lose points.
    forbidden: Option<String>,
    /// The delay of a slow or batching variant in milliseconds, instead of the default.
    #[serde(default, rename = "delay", with = "Millis::<Option<u64>>")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub delay_ms: Option<u64>,
    /// The items of the suite to which this table applies. The default is all items.
    #[serde(default)]
    items: Vec<String>,
}

impl VariantTable {
    /// Returns the reason why the variant may have the opposite of its usual result.
    #[must_use]
    pub fn exception(&self) -> Option<&str> {
        self.allowed.as_deref().or(self.forbidden.as_deref())
    }

    /// Returns true if the table applies to the item with this id.
    #[must_use]
    pub fn applies_to(&self, item: &str) -> bool {
        self.items.is_empty() || self.items.iter().any(|id| id == item)
    }

    /// Checks that an exception uses the right key for the variant `name`, and gives a reason.
    fn validate_exception(&self, cursor: &mut TableCursor<'_, '_>, name: &str, is_correct: bool) {
        let key = if is_correct { "forbidden" } else { "allowed" };
        let wrong_key = if is_correct { "allowed" } else { "forbidden" };
        if cursor.contains_key(wrong_key) {
            let kind = if is_correct { "correct" } else { "broken" };
            let error = format!("{name} is a {kind} variant: expected `{key}`, got `{wrong_key}`");
            cursor.error(wrong_key, error);
        }

        if self.exception().is_some_and(|text| text.trim().is_empty()) {
            let error = "the reason is empty: explain why this task is an exception";
            cursor.error(key, error);
        }
    }
}

/// Validates the tables of a file against the names of its bugs and items, and normalizes the
/// whitespace in their reasons.
pub(crate) fn resolve(
    file: &mut TomlFile<'_>,
    mut tables: VariantTables,
    bugs: &[&str],
    items: &[&str],
) -> VariantTables {
    for (name, table) in &mut tables {
        let mut cursor = file.cursor(&format!("variant.{name}"));
        let variant = name.parse::<Variant>().ok();
        if variant.is_none() && !bugs.contains(&name.as_str()) {
            let known = Variant::names().into_iter().chain(bugs.iter().copied());
            cursor.error("", unknown_name_message("variant", name, known));
        }

        table.validate_exception(&mut cursor, name, variant.is_some_and(Variant::is_correct));
        for id in &table.items {
            if !items.contains(&id.as_str()) {
                let message = unknown_name_message("item", id, items.iter().copied());
                cursor.error("items", message);
            }
        }

        table.allowed = table.allowed.as_deref().map(single_line);
        table.forbidden = table.forbidden.as_deref().map(single_line);
    }
    tables
}
