//! Parsing and validation of handwritten TOML files.
//!
//! The types that a file is deserialized into define its keys, their documentation and their
//! allowed values. The same types generate the JSON Schema for editors. Parsing continues after an
//! error, so that all errors are reported together, each with its source line.

mod error;
mod recover;
mod schema;
#[cfg(test)]
mod tests;
mod validate;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::Range;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;
use toml::Spanned;
use toml::de::{DeTable, DeValue, ValueDeserializer};

use crate::options::{OutOfRangeError, RunOptions, unknown_name_message};
pub use error::{FileError, FileErrors};
pub(crate) use schema::strict_schema;

/// The number of errors that are kept. Each holds a source line, and a file may be hostile.
const MAX_ERRORS: usize = 100;

/// Returns `N` as a `T`. Provides numeric defaults for `#[serde(default = "...")]`.
pub(crate) fn number<const N: u16, T: From<u16>>() -> T {
    N.into()
}

/// Collapses all whitespace in `text`, including line breaks, to single spaces.
pub(crate) fn single_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns whether `path` is relative and has no `..`.
pub(crate) fn is_relative_path(path: &str) -> bool {
    !path.starts_with('/') && path.split('/').all(|part| part != "..")
}

/// Returns whether `name` consists of one or more letters, digits, `-` and `_`.
pub(crate) fn is_valid_name(name: &str) -> bool {
    let is_name_char = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
    !name.is_empty() && name.chars().all(is_name_char)
}

/// A TOML value with its byte range in the file.
type SpannedValue<'a> = Spanned<DeValue<'a>>;

/// A TOML file that is being validated, with the errors found so far.
pub struct TomlFile<'a> {
    text: &'a str,
    root: SpannedValue<'a>,
    errors: Vec<FileError>,
}

impl<'a> TomlFile<'a> {
    /// Parses `text`, validates it against the schema of `T`, and calls `check` for the validation
    /// that involves several values. Invalid values are removed or replaced with placeholders
    /// before `check` sees them.
    ///
    /// # Errors
    ///
    /// Returns all errors, sorted by position.
    pub fn parse<T: DeserializeOwned + JsonSchema + 'static, U>(
        text: &'a str,
        check: impl FnOnce(&mut Self, T) -> U,
    ) -> Result<U, FileErrors> {
        // This function is compiled once for each type of file, so it leaves the work to others.
        let mut file = Self::read(text, &schema::shared_schema::<T>())?;
        let raw = match T::deserialize(ValueDeserializer::from(file.root.clone())) {
            Ok(raw) => raw,
            Err(error) => {
                file.error(error.span().unwrap_or(0..0), error.message());
                return Err(file.into_errors());
            }
        };

        let checked = check(&mut file, raw);
        if file.has_errors() {
            return Err(file.into_errors());
        }
        Ok(checked)
    }

    /// Returns the part of `text` that matches `schema`, with errors for the rest. Fails if
    /// validation cannot continue, as after a syntax error.
    fn read(text: &'a str, schema: &Value) -> Result<Self, FileErrors> {
        let (root, syntax_errors) = DeTable::parse_recoverable(text);
        let mut file = Self {
            text,
            root: Spanned::new(root.span(), DeValue::Table(root.into_inner())),
            errors: Vec::new(),
        };

        for error in syntax_errors.iter().take(MAX_ERRORS) {
            let error = FileError::syntax(text, &error.span().unwrap_or(0..0), error.message());
            // A syntax error causes follow-up errors on the same line, so keep only the first.
            if file.errors.iter().all(|other| other.line != error.line) {
                file.errors.push(error);
            }
        }
        if file.has_errors() {
            return Err(file.into_errors());
        }

        let Some(valid) = file.recover("", schema, file.root.clone()) else {
            return Err(file.into_errors());
        };
        file.root = valid;
        Ok(file)
    }

    /// Returns the errors, sorted by position and without repetitions.
    fn into_errors(self) -> FileErrors {
        let mut errors = self.errors;
        errors.sort_by_key(|error| (error.line, error.column));
        errors.dedup();
        FileErrors { errors }
    }

    /// Reports an error at the byte range `span`.
    pub(crate) fn error(&mut self, span: Range<usize>, message: impl Into<String>) {
        if self.errors.len() < MAX_ERRORS {
            self.errors
                .push(FileError::new(self.text, &span, &message.into()));
        }
    }

    /// Returns whether any error has been reported.
    pub(crate) fn has_errors(&self) -> bool {
        !self.errors.is_empty()
    }

    /// Returns the `[key.NAME]` tables in file order, and reports an error for each invalid name.
    pub(crate) fn tables_in_order<'t, T>(
        &mut self,
        key: &str,
        tables: &'t BTreeMap<String, T>,
    ) -> Vec<(&'t str, &'t T)> {
        let mut names = Vec::new();
        for name in tables.keys() {
            names.push(name.as_str());
        }
        self.sort_and_validate_names(key, &mut names);

        let mut ordered = Vec::new();
        for name in names {
            ordered.push((name, &tables[name]));
        }
        ordered
    }

    /// Sorts the keys of the table at the dotted path `key` into file order.
    pub(crate) fn sort_names(&mut self, key: &str, names: &mut [&str]) {
        let cursor = self.cursor(key);
        let parent = cursor.table.get_ref();
        names.sort_by_key(|name| parent.get(*name).map(|table| table.span().start));
    }

    /// Sorts the names of the `[key.NAME]` tables into file order, and reports the invalid ones.
    fn sort_and_validate_names(&mut self, key: &str, names: &mut [&str]) {
        self.sort_names(key, names);

        let mut cursor = self.cursor(key);
        for name in names {
            if !is_valid_name(name) {
                let message = format!("invalid name `{name}`: use only letters, digits, - and _");
                cursor.error(name, message);
            }
        }
    }

    /// Returns a cursor for the table at a dotted path such as `item.0`. Path segments that do not
    /// exist are skipped.
    pub fn cursor<'f>(&'f mut self, path: &str) -> TableCursor<'f, 'a> {
        let mut table = &self.root;
        for segment in path.split('.') {
            let next = match table.get_ref() {
                DeValue::Array(list) => match segment.parse::<usize>() {
                    Ok(index) => list.get(index),
                    Err(_) => None,
                },
                other => other.get(segment),
            };
            table = next.unwrap_or(table);
        }
        let table = table.clone();
        TableCursor { file: self, table }
    }
}

