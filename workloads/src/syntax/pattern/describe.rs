//! Describes patterns in words and plain JSON, for readers who do not know their syntax.

use checker::formatting::{format_list, format_truncated_list};
use serde_json::Value;

use super::bindings::OwnedBindings;
use super::syntax::Pattern;

/// Limit on the missing elements that a difference names, and on the unexpected ones.
const MAX_NAMED_ELEMENTS: usize = 3;

impl Pattern {
    /// Describes the matching values, such as `[1,2] in any order` or `an integer`. In an object,
    /// `...` stands for the fields that do not matter.
    pub(crate) fn describe(&self, bindings: &OwnedBindings) -> String {
        match self {
            Self::Literal(_) | Self::Interpolated(..) => self.to_example(bindings).to_string(),
            Self::Variable(variable) => variable.describe(bindings),
            Self::Element(item) if item.list_variables().is_empty() => {
                format!("a list that includes {}", item.describe(bindings))
            }
            Self::Element(item) if self.variables().iter().all(|name| !bindings.contains(name)) => {
                format!(
                    "a list in which each element is {}",
                    item.describe(bindings)
                )
            }
            Self::Element(_) => self.to_example(bindings).to_string(),
            Self::List {
                items,
                has_more,
                is_ordered,
            } => {
                let items: Vec<String> = items.iter().map(|item| item.describe(bindings)).collect();
                describe_list(&items, *has_more, *is_ordered)
            }
            Self::Map(fields) => {
                let mut text = "{".to_owned();
                for (name, field) in fields {
                    text += &format!("{}:{},", name.describe(bindings), field.describe(bindings));
                }
                text + "...}"
            }
        }
    }

    /// Names the elements that a list lacks, and those that it must not have. Returns `None` for
    /// other values, and if the list differs only in order or in repetitions.
    pub(super) fn describe_list_difference(
        &self,
        value: &Value,
        bindings: &OwnedBindings,
    ) -> Option<String> {
        let elements = value.as_array()?;
        let (items, has_more) = match self {
            Self::List {
                items, has_more, ..
            } => (items.clone(), *has_more),
            Self::Literal(Value::Array(items)) => {
                (items.iter().cloned().map(Self::Literal).collect(), false)
            }
            _ => return None,
        };

        let missing: Vec<String> = items
            .iter()
            .filter(|item| {
                !elements
                    .iter()
                    .any(|element| item.is_match(element, bindings))
            })
            .map(|item| item.describe(bindings))
            .collect();
        let unexpected: Vec<String> = elements
            .iter()
            .filter(|element| {
                !has_more && !items.iter().any(|item| item.is_match(element, bindings))
            })
            .map(Value::to_string)
            .collect();

        let mut phrases = Vec::new();
        for (verb, list) in [("lacks", missing), ("must not include", unexpected)] {
            if !list.is_empty() {
                let list = format_truncated_list(list.into_iter(), MAX_NAMED_ELEMENTS);
                phrases.push(format!("{verb} {list}"));
            }
        }
        (!phrases.is_empty()).then(|| phrases.join(", and "))
    }
}

fn describe_list(items: &[String], has_more: bool, is_ordered: bool) -> String {
    let text = if !has_more {
        format!("[{}]", items.join(","))
    } else if items.is_empty() {
        "a list".to_owned()
    } else {
        format!("a list that includes {}", format_list(items))
    };

    match (has_more, is_ordered) {
        (false, false) if items.len() > 1 => text + " in any order",
        (true, true) if items.len() > 1 => text + ", in this order",
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn bindings() -> OwnedBindings {
        let variable = Pattern::from_json_str(r#""{n}""#);
        variable
            .first_match(&json!(3), &OwnedBindings::default())
            .unwrap()
    }

    #[test]
    fn descriptions_have_no_pattern_syntax() {
        for (pattern, description) in [
            (json!("{_}"), "any value"),
            (json!("{n+1}"), "4"),
            (json!("{x: int, > n}"), "an integer that is greater than 3"),
            (
                json!("{_: 1..5}"),
                "a value that is at least 1 and at most 5",
            ),
            (json!("{_: /^a/}"), "a string that matches /^a/"),
            (json!([1, 2, "{any order}"]), "[1,2] in any order"),
            (
                json!([1, 2, "{...}"]),
                "a list that includes 1 and 2, in this order",
            ),
            (
                json!([{"id": "{n}"}]),
                r#"a list that includes {"id":3,...}"#,
            ),
            (
                json!(["{_*: text}"]),
                "a list in which each element is a string",
            ),
        ] {
            assert_eq!(
                Pattern::parse(&pattern).unwrap().describe(&bindings()),
                description
            );
        }
    }

    #[test]
    fn difference_names_only_the_wrong_elements() {
        for (pattern, difference) in [
            (
                json!([1, "{n}", "{any order}"]),
                Some("lacks 3, and must not include 2"),
            ),
            (json!([1, 3, "{...}"]), Some("lacks 3")),
            (json!([2, 1]), None),
        ] {
            let pattern = Pattern::parse(&pattern).unwrap();
            let found = pattern.describe_list_difference(&json!([1, 2]), &bindings());
            assert_eq!(found.as_deref(), difference);
        }
    }
}
