//! Points that a teacher has set by hand.

use std::collections::BTreeMap;

use checker::formatting::{format_list, pluralize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{GradeDocument, ItemResult, Points};

/// The points that the overrides of a class give one submission. Verdicts stay as they are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Adjustment {
    /// The total, if it is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total: Option<Points>,
    /// The points of items, by their IDs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub items: BTreeMap<String, Points>,
    /// The maximum for which `total` was set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_total: Option<u32>,
    /// The maximum for which each of `items` was set.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub max_items: BTreeMap<String, u32>,
    /// The teacher's reason, which the student sees.
    pub reason: String,
    /// A hash of the submission's files at the time when the points were set.
    pub files_hash: String,
    /// Whether the files have changed since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_outdated: bool,
    /// Whether one of those maxima has changed since. The submission then has no score.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unconfirmed: bool,
}

impl Adjustment {
    /// Returns whether `other` sets the same points for the same reason.
    #[must_use]
    pub fn has_same_terms(&self, other: &Self) -> bool {
        self.total == other.total && self.items == other.items && self.reason == other.reason
    }

    /// Records the maxima of `items` as those for which the points are set.
    pub fn set_maxima(&mut self, items: &[ItemResult]) {
        let max_total = items.iter().map(|item| item.max_points).sum();
        self.max_total = self.total.map(|_| max_total);
        self.max_items.clear();
        for item in items
            .iter()
            .filter(|item| self.items.contains_key(&item.id))
        {
            self.max_items.insert(item.id.clone(), item.max_points);
        }
    }

    /// Describes the first of these points whose maximum in `grade` is not the recorded one.
    fn find_new_maximum(&self, grade: &GradeDocument) -> Option<String> {
        let describe = |subject: &str, points: Points, then: u32, now: u32| {
            let change = format!("was set to {points} of {then}, but its maximum is now {now}");
            (then != now).then(|| format!("{subject} {change}"))
        };
        if let Some((total, then)) = self.total.zip(self.max_total) {
            return describe("the total", total, then, grade.max_points);
        }
        grade.items.iter().find_map(|item| {
            let (points, then) = self.items.get(&item.id).zip(self.max_items.get(&item.id))?;
            describe(
                &format!("item {}", item.id),
                *points,
                *then,
                item.max_points,
            )
        })
    }
}

impl GradeDocument {
    /// Replaces any earlier adjustment, and adds up the points again.
    pub fn adjust(&mut self, mut adjustment: Option<Adjustment>) {
        self.max_points = self.items.iter().map(|item| item.max_points).sum();
        if let Some(adjustment) = &mut adjustment {
            adjustment.is_unconfirmed = adjustment.find_new_maximum(self).is_some();
        }

        let valid = adjustment.as_ref().filter(|terms| !terms.is_unconfirmed);
        for item in &mut self.items {
            item.points = item.earned_points.take().unwrap_or(item.points);
            if let Some(&points) = valid.and_then(|terms| terms.items.get(&item.id)) {
                item.earned_points = Some(item.points);
                item.points = points;
            }
        }

        self.adjustment = adjustment;
        let sum = self.items.iter().map(|item| item.points).sum();
        self.points = self.set_total().unwrap_or(sum);
    }

    /// Returns the total that the teacher has set, if it counts.
    pub(super) fn set_total(&self) -> Option<Points> {
        let total = self.adjustment.as_ref()?.total;
        total.filter(|_| !self.awaits_confirmation())
    }

    /// Returns whether the teacher has set points for a maximum that has changed since.
    #[must_use]
    pub fn awaits_confirmation(&self) -> bool {
        let adjustment = self.adjustment.as_ref();
        adjustment.is_some_and(|adjustment| adjustment.is_unconfirmed)
    }

    /// Says which maximum has changed since the teacher has set points for it.
    pub(crate) fn describe_new_maximum(&self) -> Option<String> {
        self.adjustment.as_ref()?.find_new_maximum(self)
    }

    /// Returns the points of one of the items, or `None` if they are undecided.
    pub(crate) fn item_points(&self, item: &ItemResult) -> Option<Points> {
        let is_set = |terms: &Adjustment| terms.items.contains_key(&item.id);
        let is_open = self.awaits_confirmation() && self.adjustment.as_ref().is_some_and(is_set);
        item.decided_points().filter(|_| !is_open)
    }

    /// Says which points of this grade the teacher has set, and why.
    pub(crate) fn describe_adjustment(&self) -> Option<String> {
        let adjustment = self.adjustment.as_ref()?;
        let mut changes = Vec::new();
        if let Some(total) = self.set_total() {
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
