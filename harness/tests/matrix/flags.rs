//! Combines each command with each of its flags, according to `flags.txt`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;
use support::test_env::TestEnv;
use support::{host, is_nightly, require};

use super::options::option_keys;
use super::{check_cells, set_up};

#[derive(Debug)]
struct Cell {
    command: &'static str,
    /// The flag with its value.
    flag: &'static str,
    /// The assignments of the variables of `command.sh`.
    context: &'static str,
    expected: &'static str,
}

fn cells() -> Vec<Cell> {
    let mut cells = Vec::new();
    for row in include_str!("../fixtures/matrix/flags.txt").lines() {
        if row.is_empty() || row.starts_with('#') {
            continue;
        }

        let mut columns = row.split('|').map(str::trim);
        let commands = columns.next().unwrap_or_default();
        let flags = columns.next().unwrap_or_default();
        let context = columns.next().unwrap_or_default();
        let expected = columns.next().unwrap_or_default();

        for command in commands.split(' ') {
            for flag in flags.split(", ") {
                cells.push(Cell {
                    command,
                    flag,
                    context,
                    expected,
                });
            }
        }
    }
    cells
}

#[test]
fn every_flag_has_an_entry() {
    let env = require!(TestEnv::with_any_clock());
    let flag_pattern = Regex::new(r"(?m)^ {2,6}(?:-., )?(--[a-z-]+)").expect("valid");

    let mut untested = BTreeSet::new();
    for command in env.subcommands() {
        let help = env.stdout(&format!("splitbrain {command} --help"));
        let (own_help, _) = help.split_once("Global options:").expect("a heading");
        for captures in flag_pattern.captures_iter(own_help) {
            untested.insert(format!("{command} {}", &captures[1]));
        }
    }

    for cell in cells() {
        let flag_name = cell.flag.split([' ', '=']).next().unwrap_or(cell.flag);
        untested.remove(&format!("{} {flag_name}", cell.command));
        if let Some(test) = cell.expected.strip_prefix("see ") {
            env.assert_succeeds(&format!("grep -rq 'fn {test}(' $ROOT/harness/tests"));
        }
    }
    for key in option_keys() {
        for command in ["test", "campaign"] {
            untested.remove(&format!("{command} --{}", key.replace('_', "-")));
        }
    }

    assert_eq!(untested, BTreeSet::new());
}

/// Matches the output that a comparison ignores, except for the text of its only capture group.
static VOLATILE: LazyLock<Regex> = LazyLock::new(|| {
    let alternatives = [
        r"splitbrain [a-z].*",
        r"Started: .*",
        // Only a fast run suggests this command.
        r"[0-9]{8}T[0-9]{6}",
        r"((?:computing for|until) [0-9.]+)",
        r"[0-9.]+ m?s",
        r"\.tmp[[:alnum:]]+",
        r"[ ─]",
    ];
    Regex::new(&alternatives.join("|")).expect("valid")
});

/// The visible result of a command.
#[derive(Debug, PartialEq)]
struct Observation {
    exit_code: Option<i32>,
    /// The text that the command printed and wrote, without spaces.
    text: String,
}

impl Observation {
    /// Returns whether the command reported a usage or configuration error.
    fn is_refusal(&self) -> bool {
        // `check-suite` also exits with 2 if the flag keeps the program from starting.
        matches!(self.exit_code, Some(2 | 78)) && !self.text.contains("failedatstartup")
    }
}

/// Runs a command, and returns its exit code and what it printed and wrote. Leaves out times, and
/// the commands that merely repeat the flag.
fn observe(env: &TestEnv, cell: &Cell, flag: &str) -> Observation {
    let line = format!(
        "{} sh command.sh {} {flag} 2>&1",
        cell.context, cell.command
    );
    let output = env.run_shell(&line);
    Observation {
        exit_code: output.exit_code,
        text: VOLATILE.replace_all(&output.stdout, "$1").into_owned(),
    }
}

#[test]
fn flag_changes_the_result_or_is_refused() {
    let env = require!(set_up());
    require!(host::full_sandbox());

    let mut cells = cells();
    cells.retain(|cell| !cell.expected.starts_with("see "));
    if !is_nightly() {
        // The tests of limits have to wait for them.
        cells.retain(|cell| !cell.context.contains("heavy"));
    }

    let mut baselines = BTreeMap::new();
    check_cells(cells, |cell| {
        let observed = observe(&env, cell, cell.flag);
        let expects_refusal = cell.expected == "refused";
        if observed.is_refusal() != expects_refusal {
            return Err(format!("{observed:?}"));
        }

        let [first, second] = baselines
            .entry((cell.command, cell.context))
            .or_insert_with(|| [observe(&env, cell, ""), observe(&env, cell, "")]);
        if first != second {
            return Err(format!("two identical runs differ:\n{first:?}\n{second:?}"));
        }
        if observed == *first {
            return Err(format!("no effect: {observed:?}"));
        }
        Ok(())
    });
}
