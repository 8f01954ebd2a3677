//! The JSON Schema of a file, from the type that it is read into.

use schemars::generate::SchemaSettings;
use schemars::transform::transform_subschemas;
use schemars::{JsonSchema, Schema};
use serde_json::{Value, json};

/// The schema of a type, in which no table has other keys than those that are named.
pub(crate) fn schema_of<T: JsonSchema>() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|s| s.inline_subschemas = true);
    let mut schema = settings.into_generator().into_root_schema_for::<T>();
    close(&mut schema);
    schema.into()
}

fn close(schema: &mut Schema) {
    remove_null(schema);
    if schema.get("properties").is_some() && schema.get("type").is_some() {
        match schema.remove("oneOf").or_else(|| schema.remove("anyOf")) {
            Some(kinds) => repeat_in_kinds(schema, kinds),
            None => drop(schema.insert("additionalProperties".to_owned(), json!(false))),
        }
    }
    transform_subschemas(&mut close, schema);
}

/// TOML has no null: what is optional is left out. That it is empty then goes without saying.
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

/// What a table has in any case is repeated in each of its kinds: only so can a schema forbid other
/// keys in a way that every editor knows.
fn repeat_in_kinds(schema: &mut Schema, mut kinds: Value) {
    for key in ["properties", "required"] {
        let common = schema.remove(key).unwrap_or_default();
        for kind in kinds.as_array_mut().into_iter().flatten() {
            match (&mut kind[key], common.clone()) {
                (Value::Object(own), Value::Object(common)) => own.extend(common),
                (Value::Array(own), Value::Array(common)) => own.extend(common),
                _ => {}
            }
        }
    }
    *schema = Schema::default();
    schema.insert("oneOf".to_owned(), kinds);
}

#[cfg(test)]
mod tests {
    use crate::{campaign, scenario, suite, workload_file};

    /// `UPDATE_SCHEMAS=1` writes the published files anew.
    #[test]
    fn published_schemas_are_these() {
        for (name, schema) in [
            ("campaign", campaign::schema()),
            ("scenario", scenario::schema()),
            ("suite", suite::schema()),
            ("workload", workload_file::schema()),
        ] {
            let path = format!("{}/schemas/{name}.json", env!("CARGO_MANIFEST_DIR"));
            let now = format!("{schema:#}\n");
            if std::env::var_os("UPDATE_SCHEMAS").is_some() {
                std::fs::write(&path, &now).expect("can be written");
            }
            let published = std::fs::read_to_string(&path).unwrap_or_default();
            assert_eq!(published, now, "run this test with UPDATE_SCHEMAS=1");
        }
    }
}
