//! The requests of `lww-kv` that compete for a fresh key.

use std::ops::RangeInclusive;

use serde_json::Map;

use super::entry::Entry;
use super::requests::{merge_op, read_op, write_op};
use crate::client::conflict::Conflict;
use crate::client::generator::GeneratedOp;

/// The timestamps of merges. They are in the past, because a node may advance its clock to the
/// greatest one that it has seen.
const TIMESTAMPS: RangeInclusive<i64> = 1..=1_000_000_000;

/// Returns a request of `conflict`. The competitors are writes, merges with similar timestamps, or
/// merges with equal ones. Only a run that `checks_ties` can tell which entry may win a tie.
pub(super) fn request(conflict: &Conflict, key: &str, checks_ties: bool) -> GeneratedOp {
    if conflict.competitor.is_none() {
        return read_op(key);
    }

    let value = conflict.twin_string();
    let ts_of = |competitor| {
        let conflict = Conflict {
            competitor,
            ..*conflict
        };
        conflict.twin_integer(&TIMESTAMPS).unsigned_abs()
    };
    let ts = match conflict.shared("kind").below(3) {
        0 if checks_ties => ts_of(conflict.competitor),
        1 if checks_ties => ts_of(None),
        _ => return write_op(key, &value),
    };
    let entry = Entry::new(&value, ts).fields;
    merge_op(Map::from_iter([(key.to_owned(), entry.into())]))
}
