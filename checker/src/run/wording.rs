//! Display wording for the texts in journals, histories and plans.
//!
//! Recorded texts are part of the file format: changing one changes the journal hash, and earlier
//! runs no longer replay. Reports are also built from recorded runs, so the display wording has to
//! be derived from the recorded text. The rules are in `wording.txt`.

use std::borrow::Cow;
use std::sync::LazyLock;

/// Matches any text in a pattern.
const WILDCARD: &str = "<>";

/// Limits nested rules, because recorded texts quote the output of untrusted programs.
const MAX_DEPTH: usize = 6;

struct Rule {
    /// The parts of the pattern between its wildcards.
    literals: Vec<&'static str>,
    replacement: &'static str,
}

static RULES: LazyLock<Vec<Rule>> = LazyLock::new(|| {
    let rules = lines_with("- ").zip(lines_with("+ "));
    let rule = |(pattern, replacement): (&'static str, &'static str)| Rule {
        literals: pattern.split(WILDCARD).collect(),
        replacement,
    };
    rules.map(rule).collect()
});

fn lines_with(prefix: &'static str) -> impl Iterator<Item = &'static str> {
    let lines = include_str!("wording.txt").lines();
    lines.filter_map(move |line| line.strip_prefix(prefix))
}

/// Returns the wording to display for a text from a journal, history or plan. A text without a
/// rule is returned unchanged. Never record the result, and never match on it.
#[must_use]
pub fn display_text(recorded: &str) -> Cow<'_, str> {
    reword(recorded, MAX_DEPTH)
}

fn reword(text: &str, depth: usize) -> Cow<'_, str> {
    if text.is_empty() || depth == 0 {
        return Cow::Borrowed(text);
    }
    let apply = |rule: &Rule| Some(rule.expand(&rule.captures(text)?, depth - 1));
    let reworded = RULES.iter().find_map(apply);
    reworded.map_or(Cow::Borrowed(text), Cow::Owned)
}

impl Rule {
    /// Returns the text matched by each wildcard, or `None` if the pattern does not match.
    fn captures<'t>(&self, text: &'t str) -> Option<Vec<&'t str>> {
        let (first, others) = self.literals.split_first()?;
        let rest = text.strip_prefix(*first)?;
        let Some((last, middle)) = others.split_last() else {
            return rest.is_empty().then(Vec::new);
        };
        let mut rest = rest.strip_suffix(*last)?;
        let mut captures = Vec::new();
        for literal in middle {
            let (capture, after) = rest.split_once(*literal)?;
            captures.push(capture);
            rest = after;
        }
        captures.push(rest);
        Some(captures)
    }

    fn expand(&self, captures: &[&str], depth: usize) -> String {
        let (mut text, mut rest) = (String::new(), self.replacement);
        while let Some((before, after)) = rest.split_once('<')
            && let Some((name, after)) = after.split_once('>')
        {
            let index = name.trim_start_matches('*').parse::<usize>().ok();
            let capture = index.and_then(|index| captures.get(index).copied());
            let depth = if name.starts_with('*') { depth } else { 0 };
            text.push_str(before);
            text.push_str(&reword(capture.unwrap_or_default(), depth));
            rest = after;
        }
        text + rest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_apply_to_nested_texts() {
        assert_eq!(
            display_text("partition: nothing passes n1>n0 (ends)"),
            "partition: all messages dropped on n1>n0 (ends)"
        );
        assert_eq!(
            display_text(
                "n0 ended by itself before it answered init: exit code 1, \
                 and nothing on its stderr."
            ),
            "n0 exited before responding to init: exit code 1 (stderr was empty)."
        );
    }

    #[test]
    fn quoted_output_and_unknown_texts_are_unchanged() {
        assert_eq!(
            display_text("n0 ended in the middle of a line: `<0> it takes part`."),
            "n0 exited in the middle of a line: `<0> it takes part`."
        );
        for text in ["", "lost", "it takes part in it"] {
            assert_eq!(display_text(text), text);
        }
    }

    #[test]
    fn every_rule_is_reachable_and_refers_to_its_own_wildcards() {
        assert_eq!(lines_with("- ").count(), lines_with("+ ").count());
        for rule in RULES.iter() {
            let example = rule.literals.join("x");
            let first = RULES.iter().find(|rule| rule.captures(&example).is_some());
            assert_eq!(first.map(|first| &first.literals), Some(&rule.literals));
            for reference in rule.replacement.split('<').skip(1) {
                let name = reference.split('>').next().unwrap_or_default();
                let index: usize = name.trim_start_matches('*').parse().expect("an index");
                assert!(index + 1 < rule.literals.len(), "{example}");
            }
        }
    }
}
