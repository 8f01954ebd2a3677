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
    let page = |title: &str, text: &str, facts: &[(&str, String)], command: String| {
        let facts = facts.iter().filter(|(_, fact)| !fact.is_empty());
        let facts = facts.map(|(label, fact)| output.wrap(&format!("{label}: {fact}")) + "\n");
        let (text, facts) = (output.wrap(text), facts.collect::<String>());
        format!("{title}\n\n{text}\n{facts}Example:\n\n  splitbrain {command}\n")
    };
    if let Some(level) = Level::from_name(name) {
        let (kind, model) = match level.is_isolation() {
            true => ("isolation", "list-append"),
            false => (
                "consistency",
                first_model(level).map_or("kv", ModelKind::as_str),
            ),
        };
        let aliases = level.aliases().join(", ");
        let levels = Level::ALL.into_iter();
        let weaker = levels.filter(|other| *other != level && level.implies(*other));
        let name = level.as_str();
        return Some(page(
            &format!("{name} ({kind} level)"),
            level.definition(),
            &[("Also called", aliases), ("Implies", format_levels(weaker))],
            format!("check history.jsonl --model {model} --level {name}"),
        ));
    }
    if let Ok(model) = name.parse::<ModelKind>() {
        let levels = format_levels(Guarantee::supported_levels(model).iter().copied());
        let title = format!("{} (model)", model.as_str());
        return Some(page(
            &title,
            &description(&title)?,
            &[("Consistency levels", levels)],
            format!("check history.jsonl --model {name}"),
        ));
    }
    let fault = name.parse::<Fault>().ok()?;
    Some(page(
        &format!("{fault} (fault)"),
        fault.definition().explanation,
        &[],
        format!("test -w lin-kv --bin ./node.py --nemesis {name}"),
    ))
}

/// Returns the model that a level applies to, if it is the invariant of a single data type.
fn first_model(level: Level) -> Option<ModelKind> {
    let mut models = ModelKind::ALL.iter().copied();
    let model = models.find(|model| Guarantee::supported_levels(*model).contains(&level));
    model.filter(|_| Level::INVARIANTS.contains(&level))
}

/// Returns the paragraph under the heading `title` in `concepts.md`, as one line.
fn description(title: &str) -> Option<String> {
    let mut sections = include_str!("concepts.md").split("\n## ");
    let text = sections.find_map(|section| section.strip_prefix(title)?.strip_prefix('\n'))?;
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
