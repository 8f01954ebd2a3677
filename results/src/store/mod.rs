//! The run store: all directories below `runs/`. The files are authoritative.
//! See `docs/how-to/browse-results.md`.

mod bundle;
mod index;
mod retention;
#[cfg(test)]
mod tests;

pub use bundle::{is_bundle, pack, unpack};
pub use index::{Filter, Listed, list};
pub use retention::{Entry, Retention, entries};
