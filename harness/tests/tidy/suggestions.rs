//! Checks that the commands and flags in our messages exist.

use std::collections::BTreeSet;

use regex::Regex;
use support::{CommandExt, splitbrain};

use super::assert_no_violations;
use super::sources::{collect_files, rust_sources};

/// The flags of other programs that messages mention.
const FOREIGN_FLAGS: &str = "--line-buffered --platform --release --security-opt --unbuffered";

/// The value that replaces placeholders such as `{name}` and `FILE`.
const PLACEHOLDER: &str = "7";

/// Returns the string literals of the production code and the lines of our help texts.
fn messages() -> Vec<String> {
    let token =
        Regex::new(r#"//.*|'\\?.'|r\#"(?s:.*?)"\#|"((?:[^"\\]|\\(?s:.))*)""#).expect("valid");
    let continuation = Regex::new(r"\\\n\s*").expect("valid");
    let (mut files, mut messages) = (rust_sources(), Vec::new());
    files.retain(|file| !file.is_test() && file.path.contains("/src/"));
    collect_files("checker/src", ".def", &mut files);
    collect_files("harness/src", ".toml", &mut files);
    for file in &files {
        for literal in token
            .captures_iter(file.without_tests())
            .filter_map(|it| it.get(1))
        {
            messages.push(
                continuation
                    .replace_all(literal.as_str(), "")
                    .replace("\\n", "\n"),
            );
        }
    }
    messages
}

#[test]
fn suggested_commands_and_flags_exist() {
    let command = Regex::new(r"(?:^|`|\n|  |: )splitbrain ([a-z][^`\n|>#;]*)").expect("valid");
    let placeholder = Regex::new(r"\S*\{\S*|\b[A-Z]{3,}\b").expect("valid");
    let flag = Regex::new(r"(?:^|[ `(])(--[a-z][a-z-]*)").expect("valid");
    let completions = splitbrain()
        .args(["generate", "completions", "bash"])
        .capture()
        .stdout;
    let known = BTreeSet::from_iter(
        completions
            .split([' ', '"'])
            .chain(FOREIGN_FLAGS.split(' ')),
    );
    let (mut commands, mut violations) = (BTreeSet::new(), Vec::new());
    for message in messages().iter().filter(|it| it.contains(' ')) {
        let found = command.captures_iter(message);
        commands.extend(found.map(|it| placeholder.replace_all(&it[1], PLACEHOLDER).into_owned()));
        let unknown = flag
            .captures_iter(message)
            .filter(|it| !known.contains(&it[1]));
        violations.extend(unknown.map(|it| format!("{} does not exist: {message}", &it[1])));
    }
    assert!(commands.len() > 30, "{commands:?}");
    for line in commands {
        // The parser stops at the first error, or else at `--help`.
        let words = line.split_whitespace().take_while(|word| *word != "--");
        let output = splitbrain().args(words).arg("--help").capture();
        if output.exit_code != Some(0) && !output.stderr.contains(&format!("'{PLACEHOLDER}'")) {
            violations.push(format!("splitbrain {line}: {}", output.stderr));
        }
    }
    assert_no_violations(&violations);
}
