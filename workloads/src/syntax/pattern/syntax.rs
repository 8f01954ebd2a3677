//! The `Pattern` type, its parser, and queries about its variables.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Map, Value};

use super::bindings::VarName;
use super::error::PatternError;
use super::variable::{ANONYMOUS, Variable};

/// A list marker that allows additional elements.
pub(super) const REST_MARKER: &str = "{...}";
/// A list marker that allows the elements to be in any order.
pub(super) const ANY_ORDER_MARKER: &str = "{any order}";

/// A JSON value with variables, used both as a template and for matching.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Pattern {
    /// Exactly this value.
    Literal(Value),
    Variable(Variable),
    /// A string with embedded variables, such as `"/kv/{key}"`. Holds the literal prefix, then each
    /// variable with the literal that follows it.
    Interpolated(String, Vec<(VarName, String)>),
    /// A list of any length. Any one element must match, or all of them if the pattern has
    /// `{name*}` variables.
    Element(Box<Self>),
    /// A list with one element for each pattern in `items`.
    List {
        items: Vec<Self>,
        has_more: bool,
        is_ordered: bool,
    },
    /// An object. Its keys may also contain variables.
    Map(Vec<(Self, Self)>),
}

static EMBEDDED_VARIABLE_REGEX: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\{[a-z_][a-z0-9_]*\}").expect("the regex is valid"));

impl Pattern {
    /// Parses a pattern from a JSON value.
    ///
    /// # Errors
    ///
    /// Fails at the first syntax error.
    pub(crate) fn parse(value: &Value) -> Result<Self, PatternError> {
        Self::parse_with_literals(value, &|_| false)
    }

    /// Returns whether the pattern matches only lists.
    pub(crate) fn is_list(&self) -> bool {
        matches!(
            self,
            Self::Literal(Value::Array(_)) | Self::Element(_) | Self::List { .. }
        )
    }

    /// Parses a built-in pattern from a JSON string.
    ///
    /// # Panics
    ///
    /// Panics if `text` is not valid JSON or not a valid pattern.
    pub(crate) fn from_json_str(text: &str) -> Self {
        let value = serde_json::from_str(text).expect("built-in patterns are valid JSON");
        Self::parse(&value).expect("built-in patterns are valid")
    }

    /// Like [`Self::parse`], but treats the parts for which `is_literal` returns true as literals.
    pub(crate) fn parse_with_literals(
        value: &Value,
        is_literal: &dyn Fn(&Value) -> bool,
    ) -> Result<Self, PatternError> {
        if is_literal(value) {
            return Ok(Self::constant(value));
        }

        match value {
            Value::String(text) if Self::is_list_marker(text) => {
                Err(PatternError::MarkerOutsideList(text.clone()))
            }
            Value::String(text) => match Variable::parse(text)? {
                Some(variable) => Ok(Self::Variable(variable)),
                None => Ok(Self::parse_string(text)),
            },
            Value::Array(elements) => Self::parse_list(elements, is_literal),
            Value::Object(object) => Self::parse_object(object, is_literal),
            other => Ok(Self::Literal(other.clone())),
        }
    }

    /// Returns the pattern of a value whose strings are not patterns. Its objects still accept
    /// extra fields, but its lists accept no extra elements.
    fn constant(value: &Value) -> Self {
        match value {
            Value::Object(object) => {
                let fields = object.iter().map(|(name, field)| {
                    (Self::Literal(name.as_str().into()), Self::constant(field))
                });
                Self::Map(fields.collect())
            }
            Value::Array(elements) => {
                let items = Vec::from_iter(elements.iter().map(Self::constant));
                if items.iter().all(|item| matches!(item, Self::Literal(_))) {
                    return Self::Literal(value.clone());
                }
                Self::List {
                    items,
                    has_more: false,
                    is_ordered: true,
                }
            }
            _ => Self::Literal(value.clone()),
        }
    }

