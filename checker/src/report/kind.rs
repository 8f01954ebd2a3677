//! [`AnomalyKind`], generated from the catalogue in `anomalies.def`.

use std::fmt;

use arrayvec::ArrayString;
use serde::{Deserialize, Serialize};

/// The maximum length of the id of a kind.
const MAX_ID_BYTES: usize = 32;

/// One row of the catalogue.
struct KindDef {
    id: &'static str,
    label: &'static str,
    rule: &'static str,
    meaning: &'static str,
    example: &'static str,
    hint: &'static str,
}

/// The row of [`AnomalyKind::Unlisted`].
static UNLISTED: KindDef = KindDef {
    id: "",
    label: "",
    rule: "",
    meaning: "Another version of Splitbrain reported this kind of anomaly.",
    example: "",
    hint: "",
};

macro_rules! anomaly_kinds {
    ($($(#[$attribute:meta])* $kind:ident = $id:literal {
        $(label: $label:literal,)?
        $(rule: $rule:literal,)?
        meaning: $meaning:literal,
        $(example: $example:literal,)?
        $(hint: $hint:literal,)?
    })+) => {
        /// A kind of anomaly. It is displayed and serialized as its id, such as `stale-read`.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum AnomalyKind {
            $(#[doc = $meaning] $(#[$attribute])* $kind,)+
            /// The id in a document from another version, which this catalogue does not have.
            #[doc(hidden)]
            Unlisted(ArrayString<MAX_ID_BYTES>),
        }

        impl AnomalyKind {
            /// All kinds, grouped by topic, including those of the harness.
            #[doc(hidden)]
            pub const ALL: &'static [Self] = &[$(Self::$kind,)+];

            /// Returns the row of the catalogue.
            fn def(&self) -> &'static KindDef {
                match self {
                    $(Self::$kind => &KindDef {
                        id: $id,
                        label: concat!($($label)?),
                        rule: concat!($($rule)?),
                        meaning: $meaning,
                        example: concat!($($example)?),
                        hint: concat!($($hint)?),
                    },)+
                    Self::Unlisted(_) => &UNLISTED,
                }
            }
        }
    };
}

include!("anomalies.def");

/// The type of property that an anomaly violates. More serious categories come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AnomalyCategory {
    /// The system returned a wrong result or broke an invariant.
    Safety,
    /// A node crashed, did not start or violated the message protocol.
    NodeError,
    /// The system was too slow or did not respond.
    Liveness,
}

impl AnomalyKind {
    /// Returns the type of property that this kind of anomaly violates.
    #[doc(hidden)]
    #[must_use]
    pub fn category(self) -> AnomalyCategory {
        let node_errors = [
            Self::NoProgram..=Self::ExitedEarly,
            Self::NotJson..=Self::InitRefused,
        ];
        match self {
            Self::NoAnswer
            | Self::Stuck
            | Self::Unavailable
            | Self::TooManyMessages
            | Self::TooSlow
            | Self::TimedOut => AnomalyCategory::Liveness,
            Self::OutageError => AnomalyCategory::NodeError,
            _ if node_errors.iter().any(|kinds| kinds.contains(&self)) => {
                AnomalyCategory::NodeError
            }
            _ => AnomalyCategory::Safety,
        }
    }

