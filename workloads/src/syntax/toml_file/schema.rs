//! Generates the JSON Schema of a file from the type that it is deserialized into.

use schemars::generate::SchemaSettings;
use schemars::transform::transform_subschemas;
use schemars::{JsonSchema, Schema};
use serde_json::{Value, json};

/// Returns the JSON Schema of `T`, with subschemas inlined and unknown keys forbidden in every
/// table.
pub(crate) fn strict_schema<T: JsonSchema>() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|s| s.inline_subschemas = true);
    let mut schema = settings.into_generator().into_root_schema_for::<T>();
    deny_unknown_keys(&mut schema);
    schema.into()
}

fn deny_unknown_keys(schema: &mut Schema) {
    remove_null(schema);
    if schema.get("properties").is_some() && schema.get("type").is_some() {
        match schema.remove("oneOf").or_else(|| schema.remove("anyOf")) {
            Some(variants) => distribute_to_variants(schema, variants),
            None => drop(schema.insert("additionalProperties".to_owned(), json!(false))),
        }
    }
    transform_subschemas(&mut deny_unknown_keys, schema);
}

/// Removes `null` from the allowed types, because TOML has no null and omits optional keys instead.
/// Also removes defaults that are zero, false or empty.
fn remove_null(schema: &mut Schema) {
    let empty = [
        json!(null),
        json!(0),
        json!(0.0),
        json!(false),
        json!(""),
        json!([]),
    ];
    if schema
        .get("default")
        .is_some_and(|default| empty.contains(default))
    {
        schema.remove("default");
    }
    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|name| name != "null");
        let only = types.remove(0);
        schema.insert("type".to_owned(), only);
    }
    if let Some(Value::Array(any)) = schema.get_mut("anyOf") {
        any.retain(|one| one["type"] != "null");
        if let [Value::Object(only)] = &mut any[..] {
            let only = std::mem::take(only);
            schema.remove("anyOf");
            let mut own = std::mem::replace(schema, only.into());
            schema.ensure_object().append(own.ensure_object());
        }
    }
}

/// Copies shared properties into each `oneOf` variant, so that `additionalProperties: false` works.
fn distribute_to_variants(schema: &mut Schema, mut variants: Value) {
    for key in ["properties", "required"] {
        let common = schema.remove(key).unwrap_or_default();
        for variant in variants.as_array_mut().into_iter().flatten() {
            match (&mut variant[key], common.clone()) {
                (Value::Object(own), Value::Object(common)) => own.extend(common),
                (Value::Array(own), Value::Array(common)) => own.extend(common),
                _ => {}
            }
        }
    }
    *schema = Schema::default();
    schema.insert("oneOf".to_owned(), variants);
}

#[cfg(test)]
mod tests {
    use crate::workload::scenario;
    use crate::{campaign, loader, suite};

    /// Run with `UPDATE_SCHEMAS=1` to regenerate the published schema files.
    #[test]
    fn published_schemas_are_up_to_date() {
        for (name, schema) in [
            ("campaign", campaign::schema()),
            ("scenario", scenario::schema()),
            ("suite", suite::schema()),
            ("workload", loader::schema()),
        ] {
            let path = format!("{}/schemas/{name}.json", env!("CARGO_MANIFEST_DIR"));
            let generated = format!("{schema:#}\n");
            if std::env::var_os("UPDATE_SCHEMAS").is_some() {
                std::fs::write(&path, &generated).expect("the schema file is writable");
            }
            let published = std::fs::read_to_string(&path).unwrap_or_default();
            assert_eq!(published, generated, "run this test with UPDATE_SCHEMAS=1");
        }
    }
}
