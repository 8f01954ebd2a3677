//! Reads documents whose `schema` field has the version of their format.

use std::path::Path;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{RunDirError, read_json, read_text};
use crate::document::{ClassDocument, EnvironmentDocument, GradeDocument, VerdictDocument};

/// A stored document. Within one version, its format only grows.
pub(crate) trait Versioned: DeserializeOwned {
    /// The name and version of the format that this code reads and writes.
    const FORMAT: &'static str;

    /// Returns the format that the document names.
    fn format(&self) -> &str;
}

macro_rules! impl_versioned {
    ($($document:ty),+) => {$(
        impl Versioned for $document {
            const FORMAT: &'static str = Self::SCHEMA;

            fn format(&self) -> &str {
                &self.schema
            }
        }
    )+};
}

impl_versioned!(
    ClassDocument,
    EnvironmentDocument,
    GradeDocument,
    VerdictDocument
);

#[derive(Deserialize)]
struct Header {
    schema: Option<String>,
}

/// Returns the `schema` field of a JSON document.
///
/// # Errors
///
/// Fails if the file cannot be read, or is not a JSON object.
pub fn read_schema(path: &Path) -> Result<Option<String>, RunDirError> {
    Ok(read_json::<Header>(path)?.schema)
}

/// Reads a document. One in another format is refused as such, whether or not it can be parsed.
pub(crate) fn read_document<T: Versioned>(path: &Path) -> Result<T, RunDirError> {
    parse_document(path, &read_text(path)?)
}

/// Like [`read_document`], for the `text` of the file at `path`.
pub(super) fn parse_document<T: Versioned>(path: &Path, text: &str) -> Result<T, RunDirError> {
    match serde_json::from_slice::<T>(text.as_bytes()) {
        Ok(document) => {
            check_format(path, document.format(), T::FORMAT)?;
            Ok(document)
        }
        Err(source) => {
            if let Ok(header) = serde_json::from_slice::<Header>(text.as_bytes())
                && let Some(format) = header.schema
            {
                check_format(path, &format, T::FORMAT)?;
            }
            let path = path.to_owned();
            Err(RunDirError::Parse { path, source })
        }
    }
}

/// Fails unless the file at `path`, which names `format`, has the `expected` one.
pub(crate) fn check_format(
    path: &Path,
    format: &str,
    expected: &'static str,
) -> Result<(), RunDirError> {
    if format == expected {
        return Ok(());
    }
    Err(RunDirError::UnsupportedFormat {
        path: path.to_owned(),
        expected,
        format: Some(format.to_owned()),
    })
}
