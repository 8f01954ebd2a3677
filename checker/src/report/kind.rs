//! [`AnomalyKind`], generated from the catalogue in `anomalies.def`.

use std::fmt;

use serde::{Deserialize, Serialize};

/// One row of the catalogue.
struct KindDef {
    id: &'static str,
    label: &'static str,
    rule: &'static str,
    meaning: &'static str,
    example: &'static str,
    hint: &'static str,
}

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
        }

        impl AnomalyKind {
            /// All kinds, grouped by topic, including those of the harness.
            #[doc(hidden)]
            pub const ALL: &'static [Self] = &[$(Self::$kind,)+];
        }

        /// The rows of the catalogue, indexed by [`AnomalyKind`].
        static DEFS: &[KindDef] = &[
            $(KindDef {
                id: $id,
                // The label if the row has one, and otherwise the id.
                label: [$($label,)? $id][0],
                rule: concat!($($rule)?),
                meaning: $meaning,
                example: concat!($($example)?),
                hint: concat!($($hint)?),
            },)+
        ];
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
    pub fn as_str(self) -> &'static str {
        self.def().id
    }

    /// Returns the label that starts a summary, such as `Stale read`, or the id if there is none.
    #[must_use]
    pub fn label(self) -> &'static str {
        self.def().label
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

    fn def(self) -> &'static KindDef {
        &DEFS[self as usize]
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
        let unknown = || serde::de::Error::custom(format!("unknown anomaly type `{id}`"));
        Self::from_id(&id).ok_or_else(unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::AnomalyKind;
    use crate::budget::Budget;
    use crate::consistency::build_level_report;
    use crate::history::{History, read_diagram};
    use crate::models::{ModelKind, Settings};

    #[test]
    fn ids_are_unique() {
        for kind in AnomalyKind::ALL {
            assert_eq!(AnomalyKind::from_id(kind.as_str()), Some(*kind));
        }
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
