//! A rule, and the facts that its patterns take from a message.

use std::collections::BTreeSet;

use super::message::Message;
use crate::pattern::{Bindings, Name, Pattern, match_all};

/// Variables that every message has, each with a value of its own.
pub(super) const ENVELOPE: [Name; 4] = ["src", "dest", "type", "message"];

/// What must hold whenever a node sends a message.
#[derive(Debug)]
pub(crate) struct Rule {
    /// A sentence without its full stop.
    pub(crate) title: String,
    /// The messages that it is about.
    pub(super) when: Vec<MessagePattern>,
    pub(super) verb: Verb,
    /// The messages that the verb names.
    pub(super) others: Vec<MessagePattern>,
    /// The variables by which messages are grouped.
    pub(super) per: Vec<Name>,
    /// How long ago, or how much later.
    pub(super) within_ns: Option<u64>,
    /// Variables that stand inside a text somewhere: for them 7 and "7" are the same.
    pub(super) in_texts: BTreeSet<Name>,
}

/// What must hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verb {
    /// All messages of a group have the same value.
    One(Name),
    /// Each value of a group is greater than those before, or at least as great.
    Rises { variable: Name, strictly: bool },
    /// The value is greater than all that its sender had received.
    Lamport(Name),
    /// Bounded existence: the number of messages or the sum of a variable, less that of the others.
    AtMost { most: u64, sum: Option<Name> },
    /// Precedence: enough of the others happened before.
    Needs(Quorum),
    /// Absence: none of the others happened before.
    NeverAfter,
    /// Response: one of the others follows.
    LeadsTo,
    /// Nodes send each other nothing but the others.
    Allowed,
}

/// How much is needed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quorum {
    /// Number of messages.
    Times(usize),
    /// Number of nodes that sent or received them.
    Nodes(usize),
    Majority,
    All,
}

/// A pattern of messages, with its type apart: most messages have another one.
#[derive(Debug)]
pub(super) struct MessagePattern {
    pub(super) whole: Pattern,
    pub(super) kind: Option<Name>,
    pub(super) fields: Vec<(Name, Pattern)>,
    /// The fields of the request, if `in_reply_to` is a pattern of it.
    pub(super) request: Vec<(Name, Pattern)>,
    /// The variables that it has in common with `when`.
    pub(super) shared: Vec<Name>,
}

impl MessagePattern {
    pub(super) fn of(whole: Pattern) -> Self {
        let leaked = |name: &str| -> Name { name.to_owned().leak() };
        let owned = |(name, field): (&str, &Pattern)| (leaked(name), field.clone());
        let (mut fields, mut request) = (Vec::new(), Vec::new());
        for field in whole.fields() {
            match field {
                ("type", kind) if kind.as_str().is_some() => {}
                ("in_reply_to", asked @ Pattern::Map(_)) => {
                    request.extend(asked.fields().map(owned));
                }
                field => fields.push(owned(field)),
            }
        }
        Self {
            kind: whole.kind().map(leaked),
            whole,
            fields,
            request,
            shared: Vec::new(),
        }
    }

    /// Whether messages of a type can fit.
    pub(super) fn concerns(&self, kind: &str) -> bool {
        self.kind.is_none_or(|own| own == kind)
    }
}

impl Rule {
    pub(super) fn patterns(&self) -> impl Iterator<Item = &MessagePattern> {
        self.when.iter().chain(&self.others)
    }

    /// Its messages as they are written, for documents.
    pub(super) fn messages(&self) -> Vec<String> {
        let all = self.patterns();
        all.map(|one| one.whole.shown(&Bindings::default()))
            .collect()
    }

    /// The same, each after the word for its role.
    pub(crate) fn messages_with_roles(&self) -> Vec<String> {
        let verb = match self.verb {
            Verb::AtMost { .. } => "minus",
            Verb::Needs(_) => "needs",
            Verb::NeverAfter => "never after",
            Verb::LeadsTo => "leads to",
            _ => "allowed",
        };
        let roles = self
            .when
            .iter()
            .map(|_| "when")
            .chain(std::iter::repeat(verb));
        let all = roles.zip(self.messages());
        all.map(|(role, one)| format!("{role} {one}")).collect()
    }

    /// Whether it uses a variable.
    pub(super) fn uses(&self, name: Name) -> bool {
        let own = match self.verb {
            Verb::One(own) | Verb::Lamport(own) | Verb::Rises { variable: own, .. } => own,
            _ => "",
        };
        let has = |one: &MessagePattern| {
            let mut bound = &one.whole.variables() | &BTreeSet::from(ENVELOPE);
            bound.remove(name);
            one.whole.variables().contains(name) || one.whole.free_operand(&mut bound).is_some()
        };
        own == name || self.per.contains(&name) || self.patterns().any(has)
    }

    /// Calls `take` for each way in which a message fits one of the patterns, with its number.
    pub(super) fn facts(
        &self,
        patterns: &[MessagePattern],
        message: &Message<'_>,
        mut take: impl FnMut(usize, &Bindings<'_>),
    ) {
        let patterns = patterns.iter().enumerate();
        for (number, pattern) in patterns.filter(|(_, pattern)| pattern.concerns(message.kind)) {
            let of_request = |name: Name| message.request.as_ref()?.get(name);
            let request = pattern
                .request
                .iter()
                .map(|(name, field)| (field, of_request(name)));
            let own = pattern
                .fields
                .iter()
                .map(|(name, field)| (field, message.fields.get(name)));
            let envelope = message
                .envelope
                .0
                .iter()
                .map(|(name, value)| (*name, value));
            match_all(
                request.chain(own),
                &mut Bindings::borrowing(envelope),
                &mut |facts| {
                    if self.in_texts.is_empty() {
                        take(number, facts);
                    } else {
                        let mut facts = facts.clone();
                        facts.restore_numbers(&self.in_texts);
                        take(number, &facts);
                    }
                    false
                },
            );
        }
    }

    /// The messages of the verb, as far as these facts determine them.
    pub(super) fn others_for(&self, facts: &Bindings<'_>) -> String {
        let all = self.others.iter().map(|other| {
            let shared = other.shared.iter().map(|name| (*name, facts.value(name)));
            other.whole.shown(&Bindings::borrowing(shared))
        });
        all.collect::<Vec<_>>().join(" or ")
    }

    /// The group of a message, for the end of a sentence.
    pub(super) fn group(&self, facts: &Bindings<'_>) -> String {
        let values = self
            .per
            .iter()
            .map(|name| format!("{name} {}", facts.value(name)));
        match values.collect::<Vec<_>>() {
            values if values.is_empty() => String::new(),
            values => format!(" for {}", values.join(", ")),
        }
    }
}
