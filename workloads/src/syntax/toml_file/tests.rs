//! Tests of durations and aliases in all kinds of file.

use serde_json::Value;

use crate::campaign::Campaign;
use crate::options::duration::UNIT_KEYWORD;
use crate::random::Seed;
use crate::{campaign, load_scenario, loader, resolve_built_in, scenario, suite};

/// Asserts that each number whose name or description has a unit is a duration in that unit.
fn assert_units(key: &str, schema: &Value) {
    let kind = schema["type"].get(0).unwrap_or(&schema["type"]);
    if (kind == "number" || kind == "integer") && !key.ends_with("_per_s") {
        let description = schema["description"].to_string();
        let units = [
            ("milliseconds", 1),
            ("bare number: ms", 1),
            ("seconds", 1000),
            ("bare number: s", 1000),
            ("minutes", 60_000),
        ];
        let unit_ms = units
            .into_iter()
            .find(|(word, _)| description.contains(word))
            .map(|(_, unit_ms)| unit_ms);
        assert_eq!(schema[UNIT_KEYWORD].as_u64(), unit_ms, "{key}");
        assert!(!key.ends_with("_s") && !key.ends_with("_ms"), "{key}");
    }

    for (key, child) in schema.as_object().into_iter().flatten() {
        assert_units(key, child);
    }
    for child in schema.as_array().into_iter().flatten() {
        assert_units(key, child);
    }
}

#[test]
fn every_duration_takes_a_unit() {
    for schema in [
        campaign::schema,
        loader::schema,
        scenario::schema,
        suite::schema,
    ] {
        assert_units("", &schema());
    }
}

#[test]
fn aliases_and_bare_numbers_keep_their_meaning() {
    let parse = |budget: &str, options: &str| {
        let text = format!(
            "campaign = {{ name = 'c', {budget} }}
             program = [{{ name = 'p', bin = 'p' }}]
             run = [{{ workload = 'lin-kv', {options} }}]"
        );
        let campaign = Campaign::parse(&text, Seed(1), &resolve_built_in).unwrap();
        format!("{campaign:?}")
    };

    assert_eq!(
        parse(
            "time_budget = 1.5",
            "consistency_models = 'causal', timeout = [200, 1000], recovery = 60"
        ),
        parse(
            "time_budget = '90s'",
            "level = 'causal', timeout = ['200ms', '1s'], recovery = '1m'"
        ),
    );
}

#[test]
fn every_invalid_duration_is_reported_at_its_line() {
    let text = "scenario = { name = 's', workload = 'echo' }
        options.timeout = '1.5ms'
        options.recovery = true
        [[fault]]
        kind = 'kill'
        at = '1s'
        at_s = 1
        for = '-1s'
        every = '99ms'";

    let invalid = load_scenario("s.toml", text).unwrap_err();

    let lines: Vec<usize> = invalid.errors.iter().map(|error| error.line).collect();
    assert_eq!(lines, [2, 3, 7, 8, 9], "{invalid}");
}
