//! Unification of a pattern with a value, by backtracking.
//!
//! The running time grows with the size of the pattern, multiplied by the length of each list from
//! which an element must be chosen.

use std::borrow::Cow;
use std::cell::Cell;

use protocol::number;
use serde_json::{Map, Value};

use super::bindings::{Bindings, OwnedBindings, VarName, to_plain_string};
use super::syntax::Pattern;
use super::variable::ANONYMOUS;

/// The maximum number of element assignments to try when matching one list.
const MAX_TRIES: u32 = 1_000_000;

/// A callback that receives the bindings of each match. It returns `true` to stop the search.
type OnMatch<'t, 'a> = &'t mut dyn FnMut(&mut Bindings<'a>) -> bool;

impl Pattern {
    /// Returns the bindings of the first match, or `None` if `value` does not match.
    pub(crate) fn first_match(
        &self,
        value: &Value,
        bindings: &Bindings<'_>,
    ) -> Option<OwnedBindings> {
        let mut first = None;
        self.search(value, &mut bindings.clone(), &mut |found| {
            first = Some(found.clone().into_owned());
            true
        });
        first
    }

    /// Returns whether `value` matches the pattern.
    pub(crate) fn is_match(&self, value: &Value, bindings: &Bindings<'_>) -> bool {
        self.search(value, &mut bindings.clone(), &mut |_| true)
    }

    /// Returns whether the text `json` matches. Comparing it with a literal does not parse it, so
    /// both must be spelled alike: `1.0` differs from `1`.
    pub(crate) fn is_raw_match(&self, json: &str) -> bool {
        match self {
            Self::Literal(Value::Bool(flag)) => json.parse() == Ok(*flag),
            Self::Literal(Value::Number(number)) => json == number.as_str(),
            Self::Literal(Value::String(text)) if !json.contains('\\') => {
                json.starts_with('"') && json.trim_matches('"') == text
            }
            Self::Literal(value) => {
                let expected = value.to_string();
                json == expected
            }
            _ => serde_json::from_str(json)
                .is_ok_and(|value| self.is_match(&value, &Bindings::default())),
        }
    }

    /// Calls `on_match` with the bindings of each match until it returns `true`, and returns
    /// whether it did.
    ///
    /// `bindings` is restored before this returns.
    pub(crate) fn search<'a>(
        &self,
        value: &'a Value,
        bindings: &mut Bindings<'a>,
        on_match: OnMatch<'_, 'a>,
    ) -> bool {
        match (self, value) {
            (Self::Literal(expected), _) => number::json_eq(expected, value) && on_match(bindings),
            (Self::Variable(variable), _) if variable.accepts(value, bindings) => {
                let captured = if variable.is_plain() {
                    Cow::Borrowed(value)
                } else if let Some(decoded) = variable.decode(value) {
                    Cow::Owned(decoded)
                } else {
                    return false;
                };
                bind(&variable.name, captured, bindings, on_match)
            }
            (Self::Interpolated(..), Value::String(text)) => {
                self.match_string(text, bindings, on_match)
            }
            (Self::Element(item), Value::Array(values)) => {
                item.match_elements(values, bindings, on_match)
            }
            (
                Self::List {
                    items,
                    has_more,
                    is_ordered,
                },
                Value::Array(values),
            ) => {
                if !has_more && items.len() != values.len() {
                    return false;
                }
                if !has_more && *is_ordered {
                    let pairs = items.iter().zip(values.iter().map(Some));
                    return match_all(pairs, bindings, on_match);
                }

                let matcher = ListMatcher {
                    values,
                    is_ordered: *is_ordered,
                    taken: vec![Cell::new(false); values.len()],
                    tries: Cell::new(0),
                };
                matcher.assign(items, 0, bindings, on_match)
            }
            (Self::Map(fields), Value::Object(values)) => {
                match_fields(fields, values, bindings, on_match)
            }
            _ => false,
        }
    }

    /// Matches the pattern against any one element. If it has `{name*}` variables, matches it
    /// against every element and collects their values.
    fn match_elements<'a>(
        &self,
        values: &'a [Value],
        bindings: &mut Bindings<'a>,
        on_match: OnMatch<'_, 'a>,
    ) -> bool {
        let names = self.list_variables();
        if names.is_empty() {
            return values
                .iter()
                .any(|value| self.search(value, bindings, on_match));
        }

        let mut lists: Vec<(&str, Vec<Value>)> =
            names.iter().map(|name| (*name, Vec::new())).collect();
        let mut outer = bindings.clone();
        outer.retain(|name, _| !names.contains(name));
        for value in values {
            let is_match = self.search(value, &mut outer, &mut |found| {
                for (name, list) in &mut lists {
                    if let Some(captured) = found.get(name) {
                        list.push(captured.clone());
                    }
                }
                true
            });
            if !is_match {
                return false;
            }
        }

        for (name, list) in lists.into_iter().filter(|(name, _)| *name != ANONYMOUS) {
            let list = Value::Array(list);
            if let Some(bound) = bindings.get(name)
                && !number::json_eq(bound, &list)
            {
                return false;
            }
            outer.set(name, list);
        }
        on_match(&mut outer)
    }

    /// Matches a string with embedded variables.
    ///
    /// A bound variable keeps its type. An unbound variable extends to the first occurrence of the
    /// literal that follows it. The last variable matches greedily.
    fn match_string<'a>(
        &self,
        text: &str,
        bindings: &Bindings<'a>,
        on_match: OnMatch<'_, 'a>,
    ) -> bool {
        match self.capture_from_string(text, bindings) {
            Some(mut found) => on_match(&mut found),
            None => false,
        }
    }

    /// Returns `bindings` with the variables in `text`, or `None` if it does not match.
    fn capture_from_string<'a>(&self, text: &str, bindings: &Bindings<'a>) -> Option<Bindings<'a>> {
        let Self::Interpolated(prefix, pieces) = self else {
            return None;
        };
        let mut rest = text.strip_prefix(prefix.as_str())?;

        let mut found = bindings.clone();
        for (index, (name, literal)) in pieces.iter().enumerate() {
            if let Some(value) = found.get(name) {
                let expected = to_plain_string(value) + literal;
                rest = rest.strip_prefix(&expected)?;
                continue;
            }

            let is_last = index + 1 == pieces.len();
            let (value, after) = if is_last {
                (rest.strip_suffix(literal.as_str())?, "")
            } else {
                rest.split_once(literal.as_str())?
            };
            if *name != ANONYMOUS {
                found.set(name, value.into());
            }
            rest = after;
        }
        rest.is_empty().then_some(found)
    }
}