    /// Returns the kind with this id.
    #[must_use]
    pub fn from_id(id: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.as_str() == id)
    }

    /// Returns the id, such as `stale-read`.
    #[must_use]
    pub fn as_str(&self) -> &str {
        match self {
            Self::Unlisted(id) => id,
            _ => self.def().id,
        }
    }

    /// Returns the id of a kind that the catalogue has.
    #[cfg(test)]
    pub(crate) fn listed_id(self) -> &'static str {
        self.def().id
    }

    /// Returns the label that starts a summary, such as `Stale read`, or the id if there is none.
    #[must_use]
    pub fn label(&self) -> &str {
        match self.def().label {
            "" => self.as_str(),
            label => label,
        }
    }

    /// Returns the requirement that the anomaly breaks, unless that depends on the workload.
    #[doc(hidden)]
    #[must_use]
    pub fn rule(self) -> Option<&'static str> {
        Some(self.def().rule).filter(|rule| !rule.is_empty())
    }

    /// Returns an explanation of the anomaly and its usual causes.
    #[must_use]
    pub fn meaning(self) -> &'static str {
        self.def().meaning
    }

    /// Returns an example of two to five lines, if the kind has one.
    #[must_use]
    pub fn example(self) -> Option<&'static str> {
        match self.def().example {
            "" => None,
            example => Some(example),
        }
    }

    /// Returns advice on how to fix a node's problem, or an empty string.
    #[doc(hidden)]
    #[must_use]
    pub fn hint(self) -> &'static str {
        self.def().hint
    }
}

impl fmt::Display for AnomalyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl Serialize for AnomalyKind {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for AnomalyKind {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let id = String::deserialize(deserializer)?;
        if let Some(kind) = Self::from_id(&id) {
            return Ok(kind);
        }

        // Reports print an id without escaping it.
        let is_id_byte = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        match ArrayString::from(&id) {
            Ok(id) if id.bytes().all(is_id_byte) => Ok(Self::Unlisted(id)),
            _ => Err(serde::de::Error::custom(format!(
                "invalid anomaly type {id:?}"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{AnomalyKind, MAX_ID_BYTES};
    use crate::budget::Budget;
    use crate::consistency::build_level_report;
    use crate::history::{History, read_diagram};
    use crate::models::{ModelKind, Settings};

    #[test]
    fn ids_are_unique() {
        for kind in AnomalyKind::ALL {
            assert_eq!(AnomalyKind::from_id(kind.as_str()), Some(*kind));
            assert!(kind.as_str().len() <= MAX_ID_BYTES, "{kind}");
        }
    }

    #[test]
    fn id_of_another_version_is_kept() {
        let json = r#""former-name""#;

        let kind: AnomalyKind = serde_json::from_str(json).unwrap();

        assert_eq!(kind.label(), "former-name");
        assert_eq!(serde_json::to_string(&kind).unwrap(), json);
        assert!(serde_json::from_str::<AnomalyKind>(r#""<b>""#).is_err());
    }

    #[test]
    fn examples_fit_a_terminal() {
        for kind in AnomalyKind::ALL {
            let Some(example) = kind.example() else {
                continue;
            };
            let fits = |line: &str| line.chars().count() <= 88;
            assert!((2..=5).contains(&example.lines().count()), "{kind}");
            assert!(example.lines().all(fits), "{kind}");
        }
    }

    /// Returns the kinds that any model or consistency level finds in `history`.
    fn kinds_found(history: &History) -> Vec<AnomalyKind> {
        let settings = Settings::default();
        let mut anomalies = Vec::new();
        for model in ModelKind::ALL {
            if let Ok(report) = model.check(&settings, history, &Budget::DEFAULT) {
                anomalies.extend(report.violations);
            }
        }

        let report = build_level_report(history, &settings, None, &Budget::DEFAULT);
        let levels = report.unwrap_or_default().levels;
        anomalies.extend(levels.into_iter().filter_map(|level| level.violation));
        anomalies.iter().map(|anomaly| anomaly.kind).collect()
    }

    #[test]
    fn every_history_example_triggers_its_anomaly() {
        let history_kinds = AnomalyKind::ThinAirRead..=AnomalyKind::Disagreement;
        assert!(!history_kinds.is_empty());
        for kind in AnomalyKind::ALL {
            if !history_kinds.contains(kind) {
                continue;
            }
            let (history, error) = read_diagram(kind.example().expect("an example"));
            assert_eq!(error, None, "{kind}");
            let found = kinds_found(&history);
            assert!(found.contains(kind), "{kind}: {found:?}");
        }
    }
}
