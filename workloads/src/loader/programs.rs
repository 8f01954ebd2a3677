//! Finds the programs of checks in the text of a workload, a scenario or a suite.

use std::ops::Range;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::client::operations::is_model_path;

/// A custom model or a script that a file names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedProgram {
    /// The path as it is written.
    pub path: String,
    /// The byte range of its TOML string.
    pub span: Range<usize>,
    /// Whether it is the script of a rule.
    pub is_script: bool,
}

/// Returns the programs that `text` names, in file order.
#[must_use]
pub fn find_programs(text: &str) -> Vec<NamedProgram> {
    let (root, _) = DeTable::parse_recoverable(text);
    let root = DeValue::Table(root.into_inner());
    let mut programs = Vec::new();

    let model = field(&root, "workload").and_then(|header| header.get("model"));
    let model = model.and_then(|value| NamedProgram::new(value, false));
    programs.extend(model.filter(|model| is_model_path(&model.path)));

    let items = field(&root, "item").and_then(DeValue::as_array);
    let items = items.into_iter().flatten().map(Spanned::get_ref);
    for table in items.chain([&root]) {
        let rules = field(table, "rule").and_then(DeValue::as_table);
        for (_, rule) in rules.into_iter().flatten() {
            let script = rule.get_ref().get("script");
            programs.extend(script.and_then(|value| NamedProgram::new(value, true)));
        }
    }

    programs.sort_by_key(|program| program.span.start);
    programs
}

fn field<'v, 'i>(table: &'v DeValue<'i>, key: &str) -> Option<&'v DeValue<'i>> {
    table.get(key).map(Spanned::get_ref)
}

impl NamedProgram {
    fn new(value: &Spanned<DeValue<'_>>, is_script: bool) -> Option<Self> {
        Some(Self {
            path: value.get_ref().as_str()?.to_owned(),
            span: value.span(),
            is_script,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_models_and_scripts_in_every_kind_of_file() {
        let text = "rule.b.script = 'b'\nworkload.model = './a.py'\n\
                    [[item]]\nrule = { c = { script = \"c.js\" }, d = { when = {} } }";

        let programs = find_programs(text);

        let written = Vec::from_iter(programs.iter().map(|found| &text[found.span.clone()]));
        assert_eq!(written, ["'b'", "'./a.py'", "\"c.js\""]);
        assert_eq!(find_programs("workload.model = 'kv'"), []);
    }
}
