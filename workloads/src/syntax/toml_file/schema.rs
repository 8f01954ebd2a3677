//! Generates the JSON Schema of a file from the type that it is deserialized into.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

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

/// Returns [`strict_schema`], which takes longer to generate than most files take to parse.
pub(super) fn shared_schema<T: JsonSchema + 'static>() -> Arc<Value> {
    generate_once(TypeId::of::<T>(), strict_schema::<T>)
}

fn generate_once(id: TypeId, generate: fn() -> Value) -> Arc<Value> {
    static SCHEMAS: Mutex<BTreeMap<TypeId, Arc<Value>>> = Mutex::new(BTreeMap::new());

    let mut schemas = SCHEMAS.lock().unwrap_or_else(PoisonError::into_inner);
    Arc::clone(schemas.entry(id).or_insert_with(|| Arc::new(generate())))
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
