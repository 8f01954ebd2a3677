//! Patterns as templates.

use serde_json::Value;

use super::bindings::{Bindings, Name, text_of};
use super::syntax::{ANY_ORDER, MORE, Pattern};

impl Pattern {
    /// The value with all variables filled in; an unbound one is null.
    pub(crate) fn fill(&self, known: &Bindings<'_>) -> Value {
        self.render(known, &|_| Value::Null)
    }

    /// The value for people: unbound variables stand there as they are written.
    pub(crate) fn example(&self, known: &Bindings<'_>) -> Value {
        self.render(known, &|written| written.into())
    }

    /// A message for people, with its type first.
    pub(crate) fn shown(&self, known: &Bindings<'_>) -> String {
        let example = self.example(known);
        let Value::Object(fields) = example else {
            return example.to_string();
        };
        let mut fields: Vec<(String, Value)> = fields.into_iter().collect();
        let first = ["type", "msg_id", "in_reply_to", "method", "path", "status"];
        fields.sort_by_key(|(name, _)| first.iter().take_while(|other| *other != name).count());
        let fields = fields.into_iter();
        let fields = fields.map(|(name, value)| format!("{}:{value}", Value::from(name)));
        format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
    }

    fn render(&self, known: &Bindings<'_>, unbound: &dyn Fn(&str) -> Value) -> Value {
        let render = |part: &Self| part.render(known, unbound);
        match self {
            Self::Is(value) => value.clone(),
            Self::Variable(variable) => match known.get(variable.name) {
                Some(value) => variable.encode(value),
                None => unbound(variable.written),
            },
            Self::Text(first, pieces) => {
                let pieces = pieces.iter().map(|(name, after)| match known.get(name) {
                    Some(value) => text_of(value) + after,
                    None => text_of(&unbound(&format!("{{{name}}}"))) + after,
                });
                (first.clone() + &pieces.collect::<String>()).into()
            }
            Self::Element(item) => {
                let lists = item.lists().into_iter();
                let lists = lists.filter_map(|name| Some((name, known.get(name)?.as_array()?)));
                let lists: Vec<(Name, &Vec<Value>)> = lists.collect();
                let count = lists.iter().map(|(_, list)| list.len()).min().unwrap_or(1);
                let element = |at: usize| {
                    let own = lists.iter().map(|(name, list)| (*name, &list[at]));
                    let outer = known.0.iter().map(|(name, value)| (*name, &**value));
                    item.render(&Bindings::borrowing(own.chain(outer)), unbound)
                };
                (0..count).map(element).collect()
            }
            Self::List {
                items,
                has_more,
                is_ordered,
            } => {
                let marks = has_more.then_some(MORE).into_iter();
                let marks = marks.chain((!is_ordered).then_some(ANY_ORDER));
                items
                    .iter()
                    .map(render)
                    .chain(marks.map(Value::from))
                    .collect()
            }
            Self::Map(fields) => {
                let fields = fields.iter();
                fields
                    .map(|(name, value)| (text_of(&render(name)), render(value)))
                    .collect()
            }
        }
    }
}
