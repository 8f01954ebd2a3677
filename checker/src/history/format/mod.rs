//! Readers for the history formats: JSON Lines, JSON arrays, Jepsen's EDN, and ASCII diagrams.
//!
//! ```text
//! json_lines ──┬─► fast_json, json_event ─┬─► ParsedEvent ──► EventSink ──► HistoryBuilder
//! form_reader ─┴─► edn_event ─────────────┘    and Tokens
//! ```

pub(super) mod diagram;
mod edn_event;
mod edn_lexer;
#[cfg(test)]
mod edn_tests;
mod edn_value;
mod error;
mod event;
mod event_sink;
mod fast_json;
#[cfg(test)]
mod fast_json_tests;
mod field;
pub(super) mod form_reader;
mod json_event;
pub(super) mod json_lines;
#[cfg(test)]
mod properties;
pub(super) mod reader;
mod tokens;
pub(super) mod tuples;

/// The approximate amount of input that a thread parses at a time.
const CHUNK_BYTES: usize = 1 << 16;
