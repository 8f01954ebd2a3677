//! The table of system calls, from which the seccomp filter and the dispatcher are derived.
//!
//! `rows` is the table, `row` explains its columns, and `conditions` names its longer conditions.

mod conditions;
mod row;
mod rows;
#[cfg(test)]
mod tests;

pub(super) use row::{Handler, Row, Wait};
pub(super) use rows::ROWS;

/// An upper bound for the numbers of system calls.
const MAX_SYSCALLS: usize = 512;

/// The row of every call that the table does not list.
static UNLISTED: Row = Row::allow(-1);

static ROWS_BY_NUMBER: [&Row; MAX_SYSCALLS] = index_by_number(ROWS);

/// Returns the row of a system call, in constant time.
pub(super) fn row(number: i64) -> &'static Row {
    match usize::try_from(number) {
        Ok(index @ ..MAX_SYSCALLS) => ROWS_BY_NUMBER[index],
        _ => &UNLISTED,
    }
}

const fn index_by_number(mut rows: &'static [Row]) -> [&'static Row; MAX_SYSCALLS] {
    let mut index = [&UNLISTED; MAX_SYSCALLS];
    while let [row, rest @ ..] = rows {
        if row.number >= 0 {
            let entry = &mut index[row.number as usize];
            assert!(entry.number != row.number, "a system call has two rows");
            *entry = row;
        }
        rows = rest;
    }
    index
}
