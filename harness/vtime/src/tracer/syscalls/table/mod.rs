//! The table of system calls, from which the seccomp filter and the dispatcher are derived.
//!
//! Every call is simulated, deterministic as it is, or unsupported. One that is missing here still
//! runs, but the run is then not exact.
//!
//! - `rows`: the calls that have handlers. `row` explains the columns, and `conditions` names the
//!   longer conditions.
//! - `classes`: all other calls.
//! - `commands`: the commands of `fcntl`, `ioctl` and `prctl`.

mod classes;
mod commands;
mod conditions;
mod row;
mod rows;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use syscalls::Sysno;

use super::unsupported;
use classes::CLASSES;
pub(super) use row::{Handler, Row, Wait};
pub(super) use rows::{ROWS, SYS_FCHMODAT2};

/// An upper bound for the numbers of system calls.
pub(super) const MAX_SYSCALLS: usize = 512;

/// The row of every call that the table does not list.
static UNLISTED: Row = Row::trap(-1, unsupported::unclassified);

static ROWS_BY_NUMBER: LazyLock<Vec<Row>> = LazyLock::new(index_by_number);

/// Returns the row of a system call, in constant time.
pub(super) fn row(number: i64) -> &'static Row {
    match usize::try_from(number) {
        Ok(index @ ..MAX_SYSCALLS) => &ROWS_BY_NUMBER[index],
        _ => &UNLISTED,
    }
}

fn index_by_number() -> Vec<Row> {
    let mut rows = ROWS.to_vec();
    for class in CLASSES {
        for call in class.names.split(' ').flat_map(str::parse::<Sysno>) {
            rows.push(Row::allow(call.id().into()).otherwise(class.shortcuts));
        }
    }

    let mut index = vec![UNLISTED; MAX_SYSCALLS];
    for row in rows.into_iter().filter(|row| row.number >= 0) {
        let entry = &mut index[row.number as usize];
        assert_ne!(entry.number, row.number, "a system call has two rows");
        *entry = row;
    }
    index
}