    fn parse_list(
        elements: &[Value],
        is_literal: &dyn Fn(&Value) -> bool,
    ) -> Result<Self, PatternError> {
        let mut items = Vec::new();
        let mut has_more = false;
        let mut is_ordered = true;
        for element in elements {
            match element.as_str() {
                Some(REST_MARKER) => has_more = true,
                Some(ANY_ORDER_MARKER) => is_ordered = false,
                _ => items.push(Self::parse_with_literals(element, is_literal)?),
            }
        }

        if items.len() == 1 && !has_more && is_ordered {
            return Ok(Self::Element(Box::new(items.remove(0))));
        }
        if !is_ordered {
            // Match literals first. They need no backtracking, which keeps the search small.
            let (literals, others) = items
                .into_iter()
                .partition(|item| matches!(item, Self::Literal(_)));
            items = literals;
            items.extend(others);
        }
        Ok(Self::List {
            items,
            has_more,
            is_ordered,
        })
    }

    fn parse_object(
        object: &Map<String, Value>,
        is_literal: &dyn Fn(&Value) -> bool,
    ) -> Result<Self, PatternError> {
        let mut fields = Vec::new();
        let mut comparisons = Vec::new();
        for (key, value) in object {
            let literal_key = Value::from(key.as_str());
            let name = if is_literal(&literal_key) {
                Self::Literal(literal_key)
            } else {
                Self::parse_string(key)
            };

            let field = Self::parse_with_literals(value, is_literal)?;
            if field.first_unbound_operand(&mut BTreeSet::new()).is_some() {
                comparisons.push((name, field));
            } else {
                fields.push((name, field));
            }
        }

        // Comparisons come after the fields that bind their operands.
        fields.extend(comparisons);
        Ok(Self::Map(fields))
    }

    /// Returns whether `text` is one of the list markers `{...}` and `{any order}`.
    pub(crate) fn is_list_marker(text: &str) -> bool {
        text == REST_MARKER || text == ANY_ORDER_MARKER
    }

    fn parse_string(text: &str) -> Self {
        if !text.contains('{') || !EMBEDDED_VARIABLE_REGEX.is_match(text) {
            return Self::Literal(text.into());
        }

        let mut literals = EMBEDDED_VARIABLE_REGEX.split(text).map(str::to_owned);
        let prefix = literals.next().unwrap_or_default();
        let names = EMBEDDED_VARIABLE_REGEX
            .find_iter(text)
            .map(|variable| VarName::from(variable.as_str().trim_matches(['{', '}'])));
        Self::Interpolated(prefix, names.zip(literals).collect())
    }

    /// Visits the pattern and all of its parts, in matching order.
    pub(crate) fn visit<'a>(&'a self, visitor: &mut dyn FnMut(&'a Self)) {
        visitor(self);
        match self {
            Self::Literal(_) | Self::Variable(_) | Self::Interpolated(..) => {}
            Self::Element(item) => item.visit(visitor),
            Self::List { items, .. } => {
                for item in items {
                    item.visit(visitor);
                }
            }
            Self::Map(fields) => {
                for (name, value) in fields {
                    name.visit(visitor);
                    value.visit(visitor);
                }
            }
        }
    }

    /// Returns the variables of the parts for which `predicate` returns true.
    fn variables_where(&self, predicate: impl Fn(&Self) -> bool) -> BTreeSet<&str> {
        let mut names = BTreeSet::new();
        self.visit(&mut |part| match part {
            Self::Variable(variable) if predicate(part) => {
                names.insert(variable.name.as_str());
            }
            Self::Interpolated(_, pieces) if predicate(part) => {
                names.extend(pieces.iter().map(|(name, _)| name.as_str()));
            }
            _ => {}
        });
        names
    }

    /// Returns all variables that the pattern binds, excluding `_`.
    pub(crate) fn variables(&self) -> BTreeSet<&str> {
        let mut names = self.variables_where(|_| true);
        names.remove(ANONYMOUS);
        names
    }

