//! Patterns, how they are written, and which variables they have.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::bindings::Name;
use super::variable::{ANONYMOUS, Variable};

/// In a list: it may have further elements.
pub(super) const MORE: &str = "{...}";
/// In a list: the order of its elements does not matter.
pub(super) const ANY_ORDER: &str = "{any order}";

/// A message or a part of it, with variables.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Pattern {
    /// Exactly this value.
    Is(Value),
    Variable(Variable),
    /// A text such as `"/kv/{key}"`: its beginning, and each variable with the text after it.
    Text(String, Vec<(Name, String)>),
    /// A list of any length: one element fits, or each one if the pattern binds lists.
    Element(Box<Self>),
    /// A list with an element for each of these.
    List {
        items: Vec<Self>,
        has_more: bool,
        is_ordered: bool,
    },
    /// An object. Names can have variables, too.
    Map(Vec<(Self, Self)>),
}

static IN_TEXT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\{[a-z_][a-z0-9_]*\}").expect("a regular expression"));

impl Pattern {
    /// The pattern that is written as this value.
    ///
    /// # Errors
    /// What is wrong with it, and what to write instead.
    pub(crate) fn parse(value: &Value) -> Result<Self, String> {
        Self::parse_except(value, &|_| false)
    }

    /// A pattern in the source of Splitbrain.
    pub(crate) fn of_json(text: &str) -> Self {
        let value = serde_json::from_str(text).expect("JSON");
        Self::parse(&value).expect("a pattern")
    }

    /// Like [`Self::parse`], where some parts mean nothing but themselves.
    pub(crate) fn parse_except(
        value: &Value,
        is_literal: &dyn Fn(&Value) -> bool,
    ) -> Result<Self, String> {
        let parse = |value: &Value| Self::parse_except(value, is_literal);
        Ok(match value {
            _ if is_literal(value) => Self::Is(value.clone()),
            Value::String(text) if Self::is_list_mark(text) => {
                return Err(format!(
                    "\"{text}\" is only allowed in a list: use \"{{_}}\" to match any value"
                ));
            }
            Value::String(text) => {
                Variable::parse(text)?.map_or_else(|| Self::text(text), Self::Variable)
            }
            Value::Array(all) => {
                let has = |mark: &str| all.iter().any(|item| item == mark);
                let items = all
                    .iter()
                    .filter(|item| *item != MORE && *item != ANY_ORDER);
                let mut items = items.map(parse).collect::<Result<Vec<_>, _>>()?;
                if has(ANY_ORDER) {
                    // Constants leave no choice, so they keep the search small.
                    items.sort_by_key(|item| !matches!(item, Self::Is(_)));
                }
                match (all.len(), items.len()) {
                    (1, 1) => Self::Element(Box::new(items.remove(0))),
                    _ => Self::List {
                        items,
                        has_more: has(MORE),
                        is_ordered: !has(ANY_ORDER),
                    },
                }
            }
            Value::Object(all) => {
                let mut fields = Vec::new();
                for (name, value) in all {
                    let name = match is_literal(&name.as_str().into()) {
                        true => Self::Is(name.as_str().into()),
                        false => Self::text(name),
                    };
                    fields.push((name, parse(value)?));
                }
                // Comparisons come after the fields that bind their operands.
                fields.sort_by_key(|(_, field)| field.free_operand(&mut BTreeSet::new()).is_some());
                Self::Map(fields)
            }
            other => Self::Is(other.clone()),
        })
    }

    /// Whether a text says how the list around it is compared.
    pub(crate) fn is_list_mark(text: &str) -> bool {
        text == MORE || text == ANY_ORDER
    }

    fn text(text: &str) -> Self {
        if !text.contains('{') || !IN_TEXT.is_match(text) {
            return Self::Is(text.into());
        }
        let mut plain = IN_TEXT.split(text).map(str::to_owned);
        let names = IN_TEXT.find_iter(text);
        let names = names.map(|name| &*name.as_str().trim_matches(['{', '}']).to_owned().leak());
        Self::Text(plain.next().unwrap_or_default(), names.zip(plain).collect())
    }

    /// Visits it and all its parts, in the order in which they are matched.
    pub(crate) fn visit<'a>(&'a self, visitor: &mut dyn FnMut(&'a Self)) {
        visitor(self);
        match self {
            Self::Is(_) | Self::Variable(_) | Self::Text(..) => {}
            Self::Element(item) => item.visit(visitor),
            Self::List { items, .. } => items.iter().for_each(|item| item.visit(visitor)),
            Self::Map(fields) => {
                for (name, value) in fields {
                    name.visit(visitor);
                    value.visit(visitor);
                }
            }
        }
    }

    /// The variables of the parts that are chosen.
    fn names(&self, is_chosen: impl Fn(&Self) -> bool) -> BTreeSet<Name> {
        let mut names = BTreeSet::new();
        self.visit(&mut |part| match part {
            _ if !is_chosen(part) => {}
            Self::Variable(variable) => _ = names.insert(variable.name),
            Self::Text(_, pieces) => names.extend(pieces.iter().map(|(name, _)| name)),
            _ => {}
        });
        names
    }

    /// All variables that it binds.
    pub(crate) fn variables(&self) -> BTreeSet<Name> {
        let mut names = self.names(|_| true);
        names.remove(ANONYMOUS);
        names
    }

    /// The variables that are parts of texts, where their values lose their types.
    pub(crate) fn in_texts(&self) -> BTreeSet<Name> {
        self.names(|part| matches!(part, Self::Text(..)))
    }

    /// The variables of which it binds lists.
    pub(crate) fn lists(&self) -> BTreeSet<Name> {
        self.names(|part| matches!(part, Self::Variable(variable) if variable.is_each))
    }

    /// Whether it has parts that can be matched but not filled in.
    pub(crate) fn is_open(&self) -> bool {
        let mut is_open = self.names(|_| true).contains(ANONYMOUS);
        self.visit(&mut |part| match part {
            Self::Variable(variable) => is_open |= variable.has_conditions(),
            Self::List {
                has_more,
                is_ordered,
                ..
            } => is_open |= *has_more || !is_ordered,
            _ => {}
        });
        is_open
    }

    /// The first variable that a value is compared with before it is bound. Adds what it binds.
    pub(crate) fn free_operand(&self, bound: &mut BTreeSet<Name>) -> Option<Name> {
        let mut free = None;
        self.visit(&mut |part| {
            if let Self::Variable(variable) = part {
                free = free.or(variable.operands().find(|name| !bound.contains(name)));
            }
            if let Self::Variable(_) | Self::Text(..) = part {
                bound.extend(part.variables());
            }
        });
        free
    }

    /// The fields of an object whose names are constants.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&str, &Self)> + Clone {
        let fields = match self {
            Self::Map(fields) => &fields[..],
            _ => &[],
        };
        fields
            .iter()
            .filter_map(|(name, value)| Some((name.as_str()?, value)))
    }

    /// The pattern of a field.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        Some(self.fields().find(|(other, _)| *other == name)?.1)
    }

    /// The text that it is, if it is a constant.
    pub(crate) fn as_str(&self) -> Option<&str> {
        match self {
            Self::Is(value) => value.as_str(),
            _ => None,
        }
    }

    /// The `type` of a message, if it is a constant.
    pub(crate) fn kind(&self) -> Option<&str> {
        self.field("type")?.as_str()
    }
}
