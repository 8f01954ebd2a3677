//! Messages as seen by rules. Only the fields that some pattern mentions are parsed.

use std::borrow::Cow;
use std::fmt;
use std::hash::BuildHasher;

use protocol::{RawValue, number};
use rustc_hash::FxBuildHasher;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::client::http::UNREADABLE_FIELD;

/// The index of a node or client. Nodes come first.
pub(super) type ParticipantId = usize;

/// The metadata of a message, kept for witnesses and happened-before queries.
#[derive(Debug, Clone, Copy)]
pub(super) struct MessageMeta {
    pub(super) id: u64,
    pub(super) time_ns: u64,
    pub(super) src: ParticipantId,
    pub(super) dest: ParticipantId,
    /// The ID of the request that this message responds to, if known.
    pub(super) request: Option<u64>,
}

/// A message that is being checked, with the fields that rules need.
pub(super) struct Message<'a> {
    pub(super) sent: MessageMeta,
    pub(super) kind: &'a str,
    pub(super) text: &'a str,
    pub(super) fields: Fields<'a>,
    pub(super) request: Option<Fields<'a>>,
    /// The envelope variables, such as `src` and `dest`, that some rule uses.
    pub(super) envelope: Fields<'a>,
}

/// A parsed subset of the fields of a message.
#[derive(Debug, Default)]
pub(super) struct Fields<'a> {
    pub(super) values: Vec<(&'a str, Value)>,
    /// The fields that are present but could not be parsed, each with the reason.
    pub(super) unreadable: Vec<(&'a str, String)>,
}

impl Fields<'_> {
    /// Returns the value of the field called `name`.
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        let (_, value) = self.values.iter().find(|(field, _)| *field == name)?;
        Some(value)
    }

    /// Returns the name and the value of each field.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.values.iter().map(|(name, value)| (*name, value))
    }
}

/// A string that is borrowed when nothing in it is escaped.
#[derive(Deserialize)]
struct CowStr<'a>(#[serde(borrow)] Cow<'a, str>);

/// The name of a field. Unlike a string, it may have an unpaired surrogate, which must not hide the
/// other fields.
#[derive(Deserialize)]
struct FieldName<'a>(#[serde(borrow)] Cow<'a, [u8]>);

impl<'a> FieldName<'a> {
    fn into_lossy(self) -> CowStr<'a> {
        CowStr(match self.0 {
            Cow::Borrowed(bytes) => String::from_utf8_lossy(bytes),
            Cow::Owned(bytes) => String::from_utf8_lossy(&bytes).into_owned().into(),
        })
    }
}

/// The top-level fields of a message body, with their values as unparsed JSON.
#[derive(Default)]
pub(crate) struct RawFields<'a>(Vec<(CowStr<'a>, &'a RawValue)>);

impl<'a> RawFields<'a> {
    /// Splits a body into its fields. A body that is not an object has no fields.
    pub(crate) fn from_body(body: &'a RawValue) -> Self {
        let mut json = serde_json::Deserializer::from_str(body.get());
        json.deserialize_map(Self(Vec::with_capacity(8)))
            .unwrap_or_default()
    }

    /// Returns the name and the raw JSON of each field.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &'a str)> {
        self.0
            .iter()
            .map(|(CowStr(name), json)| (name.as_ref(), json.get()))
    }

    /// Returns the value of each field.
    pub(super) fn raw_values(&self) -> impl Iterator<Item = &'a RawValue> {
        self.0.iter().map(|(_, json)| *json)
    }

    /// Returns the raw JSON of a field. If the name occurs more than once, the last value wins.
    pub(crate) fn get(&self, name: &str) -> Option<&'a str> {
        self.get_raw(name).map(RawValue::get)
    }

    /// Like `get`, but returns a value that can be split into fields in turn.
    pub(crate) fn get_raw(&self, name: &str) -> Option<&'a RawValue> {
        let (_, json) = self.0.iter().rfind(|(CowStr(field), _)| field == name)?;
        Some(json)
    }

    /// Returns the `type` field, or an empty string if it is missing or not a string.
    pub(crate) fn message_type(&self) -> Cow<'a, str> {
        if let Some(json) = self.get("type")
            && let Ok(CowStr(kind)) = serde_json::from_str(json)
        {
            kind
        } else {
            Cow::Borrowed("")
        }
    }

    /// Returns an ID field such as `msg_id` or `in_reply_to`.
    pub(crate) fn get_id(&self, name: &str) -> Option<u64> {
        self.get(name).map(parse_id)
    }

    /// Returns the reason why the content of traffic on a connection is not available, if it is
    /// not.
    pub(crate) fn unreadable_reason(&self) -> Option<String> {
        self.get("connection")?;
        serde_json::from_str(self.get(UNREADABLE_FIELD)?).ok()
    }

    /// Parses the fields in `names`. `src` and `dest` come from the envelope unless the body has
    /// them.
    pub(super) fn parse<'n>(&self, names: &[&'n str], src: &str, dest: &str) -> Fields<'n> {
        let mut fields = Fields::default();
        for &name in names {
            let value = match self.get(name) {
                Some(_)
                    if name == "body"
                        && let Some(reason) = self.unreadable_reason() =>
                {
                    Err(reason)
                }
                Some(json) => serde_json::from_str(json)
                    .map_err(|error| format!("`{name}` cannot be parsed ({error})")),
                None if name == "src" => Ok(src.into()),
                None if name == "dest" => Ok(dest.into()),
                None => continue,
            };
            match value {
                Ok(value) => fields.values.push((name, value)),
                Err(reason) => fields.unreadable.push((name, reason)),
            }
        }
        fields
    }
}

/// Parses the JSON of an ID. Nodes may use any JSON value as an ID among themselves, so values
/// other than unsigned integers are hashed.
pub(crate) fn parse_id(text: &str) -> u64 {
    if let Ok(id) = text.parse() {
        return id;
    }
    if let Ok(json) = serde_json::from_str(text)
        && let Some(id) = number::to_u64(&json)
    {
        return id;
    }
    FxBuildHasher.hash_one(text)
}

impl<'a> Visitor<'a> for RawFields<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'a>>(mut self, mut map: M) -> Result<Self, M::Error> {
        while let Some((name, json)) = map.next_entry::<FieldName<'a>, _>()? {
            self.0.push((name.into_lossy(), json));
        }
        Ok(self)
    }
}
