//! Points that a teacher has set by hand.

use std::collections::BTreeMap;

use checker::formatting::{format_list, pluralize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::GradeDocument;

/// The points that the overrides of a class give one submission. Verdicts stay as they are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Adjustment {
    /// The total, if it is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total: Option<u32>,
    /// The points of items, by their IDs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub items: BTreeMap<String, u32>,
    /// The teacher's reason, which the student sees.
    pub reason: String,
    /// A hash of the submission's files at the time when the points were set.
    pub files_hash: String,
    /// Whether the files have changed since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_outdated: bool,
}

impl Adjustment {
    /// Returns whether `other` sets the same points for the same reason.
    #[must_use]
    pub fn has_same_terms(&self, other: &Self) -> bool {
        self.total == other.total && self.items == other.items && self.reason == other.reason
    }
}

impl GradeDocument {
    /// Replaces any earlier adjustment, and adds up the points again.
    pub fn adjust(&mut self, adjustment: Option<Adjustment>) {
        for item in &mut self.items {
            item.points = item.earned_points.take().unwrap_or(item.points);
            if let Some(adjustment) = &adjustment
                && let Some(&points) = adjustment.items.get(&item.id)
            {
                item.earned_points = Some(item.points);
                item.points = points.min(item.max_points);
            }
        }

        self.max_points = self.items.iter().map(|item| item.max_points).sum();
        self.adjustment = adjustment;
        self.points = match self.set_total() {
            Some(total) => total.min(self.max_points),
            None => self.items.iter().map(|item| item.points).sum(),
        };
    }

    /// Returns the total that the teacher has set.
    pub(super) fn set_total(&self) -> Option<u32> {
        self.adjustment.as_ref()?.total
    }

    /// Says which points of this grade the teacher has set, and why.
    pub(crate) fn describe_adjustment(&self) -> Option<String> {
        let adjustment = self.adjustment.as_ref()?;
        let mut changes = Vec::new();
        if let Some(total) = adjustment.total {
            changes.push(format!("the total to {}", pluralize(total, "point")));
        }
        for item in self.items.iter().filter(|item| item.is_adjusted()) {
            let points = pluralize(item.points, "point");
            changes.push(format!("item {} to {points}", item.id));
        }
        if changes.is_empty() {
            return None;
        }

        let time = if adjustment.is_outdated {
            ", before the submission changed"
        } else {
            ""
        };
        let changes = format_list(&changes);
        let reason = &adjustment.reason;
        Some(format!("The staff has set {changes}{time}: {reason}"))
    }
}
