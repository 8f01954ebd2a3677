//! The JSON Schemas of the documents.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::Value;

use crate::campaign::CampaignDocument;
use crate::document::{
    CheckDocument, ClassDocument, EnvironmentDocument, GradeDocument, MultiRunDocument,
    VerdictDocument,
};

/// A document that has a schema.
struct Document {
    name: &'static str,
    /// The value of its `schema` field.
    id: &'static str,
    root_schema: fn(SchemaGenerator) -> Schema,
}

impl Document {
    const fn new<T: JsonSchema>(name: &'static str, id: &'static str) -> Self {
        Self {
            name,
            id,
            root_schema: SchemaGenerator::into_root_schema_for::<T>,
        }
    }

    /// Generates the schema, with the `schema` field fixed to its value.
    fn generate(&self) -> Schema {
        let mut schema = (self.root_schema)(SchemaGenerator::new(SchemaSettings::draft2020_12()));
        if let Some(field) = schema.pointer_mut("/properties/schema") {
            field["const"] = Value::from(self.id);
        }
        schema
    }
}

const DOCUMENTS: [Document; 7] = [
    Document::new::<VerdictDocument>("verdict", VerdictDocument::SCHEMA),
    Document::new::<MultiRunDocument>("tests", MultiRunDocument::SCHEMA),
    Document::new::<GradeDocument>("grade", GradeDocument::SCHEMA),
    Document::new::<EnvironmentDocument>("environment", EnvironmentDocument::SCHEMA),
    Document::new::<CheckDocument>("check", CheckDocument::SCHEMA),
    Document::new::<ClassDocument>("class", ClassDocument::SCHEMA),
    Document::new::<CampaignDocument>("campaign-result", CampaignDocument::SCHEMA),
];

/// Returns the named JSON Schema, pretty-printed with a trailing newline, or `None` if the name is
/// unknown. It refers to no other file.
#[must_use]
pub fn schema_by_name(name: &str) -> Option<String> {
    let document = DOCUMENTS.iter().find(|document| document.name == name)?;
    Some(crate::json::to_text(&document.generate()).expect("schemas are serializable"))
}

#[cfg(test)]
mod published;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::fixtures;

    fn validator(name: &str) -> jsonschema::Validator {
        let text = schema_by_name(name).expect("the schema name is known");
        let schema = serde_json::from_slice(text.as_bytes()).expect("JSON");
        jsonschema::validator_for(&schema).expect("the schema is valid")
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
