//! A number of points, which has decimals only if a teacher has set it.

use std::borrow::Cow;
use std::fmt;
use std::iter::Sum;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize, Serializer};

const HUNDREDTHS_PER_POINT: u64 = 100;

/// An exact number of points with up to two decimals. JSON has a whole number as an integer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "f64")]
pub struct Points {
    hundredths: u64,
}

/// A number that is negative or too large, or has more than two decimals.
#[derive(Debug, Clone, Copy, PartialEq, thiserror::Error)]
#[error("expected points from 0 upward with at most two decimals, found {0}")]
pub struct PointsError(f64);

impl Points {
    /// Returns the difference, or zero if `other` is larger.
    #[must_use]
    pub fn saturating_sub(self, other: Self) -> Self {
        Self {
            hundredths: self.hundredths.saturating_sub(other.hundredths),
        }
    }

    /// Returns the number without its decimals.
    #[must_use]
    pub fn floor(self) -> u64 {
        self.hundredths / HUNDREDTHS_PER_POINT
    }

    /// Returns the number in between, rounded down to two decimals.
    pub(crate) fn midpoint(self, other: Self) -> Self {
        Self {
            hundredths: self.hundredths.midpoint(other.hundredths),
        }
    }
}

impl From<u32> for Points {
    fn from(points: u32) -> Self {
        Self {
            hundredths: u64::from(points) * HUNDREDTHS_PER_POINT,
        }
    }
}

impl From<Points> for f64 {
    fn from(points: Points) -> Self {
        points.hundredths as Self / HUNDREDTHS_PER_POINT as Self
    }
}

impl TryFrom<f64> for Points {
    type Error = PointsError;

    fn try_from(number: f64) -> Result<Self, PointsError> {
        let points = Self {
            hundredths: (number * HUNDREDTHS_PER_POINT as f64).round() as u64,
        };
        if f64::from(points) == number && number <= u32::MAX.into() {
            Ok(points)
        } else {
            Err(PointsError(number))
        }
    }
}

impl PartialEq<u32> for Points {
    fn eq(&self, other: &u32) -> bool {
        *self == Self::from(*other)
    }
}

impl Sum for Points {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        Self {
            hundredths: parts.map(|points| points.hundredths).sum(),
        }
    }
}

impl fmt::Display for Points {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f64::from(*self).fmt(f)
    }
}

impl Serialize for Points {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.hundredths.is_multiple_of(HUNDREDTHS_PER_POINT) {
            serializer.serialize_u64(self.floor())
        } else {
            serializer.serialize_f64((*self).into())
        }
    }
}

impl JsonSchema for Points {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Points".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "number", "minimum": 0})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_add_up_exactly_and_whole_numbers_stay_integers() {
        let sum = |parts: [f64; 2]| {
            let parts = parts.map(|part| Points::try_from(part).unwrap());
            serde_json::to_string(&parts.into_iter().sum::<Points>()).unwrap()
        };

        assert_eq!(sum([0.1, 0.2]), "0.3");
        assert_eq!(sum([52.57, 0.43]), "53");
    }

    #[test]
    fn number_that_would_change_is_refused() {
        for number in [-1.0, 0.125, f64::NAN, f64::INFINITY, 1e12] {
            assert!(Points::try_from(number).is_err(), "{number}");
        }
    }
}
