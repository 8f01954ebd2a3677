//! A message authentication code (MAC) that shows that the current user has run a recorded program
//! before.
//!
//! A tag covers the JSON that is stored, and not the types that it is parsed into. It therefore
//! stays valid when a later version adds a field.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::OnceLock;

use serde::Serialize;
use serde_json::value::RawValue;

use crate::program::Settings;
use crate::program::sandbox_policy::state_dir;
use crate::program::settings::SecretKey;

/// Returns the user's key, or `None` if it can be neither loaded nor created.
pub(crate) fn secret_key(settings: &Settings) -> Option<SecretKey> {
    static KEY: OnceLock<Option<SecretKey>> = OnceLock::new();

    if let Some(worker) = &settings.worker {
        return worker.key;
    }
    *KEY.get_or_init(|| {
        let dir = state_dir()?;
        let bytes = load_or_create_key(&dir).ok()?;
        SecretKey::try_from(bytes).ok()
    })
}

/// A plan or an environment, split into its tag and the fields that the tag covers.
#[derive(Debug, Clone)]
pub(crate) struct TaggedJson {
    /// The canonical form of the document without its tag.
    message: String,
    tag: Option<String>,
}

impl TaggedJson {
    /// Splits the text of a stored document, whose last field is the tag.
    pub(crate) fn parse(json: &str) -> Self {
        let message = canonical_json(json).unwrap_or_default();
        if let Some((fields, end)) = message.rsplit_once(r#","auth_tag":""#)
            && let Some(tag) = end.strip_suffix(r#""}"#)
        {
            return Self {
                message: format!("{fields}}}"),
                tag: Some(tag.to_owned()),
            };
        }
        Self { message, tag: None }
    }

    /// Returns the document as if nobody had recorded it.
    pub(crate) fn without_tag(self) -> Self {
        Self { tag: None, ..self }
    }

    /// Returns the form in which `document` will be stored.
    pub(crate) fn from_document(document: &impl Serialize) -> Self {
        Self::parse(&results::json::to_line(document).unwrap_or_default())
    }

    /// Computes the tag of a plan, which has the text of its workload or scenario. A relative path
    /// stays relative, so the tag survives moving the checkout.
    pub(crate) fn plan_tag(&self, settings: &Settings) -> Option<String> {
        keyed_hash(&self.message, settings)
    }

    /// Computes the tag of an environment. It also covers the tag of its plan.
    pub(crate) fn environment_tag(&self, plan_tag: &str, settings: &Settings) -> Option<String> {
        keyed_hash(&format!("[{plan_tag:?},{}]", self.message), settings)
    }

    /// Returns whether the current user has run exactly this plan.
    pub(crate) fn is_own_plan(&self, settings: &Settings) -> bool {
        self.tag.is_some() && self.tag == self.plan_tag(settings)
    }

    /// Returns whether the current user has run exactly `plan` in this environment.
    pub(crate) fn is_own_environment(&self, plan: &Self, settings: &Settings) -> bool {
        let Some(plan_tag) = &plan.tag else {
            return false;
        };
        plan.is_own_plan(settings) && self.tag == self.environment_tag(plan_tag, settings)
    }
}

/// Computes the tag of a command. No JSON document has the same one.
pub(crate) fn command_tag(command: &str, settings: &Settings) -> Option<String> {
    keyed_hash(&format!("command {command}"), settings)
}

/// Returns `json` without white space, and with its fields in their order. Strings and
/// floating-point numbers are written as they are read, which can change the last digit.
fn canonical_json(json: &str) -> Option<String> {
    let mut canonical = String::new();
    let mut rest = json.trim_ascii();
    while let Some(first) = rest.chars().next() {
        let mut length = 1;
        if "{}[]:,".contains(first) {
            canonical.push(first);
        } else {
            let mut values = serde_json::Deserializer::from_slice(rest.as_bytes()).into_iter();
            let scalar: &RawValue = values.next()?.ok()?;
            length = scalar.get().len();
            canonical += &canonical_scalar(scalar.get()).ok()?;
        }
        rest = rest[length..].trim_ascii_start();
    }
    Some(canonical)
}

fn canonical_scalar(text: &str) -> serde_json::Result<String> {
    if text.starts_with('"') {
        serde_json::to_string(&serde_json::from_slice::<String>(text.as_bytes())?)
    } else if text.contains(['.', 'e'])
        && let Ok(float) = serde_json::from_slice::<f64>(text.as_bytes())
    {
        serde_json::to_string(&float)
    } else {
        Ok(text.to_owned())
    }
}

/// Computes a BLAKE3 hash with the user's secret key. Returns `None` if the user has no state
/// directory or the key cannot be loaded, and for a document that could not be parsed.
fn keyed_hash(message: &str, settings: &Settings) -> Option<String> {
    let key = secret_key(settings).filter(|_| !message.is_empty())?;
    Some(blake3::keyed_hash(&key, message.as_bytes()).to_string())
}

/// Reads the user's secret key from `dir`, generating it on first use.
fn load_or_create_key(dir: &Path) -> io::Result<Vec<u8>> {
    let path = dir.join("key");
    if !path.exists() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        let mut key_file = tempfile::NamedTempFile::new_in(dir)?;
        let mut random_bytes = File::open("/dev/urandom")?.take(blake3::KEY_LEN as u64);
        io::copy(&mut random_bytes, &mut key_file)?;
        // A concurrent run may have created the key first. In that case, use its key.
        let _ = key_file.persist_noclobber(&path);
    }
    fs::read(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tag_covers_every_stored_field_but_not_the_layout() {
        let stored = r#"{ "later": [1.5e0, "\u00e9 ,", true], "auth_tag": "ab" }"#;

        let tagged = TaggedJson::parse(stored);

        assert_eq!(tagged.message, r#"{"later":[1.5,"é ,",true]}"#);
        assert_eq!(tagged.tag.as_deref(), Some("ab"));
    }

    #[test]
    fn field_after_the_tag_voids_it() {
        let tagged = TaggedJson::parse(r#"{"seed":1,"auth_tag":"ab","bin":["other"]}"#);

        assert_eq!(tagged.tag, None);
    }
}
