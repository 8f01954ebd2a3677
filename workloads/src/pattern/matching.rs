//! Unification of a pattern with a value, by backtracking.
//!
//! Takes time in proportion to the pattern, times the length of each list in which it chooses an
//! element.

use std::borrow::Cow;
use std::cell::Cell;

use protocol::number;
use serde_json::{Map, Value};

use super::bindings::{Bindings, Known, Name, text_of};
use super::syntax::Pattern;
use super::variable::ANONYMOUS;

/// Maximum number of elements that are tried for the patterns of one list.
const MAX_TRIES: u32 = 1_000_000;

/// Takes one way in which a pattern matches, and returns whether the search ends.
type Then<'t, 'a> = &'t mut dyn FnMut(&mut Bindings<'a>) -> bool;

impl Pattern {
    /// The bindings of the first way in which a value matches.
    pub(crate) fn first_match(&self, value: &Value, known: &Bindings<'_>) -> Option<Known> {
        let mut first = None;
        self.search(value, &mut known.clone(), &mut |found| {
            first = Some(found.clone().into_known());
            true
        });
        first
    }

    /// Whether a value matches.
    pub(crate) fn fits(&self, value: &Value, known: &Bindings<'_>) -> bool {
        self.search(value, &mut known.clone(), &mut |_| true)
    }

    /// Calls `then` with the bindings of each way in which a value matches, until it returns true.
    /// Returns whether it did. The bindings are taken back.
    pub(crate) fn search<'a>(
        &self,
        value: &'a Value,
        known: &mut Bindings<'a>,
        then: Then<'_, 'a>,
    ) -> bool {
        match (self, value) {
            (Self::Is(expected), _) => number::same(expected, value) && then(known),
            (Self::Variable(variable), _) if variable.allows(value, known) => {
                let value = match variable.is_plain() {
                    true => Some(Cow::Borrowed(value)),
                    false => variable.decode(value).map(Cow::Owned),
                };
                value.is_some_and(|value| bind(variable.name, value, known, then))
            }
            (Self::Text(..), Value::String(text)) => self.match_text(text, known, then),
            (Self::Element(item), Value::Array(values)) => item.match_elements(values, known, then),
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
                    return match_all(items.iter().zip(values.iter().map(Some)), known, then);
                }
                let choice = Choice {
                    values,
                    is_ordered: *is_ordered,
                    taken: vec![Cell::new(false); values.len()],
                    tries: Cell::new(0),
                };
                choice.choose(items, 0, known, then)
            }
            (Self::Map(fields), Value::Object(values)) => match_fields(fields, values, known, then),
            _ => false,
        }
    }

    /// Matches each element of a list by itself, or all of them together if lists are bound.
    fn match_elements<'a>(
        &self,
        values: &'a [Value],
        known: &mut Bindings<'a>,
        then: Then<'_, 'a>,
    ) -> bool {
        let names = self.lists();
        if names.is_empty() {
            return values.iter().any(|value| self.search(value, known, then));
        }
        let mut lists: Vec<(Name, Vec<Value>)> =
            names.iter().map(|name| (*name, Vec::new())).collect();
        let mut outer = known.clone();
        outer.retain(|name, _| !names.contains(name));
        let mut collect = |found: &mut Bindings<'a>| {
            for (name, list) in &mut lists {
                list.extend(found.get(name).cloned());
            }
            true
        };
        if !values
            .iter()
            .all(|value| self.search(value, &mut outer, &mut collect))
        {
            return false;
        }
        for (name, list) in lists.into_iter().filter(|(name, _)| *name != ANONYMOUS) {
            let list = Value::Array(list);
            if known
                .get(name)
                .is_some_and(|bound| !number::same(bound, &list))
            {
                return false;
            }
            outer.set(name, list);
        }
        then(&mut outer)
    }

    /// A bound variable keeps its type. An unbound one reaches to the first place where the text
    /// after it stands, and the last one to the end.
    fn match_text<'a>(&self, text: &str, known: &Bindings<'a>, then: Then<'_, 'a>) -> bool {
        let Self::Text(first, pieces) = self else {
            return false;
        };
        let mut found = known.clone();
        let mut rest = text.strip_prefix(first.as_str());
        for (number, (name, after)) in (1..).zip(pieces) {
            rest = rest.and_then(|rest| {
                if let Some(value) = found.get(name) {
                    return rest.strip_prefix(&(text_of(value) + after));
                }
                let (value, rest) = match number == pieces.len() {
                    true => (rest.strip_suffix(after.as_str())?, ""),
                    false => rest.split_once(after.as_str())?,
                };
                if *name != ANONYMOUS {
                    found.set(name, value.into());
                }
                Some(rest)
            });
        }
        rest == Some("") && then(&mut found)
    }
}

/// Matches each value with its own pattern; a missing value matches none.
pub(crate) fn match_all<'p, 'a>(
    mut pairs: impl Iterator<Item = (&'p Pattern, Option<&'a Value>)> + Clone,
    known: &mut Bindings<'a>,
    then: Then<'_, 'a>,
) -> bool {
    let Some((pattern, value)) = pairs.next() else {
        return then(known);
    };
    let rest = &mut |known: &mut Bindings<'a>| match_all(pairs.clone(), known, then);
    value.is_some_and(|value| pattern.search(value, known, rest))
}

fn match_fields<'a>(
    fields: &[(Pattern, Pattern)],
    values: &'a Map<String, Value>,
    known: &mut Bindings<'a>,
    then: Then<'_, 'a>,
) -> bool {
    let Some(((name, pattern), fields)) = fields.split_first() else {
        return then(known);
    };
    let rest = &mut |known: &mut Bindings<'a>| match_fields(fields, values, known, then);
    match name.as_str() {
        Some(name) => values
            .get(name)
            .is_some_and(|value| pattern.search(value, known, rest)),
        None => values.iter().any(|(key, value)| {
            name.match_text(key, known, &mut |known| pattern.search(value, known, rest))
        }),
    }
}

fn bind<'a>(
    name: Name,
    value: Cow<'a, Value>,
    known: &mut Bindings<'a>,
    then: Then<'_, 'a>,
) -> bool {
    match known.get(name) {
        Some(bound) => number::same(bound, &value) && then(known),
        None if name == ANONYMOUS => then(known),
        None => {
            known.0.push((name, value));
            let ends = then(known);
            known.0.pop();
            ends
        }
    }
}

/// The search for a different element of a list for each of several patterns.
struct Choice<'a> {
    values: &'a [Value],
    is_ordered: bool,
    taken: Vec<Cell<bool>>,
    tries: Cell<u32>,
}

impl<'a> Choice<'a> {
    fn choose(
        &self,
        items: &[Pattern],
        from: usize,
        known: &mut Bindings<'a>,
        then: Then<'_, 'a>,
    ) -> bool {
        let Some((item, items)) = items.split_first() else {
            return then(known);
        };
        for at in (from..self.values.len()).filter(|at| !self.taken[*at].get()) {
            if self.tries.replace(self.tries.get() + 1) >= MAX_TRIES {
                break;
            }
            let (next, mut fits) = (if self.is_ordered { at + 1 } else { 0 }, false);
            self.taken[at].set(true);
            let ends = item.search(&self.values[at], known, &mut |known| {
                fits = true;
                self.choose(items, next, known, then)
            });
            self.taken[at].set(false);
            // Of equal elements the first is as good as any.
            if ends || fits && matches!(item, Pattern::Is(_)) {
                return ends;
            }
        }
        false
    }
}
