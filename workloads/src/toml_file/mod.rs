//! TOML files that people write. The types that they are read into say which keys there are, what
//! they mean and what they may be; the same types give the JSON Schema for editors.
//!
//! What is wrong is collected, not thrown: all of it is reported, each with its line quoted.

mod error;
mod fits;
mod schema;
mod sound;

use std::collections::BTreeMap;
use std::ops::Range;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use toml::Spanned;
use toml::de::{DeTable, DeValue, ValueDeserializer};

use crate::options::{RunOptions, unknown};
pub use error::{FileError, FileErrors};
pub(crate) use schema::schema_of;

/// The number that a key stands for where it is not said: for `#[serde(default = "...")]`.
pub(crate) fn number<const N: u16, T: From<u16>>() -> T {
    N.into()
}

/// A text of a file that lives as long as the process. Lines of the file are no lines of the text.
pub(crate) fn prose(text: &str) -> &'static str {
    text.split_whitespace().collect::<Vec<_>>().join(" ").leak()
}

/// A value with its place in the file.
type Placed<'a> = Spanned<DeValue<'a>>;

/// A file that is being read, and what is wrong with it so far.
pub(crate) struct TomlFile<'a> {
    text: &'a str,
    root: Placed<'a>,
    errors: Vec<FileError>,
}

impl<'a> TomlFile<'a> {
    /// Reads a file. `check` gets what stands in it, without what could not be read, and finds the
    /// mistakes that no single value shows.
    pub(crate) fn read<T: DeserializeOwned + JsonSchema, U>(
        text: &'a str,
        check: impl FnOnce(&mut Self, T) -> U,
    ) -> Result<U, FileErrors> {
        let (root, syntax) = DeTable::parse_recoverable(text);
        let span = root.span();
        let mut file = Self {
            text,
            root: Spanned::new(span, DeValue::Table(root.into_inner())),
            errors: Vec::new(),
        };
        for error in &syntax {
            let error = FileError::of_syntax(text, &error.span().unwrap_or(0..0), error.message());
            // One mistake confuses the parser for the rest of its line.
            if file.errors.iter().all(|other| other.line != error.line) {
                file.errors.push(error);
            }
        }
        let read = syntax.is_empty().then(|| file.value::<T>()).flatten();
        let checked = read.map(|read| check(&mut file, read));
        let mut errors = file.errors;
        errors.sort_by_key(|e| (e.line, e.column));
        errors.dedup();
        match checked {
            Some(checked) if errors.is_empty() => Ok(checked),
            _ => Err(FileErrors { errors }),
        }
    }

    /// What is sound of the file; the rest is named.
    fn value<T: DeserializeOwned + JsonSchema>(&mut self) -> Option<T> {
        self.root = self.sound("", &schema_of::<T>(), self.root.clone())?;
        let value = T::deserialize(ValueDeserializer::from(self.root.clone()));
        let value = value.map_err(|e| self.error(e.span().unwrap_or(0..0), e.message()));
        value.ok()
    }

    /// Something is wrong here.
    pub(crate) fn error(&mut self, span: Range<usize>, message: impl Into<String>) {
        self.errors.push(FileError::at(self.text, &span, message));
    }

    /// Whether something is wrong so far.
    pub(crate) fn has_errors(&self) -> bool {
        !self.errors.is_empty()
    }

    /// The tables `[key.NAME]` in the order in which they are written.
    pub(crate) fn in_order<'t, T>(
        &mut self,
        key: &str,
        tables: &'t BTreeMap<String, T>,
    ) -> Vec<(&'t str, &'t T)> {
        let mut at = self.at(key);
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

    /// The table at a path such as `item.0`, or the last one on the way there.
    pub(crate) fn at<'f>(&'f mut self, path: &str) -> At<'f, 'a> {
        let mut table = &self.root;
        for step in path.split('.') {
            let next = match table.get_ref() {
                DeValue::Array(list) => step.parse().ok().and_then(|i: usize| list.get(i)),
                other => other.get(step),
            };
            table = next.unwrap_or(table);
        }
        let table = table.clone();
        At { file: self, table }
    }
}

/// A table of a file that is being read.
pub(crate) struct At<'f, 'a> {
    file: &'f mut TomlFile<'a>,
    table: Placed<'a>,
}

impl At<'_, '_> {
    /// Whether it has a key.
    pub(crate) fn has(&self, key: &str) -> bool {
        self.table.get_ref().get(key).is_some()
    }

    /// The choice that a key names; that there is none of this name is an error.
    pub(crate) fn choose<T: Copy>(
        &mut self,
        key: &str,
        name: &str,
        choices: &[(&str, T)],
    ) -> Option<T> {
        let found = choices.iter().find(|(other, _)| *other == name);
        if found.is_none() {
            self.error(
                key,
                unknown(key, name, choices.iter().map(|(name, _)| *name)),
            );
        }
        Some(found?.1)
    }

    /// A key with its value, as a file of its own.
    pub(crate) fn excerpt(&self, key: &str) -> Option<String> {
        let value = ValueDeserializer::from(self.table.get_ref().get(key)?.clone());
        let value: toml::Value = serde::Deserialize::deserialize(value).ok()?;
        toml::to_string(&BTreeMap::from([(key, value)])).ok()
    }

    /// Something is wrong with the value of a key, or with the whole table if it has no such key.
    /// What was wrong before is not wrong again.
    pub(crate) fn error(&mut self, key: &str, message: impl Into<String>) {
        self.error_in(key, "", message);
    }

    /// The same about the whole table, unless it may only follow from an earlier mistake.
    pub(crate) fn error_if_first(&mut self, message: &str) {
        if !self.file.has_errors() {
            self.error("", message);
        }
    }

    /// The same, where a text begins in the value.
    pub(crate) fn error_in(&mut self, key: &str, part: &str, message: impl Into<String>) {
        let span = self.table.get_ref().get(key).unwrap_or(&self.table).span();
        if !span.is_empty() {
            let before = self.file.text[span.clone()].find(part).unwrap_or(0);
            self.file.error(span.start + before..span.end, message);
        } else if !self.file.has_errors() {
            self.file.error(span, message);
        }
    }
}

impl RunOptions {
    /// These options as far as a table has them, and otherwise those of a workload.
    pub(crate) fn read(self, at: &mut At<'_, '_>, defaults: &Self) -> Self {
        let mut options = self.or(defaults, |key| at.has(key));
        options.workload_text.clone_from(&defaults.workload_text);
        if let Err(wrong) = options.check() {
            let key = format!("`{}`:", wrong.key);
            at.error(wrong.key, wrong.to_string().replace(&wrong.flag(), &key));
        }
        options
    }
}