/// A table of a [`TomlFile`], used to test for keys and to report errors at their positions.
pub struct TableCursor<'f, 'a> {
    file: &'f mut TomlFile<'a>,
    table: SpannedValue<'a>,
}

impl TableCursor<'_, '_> {
    /// Returns whether the table contains `key`.
    pub(crate) fn contains_key(&self, key: &str) -> bool {
        self.table.get_ref().get(key).is_some()
    }

    /// Returns the value for `name` in `choices`. Reports an error at `key` if there is none.
    pub(crate) fn lookup<T: Copy>(
        &mut self,
        key: &str,
        name: &str,
        choices: &[(&str, T)],
    ) -> Option<T> {
        let mut known = Vec::new();
        for &(other, value) in choices {
            if other == name {
                return Some(value);
            }
            known.push(other);
        }

        self.error(key, unknown_name_message(key, name, known.into_iter()));
        None
    }

    /// Returns the value of `result`, or reports its error at `key`.
    pub(crate) fn ok_or_report<T, E: Display>(
        &mut self,
        key: &str,
        result: Result<T, E>,
    ) -> Option<T> {
        match result {
            Ok(value) => Some(value),
            Err(error) => {
                self.error(key, error.to_string());
                None
            }
        }
    }

    /// Returns the valid keys of the table with their values.
    pub(crate) fn to_table(&self) -> toml::Table {
        let table = serde::Deserialize::deserialize(ValueDeserializer::from(self.table.clone()));
        table.expect("a table that was deserialized once can be deserialized again")
    }

    /// Reports an error for each of `keys` that is set, because it does not apply to `subject`.
    pub(crate) fn reject_keys(&mut self, keys: &[&str], subject: &str) {
        for key in keys {
            if self.contains_key(key) {
                self.error(
                    key,
                    format!("`{key}` does not apply to {subject}: remove it"),
                );
            }
        }
    }

    /// Reports an error at `key` if `path` could leave the directory that it is relative to.
    pub(crate) fn validate_relative_path(&mut self, key: &str, path: &str) {
        if !is_relative_path(path) {
            self.error(
                key,
                format!("path `{path}` must be relative, and must not contain `..`"),
            );
        }
    }

    /// Reports an error at the value of `key`, or at the whole table if the key is absent.
    /// Suppresses follow-up errors about a value that was already rejected.
    pub fn error(&mut self, key: &str, message: impl Into<String>) {
        self.report(key, "", message.into());
    }

    /// Reports an error at the whole table, unless the file has an earlier error that may have
    /// caused it.
    pub(crate) fn error_if_first(&mut self, message: &str) {
        if !self.file.has_errors() {
            self.error("", message);
        }
    }

    /// Like `error`, but points at the first occurrence of `part` within the value.
    pub(crate) fn error_at_substring(&mut self, key: &str, part: &str, message: impl Into<String>) {
        self.report(key, part, message.into());
    }

    /// Reports an error at `part` of the value of `key`. An empty span marks a rejected value.
    fn report(&mut self, key: &str, part: &str, message: String) {
        let span = self.table.get_ref().get(key).unwrap_or(&self.table).span();
        if !span.is_empty() {
            let offset = self.file.text[span.clone()].find(part).unwrap_or(0);
            self.file.error(span.start + offset..span.end, message);
        } else if !self.file.has_errors() {
            self.file.error(span, message);
        }
    }
}

impl RunOptions {
    /// Takes the options that the table omits from `defaults`, and reports an error if the result
    /// is invalid.
    pub(crate) fn resolve(self, cursor: &mut TableCursor<'_, '_>, defaults: &Self) -> Self {
        let mut options = self.with_defaults(defaults, &|key| cursor.contains_key(key));
        options.workload_text.clone_from(&defaults.workload_text);
        if cursor.contains_key("max_idle") && !cursor.contains_key("time_limit") {
            options.make_room_for_idling();
        }

        if let Err(OutOfRangeError {
            key,
            low,
            high,
            got,
        }) = options.validate()
        {
            let message = format!("`{key}`: must be from {low} to {high}, not {got}");
            cursor.error(key, message);
        }
        options
    }
}
