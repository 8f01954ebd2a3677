//! Rules as they are written, and what is wrong with them.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::rule::{ENVELOPE, MessagePattern, Quorum, Rule, Verb};
use crate::options::{LEAST, LONGEST_S};
use crate::pattern::written::{check_operands, message, pattern, several};
use crate::pattern::{Name, Pattern, text_of};
use crate::toml_file::At;

/// A rule about messages. It has `when` and exactly one condition, such as `one` or `needs`.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct WrittenRule {
    /// A one-sentence statement of the rule.
    title: Option<String>,
    /// The message pattern that the rule applies to, or a list of patterns.
    when: Option<Value>,
    /// The variables by which messages are grouped.
    per: Option<Value>,
    /// A variable that must have the same value in all messages of a group.
    one: Option<String>,
    /// The maximum number of messages in a group.
    at_most: Option<u64>,
    /// The variable whose values `at_most` adds up, instead of counting messages.
    sum: Option<String>,
    /// A message that decreases the count or sum that `at_most` limits.
    minus: Option<Value>,
    /// A variable whose value must strictly increase.
    rises: Option<String>,
    /// A variable whose value must never decrease.
    never_falls: Option<String>,
    /// A variable that must exceed every value that its sender has received (a Lamport clock).
    lamport: Option<String>,
    /// A message that must have happened before.
    needs: Option<Value>,
    /// A message that must not have happened before.
    never_after: Option<Value>,
    /// A message that must follow.
    leads_to: Option<Value>,
    /// The number of nodes that must have sent the `needs` message: "majority", "all" or a number.
    by: Option<Value>,
    /// The number of times that the `needs` message must have been sent.
    #[schemars(range(min = 1, max = 1_000_000))]
    at_least: Option<usize>,
    /// The rule's time window, in seconds.
    #[schemars(range(min = LEAST, max = LONGEST_S))]
    within_s: Option<f64>,
}

/// Each verb, with the keys that may stand beside it.
const VERBS: [(&str, &[&str]); 8] = [
    ("one", &["per"]),
    ("at_most", &["per", "within_s", "sum", "minus"]),
    ("rises", &["per"]),
    ("never_falls", &["per"]),
    ("lamport", &[]),
    ("needs", &["by", "at_least", "within_s"]),
    ("never_after", &["within_s"]),
    ("leads_to", &["within_s"]),
];

/// The rule that nodes send each other nothing but these messages.
pub(crate) fn allowed(at: &mut At<'_, '_>, key: &str, messages: &Value) -> Rule {
    Rule {
        title: "Nodes send each other only the messages that the exercise allows".to_owned(),
        when: Vec::new(),
        verb: Verb::Allowed,
        others: patterns(at, key, messages),
        per: Vec::new(),
        within_ns: None,
        in_texts: BTreeSet::new(),
    }
}

impl WrittenRule {
    /// The rule, unless mistakes keep it from being one.
    pub(crate) fn read(&self, at: &mut At<'_, '_>, name: &str) -> Option<Rule> {
        let Some(when) = &self.when else {
            at.error(
                "",
                "missing `when`: select the messages that this rule applies to, as in when = { \
                 type = \"...\" }",
            );
            return None;
        };
        let (when, key) = (patterns(at, "when", when), verb(at)?);
        let (others_key, others) = match key {
            "needs" => (key, &self.needs),
            "never_after" => (key, &self.never_after),
            "leads_to" => (key, &self.leads_to),
            _ => ("minus", &self.minus),
        };
        let others = others
            .as_ref()
            .map(|others| patterns(at, others_key, others));
        let mut others = others.unwrap_or_default();
        let mut taken = vec![("when", common(&when))];
        taken.extend(self.minus.as_ref().map(|_| ("minus", common(&others))));
        for other in &mut others {
            let shared = &other.whole.variables() & &taken[0].1;
            other.shared = shared
                .into_iter()
                .filter(|name| !ENVELOPE.contains(name))
                .collect();
        }
        let per = self.per.iter().flat_map(several);
        let per = per
            .filter_map(|name| variable(at, "per", &text_of(name), &taken))
            .collect();
        let quorum = self.quorum(at);
        let mut named = |key, text: &Option<String>| variable(at, key, text.as_ref()?, &taken);
        let rises = |variable, strictly| Verb::Rises { variable, strictly };
        let verb = match key {
            "one" => Verb::One(named(key, &self.one)?),
            "at_most" => Verb::AtMost {
                most: self.at_most?,
                sum: named("sum", &self.sum),
            },
            "rises" => rises(named(key, &self.rises)?, true),
            "never_falls" => rises(named(key, &self.never_falls)?, false),
            "lamport" => Verb::Lamport(named(key, &self.lamport)?),
            "needs" => Verb::Needs(quorum),
            "never_after" => Verb::NeverAfter,
            _ => Verb::LeadsTo,
        };
        let title = self.title.as_deref().unwrap_or(name);
        Some(Rule {
            title: title.trim_end_matches('.').to_owned(),
            in_texts: when
                .iter()
                .chain(&others)
                .flat_map(|one| one.whole.in_texts())
                .collect(),
            when,
            verb,
            others,
            per,
            within_ns: self.within_s.map(|s| (s * 1e9) as u64),
        })
    }

