//! Combines each command with each of its flags, according to `flags.txt`.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;
use support::is_nightly;
use support::test_env::TestEnv;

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
    let rows = include_str!("../fixtures/matrix/flags.txt")
        .lines()
        .filter(|it| !it.is_empty() && !it.starts_with('#'));
    let mut cells = Vec::new();
    for row in rows {
        let mut columns = row.split('|').map(str::trim);
        let [commands, flags, context, expected] = [(); 4].map(|()| columns.next().unwrap_or(""));
        for command in commands.split(' ') {
            cells.extend(flags.split(", ").map(|flag| Cell {
                command,
                flag,
                context,
                expected,
            }));
        }
    }
    cells
}

#[test]
fn every_flag_has_an_entry() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    let flag = Regex::new(r"(?m)^ {2,6}(?:-., )?(--[a-z-]+)").expect("valid");
    let mut untested = BTreeSet::new();
    for command in env.subcommands() {
        let help = env.stdout(&format!("splitbrain {command} --help"));
        let (own, _) = help.split_once("Global options:").expect("a heading");
        untested.extend(
            flag.captures_iter(own)
                .map(|it| format!("{command} {}", &it[1])),
        );
    }
    for Cell {
        command,
        flag,
        expected,
        ..
    } in cells()
    {
        untested.remove(&format!(
            "{command} {}",
            flag.split([' ', '=']).next().unwrap_or(flag)
        ));
        if let Some(test) = expected.strip_prefix("see ") {
            env.assert_succeeds(&format!("grep -rq 'fn {test}(' $ROOT/harness/tests"));
        }
    }
    for key in option_keys() {
        untested.remove(&format!("test --{}", key.replace('_', "-")));
    }
    assert_eq!(untested, BTreeSet::new());
}

/// Runs a command, and returns its exit code and what it printed and wrote. Leaves out times, and
/// the commands that merely repeat the flag.
fn observe(env: &TestEnv, cell: &Cell, flag: &str) -> (Option<i32>, String) {
    static VOLATILE: std::sync::LazyLock<Regex> = std::sync::LazyLock::new(|| {
        Regex::new(r"splitbrain [a-z].*|Started: .*|[0-9]{8}T[0-9]{6}|((?:computing for|until) [0-9.]+)|[0-9.]+ m?s|\.tmp[[:alnum:]]+|[ ─]")
            .expect("valid")
    });
    let line = format!(
        "{} sh command.sh {} {flag} 2>&1",
        cell.context, cell.command
    );
    let output = env.run_shell(&line);
    (
        output.exit_code,
        VOLATILE.replace_all(&output.stdout, "$1").into_owned(),
    )
}

#[test]
fn flag_changes_the_result_or_is_refused() {
    let Some(env) = set_up() else { return };
    if !support::host::require_full_sandbox() {
        return;
    }
    let mut baselines = BTreeMap::new();
    let cells = cells()
        .into_iter()
        .filter(|it| !it.expected.starts_with("see "));
    // The tests of limits have to wait for them.
    let cells = cells.filter(|it| is_nightly() || !it.context.contains("heavy"));
    check_cells(cells, 29, |cell| {
        let observed = observe(&env, cell, cell.flag);
        // `check-suite` also exits with 2 if the flag keeps the program from starting.
        let is_refused =
            matches!(observed.0, Some(2 | 78)) && !observed.1.contains("failedatstartup");
        if is_refused != (cell.expected == "refused") {
            return Err(format!("{observed:?}"));
        }
        let baseline = baselines.entry((cell.command, cell.context));
        let [first, second] =
            baseline.or_insert_with(|| ["", ""].map(|none| observe(&env, cell, none)));
        if first != second {
            return Err(format!("two identical runs differ:\n{first:?}\n{second:?}"));
        }
        (observed != *first)
            .then_some(())
            .ok_or(format!("no effect: {observed:?}"))
    });
}
