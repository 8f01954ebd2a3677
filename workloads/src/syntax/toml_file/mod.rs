//! Parsing and validation of handwritten TOML files.
//!
//! The types that a file is deserialized into define its keys, their documentation and their
//! allowed values. The same types generate the JSON Schema for editors. Parsing continues after an
//! error, so that all errors are reported together, each with its source line.

mod error;
mod recover;
mod schema;
mod validate;

use std::collections::BTreeMap;
use std::ops::Range;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use toml::Spanned;
use toml::de::{DeTable, DeValue, ValueDeserializer};

use crate::options::{RunOptions, unknown_name_message};
pub use error::{FileError, FileErrors};
pub(crate) use schema::strict_schema;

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

/// A TOML value with its byte range in the file.
type SpannedValue<'a> = Spanned<DeValue<'a>>;

/// A TOML file that is being validated, with the errors found so far.
pub(crate) struct TomlFile<'a> {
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
    pub(crate) fn parse<T: DeserializeOwned + JsonSchema, U>(
        text: &'a str,
        check: impl FnOnce(&mut Self, T) -> U,
    ) -> Result<U, FileErrors> {
        let (root, syntax_errors) = DeTable::parse_recoverable(text);
        let span = root.span();
        let mut file = Self {
            text,
            root: Spanned::new(span, DeValue::Table(root.into_inner())),
            errors: Vec::new(),
        };
        for error in &syntax_errors {
            let error = FileError::syntax(text, &error.span().unwrap_or(0..0), error.message());
            // A syntax error causes follow-up errors on the same line, so keep only the first.
            if file.errors.iter().all(|other| other.line != error.line) {
                file.errors.push(error);
            }
        }
        let value = syntax_errors
            .is_empty()
            .then(|| file.deserialize::<T>())
            .flatten();
        let checked = value.map(|value| check(&mut file, value));
        let mut errors = file.errors;
        errors.sort_by_key(|e| (e.line, e.column));
        errors.dedup();
        match checked {
            Some(checked) if errors.is_empty() => Ok(checked),
            _ => Err(FileErrors { errors }),
        }
    }

    /// Deserializes the valid part of the file, and reports errors for the rest.
    fn deserialize<T: DeserializeOwned + JsonSchema>(&mut self) -> Option<T> {
        self.root = self.recover("", &strict_schema::<T>(), self.root.clone())?;
        let value = T::deserialize(ValueDeserializer::from(self.root.clone()));
        let value = value.map_err(|e| self.error(e.span().unwrap_or(0..0), e.message()));
        value.ok()
    }

    /// Reports an error at the byte range `span`.
    pub(crate) fn error(&mut self, span: Range<usize>, message: impl Into<String>) {
        self.errors.push(FileError::new(self.text, &span, message));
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
        let mut at = self.cursor(key);
        let mut all: Vec<_> = tables
            .iter()
            .map(|(name, table)| (name.as_str(), table))
            .collect();
        all.sort_by_key(|(name, _)| {
            at.table
                .get_ref()
                .get(*name)
                .map(|table| table.span().start)
        });
        for (name, _) in &all {
            if name.is_empty()
                || !name
                    .chars()
                    .all(|c| c.is_alphanumeric() || "-_".contains(c))
            {
                at.error(
                    name,
                    format!("invalid name `{name}`: use only letters, digits, - and _"),
                );
            }
        }
        all
    }

    /// Returns a cursor for the table at a dotted path such as `item.0`. Path segments that do not
    /// exist are skipped.
    pub(crate) fn cursor<'f>(&'f mut self, path: &str) -> TableCursor<'f, 'a> {
        let mut table = &self.root;
        for segment in path.split('.') {
            let next = match table.get_ref() {
                DeValue::Array(list) => segment.parse().ok().and_then(|i: usize| list.get(i)),
                other => other.get(segment),
            };
            table = next.unwrap_or(table);
        }
        let table = table.clone();
        TableCursor { file: self, table }
    }
}

/// A table of a [`TomlFile`], used to test for keys and to report errors at their positions.
pub(crate) struct TableCursor<'f, 'a> {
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
        let found = choices.iter().find(|(other, _)| *other == name);
        if found.is_none() {
            self.error(
                key,
                unknown_name_message(key, name, choices.iter().map(|(name, _)| *name)),
            );
        }
        Some(found?.1)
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
    pub(crate) fn error(&mut self, key: &str, message: impl Into<String>) {
        self.error_at_substring(key, "", message);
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
    pub(crate) fn resolve(self, at: &mut TableCursor<'_, '_>, defaults: &Self) -> Self {
        let mut options = self.with_defaults(defaults, |key| at.contains_key(key));
        options.workload_text.clone_from(&defaults.workload_text);
        if let Err(error) = options.validate() {
            let key = format!("`{}`:", error.key);
            at.error(error.key, error.to_string().replace(&error.flag(), &key));
        }
        options
    }
}
