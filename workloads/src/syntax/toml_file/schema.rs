//! Generates the JSON Schema of a file from the type that it is deserialized into.

use schemars::generate::SchemaSettings;
use schemars::transform::transform_subschemas;
use schemars::{JsonSchema, Schema};
use serde_json::{Value, json};

/// Returns the JSON Schema of `T`, with subschemas inlined and unknown keys forbidden in every
/// table.
pub(crate) fn strict_schema<T: JsonSchema>() -> Value {
    let mut settings = SchemaSettings::draft2020_12();
    settings.inline_subschemas = true;
    let mut schema = settings.into_generator().into_root_schema_for::<T>();
    deny_unknown_keys(&mut schema);
    schema.into()
}

fn deny_unknown_keys(schema: &mut Schema) {
    remove_empty_default(schema);
    remove_null(schema);

    let is_table = schema.get("properties").is_some() && schema.get("type").is_some();
    if is_table {
        let variants = schema.remove("oneOf").or_else(|| schema.remove("anyOf"));
        if let Some(Value::Array(variants)) = variants {
            distribute_to_variants(schema, variants);
        } else {
            schema.insert("additionalProperties".to_owned(), json!(false));
        }
    }

    transform_subschemas(&mut deny_unknown_keys, schema);
}

/// Removes a default that is null, zero, false or empty.
fn remove_empty_default(schema: &mut Schema) {
    let empty = [
        json!(null),
        json!(0),
        json!(0.0),
        json!(false),
        json!(""),
        json!([]),
    ];
    if let Some(default) = schema.get("default")
        && empty.contains(default)
    {
        schema.remove("default");
    }
}

/// Removes `null` from the allowed types, because TOML has no null and omits optional keys instead.
fn remove_null(schema: &mut Schema) {
    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|name| name != "null");
        if types.len() == 1 {
            let only = types.remove(0);
            schema.insert("type".to_owned(), only);
        }
    }

    if let Some(Value::Array(alternatives)) = schema.get_mut("anyOf") {
        alternatives.retain(|alternative| alternative["type"] != "null");
        if let [Value::Object(only)] = &mut alternatives[..] {
            // Inline the only alternative. The keywords of the outer schema take precedence.
            let mut merged = std::mem::take(only);
            schema.remove("anyOf");
            merged.append(schema.ensure_object());
            *schema = merged.into();
        }
    }
}

/// Copies shared properties into each `oneOf` variant, so that `additionalProperties: false` works.
fn distribute_to_variants(schema: &mut Schema, mut variants: Vec<Value>) {
    for key in ["properties", "required"] {
        let common = schema.remove(key).unwrap_or_default();
        for variant in &mut variants {
            match (&mut variant[key], common.clone()) {
                (Value::Object(own), Value::Object(common)) => own.extend(common),
                (Value::Array(own), Value::Array(common)) => own.extend(common),
                _ => {}
            }
        }
    }

    *schema = Schema::default();
    schema.insert("oneOf".to_owned(), Value::Array(variants));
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
