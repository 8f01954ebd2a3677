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
        let all = options.as_object_mut().into_iter().flatten();
        for (_, property) in all.filter(|(key, _)| !LIST_OPTIONS.contains(&key.as_str())) {
            let list = json!({"type": "array", "minItems": 1});
            *property = json!({"description": property["description"], "anyOf": [property, list], "items": property});
        }
        schemars::json_schema!({"type": "object", "properties": options, "required": ["workload"]})
    }
}

impl RunMatrix {
    /// Returns the options for every combination in the Cartesian product of the lists.
    pub(super) fn expand(
        &self,
        at: &mut TableCursor<'_, '_>,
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
                at.error(
                    key,
                    format!("the lists expand to more than {MAX_VARIANTS} combinations"),
                );
                return Vec::new();
            }
            let add_choice = |(prefix, choice): (&Map<_, _>, &Value)| {
                prefix
                    .clone()
                    .into_iter()
                    .chain([(key.clone(), choice.clone())])
                    .collect()
            };
            product = product
                .iter()
                .flat_map(|prefix| std::iter::repeat(prefix).zip(choices))
                .map(add_choice)
                .collect();
        }
        let parsed = product.into_iter().filter_map(|fields| {
            let given = serde_json::from_value::<RunOptions>(fields.into());
            let mut given = given
                .map_err(|error| at.error("", error.to_string()))
                .ok()?;
            given.workload = canonical_workload_name(&given.workload).to_owned();
            let scenario = find(&given.workload)
                .map_err(|error| at.error("workload", error.to_string()))
                .ok()?;
            (scenario.workload)
                .validate_check_names(&given.without)
                .unwrap_or_else(|error| at.error("without", error.to_string()));
            Some(given.resolve(at, &scenario.run_options()))
        });
        parsed.collect()
    }
}

/// One combination of the options of a `[[run]]` table.
pub(super) struct Variant {
    pub(super) options: RunOptions,
    /// See [`MatrixCell::fixed_options`].
    pub(super) fixed_options: Option<BTreeSet<String>>,
    pub(super) label: String,
}

/// Reports the keys of a `[[run]]` table that have no effect on any of its combinations.
pub(super) fn reject_ignored_options(at: &mut TableCursor<'_, '_>, variants: &[Variant]) {
    let find = |variant: &Variant| {
        let scenario = resolve_scenario(&variant.options).expect("the matrix has loaded it");
        let draws_latency = variant.fixed_options.is_some() && swarm::accepts_any_load(scenario);
        let is_given =
            |key: &str| at.contains_key(key) && !(draws_latency && key == "latency_dist");
        scenario.ignored_options(&variant.options, is_given)
    };
    for ignored in IgnoredOption::common_to(variants.iter().map(find)) {
        at.error(&ignored.key, ignored.to_string());
    }
}

/// Removes duplicates, and labels each set of options with the values that distinguish it from
/// others with the same workload.
pub(super) fn label_variants(mut all: Vec<Variant>) -> Vec<Variant> {
    let mut seen = BTreeSet::new();
    all.retain(|it| seen.insert(json!([it.options, it.fixed_options]).to_string()));
    let fields: Vec<Value> = all.iter().map(|it| json!(it.options)).collect();
    let label = |own: &Value| {
        let siblings: Vec<&Value> = fields
            .iter()
            .filter(|other| other["workload"] == own["workload"])
            .collect();
        let differing = own
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(key, value)| siblings.iter().any(|other| other[key] != **value));
        let assignments = differing.map(|(key, value)| {
            let values: Vec<String> = one_or_many(value).iter().map(to_plain_string).collect();
            format!("{key}={}", values.join(",").trim_end_matches(".0"))
        });
        assignments.collect::<Vec<_>>().join(" ")
    };
    let labelled = all.into_iter().zip(fields.iter().map(label));
    labelled
        .map(|(variant, label)| Variant { label, ..variant })
        .collect()
}