    /// Returns the variables that are embedded in strings. These are always captured as strings.
    pub(crate) fn interpolated_variables(&self) -> BTreeSet<&str> {
        self.variables_where(|part| matches!(part, Self::Interpolated(..)))
    }

    /// Returns the `{name*}` variables, which collect one value per list element.
    pub(crate) fn list_variables(&self) -> BTreeSet<&str> {
        self.variables_where(
            |part| matches!(part, Self::Variable(variable) if variable.is_repeated),
        )
    }

    /// Returns whether the pattern contains `_`, conditions or list markers. Such a pattern can be
    /// matched but cannot serve as a template.
    pub(crate) fn has_wildcards(&self) -> bool {
        let mut found = self.variables_where(|_| true).contains(ANONYMOUS);
        self.visit(&mut |part| match part {
            Self::Variable(variable) => found |= variable.has_conditions(),
            Self::List {
                has_more,
                is_ordered,
                ..
            } => found |= *has_more || !is_ordered,
            _ => {}
        });
        found
    }

    /// Returns the first variable that is used in a comparison before it is bound. Adds the
    /// pattern's variables to `bound`.
    pub(crate) fn first_unbound_operand(&self, bound: &mut BTreeSet<VarName>) -> Option<&str> {
        let mut unbound = None;
        self.visit(&mut |part| {
            if unbound.is_none()
                && let Self::Variable(variable) = part
            {
                unbound = variable.operands().find(|name| !bound.contains(*name));
            }
            if let Self::Variable(_) | Self::Interpolated(..) = part {
                bound.extend(part.variables().into_iter().map(VarName::from));
            }
        });
        unbound
    }

    /// Returns the fields that have literal keys. Yields nothing if the pattern is not an object.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&str, &Self)> + Clone {
        let fields = match self {
            Self::Map(fields) => &fields[..],
            _ => &[],
        };
        fields
            .iter()
            .filter_map(|(name, value)| Some((name.as_str()?, value)))
    }

    /// Returns the elements of a list, or the values of an object whose keys are not literals.
    pub(crate) fn unnamed_parts(&self) -> Vec<&Self> {
        match self {
            Self::Element(item) => vec![item],
            Self::List { items, .. } => items.iter().collect(),
            Self::Map(fields) => {
                let unnamed = fields.iter().filter(|(name, _)| name.as_str().is_none());
                unnamed.map(|(_, value)| value).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the pattern of the field called `name`.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        let (_, field) = self.fields().find(|(other, _)| *other == name)?;
        Some(field)
    }

    /// Returns whether the pattern is the variable `name`, or has it as a field at any depth.
    pub(crate) fn has_variable(&self, name: &str) -> bool {
        match self {
            Self::Variable(variable) => variable.name == name,
            _ => self.fields().any(|(_, field)| field.has_variable(name)),
        }
    }

    /// Returns the dotted path of the first field that is the variable `name`.
    pub(crate) fn path_of(&self, name: &str) -> Option<String> {
        let (key, field) = self.fields().find(|(_, field)| field.has_variable(name))?;
        match field.path_of(name) {
            Some(rest) => Some(format!("{key}.{rest}")),
            None => Some(key.to_owned()),
        }
    }

    /// Returns whether the pattern has anything but objects and variables without conditions.
    pub(crate) fn constrains_values(&self) -> bool {
        match self {
            Self::Variable(variable) => variable.has_conditions(),
            Self::Map(fields) => fields.iter().any(|(_, field)| field.constrains_values()),
            _ => true,
        }
    }

    /// Returns the string if the pattern is a string literal.
    pub(crate) fn as_str(&self) -> Option<&str> {
        match self {
            Self::Literal(value) => value.as_str(),
            _ => None,
        }
    }

    /// Returns the message's `type` field if it is a string literal.
    pub(crate) fn message_type(&self) -> Option<&str> {
        self.field("type")?.as_str()
    }
}
