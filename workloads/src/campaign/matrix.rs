//! The `[[run]]` tables of a campaign file, and the combinations of options that they expand to.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::swarm;
use crate::loader::registry::canonical_workload_name;
use crate::loader::scenarios::{ScenarioResolver, resolve_scenario};
use crate::options::RunOptions;
use crate::syntax::pattern::raw::one_or_many;
use crate::syntax::pattern::to_plain_string;
use crate::syntax::toml_file::{TableCursor, strict_schema};
use crate::workload::scenario::IgnoredOption;

/// Maximum number of option combinations that one `[[run]]` table may expand to.
const MAX_VARIANTS: usize = 1000;
/// Options whose value is itself a list. They are not expanded into combinations.
const LIST_OPTIONS: [&str; 3] = ["nemesis", "nemesis_target", "without"];

/// A `[[run]]` table. It takes the options of `splitbrain test`, each of which may be a list of
/// values to try.
#[derive(Deserialize)]
pub(super) struct RunMatrix(pub(super) BTreeMap<String, Value>);

impl JsonSchema for RunMatrix {
    fn schema_name() -> Cow<'static, str> {
        "Runs".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let mut options = strict_schema::<RunOptions>()["properties"].take();
        let properties = options
            .as_object_mut()
            .expect("the schema of a struct has properties");
        for (key, property) in properties {
            if !LIST_OPTIONS.contains(&key.as_str()) {
                *property = json!({
                    "description": property["description"],
                    "anyOf": [property, {"type": "array", "minItems": 1}],
                    "items": property,
                });
            }
        }
        schemars::json_schema!({"type": "object", "properties": options, "required": ["workload"]})
    }
}

impl RunMatrix {
    /// Returns the table whose only combination has these `fields`.
    pub(super) fn from_fields(fields: Map<String, Value>) -> Self {
        let mut table = BTreeMap::new();
        for (key, value) in fields {
            let is_ambiguous = value.is_array() && !LIST_OPTIONS.contains(&key.as_str());
            table.insert(key, if is_ambiguous { json!([value]) } else { value });
        }
        Self(table)
    }

    /// Returns the options for every combination in the Cartesian product of the lists.
    pub(super) fn expand(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        find: ScenarioResolver<'_>,
    ) -> Vec<RunOptions> {
        let mut product = vec![Map::new()];
        for (key, value) in &self.0 {
            let choices = if LIST_OPTIONS.contains(&key.as_str()) {
                std::slice::from_ref(value)
            } else {
                one_or_many(value)
            };
            if product.len() * choices.len() > MAX_VARIANTS {
                let message = format!("the lists expand to more than {MAX_VARIANTS} combinations");
                cursor.error(key, message);
                return Vec::new();
            }

            let mut extended = Vec::new();
            for prefix in &product {
                for choice in choices {
                    let mut fields = prefix.clone();
                    fields.insert(key.clone(), choice.clone());
                    extended.push(fields);
                }
            }
            product = extended;
        }

        let mut combinations = Vec::new();
        for fields in product {
            if let Some(options) = resolve_options(cursor, fields, find) {
                combinations.push(options);
            }
        }
        combinations
    }
}

/// Validates one combination, and completes it with the defaults of its scenario.
fn resolve_options(
    cursor: &mut TableCursor<'_, '_>,
    fields: Map<String, Value>,
    find: ScenarioResolver<'_>,
) -> Option<RunOptions> {
    let mut given = cursor.ok_or_report("", RunOptions::from_fields(fields))?;
    given.workload = canonical_workload_name(&given.workload).to_owned();

    let scenario = cursor.ok_or_report("workload", find(&given.workload))?;
    if let Err(error) = scenario.workload.validate_check_names(&given.without) {
        cursor.error("without", error.to_string());
    }
    Some(given.resolve(cursor, &scenario.run_options()))
}

/// One combination of the options of a `[[run]]` table.
pub(super) struct Variant {
    pub(super) options: RunOptions,
    /// See [`super::MatrixCell::fixed_options`].
    pub(super) fixed_options: Option<BTreeSet<String>>,
    pub(super) has_own_recovery: bool,
    pub(super) label: String,
}

/// Reports the keys of a `[[run]]` table that have no effect on any of its combinations.
pub(super) fn reject_ignored_options(cursor: &mut TableCursor<'_, '_>, variants: &[Variant]) {
    let mut ignored_per_variant = Vec::new();
    for variant in variants {
        let scenario = resolve_scenario(&variant.options).expect("the matrix has loaded it");
        let draws_latency = variant.fixed_options.is_some() && swarm::accepts_any_load(scenario);
        let is_given =
            |key: &str| cursor.contains_key(key) && !(draws_latency && key == "latency_dist");
        ignored_per_variant.push(scenario.ignored_options(&variant.options, is_given));
    }

    for ignored in IgnoredOption::common_to(ignored_per_variant) {
        cursor.error(&ignored.key, ignored.to_string());
    }
}

/// Removes duplicates, and labels each set of options with the values that distinguish it from
/// others with the same workload.
pub(super) fn label_variants(mut variants: Vec<Variant>) -> Vec<Variant> {
    let mut seen = BTreeSet::new();
    variants.retain(|variant| {
        let identity = json!([variant.options, variant.fixed_options]).to_string();
        seen.insert(identity)
    });

    let all_options: Vec<Value> = variants
        .iter()
        .map(|variant| json!(variant.options))
        .collect();
    for (variant, options) in variants.iter_mut().zip(&all_options) {
        variant.label = label(options, &all_options);
    }
    variants
}

/// Lists the values of `options` that differ in any of `all_options` with the same workload.
fn label(options: &Value, all_options: &[Value]) -> String {
    let siblings: Vec<&Value> = all_options
        .iter()
        .filter(|other| other["workload"] == options["workload"])
        .collect();

    let mut assignments = Vec::new();
    for (key, value) in options.as_object().expect("the options are an object") {
        if siblings.iter().any(|sibling| sibling[key] != *value) {
            let items: Vec<String> = one_or_many(value).iter().map(to_plain_string).collect();
            assignments.push(format!("{key}={}", items.join(",").trim_end_matches(".0")));
        }
    }
    assignments.join(" ")
}
