//! The known kinds of objects.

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
pub use growing_sets::GrowingSets;
pub use locks::Locks;
pub use logs::Logs;
pub use registers::{FailedCas, Registers};
pub use sets::Sets;
pub(super) use sets::reported_change;
pub use texts::Texts;
pub use versions::{LastWriters, MultiValues};
pub(super) use versions::{clocked, pair, stamped};
pub use whole_sets::WholeSets;

use super::explainer::Explainer;
use super::object::{Object, OpOf};
use crate::recorded::{History, Recorded, Val};

/// Returns, for a sentence, the first value that an operation read and no operation wrote.
fn unwritten<O: Object>(object: &O, explainer: &Explainer<'_, OpOf<O>>, read: u32) -> String {
    let writes = explainer.ops().iter();
    let written: rustc_hash::FxHashSet<Val> = writes
        .filter_map(|timed| object.writes(&timed.op))
        .collect();
    let mut seen = object.reads(&explainer.op(read).op).iter();
    let value = seen.find(|value| !written.contains(value));
    value.map_or_else(|| "that value".to_owned(), |value| explainer.show(*value))
}

/// The name of a recorded operation's function.
fn function<'a>(history: &'a History, recorded: &Recorded) -> &'a str {
    &history.functions[usize::from(recorded.function)]
}