/// Matches each value against its pattern, with shared bindings. A missing value never matches.
pub(crate) fn match_all<'p, 'a>(
    mut pairs: impl Iterator<Item = (&'p Pattern, Option<&'a Value>)> + Clone,
    bindings: &mut Bindings<'a>,
    on_match: OnMatch<'_, 'a>,
) -> bool {
    let Some((pattern, value)) = pairs.next() else {
        return on_match(bindings);
    };
    let rest = &mut |bindings: &mut Bindings<'a>| match_all(pairs.clone(), bindings, on_match);
    value.is_some_and(|value| pattern.search(value, bindings, rest))
}

fn match_fields<'a>(
    fields: &[(Pattern, Pattern)],
    values: &'a Map<String, Value>,
    bindings: &mut Bindings<'a>,
    on_match: OnMatch<'_, 'a>,
) -> bool {
    let Some(((name, pattern), others)) = fields.split_first() else {
        return on_match(bindings);
    };
    let rest = &mut |bindings: &mut Bindings<'a>| match_fields(others, values, bindings, on_match);
    match name.as_str() {
        Some(name) => values
            .get(name)
            .is_some_and(|value| pattern.search(value, bindings, rest)),
        None => values.iter().any(|(key, value)| {
            name.match_string(key, bindings, &mut |bindings| {
                pattern.search(value, bindings, rest)
            })
        }),
    }
}

fn bind<'a>(
    name: &VarName,
    value: Cow<'a, Value>,
    bindings: &mut Bindings<'a>,
    on_match: OnMatch<'_, 'a>,
) -> bool {
    match bindings.get(name) {
        Some(bound) => number::json_eq(bound, &value) && on_match(bindings),
        None if name == ANONYMOUS => on_match(bindings),
        None => {
            bindings.0.push((name.clone(), value));
            let stop = on_match(bindings);
            bindings.0.pop();
            stop
        }
    }
}

/// A backtracking search that assigns a distinct list element to each of several patterns.
struct ListMatcher<'a> {
    values: &'a [Value],
    is_ordered: bool,
    taken: Vec<Cell<bool>>,
    tries: Cell<u32>,
}

impl<'a> ListMatcher<'a> {
    fn assign(
        &self,
        items: &[Pattern],
        from: usize,
        bindings: &mut Bindings<'a>,
        on_match: OnMatch<'_, 'a>,
    ) -> bool {
        let Some((item, rest)) = items.split_first() else {
            return on_match(bindings);
        };

        for index in from..self.values.len() {
            if self.taken[index].get() {
                continue;
            }
            if self.tries.get() >= MAX_TRIES {
                break;
            }
            self.tries.set(self.tries.get() + 1);

            let next = if self.is_ordered { index + 1 } else { 0 };
            let mut is_match = false;
            self.taken[index].set(true);
            let stop = item.search(&self.values[index], bindings, &mut |bindings| {
                is_match = true;
                self.assign(rest, next, bindings, on_match)
            });
            self.taken[index].set(false);

            // A literal only matches equal elements, so trying another one cannot help.
            if stop || (is_match && matches!(item, Pattern::Literal(_))) {
                return stop;
            }
        }
        false
    }
}
