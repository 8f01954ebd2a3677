//! Verdicts: valid, unknown or invalid.

use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr};

/// The verdict on a run, a check or a suite.
///
/// When verdicts are merged, `invalid` takes precedence over `unknown`, and `unknown` over `valid`.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Display,
    IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Verdict {
    /// Every check passed.
    #[default]
    Valid,
    /// No violation was found, but at least one check was inconclusive.
    Unknown,
    /// At least one violation was found.
    Invalid,
}

impl Verdict {
    /// Returns the most severe of the verdicts, or `Unknown` if there are none.
    #[must_use]
    pub fn merge(verdicts: impl IntoIterator<Item = Self>) -> Self {
        verdicts.into_iter().max().unwrap_or(Self::Unknown)
    }

    /// Returns the human-readable label: `PASS`, `UNKNOWN` or `FAIL`.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Valid => "PASS",
            Self::Unknown => "UNKNOWN",
            Self::Invalid => "FAIL",
        }
    }

    /// Returns the name used in JSON and CSV output: `valid`, `unknown` or `invalid`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

#[cfg(test)]
mod tests {
    use super::Verdict::{self, Invalid, Unknown, Valid};

    #[test]
    fn verdicts_display_in_lowercase() {
        let names = [Valid, Unknown, Invalid].map(|verdict| verdict.to_string());
        assert_eq!(names, ["valid", "unknown", "invalid"]);
    }

    #[test]
    fn invalid_dominates_unknown_dominates_valid() {
        assert_eq!(Verdict::merge([Valid, Unknown, Valid]), Unknown);
        assert_eq!(Verdict::merge([Unknown, Invalid, Valid]), Invalid);
        assert_eq!(Verdict::merge([]), Unknown);
    }
}
