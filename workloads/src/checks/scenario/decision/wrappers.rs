//! Lists the commands that a wrapper has certainly run if it exits with code 0.
//!
//! A missing command only lets an early exit go unnoticed. One too many would fail a correct
//! submission, so anything conditional is left out.

use serde_json::Value;

/// The words with which a shell script can skip its later lines.
const CONTROL_WORDS: [&str; 7] = ["case", "exit", "for", "if", "while", "until", "{"];

/// Returns the commands of the script `name` in the text of a `package.json`.
pub(super) fn npm_script(package: &str, name: &str) -> Vec<String> {
    let package: Value = serde_json::from_str(package).unwrap_or_default();
    split_commands(package["scripts"][name].as_str().unwrap_or_default())
}

/// Returns the commands in the recipe of `target`.
pub(super) fn make_recipe(makefile: &str, target: &str) -> Vec<String> {
    if makefile.lines().any(|line| line.starts_with("if")) {
        return Vec::new();
    }

    let header = format!("{target}:");
    let makefile = makefile.replace("\\\n", " ");
    let rule = makefile
        .lines()
        .skip_while(|line| !line.starts_with(&header));
    let recipe = rule.skip(1).map_while(|line| line.strip_prefix('\t'));
    recipe
        .flat_map(|line| split_commands(line.trim_start_matches('@')))
        .collect()
}

/// Returns the commands of a shell script, up to its first condition.
pub(super) fn shell_script(script: &str) -> Vec<String> {
    let script = script.replace("\\\n", " ");
    let lines = script.lines().map(str::trim);
    lines
        .filter(|line| !line.starts_with('#'))
        .take_while(|line| !has_control_flow(line) && !line.contains("&&"))
        .map(str::to_owned)
        .collect()
}

/// Splits a line whose exit code counts.
fn split_commands(line: &str) -> Vec<String> {
    if has_control_flow(line) || line.contains("||") || line.contains(';') {
        return Vec::new();
    }
    line.split("&&").map(str::to_owned).collect()
}

fn has_control_flow(line: &str) -> bool {
    let mut words = line.split([' ', '\t', ';']);
    words.any(|word| CONTROL_WORDS.contains(&word) || word.starts_with("<<"))
}
