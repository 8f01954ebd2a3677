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
    let token = Regex::new(r#"//.*|'\\?.'|r\#"(?s:.*?)"\#|"(?:[^"\\]|\\(?s:.))*""#).expect("valid");
    let continuation = Regex::new(r"\\\n\s*").expect("valid");
    let mut files = rust_sources();
    files.retain(|file| !file.is_test() && file.path.contains("/src/"));
    collect_files("checker/src", ".def", &mut files);
    collect_files("harness/src", ".toml", &mut files);

    let mut messages = Vec::new();
    for file in &files {
        for found in token.find_iter(file.without_tests()) {
            // The other tokens are comments, characters and raw strings.
            if let Some(rest) = found.as_str().strip_prefix('"')
                && let Some(literal) = rest.strip_suffix('"')
            {
                let message = continuation.replace_all(literal, "");
                messages.push(message.replace("\\n", "\n"));
            }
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
    let mut known_flags: BTreeSet<&str> = completions.split([' ', '"']).collect();
    known_flags.extend(FOREIGN_FLAGS.split(' '));

    let mut commands = BTreeSet::new();
    let mut violations = Vec::new();
    for message in messages().iter().filter(|message| message.contains(' ')) {
        for captures in command.captures_iter(message) {
            let line = placeholder.replace_all(&captures[1], PLACEHOLDER);
            commands.insert(line.into_owned());
        }
        for captures in flag.captures_iter(message) {
            let name = &captures[1];
            if !known_flags.contains(name) {
                violations.push(format!("{name} does not exist: {message}"));
            }
        }
    }
    assert!(commands.len() > 30, "{commands:?}");

    for line in commands {
        // The parser stops at the first error, or else at `--help`.
        let words = line.split_whitespace().take_while(|word| *word != "--");
        let output = splitbrain().args(words).arg("--help").capture();
        let rejects_placeholder = output.stderr.contains(&format!("'{PLACEHOLDER}'"));
        if !output.is_success() && !rejects_placeholder {
            violations.push(format!("splitbrain {line}: {}", output.stderr));
        }
    }

    assert_no_violations(&violations);
}
