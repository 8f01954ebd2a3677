//! The text of the scenario or workload file that a run uses.

use std::any::Any;
use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize, Serializer};

/// The contents of a file, which are compared and serialized as a string. All clones share the
/// parsed form, so that the runs with one set of options parse their file only once.
#[derive(Clone, Deserialize)]
#[serde(from = "String")]
pub struct SourceText {
    text: Arc<str>,
    /// The `Scenario`. Its type is erased, because scenarios belong to a higher layer.
    parsed: Arc<OnceLock<Arc<dyn Any + Send + Sync>>>,
}

impl SourceText {
    /// Returns a copy whose parsed form is `parsed`. This leaves `self` unchanged, so there is no
    /// reference cycle if `parsed` contains it.
    pub(crate) fn with_parsed(&self, parsed: Arc<dyn Any + Send + Sync>) -> Self {
        Self {
            text: Arc::clone(&self.text),
            parsed: Arc::new(OnceLock::from(parsed)),
        }
    }

    /// Returns the parsed form, and calls `parse` if there is none yet.
    pub(crate) fn get_or_parse<T: Any + Send + Sync, E>(
        &self,
        parse: impl FnOnce() -> Result<Arc<T>, E>,
    ) -> Result<&T, E> {
        let parsed = match self.parsed.get() {
            Some(parsed) => parsed,
            None => {
                let parsed = parse()?;
                self.parsed.get_or_init(|| parsed)
            }
        };
        Ok(parsed
            .downcast_ref()
            .expect("the parsed form always has the same type"))
    }
}

impl From<String> for SourceText {
    fn from(text: String) -> Self {
        Self {
            text: text.into(),
            parsed: Arc::default(),
        }
    }
}

impl Deref for SourceText {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl PartialEq for SourceText {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl fmt::Debug for SourceText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(f)
    }
}

impl Serialize for SourceText {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}
