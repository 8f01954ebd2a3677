//! Checks the invariants of the table.

use std::collections::BTreeSet;

use super::*;
use crate::arch::page::UNTRAPPED_SYSCALLS;
use crate::image::page::PATH_ADDRESSES;
use crate::tracer::syscalls::condition::Condition;
use crate::tracer::syscalls::disk::{DiskEffect, NameChange};

#[test]
fn no_call_has_two_rows() {
    let numbers: BTreeSet<i64> = ROWS.iter().map(|row| row.number).collect();
    assert_eq!(numbers.len(), ROWS.len());
}

#[test]
fn finds_every_row_by_its_number() {
    for listed in ROWS.iter().filter(|row| row.number >= 0) {
        assert_eq!(row(listed.number).number, listed.number);
    }
}

#[test]
fn every_call_is_classified() {
    // The list for AArch64 includes calls that only 32-bit systems have.
    let missing: Vec<Sysno> = Sysno::iter()
        .filter(|call| !call.name().ends_with("time64"))
        .filter(|call| row(call.id().into()).number < 0)
        .collect();

    assert_eq!(missing, []);
}

#[test]
fn unlisted_calls_are_trapped() {
    for number in [400, MAX_SYSCALLS as i64, i64::MAX] {
        assert!(matches!(row(number).condition, Condition::Always));
    }
}

#[test]
fn every_path_is_translated() {
    for row in ROWS.iter().filter(|row| !row.paths.is_empty()) {
        assert!(matches!(row.condition, Condition::Always), "{}", row.number);
        assert!(row.paths.len() <= PATH_ADDRESSES.len(), "{}", row.number);
    }
}

#[test]
fn changes_of_names_have_their_paths() {
    for row in ROWS {
        let Some(DiskEffect::Name(change)) = row.disk_effect else {
            continue;
        };
        let needed = match change {
            NameChange::Link | NameChange::Rename | NameChange::RenameWithFlags => 2,
            _ => 1,
        };
        assert!(row.paths.len() >= needed, "{}", row.number);
    }
}

#[test]
fn only_waits_are_restartable() {
    for row in ROWS.iter().filter(|row| row.is_restartable) {
        assert!(row.wait.is_some(), "{}", row.number);
    }
}

#[test]
fn calls_of_the_clock_page_are_trapped_elsewhere() {
    for &number in UNTRAPPED_SYSCALLS {
        assert!(matches!(row(number).condition, Condition::Always));
    }
}
