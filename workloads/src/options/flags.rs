//! The command-line form of run options.
//!
//! `--option KEY=VALUE` sets any option to any value, so every run has a command that repeats it.
//! The common options also have a flag of their own.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::{Map, Number, Value};

use super::duration::{self, UNIT_KEYWORD};
use super::{AssignError, DECLARATIONS, Declaration, RunOptions, UnknownNameError};

/// Maelstrom's name for the option `level`.
pub const MAELSTROM_LEVEL_KEY: &str = "consistency_models";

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
    let has_flag = DECLARATIONS
        .iter()
        .any(|option| option.key == key && option.flag.is_some());
    has_flag.then(|| format!("--{}", key.replace('_', "-")))
}

/// Returns the argument that sets an option, such as `--node-count` or `--option nemesis_delay`.
#[must_use]
pub fn argument_name(key: &str) -> String {
    flag_name(key).unwrap_or_else(|| format!("--option {key}"))
}

/// The JSON Schema of each option that `--option` can set, by key.
static SCHEMAS: LazyLock<Map<String, Value>> = LazyLock::new(|| {
    let mut schema = schemars::schema_for!(RunOptions).to_value();
    let Value::Object(mut schemas) = schema["properties"].take() else {
        unreachable!("the schema of a struct has properties");
    };
    schemas.remove("workload");
    schemas
});

impl Declaration {
    /// Returns the default as a user would type it, unless it leaves the option unset or off.
    #[must_use]
    pub fn default_text(&self) -> Option<String> {
        let default = &SCHEMAS[self.key]["default"];
        let text = match default.as_f64() {
            Some(number) => self.format_number(number),
            None => format_value(default),
        };
        (!text.is_empty() && default != false).then_some(text)
    }

    /// Formats a value of a numeric option, with its unit if it has one.
    #[must_use]
    pub fn format_number(&self, number: f64) -> String {
        match SCHEMAS[self.key][UNIT_KEYWORD].as_u64() {
            Some(unit_ms) => duration::format(number, unit_ms),
            None => number.to_string(),
        }
    }
}

impl RunOptions {
    /// Applies the argument of `--option`.
    ///
    /// # Errors
    ///
    /// Fails without a `=`, and like [`Self::set`].
    pub fn assign(&mut self, assignment: &str) -> Result<(), AssignError> {
        let (key, text) = assignment
            .split_once('=')
            .ok_or(AssignError::MissingValue)?;
        self.set(canonical_key(key), text)
    }

    /// Returns the value of an option in the form that [`Self::set`] takes.
    #[must_use]
    pub fn get(&self, key: &str) -> String {
        self.to_fields()
            .get(key)
            .map(format_value)
            .unwrap_or_default()
    }

    /// Sets an option to a value from the command line: JSON, a bare word or a comma-separated list
    /// of words. An empty value unsets the option.
    ///
    /// # Errors
    ///
    /// Fails if the key is unknown or the value has the wrong type. Ranges are not checked.
    pub fn set(&mut self, key: &str, text: &str) -> Result<(), AssignError> {
        let Some(schema) = SCHEMAS.get(key) else {
            let known = SCHEMAS.keys().map(String::as_str);
            return Err(UnknownNameError::new("option", key, known).into());
        };

        let mut fields = self.to_fields();
        fields.insert(key.to_owned(), parse_value(text, schema)?);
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
fn parse_value(text: &str, schema: &Value) -> Result<Value, AssignError> {
    let allows = |name: &str| match &schema["type"] {
        Value::Array(names) => names.iter().any(|other| other == name),
        other => other == name,
    };
    // A duration may be a number or a string, and has errors of its own.
    let is_unset = allows("null") && matches!(text, "" | "null");
    let must_be = |name| allows(name) && !allows("string") && !is_unset;

    if must_be("integer") {
        let integer = text.parse::<u64>().or(Err(AssignError::NotAnInteger))?;
        Ok(integer.into())
    } else if must_be("number") {
        let number = text.parse().ok().and_then(Number::from_f64);
        Ok(number.ok_or(AssignError::NotANumber)?.into())
    } else if let Ok(json) = serde_json::from_str(text) {
        Ok(json)
    } else if allows("array") {
        let words = text.split(',').map(str::trim);
        Ok(words.filter(|word| !matches!(*word, "" | "none")).collect())
    } else if text.is_empty() {
        Ok(Value::Null)
    } else {
        Ok(text.into())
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
    use crate::fault::Fault;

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
        insta::assert_snapshot!(error("nemesis=kil"), @"unknown fault `kil`: did you mean kill?");
        assert!(matches!(error("rate=NaN"), AssignError::NotANumber));
        assert!(matches!(error("rounds=-1"), AssignError::NotAnInteger));
    }

    #[test]
    fn lists_are_separated_by_commas() {
        let faults = |text| {
            let mut options = RunOptions::default();
            options.set("nemesis", text).expect(text);
            options.nemesis
        };
        assert_eq!(faults(" partition , kill"), [Fault::Partition, Fault::Kill]);
        assert_eq!([faults(""), faults("none")], [[], []]);
    }
}
