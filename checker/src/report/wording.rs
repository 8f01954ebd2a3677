//! Maps the strings recorded in journals, histories and plans to the wording shown to users.
//!
//! Recorded strings are part of the file format. Changing one changes the journal hash, so earlier
//! runs would no longer replay. Reports are also built from recorded runs, so the displayed wording
//! has to be derived from the recorded string. The rewrite rules are in `wording.txt`.

use std::borrow::Cow;
use std::sync::LazyLock;

/// The placeholder that matches any substring in a pattern.
const WILDCARD: &str = "<>";

/// Maximum nesting of rewrites. Recorded strings can quote the output of untrusted programs.
const MAX_DEPTH: usize = 6;

struct RewriteRule {
    /// The parts of the pattern between its wildcards.
    literals: Vec<&'static str>,
    replacement: &'static str,
}

static RULES: LazyLock<Vec<RewriteRule>> = LazyLock::new(|| {
    let rules = lines_with_prefix("- ").zip(lines_with_prefix("+ "));
    let rule = |(pattern, replacement): (&'static str, &'static str)| RewriteRule {
        literals: pattern.split(WILDCARD).collect(),
        replacement,
    };
    rules.map(rule).collect()
});

fn lines_with_prefix(prefix: &'static str) -> impl Iterator<Item = &'static str> {
    let lines = include_str!("wording.txt").lines();
    lines.filter_map(move |line| line.strip_prefix(prefix))
}

/// Returns the wording to display for a string from a journal, history or plan. A string that
/// matches no rule is returned unchanged. Never record the result, and never match on it.
#[must_use]
pub fn display_text(recorded: &str) -> Cow<'_, str> {
    rewrite(recorded, MAX_DEPTH)
}

fn rewrite(text: &str, depth: usize) -> Cow<'_, str> {
    if text.is_empty() || depth == 0 {
        return Cow::Borrowed(text);
    }
    let apply = |rule: &RewriteRule| Some(rule.expand(&rule.captures(text)?, depth - 1));
    let rewritten = RULES.iter().find_map(apply);
    rewritten.map_or(Cow::Borrowed(text), Cow::Owned)
}

impl RewriteRule {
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
            text.push_str(&rewrite(capture.unwrap_or_default(), depth));
            rest = after;
        }
        text + rest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_apply_to_nested_messages() {
        assert_eq!(
            display_text(
                "n0 ended by itself before it answered init: exit code 1, \
                 and nothing on its stderr."
            ),
            "n0 exited before responding to init: exit code 1 (stderr was empty)."
        );
    }

    #[test]
    fn quoted_output_and_unmatched_strings_are_unchanged() {
        assert_eq!(
            display_text("n0 ended in the middle of a line: `<0> it takes part`."),
            "n0 exited in the middle of a line: `<0> it takes part`."
        );
        for text in ["", "lost", "it takes part in it"] {
            assert_eq!(display_text(text), text);
        }
    }

    #[test]
    fn rules_are_reachable_and_use_valid_captures() {
        assert_eq!(
            lines_with_prefix("- ").count(),
            lines_with_prefix("+ ").count()
        );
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
