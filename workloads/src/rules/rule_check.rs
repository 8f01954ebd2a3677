//! Pairs a rule with the state machine for its condition.

use super::bounds::{Allowlist, AtMost};
use super::message::Message;
use super::precedence::Precedence;
use super::property::{GroupMap, Property, RuleStatus};
use super::response::LeadsTo;
use super::rule::RuleCondition;
use super::unreadable;
use super::values::{Lamport, Monotonic, SameValue};

/// The check of one rule.
pub(super) struct RuleCheck<'a> {
    pub(super) name: &'a str,
    pub(super) property: Box<dyn Property + 'a>,
    pub(super) status: RuleStatus<'a>,
}

impl RuleCheck<'_> {
    /// Makes the result unknown if `message` cannot be read, and might match a pattern of the rule.
    pub(super) fn screen(&mut self, message: &Message<'_>) {
        let rule = self.status.rule;
        if let Some(reason) = unreadable::find_reason(&rule.related, message) {
            self.on_unreadable(message.sent.id, reason, true);
        } else if let Some(reason) = unreadable::find_reason(&rule.when, message) {
            self.on_unreadable(message.sent.id, reason, false);
        }
    }

    /// Records that the rule cannot be checked on a message. If that message `may_be_related`, it
    /// may also justify later ones.
    pub(super) fn on_unreadable(&mut self, id: u64, reason: &str, may_be_related: bool) {
        self.status.is_abandoned |= may_be_related;
        self.status.unknown_reason.get_or_insert_with(|| {
            format!("The rule cannot be checked on message {id}, because {reason}.")
        });
    }
}

pub(super) fn new_property(condition: &RuleCondition) -> Box<dyn Property + '_> {
    match condition {
        RuleCondition::SameValue(variable) => Box::new(SameValue {
            variable,
            first: GroupMap::default(),
        }),
        RuleCondition::Monotonic { variable, strictly } => Box::new(Monotonic {
            variable,
            strictly: *strictly,
            last: GroupMap::default(),
        }),
        RuleCondition::Lamport(variable) => Box::new(Lamport {
            variable,
            received: Default::default(),
            has_compared: false,
        }),
        RuleCondition::AtMost { limit, sum } => Box::new(AtMost {
            limit: *limit,
            sum: sum.as_deref(),
            groups: GroupMap::default(),
        }),
        RuleCondition::Needs(quorum) => Box::new(Precedence::new(Some(*quorum))),
        RuleCondition::NeverAfter => Box::new(Precedence::new(None)),
        RuleCondition::LeadsTo => Box::<LeadsTo>::default(),
        RuleCondition::Allowed => Box::new(Allowlist),
    }
}
