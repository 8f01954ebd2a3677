//! Renders patterns as JSON values by substituting their variables.

use serde_json::Value;

use super::bindings::{Bindings, to_plain_string};
use super::syntax::{ANY_ORDER_MARKER, Pattern, REST_MARKER};

impl Pattern {
    /// Substitutes all variables. Unbound variables become null.
    pub(crate) fn fill(&self, bindings: &Bindings<'_>) -> Value {
        self.render(bindings, &|_| Value::Null)
    }

    /// Substitutes the bound variables for display. Unbound variables remain as placeholders.
    pub(crate) fn to_example(&self, bindings: &Bindings<'_>) -> Value {
        self.render(bindings, &|placeholder| placeholder.into())
    }

    /// Formats the pattern as a JSON message for display, with `type` and other header fields
    /// first.
    pub(crate) fn to_display_string(&self, bindings: &Bindings<'_>) -> String {
        let example = self.to_example(bindings);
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

    fn render(&self, bindings: &Bindings<'_>, unbound: &dyn Fn(&str) -> Value) -> Value {
        let render = |part: &Self| part.render(bindings, unbound);
        match self {
            Self::Literal(value) => value.clone(),
            Self::Variable(variable) => match bindings.get(&variable.name) {
                Some(value) => variable.encode(value),
                None => unbound(&variable.source),
            },
            Self::Interpolated(first, pieces) => {
                let pieces = pieces.iter().map(|(name, after)| match bindings.get(name) {
                    Some(value) => to_plain_string(value) + after,
                    None => to_plain_string(&unbound(&format!("{{{name}}}"))) + after,
                });
                (first.clone() + &pieces.collect::<String>()).into()
            }
            Self::Element(item) => {
                let lists = item.list_variables().into_iter();
                let lists = lists.filter_map(|name| Some((name, bindings.get(name)?.as_array()?)));
                let lists: Vec<(&str, &Vec<Value>)> = lists.collect();
                let count = lists.iter().map(|(_, list)| list.len()).min().unwrap_or(1);
                let element = |at: usize| {
                    let own = lists.iter().map(|(name, list)| (*name, &list[at]));
                    let outer = bindings
                        .0
                        .iter()
                        .map(|(name, value)| (name.as_str(), &**value));
                    item.render(&Bindings::from_borrowed(own.chain(outer)), unbound)
                };
                (0..count).map(element).collect()
            }
            Self::List {
                items,
                has_more,
                is_ordered,
            } => {
                let marks = has_more.then_some(REST_MARKER).into_iter();
                let marks = marks.chain((!is_ordered).then_some(ANY_ORDER_MARKER));
                items
                    .iter()
                    .map(render)
                    .chain(marks.map(Value::from))
                    .collect()
            }
            Self::Map(fields) => {
                let fields = fields.iter();
                fields
                    .map(|(name, value)| (to_plain_string(&render(name)), render(value)))
                    .collect()
            }
        }
    }
}
