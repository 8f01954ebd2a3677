//! The evidence that a check needs in order to pass.

use std::fmt;
use std::num::NonZeroU64;

use serde::{Deserialize, Serialize};

use crate::formatting::pluralize;

/// The observations that a check has examined, each of which could have shown a violation. There is
/// always at least one. It is displayed as, for example, `12 reads`.
#[cfg_attr(
    feature = "schema",
    derive(schemars::JsonSchema),
    schemars(rename = "Examined")
)]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    /// The number of observations.
    count: NonZeroU64,
    /// The singular name of an observation, such as `read`.
    noun: String,
}

impl Evidence {
    /// Returns the evidence of `count` observations, or `None` if there were none. `noun` must have
    /// a regular plural.
    #[must_use]
    pub fn new(count: u64, noun: &str) -> Option<Self> {
        Some(Self {
            count: NonZeroU64::new(count)?,
            noun: noun.to_owned(),
        })
    }

    /// Returns the number of observations.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count.get()
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&pluralize(self.count, &self.noun))
    }
}
