//! Finds the levels at which Maelstrom has checked one of its stored histories.

use std::path::Path;

use checker::Level;
use workloads::options::parse_level;

use super::input::find_history;
use crate::cli::FatalError;
use crate::program::read_head;

const LEVEL_FLAG: &str = "--consistency-models";
const LOG_HEAD_BYTES: u64 = 16 << 10;

/// Returns the levels of the test that `path` belongs to, if it is in Maelstrom's store. That has a
/// directory `WORKLOAD/TIME` for each test.
pub(super) fn stored_levels(path: &Path) -> Result<Vec<Level>, FatalError> {
    let file = find_history(path).map_or(path.to_owned(), |name| path.join(name));
    let Some(file) = file
        .canonicalize()
        .ok()
        .filter(|file| file.ends_with("history.edn"))
    else {
        return Ok(Vec::new());
    };

    let workload = file.iter().nth_back(2).and_then(|name| name.to_str());
    match workload {
        Some("broadcast" | "g-counter" | "g-set" | "pn-counter") => Ok(vec![Level::Eventual]),
        Some("txn-list-append" | "txn-rw-register") => {
            logged_levels(&file.with_file_name("jepsen.log"))
        }
        _ => Ok(Vec::new()),
    }
}

/// Returns the levels in the command line at the start of a test's log.
fn logged_levels(log: &Path) -> Result<Vec<Level>, FatalError> {
    let head = read_head(log, LOG_HEAD_BYTES).unwrap_or_default();
    let head = String::from_utf8_lossy(&head);
    let mut words = head
        .split([' ', '=', '\n', '\r'])
        .skip_while(|word| *word != LEVEL_FLAG);
    let names = words.nth(1).into_iter().flat_map(|list| list.split(','));
    let levels: Result<_, _> = names.map(|name| parse_level(name, &Level::ALL)).collect();
    levels.map_err(|error| FatalError::usage(format!("{}: {error}. Pass --level", log.display())))
}
