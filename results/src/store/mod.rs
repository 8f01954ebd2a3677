//! The run store, which consists of all result directories below `runs/`.
//!
//! The files are the source of truth, and the index is only a cache. See
//! `docs/guides/results-and-ci.md`.

mod bundle;
mod index;
mod retention;
mod scan;
mod search;
#[cfg(test)]
mod tests;

pub use bundle::{is_bundle, pack, unpack};
pub use index::{INDEX_CACHE, Index, IndexedNames, RunFilter, RunPage, SortKey, list_runs};
pub use retention::{RetentionPolicy, StoreEntry, find_group, list_entries};
pub use rusqlite::Error as IndexError;
pub use scan::{BatchKind, IndexedBatch, IndexedRun};
pub(crate) use search::{TIME_FORMAT, format_time};