    fn quorum(&self, at: &mut At<'_, '_>) -> Quorum {
        match (&self.by, self.by.as_ref().and_then(Value::as_u64)) {
            (None, _) => Quorum::Times(self.at_least.unwrap_or(1)),
            (_, Some(nodes @ 1..)) => Quorum::Nodes(nodes as usize),
            (Some(word), _) if word == "majority" => Quorum::Majority,
            (Some(word), _) => {
                if word != "all" {
                    at.error("by", "expected \"majority\", \"all\", or a number of nodes");
                }
                Quorum::All
            }
        }
    }
}

/// The one verb of a rule. Keys that would have no effect beside it are errors.
fn verb(at: &mut At<'_, '_>) -> Option<&'static str> {
    let found: Vec<_> = VERBS.iter().filter(|(verb, _)| at.has(verb)).collect();
    let [(verb, keys)] = found[..] else {
        let found = match found.iter().map(|(verb, _)| *verb).collect::<Vec<_>>() {
            found if found.is_empty() => "none".to_owned(),
            found => found.join(" and "),
        };
        let all = VERBS.map(|(verb, _)| verb).join(", ");
        at.error(
            "",
            format!("a rule needs `when` and exactly one of {all} (found {found})"),
        );
        return None;
    };
    let all: BTreeSet<&str> = VERBS.iter().flat_map(|(_, keys)| *keys).copied().collect();
    let others = all.into_iter().filter(|key| !keys.contains(key));
    let pairs = others.map(|key| (key, *verb));
    for (key, other) in pairs.chain([("at_least", "by"), ("within_s", "minus")]) {
        if at.has(key) && at.has(other) {
            at.error(
                key,
                format!("`{key}` has no effect with `{other}`: remove it"),
            );
        }
    }
    Some(verb)
}

fn patterns(at: &mut At<'_, '_>, key: &str, written: &Value) -> Vec<MessagePattern> {
    if several(written).is_empty() {
        at.error(
            key,
            "an empty list matches no message: add at least one pattern",
        );
    }
    let read = several(written).iter().map(|written| {
        let message = message(at, key, written);
        let read = MessagePattern::of(pattern(at, key, message));
        if matches!(&read.whole, Pattern::Map(all) if all.len() > read.whole.fields().count()) {
            at.error(
                key,
                "the top-level field names of a message must be literal",
            );
        }
        let mut bound = ENVELOPE.into();
        for (name, field) in read.request.iter().chain(&read.fields) {
            check_operands(at, key, field, &mut bound);
            if field.variables().contains("message") {
                let error = format!(
                    "{{message}} is reserved for the message's number in the run: rename the \
                     variable in `{name}`, for example to {{value}}"
                );
                at.error(key, error);
            }
        }
        read
    });
    read.collect()
}

/// The variables that all of these patterns have.
fn common(patterns: &[MessagePattern]) -> BTreeSet<Name> {
    let all = patterns.iter().map(|one| one.whole.variables());
    &all.reduce(|one, other| &one & &other).unwrap_or_default() | &ENVELOPE.into()
}

/// The variable that a text such as `{term}` names; the patterns of each key must take it.
fn variable(
    at: &mut At<'_, '_>,
    key: &str,
    text: &str,
    taken: &[(&str, BTreeSet<Name>)],
) -> Option<Name> {
    let Some(name) = text
        .strip_prefix('{')
        .and_then(|text| text.strip_suffix('}'))
    else {
        at.error(
            key,
            format!(
                "`{text}` is a literal string: use \"{{{text}}}\" to refer to a variable that \
                 `when` captures"
            ),
        );
        return None;
    };
    if let Some((by, taken)) = taken.iter().find(|(_, taken)| !taken.contains(name)) {
        let taken: Vec<String> = taken.iter().map(|name| format!("{{{name}}}")).collect();
        at.error(
            key,
            format!(
                "`{by}` does not capture {{{name}}}, only {}",
                taken.join(", ")
            ),
        );
    }
    taken[0].1.get(name).copied()
}
