//! Versions: a total order of the values of a key.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A logical timestamp for a key's value, ordered by counter and then by replica name. The name
/// keeps concurrent coordinators from choosing the same version.
///
/// Formatted as `3-peer0`, or as the bare counter if the name is empty.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Version {
    /// One more than the greatest counter known to the coordinator.
    pub counter: u64,
    /// The name of the coordinator that chose this version.
    pub replica: String,
}

/// The error returned when a string is not a valid version.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid version {0:?}: expected a number, a dash and a name, such as \"3-peer0\"")]
pub struct ParseVersionError(String);

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.replica.as_str() {
            "" => write!(f, "{}", self.counter),
            replica => write!(f, "{}-{replica}", self.counter),
        }
    }
}

impl FromStr for Version {
    type Err = ParseVersionError;

    fn from_str(text: &str) -> Result<Self, ParseVersionError> {
        let (counter, replica) = text.split_once('-').unwrap_or((text, ""));
        let counter = counter
            .parse()
            .map_err(|_| ParseVersionError(text.to_owned()))?;
        Ok(Self {
            counter,
            replica: replica.to_owned(),
        })
    }
}

impl From<Version> for String {
    fn from(version: Version) -> Self {
        version.to_string()
    }
}

impl TryFrom<String> for Version {
    type Error = ParseVersionError;

    fn try_from(text: String) -> Result<Self, ParseVersionError> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> Version {
        text.parse().expect("the version is valid")
    }

    #[test]
    fn orders_by_counter_then_name() {
        let sorted = ["9-peer2", "10", "10-peer0", "10-peer1", "11-peer-0"];
        assert!(sorted.map(version).is_sorted());
        assert_eq!(sorted.map(|text| version(text).to_string()), sorted);
    }

    #[test]
    fn rejects_malformed_versions() {
        for text in ["", "-peer0", "x-peer0", "-1-peer0", "1.5"] {
            assert!(text.parse::<Version>().is_err(), "{text}");
        }
        let error = "three".parse::<Version>().expect_err("not a number");
        assert!(error.to_string().starts_with("invalid version \"three\""));
    }
}
