//! Messages as rules see them: only the fields that some pattern names are built.

use std::borrow::Cow;
use std::fmt;
use std::hash::BuildHasher;

use protocol::{RawValue, number};
use rustc_hash::FxBuildHasher;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::pattern::Name;

/// A node or a client, by number. Nodes come first.
pub(super) type Participant = usize;

/// What is remembered of a message, for evidence and for happened-before.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sent {
    pub(super) id: u64,
    pub(super) time_ns: u64,
    pub(super) src: Participant,
    pub(super) dest: Participant,
    /// The number of the request that it answers, as far as that is known.
    pub(super) request: Option<u64>,
}

/// A message while it is judged.
pub(super) struct Message<'a> {
    pub(super) sent: Sent,
    pub(super) kind: &'a str,
    pub(super) text: &'a str,
    pub(super) fields: Fields,
    pub(super) request: Option<Fields>,
    /// The variables that every message has, as far as rules use them.
    pub(super) envelope: Fields,
}

/// Some fields of a message.
#[derive(Debug, Default)]
pub(super) struct Fields(pub(super) Vec<(Name, Value)>);

impl Fields {
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        Some(&self.0.iter().find(|(other, _)| *other == name)?.1)
    }
}

/// A string that is borrowed when nothing in it is escaped.
#[derive(Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

/// The fields of a body, not yet parsed.
#[derive(Default)]
pub(crate) struct RawFields<'a>(Vec<(Text<'a>, &'a RawValue)>);

impl<'a> RawFields<'a> {
    /// A body that is no object has none.
    pub(crate) fn of(body: &'a RawValue) -> Self {
        let mut json = serde_json::Deserializer::from_str(body.get());
        json.deserialize_map(Self(Vec::with_capacity(8)))
            .unwrap_or_default()
    }

    pub(crate) fn get(&self, name: &str) -> Option<&'a str> {
        Some(self.0.iter().rfind(|(other, _)| other.0 == name)?.1.get())
    }

    /// The `type`; empty if it is no text.
    pub(crate) fn kind(&self) -> Cow<'a, str> {
        let kind = serde_json::from_str::<Text<'a>>(self.get("type").unwrap_or("\"\""));
        kind.map(|kind| kind.0).unwrap_or_default()
    }

    /// A `msg_id` or an `in_reply_to`. Between nodes they may be anything, which is then hashed.
    pub(crate) fn id(&self, name: &str) -> Option<u64> {
        let text = self.get(name)?;
        let spelt_otherwise = || number::whole(&serde_json::from_str(text).ok()?);
        let id = text.parse().ok().or_else(spelt_otherwise);
        Some(id.unwrap_or_else(|| FxBuildHasher.hash_one(text)))
    }

    /// Builds these fields. `src` and `dest` are those of the envelope unless the body has them.
    pub(super) fn parse(&self, names: &[Name], [src, dest]: [&str; 2]) -> Fields {
        let value = |name: Name| match (self.get(name), name) {
            (Some(text), _) => serde_json::from_str(text).ok(),
            (None, "src") => Some(src.into()),
            (None, "dest") => Some(dest.into()),
            (None, _) => None,
        };
        Fields(
            names
                .iter()
                .filter_map(|name| Some((*name, value(name)?)))
                .collect(),
        )
    }
}

impl<'a> Visitor<'a> for RawFields<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'a>>(mut self, mut map: M) -> Result<Self, M::Error> {
        while let Some(field) = map.next_entry()? {
            self.0.push(field);
        }
        Ok(self)
    }
}
