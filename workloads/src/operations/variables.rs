//! Every variable of an operation comes from somewhere, and the model gets what it needs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::definition::{GIVEN, OpDef, Variables};
use super::draws::{Source, shown_as};
use super::exchange::Meaning;
use super::written::WrittenOp;
use crate::pattern::written::check_operands;
use crate::pattern::{Name, Pattern};
use crate::toml_file::{At, TomlFile};

type Sources = BTreeMap<String, Source>;

/// Finds the source of each variable.
pub(super) fn resolve(
    file: &mut TomlFile<'_>,
    written: &[(&str, &WrittenOp)],
    draws: &BTreeMap<String, Value>,
    ops: &mut [OpDef],
) {
    let of_file = sources(&mut file.at("draw"), draws);
    let chain = |op: &usize| std::iter::successors(ops[*op].after, |op| ops[*op].after).count();
    let mut order: Vec<usize> = (0..ops.len()).collect();
    order.sort_by_key(chain);
    for number in order {
        let (op, written) = (&ops[number], written[number].1);
        let at = &mut file.at(&format!("op.{}.draw", op.name));
        let own = sources(at, &written.draw);
        let before = std::iter::successors(op.after, |op| ops[*op].after);
        let before = before.flat_map(|before| ops[before].learnt()).collect();
        let variables = op.variables(&own, &of_file, &before);
        for name in own
            .keys()
            .filter(|name| variables.sources.iter().all(|one| one.0 != *name))
        {
            at.error(
                name,
                match GIVEN.contains(&name.as_str()) {
                    true => {
                        format!("{{{name}}} is reserved by Splitbrain: rename this variable")
                    }
                    false => format!(
                        "the request does not use \"{{{name}}}\": put it where the value belongs"
                    ),
                },
            );
        }
        ops[number].variables = variables;
    }
    let sources = || ops.iter().flat_map(|op| &op.variables.sources);
    let drawn = |is_meant: fn(&Source) -> bool| -> BTreeSet<Name> {
        sources()
            .filter(|one| is_meant(&one.1))
            .map(|one| shown_as(one.0))
            .collect()
    };
    let numbers = drawn(Source::is_number);
    let mut available = drawn(|source| !matches!(source, Source::Seen | Source::Before));
    available.extend(
        ops.iter()
            .flat_map(|op| &op.exchange.told(Meaning::Ok) - &op.filled()),
    );
    for op in ops {
        let in_texts = op.exchange.saying(Meaning::Ok).flat_map(Pattern::in_texts);
        op.variables.numbers_in_texts = &in_texts.collect() & &numbers;
        op.check(&mut file.at(&format!("op.{}", op.name)), &available);
    }
}

fn sources(at: &mut At<'_, '_>, written: &BTreeMap<String, Value>) -> Sources {
    let read = written.iter().map(|(name, source)| {
        let source = Source::of(source).map_err(|error| at.error(name, error));
        (name.clone(), source.unwrap_or(Source::Number))
    });
    read.collect()
}

impl OpDef {
    /// The variables that a client fills in.
    fn filled(&self) -> BTreeSet<Name> {
        self.variables
            .sources
            .iter()
            .map(|(name, _)| *name)
            .collect()
    }

    /// The variables that a client knows when it has gone well.
    fn learnt(&self) -> BTreeSet<Name> {
        &self.filled() | &self.exchange.told(Meaning::Ok)
    }

    fn variables(&self, own: &Sources, of_file: &Sources, before: &BTreeSet<Name>) -> Variables {
        let polled = self
            .poll
            .iter()
            .flat_map(Pattern::variables)
            .collect::<BTreeSet<_>>();
        let mut names =
            &self.exchange.invoke.variables() | &(&polled - &self.exchange.told(Meaning::NotYet));
        let answered = self
            .exchange
            .answers
            .iter()
            .flat_map(|(_, answer)| answer.variables());
        let answered: BTreeSet<Name> = answered.collect();
        // What the model needs may be in no request: an amount that is always 1, or the key in an
        // answer that tells all keys.
        if self.function.is_some() {
            let is_said = |name: &Name| {
                own.contains_key(*name)
                    || of_file.contains_key(*name)
                    || before.contains(shown_as(name))
            };
            names.extend(
                (&self.argument.variables() - &answered)
                    .into_iter()
                    .filter(is_said),
            );
            let has_key =
                own.contains_key("key") || before.contains("key") || answered.contains("key");
            names.extend(has_key.then_some("key"));
        }
        let source = |name: Name| match (own.get(name), of_file.get(name)) {
            (None, _) if before.contains(name) || name == "from" && before.contains("value") => {
                Source::Before
            }
            (Some(source), _) | (None, Some(source)) => source.clone(),
            (None, None) => Source::usual(self.model, self.is("remove"), name),
        };
        let drawn = names.iter().filter(|name| !GIVEN.contains(name));
        let mut sources: Vec<(Name, Source)> = drawn.map(|name| (*name, source(name))).collect();
        sources.sort_by_key(|(name, _)| *name != "key");
        let given = GIVEN
            .into_iter()
            .filter(|name| names.contains(name) || answered.contains(name));
        Variables {
            sources,
            given: given.collect(),
            ..Variables::default()
        }
    }

    /// `available` are the variables that some operation draws or is told.
    fn check(&self, at: &mut At<'_, '_>, available: &BTreeSet<Name>) {
        for (name, source) in &self.variables.sources {
            if *source == Source::Seen && !available.contains(shown_as(name)) {
                let error = format!(
                    "{{{name}}} is undefined: add draw.{name} = \"int\", or capture it from a \
                     response"
                );
                at.error("invoke", error);
            }
        }
        for (meaning, answer) in &self.exchange.answers {
            check_operands(at, meaning.key(), answer, &mut self.filled());
        }
        // A text that is the name of a variable was most likely meant to be one.
        for (field, value) in self
            .exchange
            .invoke
            .fields()
            .filter(|(field, _)| *field != "type")
        {
            let is_variable =
                |word: &&str| available.contains(word) || ["key", "value"].contains(word);
            if let Some(word) = value.as_str().filter(is_variable) {
                let error = format!(
                    "`{field}` is the literal string \"{word}\": use \"{{{word}}}\" to substitute \
                     the variable"
                );
                at.error_in("invoke", &format!("\"{word}\""), error);
            }
        }
        let Some(function) = self.function else {
            return;
        };
        let argument = self.argument.variables();
        for name in &(&argument | &self.result.variables()) - &self.learnt() {
            if argument.contains(name) && !["ts", "clock"].contains(&name) {
                let error = format!(
                    "`{}` needs a {{{name}}}: put \"{{{name}}}\" in the request, or set \
                     draw.{name} = 1 if it is constant",
                    function.f
                );
                at.error("invoke", error);
            } else if name != "token" {
                let error = format!(
                    "the response does not capture the {name}: put \"{{{name}}}\" where it \
                     appears, as in ok = {{ {name} = \"{{{name}}}\" }}"
                );
                at.error("ok", error);
            }
        }
    }
}
