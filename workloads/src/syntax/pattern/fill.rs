//! Renders patterns as JSON values by substituting their variables.

use serde_json::{Map, Value};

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
        let Value::Object(mut fields) = example else {
            return example.to_string();
        };

        let mut entries = Vec::new();
        for name in ["type", "msg_id", "in_reply_to", "method", "path", "status"] {
            if let Some(value) = fields.remove(name) {
                entries.push(format!("\"{name}\":{value}"));
            }
        }
        for (name, value) in fields {
            entries.push(format!("{}:{value}", Value::from(name)));
        }
        format!("{{{}}}", entries.join(","))
    }

    fn render(&self, bindings: &Bindings<'_>, unbound: &dyn Fn(&str) -> Value) -> Value {
        let render = |part: &Self| part.render(bindings, unbound);
        match self {
            Self::Literal(value) => value.clone(),
            Self::Variable(variable) => match bindings.get(&variable.name) {
                Some(value) => variable.encode(value),
                None => unbound(&variable.source),
            },
            Self::Interpolated(prefix, pieces) => {
                let mut text = prefix.clone();
                for (name, literal) in pieces {
                    let substitute = match bindings.get(name) {
                        Some(value) => to_plain_string(value),
                        None => to_plain_string(&unbound(&format!("{{{name}}}"))),
                    };
                    text.push_str(&substitute);
                    text.push_str(literal);
                }
                Value::String(text)
            }
            Self::Element(item) => item.render_elements(bindings, unbound),
            Self::List {
                items,
                has_more,
                is_ordered,
            } => {
                let mut elements: Vec<Value> = items.iter().map(render).collect();
                if *has_more {
                    elements.push(REST_MARKER.into());
                }
                if !is_ordered {
                    elements.push(ANY_ORDER_MARKER.into());
                }
                Value::Array(elements)
            }
            Self::Map(fields) => {
                let mut object = Map::new();
                for (name, value) in fields {
                    object.insert(to_plain_string(&render(name)), render(value));
                }
                Value::Object(object)
            }
        }
    }

    /// Renders a list with one element for each value of the pattern's `{name*}` variables, or
    /// with a single element if none is bound.
    fn render_elements(&self, bindings: &Bindings<'_>, unbound: &dyn Fn(&str) -> Value) -> Value {
        let mut lists = Vec::new();
        for name in self.list_variables() {
            if let Some(Value::Array(list)) = bindings.get(name) {
                lists.push((name, list));
            }
        }
        let count = lists.iter().map(|(_, list)| list.len()).min().unwrap_or(1);

        let mut elements = Vec::with_capacity(count);
        for index in 0..count {
            // The values for this element come first, so that they shadow the whole lists.
            let inner = lists.iter().map(|(name, list)| (*name, &list[index]));
            let outer = bindings
                .0
                .iter()
                .map(|(name, value)| (name.as_str(), &**value));
            elements.push(self.render(&Bindings::from_borrowed(inner.chain(outer)), unbound));
        }
        Value::Array(elements)
    }
}
