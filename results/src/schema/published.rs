//! Checks the files in `schemas/`, in which each type is defined once. `UPDATE_SCHEMAS=1` rewrites
//! them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jsonschema::{Retrieve, Uri};
use serde_json::{Map, Value, json};

use super::DOCUMENTS;
use crate::document::fixtures;

/// The file with the types that documents consist of.
const PARTS_FILE: &str = "parts.json";

fn schemas_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("schemas")
}

/// Returns the text of each file by its name.
fn generate_files() -> BTreeMap<String, String> {
    let mut roots = BTreeMap::new();
    let mut parts = Map::new();
    for document in &DOCUMENTS {
        let mut schema = document.generate();
        let title = schema
            .get("title")
            .and_then(Value::as_str)
            .expect("a title")
            .to_owned();
        if let Some(Value::Object(definitions)) = schema.remove("$defs") {
            parts.extend(definitions);
        }
        roots.insert(title, (format!("{}.json", document.name), schema));
    }
    parts.retain(|name, _| !roots.contains_key(name));

    // A document inside another is defined by its own file.
    let relink = |own_file: &str, mut text: String| {
        text = text.replace("\"$ref\": \"#\"", &format!("\"$ref\": \"{own_file}\""));
        for (title, (file, _)) in &roots {
            text = text.replace(&format!("\"#/$defs/{title}\""), &format!("\"{file}\""));
        }
        text.replace("\"#/$defs/", &format!("\"{PARTS_FILE}#/$defs/"))
    };

    let mut files = BTreeMap::new();
    for (file, schema) in roots.values() {
        files.insert(
            file.clone(),
            relink(file, crate::json::to_text(schema).unwrap()),
        );
    }
    let parts = json!({"$schema": "https://json-schema.org/draft/2020-12/schema", "$defs": parts});
    files.insert(
        PARTS_FILE.to_owned(),
        relink(PARTS_FILE, format!("{parts:#}\n")),
    );
    files
}

#[test]
fn published_schemas_are_up_to_date() {
    for (name, generated) in generate_files() {
        let path = schemas_dir().join(name);
        if std::env::var_os("UPDATE_SCHEMAS").is_some() {
            std::fs::write(&path, &generated).unwrap();
        }
        let published = std::fs::read_to_string(&path).unwrap_or_default();
        assert!(
            published == generated,
            "{} is out of date: set UPDATE_SCHEMAS=1",
            path.display()
        );
    }
}

/// Finds the files that a schema refers to.
struct GeneratedFiles(BTreeMap<String, String>);

impl Retrieve for GeneratedFiles {
    fn retrieve(
        &self,
        uri: &Uri<String>,
    ) -> Result<Value, Box<dyn std::error::Error + Send + Sync>> {
        let name = uri.path().as_str().trim_start_matches('/');
        Ok(serde_json::from_str(&self.0[name])?)
    }
}

#[test]
fn references_lead_to_the_parts() {
    let validator = jsonschema::options()
        .with_retriever(GeneratedFiles(generate_files()))
        .with_base_uri("file:///")
        .build(&json!({"$ref": "grade.json"}))
        .unwrap();
    let mut grade = serde_json::to_value(fixtures::grade()).unwrap();
    grade["items"][0]["runs"] = json!([fixtures::invalid_verdict()]);
    assert!(validator.is_valid(&grade));

    grade["items"][0]["runs"][0]["checks"][0]["verdict"] = "perhaps".into();
    assert!(!validator.is_valid(&grade));
}
