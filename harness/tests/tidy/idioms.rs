//! Rejects the dense idioms for which Clippy has no lint, or which it allows in tests.

use regex::Regex;

use super::assert_no_violations;
use super::sources::rust_sources;

/// Each idiom as a regular expression, with an example and the advice for it.
const IDIOMS: [(&str, &str, &str); 2] = [
    (
        // The value is a tuple if it has a comma outside its inner parentheses.
        r"let \([^=;]*=\s*\(([^(),;]|\(([^()]|\([^()]*\))*\))+,",
        "let (a, mut b) = (f(x), y);",
        "write one binding per `let`",
    ),
    (
        r"\|([a-z_, &(]*[ &(])?it([,:)][^|\n]*)?\|",
        "pairs.map(|(_, it)| it)",
        "name the parameter after what it holds",
    ),
];

#[test]
fn code_has_no_dense_idioms() {
    let mut sources = rust_sources();
    sources.retain(|source| source.path != file!() && !source.path.contains("/fixtures/"));

    let mut violations = Vec::new();
    for (pattern, example, advice) in IDIOMS {
        let idiom = Regex::new(pattern).unwrap();
        assert!(idiom.is_match(example), "{pattern}");

        for source in &sources {
            for found in idiom.find_iter(&source.text) {
                let line = source.text[..=found.start()].lines().count();
                violations.push(format!("{}:{line}: {advice}", source.path));
            }
        }
    }
    assert_no_violations(&violations);
}
