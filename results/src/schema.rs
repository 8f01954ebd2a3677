//! The JSON Schemas of the documents.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::Value;

use crate::campaign::CampaignDocument;
use crate::document::{
    CheckDocument, ClassDocument, EnvironmentDocument, GradeDocument, MultiRunDocument,
    VerdictDocument,
};

/// The names of the documents that have a schema.
pub const NAMES: &[&str] = &[
    "verdict",
    "tests",
    "grade",
    "environment",
    "check",
    "class",
    "campaign-result",
];

/// Returns the named JSON Schema, pretty-printed with a trailing newline, or `None` if the name is
/// unknown.
#[must_use]
pub fn schema_by_name(name: &str) -> Option<String> {
    match name {
        "verdict" => Some(generate_schema::<VerdictDocument>(VerdictDocument::SCHEMA)),
        "tests" => Some(generate_schema::<MultiRunDocument>(
            MultiRunDocument::SCHEMA,
        )),
        "grade" => Some(generate_schema::<GradeDocument>(GradeDocument::SCHEMA)),
        "environment" => Some(generate_schema::<EnvironmentDocument>(
            EnvironmentDocument::SCHEMA,
        )),
        "check" => Some(generate_schema::<CheckDocument>(CheckDocument::SCHEMA)),
        "class" => Some(generate_schema::<ClassDocument>(ClassDocument::SCHEMA)),
        "campaign-result" => Some(generate_schema::<CampaignDocument>(
            CampaignDocument::SCHEMA,
        )),
        _ => None,
    }
}

/// Generates the schema of `T`, with its `schema` field fixed to `id`.
fn generate_schema<T: JsonSchema>(id: &str) -> String {
    let generator = SchemaGenerator::new(SchemaSettings::draft2020_12());
    format_schema(generator.into_root_schema_for::<T>(), id)
}

/// Implements the part of [`generate_schema`] that does not depend on the type of the document.
fn format_schema(mut schema: Schema, id: &str) -> String {
    if let Some(field) = schema.pointer_mut("/properties/schema") {
        field["const"] = Value::from(id);
    }
    crate::json::to_text(&schema).expect("schemas are serializable")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::document::fixtures;

    fn validator(name: &str) -> jsonschema::Validator {
        let text = schema_by_name(name).expect("the schema name is known");
        let schema = serde_json::from_slice(text.as_bytes()).expect("JSON");
        jsonschema::validator_for(&schema).expect("the schema is valid")
    }

    /// Checks that the files in `schemas/` match the types. Regenerate them with
    /// `UPDATE_SCHEMAS=1 cargo test -p splitbrain-results`.
    #[test]
    fn published_schemas_are_up_to_date() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("schemas");
        for name in NAMES {
            let path = dir.join(format!("{name}.json"));
            let generated = schema_by_name(name).expect("a known schema");
            if std::env::var_os("UPDATE_SCHEMAS").is_some() {
                std::fs::write(&path, &generated).expect("written");
            }
            let published = std::fs::read_to_string(&path).unwrap_or_default();
            assert!(
                published == generated,
                "{} is out of date: run UPDATE_SCHEMAS=1 cargo test -p splitbrain-results",
                path.display()
            );
        }
    }

    #[test]
    fn fixtures_validate_and_round_trip() {
        let verdict = serde_json::to_value(fixtures::invalid_verdict()).expect("JSON");
        assert!(validator("verdict").is_valid(&verdict), "{verdict:#}");
        let back: VerdictDocument =
            serde_json::from_slice(verdict.to_string().as_bytes()).expect("the same type");
        assert_eq!(back, fixtures::invalid_verdict());

        let grade = serde_json::to_value(fixtures::grade()).expect("JSON");
        assert!(validator("grade").is_valid(&grade), "{grade:#}");
        let back: GradeDocument =
            serde_json::from_slice(grade.to_string().as_bytes()).expect("the same type");
        assert_eq!(back, fixtures::grade());

        let environment = serde_json::to_value(fixtures::environment()).expect("JSON");
        assert!(
            validator("environment").is_valid(&environment),
            "{environment:#}"
        );
    }

    #[test]
    fn schema_rejects_invalid_documents() {
        let mut document = serde_json::to_value(fixtures::invalid_verdict()).expect("JSON");
        document["verdict"] = Value::from("perhaps");
        assert!(!validator("verdict").is_valid(&document));
        let mut document = serde_json::to_value(fixtures::invalid_verdict()).expect("JSON");
        document["schema"] = Value::from("splitbrain/verdict/2");
        assert!(!validator("verdict").is_valid(&document));
    }
}
