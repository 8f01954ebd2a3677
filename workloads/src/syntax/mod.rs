//! Parsers shared by all file formats: TOML with located errors, and JSON message patterns.

pub(crate) mod pattern;
pub(crate) mod toml_file;

pub use toml_file::{FileError, FileErrors, TableCursor, TomlFile};
