//! The built-in implementations of `Object`.

mod balance;
mod containers;
mod counters;
mod counting_semaphores;
mod deques;
mod growing_sets;
mod locks;
mod logs;
mod registers;
mod sets;
mod stale;
mod texts;
mod too_often;
mod versions;
mod whole_sets;

#[cfg(test)]
mod tests;

pub use containers::Containers;
pub use counters::Counters;
pub use counting_semaphores::CountingSemaphores;
pub use deques::Deques;
pub use growing_sets::GrowOnlySets;
pub use locks::Locks;
pub use logs::Logs;
pub use registers::{FailedCas, Registers};
pub use sets::Sets;
pub(super) use sets::parse_changed_flag;
pub use texts::Strings;
pub use versions::{LwwRegisters, MvRegisters};
pub(super) use versions::{as_pair, parse_clocked, parse_timestamped};
pub use whole_sets::WholeSets;

use super::explainer::Explainer;
use super::object::{Object, ObjectOp};
use crate::recorded::{History, Op, Val};

/// Formats the first value that `read` observed and that no operation wrote.
fn format_unwritten_value<O: Object>(
    object: &O,
    explainer: &Explainer<'_, ObjectOp<O>>,
    read: u32,
) -> String {
    let writes = explainer.ops().iter();
    let written: rustc_hash::FxHashSet<Val> = writes
        .filter_map(|timed| object.written_value(&timed.op))
        .collect();
    let mut seen = object.read_values(&explainer.op(read).op).iter();
    let value = seen.find(|value| !written.contains(value));
    value.map_or_else(
        || "that value".to_owned(),
        |value| explainer.format_value(*value),
    )
}

/// Returns the function name of a recorded operation.
fn function_name<'a>(history: &'a History, recorded: &Op) -> &'a str {
    &history.functions[usize::from(recorded.function)]
}
