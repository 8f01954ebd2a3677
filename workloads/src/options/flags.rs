//! The command-line form of run options.
//!
//! `--option KEY=VALUE` sets any option to any value, so every run has a command that repeats it.
//! The common options also have a flag of their own.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::{AssignError, RunOptions, UnknownNameError};

/// The keys of the options that have a flag of the same name, separated by spaces.
const KEYS_WITH_FLAGS: &str = "availability concurrency duplicate explore \
    init_timeout key_count latency latency_dist lenient level liveness loss max_txn_length \
    max_writes_per_key nemesis nemesis_interval nemesis_target node_count rate recovery rounds \
    stop_on_violation time_limit timeout topology without";

/// Maelstrom's name for the option `level`.
pub(crate) const MAELSTROM_LEVEL_KEY: &str = "consistency_models";

/// Resolves the alias of an option. Returns any other key unchanged.
#[must_use]
pub fn canonical_key(key: &str) -> &str {
    match key {
        MAELSTROM_LEVEL_KEY => "level",
        _ => key,
    }
}

/// Returns the flag of the option `key`, such as `--node-count`, if it has one.
fn flag_name(key: &str) -> Option<String> {
    let has_flag = KEYS_WITH_FLAGS.split(' ').any(|other| other == key);
    has_flag.then(|| format!("--{}", key.replace('_', "-")))
}

/// Returns the argument that sets an option, such as `--node-count` or `--option nemesis_delay`.
#[must_use]
pub fn argument_name(key: &str) -> String {
    flag_name(key).unwrap_or_else(|| format!("--option {key}"))
}

/// Returns the JSON Schema of each option that `--option` can set, by key.
fn option_schemas() -> Map<String, Value> {
    let mut schema = schemars::schema_for!(RunOptions).to_value();
    let Value::Object(mut schemas) = schema["properties"].take() else {
        unreachable!("the schema of a struct has properties");
    };
    schemas.remove("workload");
    schemas
}

impl RunOptions {
    /// Applies the argument of `--option`. The value is JSON, a bare word or a comma-separated list
    /// of words. An empty value unsets the option.
    ///
    /// # Errors
    ///
    /// Fails if the key is unknown or the value has the wrong type. Ranges are not checked.
    pub fn assign(&mut self, assignment: &str) -> Result<(), AssignError> {
        let (key, text) = assignment
            .split_once('=')
            .ok_or(AssignError::MissingValue)?;
        let key = canonical_key(key);
        let schemas = option_schemas();
        let Some(schema) = schemas.get(key) else {
            let known = schemas.keys().map(String::as_str);
            return Err(UnknownNameError::new("option", key, known).into());
        };

        let mut fields = self.to_fields();
        fields.insert(key.to_owned(), parse_value(text, schema));
        let options = Self::from_fields(fields)?;
        *self = Self {
            workload_text: self.workload_text.take(),
            ..options
        };
        Ok(())
    }

    /// Returns the arguments of `splitbrain test` that turn `defaults` into these options, apart
    /// from the workload. They are not shell-quoted.
    #[must_use]
    pub fn to_arguments(&self, defaults: &Self) -> Vec<String> {
        let fields = self.to_fields();
        let default_fields = defaults.to_fields();
        let keys: BTreeSet<&str> = fields
            .keys()
            .chain(default_fields.keys())
            .map(String::as_str)
            .collect();

        let mut arguments = Vec::new();
        for key in keys {
            let value = fields.get(key);
            if key == "workload" || value == default_fields.get(key) {
                continue;
            }

            // A flag cannot turn an option off, and `--without` adds to the workload's list.
            let text = value.map(format_value).unwrap_or_default();
            let turns_off = text.is_empty() || text == "false";
            let is_additive = key == "without" && !defaults.without.is_empty();
            match flag_name(key) {
                Some(flag) if text == "true" => arguments.push(flag),
                Some(flag) if !turns_off && !is_additive => arguments.extend([flag, text]),
                _ => arguments.extend(["--option".to_owned(), format!("{key}={text}")]),
            }
        }
        arguments
    }
}

/// Parses the value of an option that has this `schema`.
fn parse_value(text: &str, schema: &Value) -> Value {
    if let Ok(json) = serde_json::from_str(text) {
        json
    } else if schema["type"] == "array" {
        text.split(',').filter(|word| !word.is_empty()).collect()
    } else if text.is_empty() {
        Value::Null
    } else {
        text.into()
    }
}

/// Formats a value in the shortest form that [`RunOptions::assign`] accepts.
fn format_value(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) if items.iter().all(Value::is_string) => {
            let words: Vec<String> = items.iter().map(format_value).collect();
            words.join(",")
        }
        other => other.to_string().trim_end_matches(".0").to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_assignments_are_rejected() {
        let error = |text| RunOptions::default().assign(text).expect_err(text);
        insta::assert_snapshot!(error("rate"), @"expected KEY=VALUE, such as nemesis_delay=200ms");
        assert!(
            error("servces=false")
                .to_string()
                .contains("did you mean services")
        );
        for text in ["workload=echo", "workload_text=x", "rate=", "nemesis=kil"] {
            error(text);
        }
    }
}
