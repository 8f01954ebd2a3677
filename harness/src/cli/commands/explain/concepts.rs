//! The explanations of consistency levels, models and faults for `splitbrain explain`.

use checker::models::ModelKind;
use checker::{Guarantee, Level};
use workloads::fault::Fault;

use crate::cli::output::Output;

/// Returns the names of all levels, models and faults, without aliases.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    let faults = Fault::ALL.iter().map(|fault| fault.as_str());
    let models = ModelKind::ALL.iter().map(|model| model.as_str());
    let levels = Level::ALL.into_iter().map(Level::as_str);
    levels.chain(models).chain(faults)
}

/// Joins the names of levels with commas.
pub(crate) fn format_levels(levels: impl Iterator<Item = Level>) -> String {
    levels.map(Level::as_str).collect::<Vec<_>>().join(", ")
}

/// Returns the explanation of the level, model or fault with this name or alias, if there is one.
pub(crate) fn explain(name: &str, output: &Output) -> Option<String> {
    let page = if let Some(level) = Level::from_name(name) {
        level_page(level)
    } else if let Ok(model) = name.parse() {
        model_page(model, name)?
    } else if let Ok(fault) = name.parse() {
        fault_page(fault, name)
    } else {
        return None;
    };
    Some(page.render(output))
}

/// The explanation of one concept.
struct Page {
    title: String,
    description: String,
    /// Labels with their values. Empty values are not shown.
    facts: Vec<(&'static str, String)>,
    /// The arguments of an example command.
    example: String,
}

impl Page {
    fn render(&self, output: &Output) -> String {
        let mut text = format!("{}\n\n{}\n", self.title, output.wrap(&self.description));
        for (label, value) in &self.facts {
            if !value.is_empty() {
                text += &output.wrap(&format!("{label}: {value}"));
                text.push('\n');
            }
        }
        text + &format!("Example:\n\n  splitbrain {}\n", self.example)
    }
}

fn level_page(level: Level) -> Page {
    let name = level.as_str();
    let kind = if level.is_isolation() {
        "isolation"
    } else {
        "consistency"
    };
    let model = example_model(level);
    let weaker_levels = Level::ALL
        .into_iter()
        .filter(|other| *other != level && level.implies(*other));

    Page {
        title: format!("{name} ({kind} level)"),
        description: level.definition().to_owned(),
        facts: vec![
            ("Also called", level.aliases().join(", ")),
            ("Implies", format_levels(weaker_levels)),
        ],
        example: format!("check history.jsonl --model {model} --level {name}"),
    }
}

fn model_page(model: ModelKind, name: &str) -> Option<Page> {
    let title = format!("{} (model)", model.as_str());
    let levels = format_levels(Guarantee::supported_levels(model).iter().copied());
    Some(Page {
        description: description(&title)?,
        title,
        facts: vec![("Consistency levels", levels)],
        example: format!("check history.jsonl --model {name}"),
    })
}

fn fault_page(fault: Fault, name: &str) -> Page {
    Page {
        title: format!("{fault} (fault)"),
        description: fault.definition().explanation.to_owned(),
        facts: Vec::new(),
        example: format!("test -w lin-kv --bin ./node.py --nemesis {name}"),
    }
}

/// Returns the name of a model that a level applies to.
fn example_model(level: Level) -> &'static str {
    if level.is_isolation() {
        return "list-append";
    }

    // An invariant belongs to a single data type.
    if Level::INVARIANTS.contains(&level) {
        for &model in ModelKind::ALL {
            if Guarantee::supported_levels(model).contains(&level) {
                return model.as_str();
            }
        }
    }
    "kv"
}

/// Returns the paragraph under the heading `title` in `concepts.md`, as one line.
fn description(title: &str) -> Option<String> {
    let heading = format!("{title}\n");
    let text = include_str!("concepts.md")
        .split("\n## ")
        .find_map(|section| section.strip_prefix(&heading))?;
    Some(text.trim().replace('\n', " "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_concept_is_explained() {
        for name in names() {
            assert!(explain(name, &Output::new(true, false)).is_some(), "{name}");
        }
    }
}
