//! Few values that block each other.

use super::clearing::Clearing;
use crate::rules::Kind;
use crate::rules::covers::Covers;
use crate::rules::empties;
use crate::rules::minimize::minimal;
use crate::rules::pairs::{Contradiction, Value};

/// The contradiction of values of which none can be removed: as few of them as can be found.
pub(super) fn mutually_blocking(values: &[Value]) -> Contradiction {
    let is_impossible = |some: &[Value]| !Clearing::run(some, false).left().is_empty();
    let mut minimal = minimal(closed(values), is_impossible);
    minimal.sort_unstable_by_key(|value| value.put_call);
    let kind = if minimal.iter().any(|value| value.take.is_none()) {
        Kind::LostValue
    } else {
        Kind::OutOfOrder
    };
    (kind, minimal.iter().flat_map(Value::ops).collect())
}

/// Values of which none can be removed, whatever the others do: one, those that block its push or
/// its pop, those that block theirs, and so on.
fn closed(values: &[Value]) -> Vec<Value> {
    let stays = empties::stays(values);
    let blocked = |value: &Value| blocking(value, &stays).map_or(usize::MAX, |chain| chain.len());
    // A value that few others block, and that is present for a short time.
    let easiest = (0..values.len()).min_by_key(|at| {
        (
            blocked(&values[*at]),
            values[*at].take_call - values[*at].put_ret,
        )
    });
    let mut open: Vec<u32> = easiest.map(|at| at as u32).into_iter().collect();
    let mut is_visited = vec![false; values.len()];
    let mut visited = Vec::new();
    while let Some(at) = open.pop() {
        if !std::mem::replace(&mut is_visited[at as usize], true) {
            let value = values[at as usize];
            visited.push(value);
            open.extend(blocking(&value, &stays).unwrap_or_default());
        }
    }
    visited
}

/// Values that leave no moment for the push of a value, or for its pop.
fn blocking(value: &Value, stays: &Covers) -> Option<Vec<u32>> {
    let push = stays.free(value.put_call, value.put_ret).err();
    let pop = value
        .take
        .and_then(|_| stays.free(value.take_call, value.take_ret).err());
    [push, pop].into_iter().flatten().min_by_key(Vec::len)
}
