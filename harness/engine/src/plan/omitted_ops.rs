//! Operations that clients do not issue, because a shrunk run does not need them.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The set of omitted operations, by client (`c1`, `c2`, ...) and operation number.
///
/// Each client's operations in the main phase are numbered from 0. An omitted operation is still
/// generated but not issued, so the other operations do not change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct OmittedOps(BTreeMap<String, RangeSet>);

impl OmittedOps {
    /// Creates a set that omits every operation except those in `kept`, given as (client index,
    /// operation number).
    #[must_use]
    pub fn all_except(kept: &[(usize, u64)], clients: usize) -> Self {
        let mut by_client = BTreeMap::new();
        for client in 0..clients {
            let numbers = kept
                .iter()
                .filter(|(owner, _)| *owner == client)
                .map(|(_, number)| *number)
                .collect();
            by_client.insert(client_id(client), RangeSet::all_except(numbers));
        }
        Self(by_client)
    }

    /// Returns true if no operation is omitted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.values().all(|numbers| numbers.ranges.is_empty())
    }

    /// Returns the operation number of the `n`-th operation that `client` actually issues. Both
    /// count from 0.
    #[must_use]
    pub fn nth_issued(&self, client: usize, n: u64) -> u64 {
        let Some(omitted) = self.0.get(&client_id(client)) else {
            return n;
        };

        let mut number = n;
        for &Range { first, last } in &omitted.ranges {
            if first > number {
                break;
            }
            number = number.saturating_add(last - first).saturating_add(1);
        }
        number
    }

    /// Returns true if operation `number` of `client` is omitted.
    #[must_use]
    pub fn contains(&self, client: usize, number: u64) -> bool {
        // Fast path: this is called for every operation, and the set is usually empty.
        if self.0.is_empty() {
            return false;
        }
        self.0
            .get(&client_id(client))
            .is_some_and(|numbers| numbers.contains(number))
    }
}

/// Returns the id of the client with this index. Index 0 is `c1`.
fn client_id(client: usize) -> String {
    format!("c{}", client + 1)
}

/// A set of integers as ascending inclusive ranges, formatted like `0-17,19,22-`. The last range
/// may be unbounded.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct RangeSet {
    ranges: Vec<Range>,
}

/// An inclusive range, which is unbounded if `last` is `u64::MAX`.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Range {
    first: u64,
    last: u64,
}

impl Range {
    /// Parses `19`, `0-17` or `22-`. Returns `None` if the range is malformed or descending.
    fn parse(text: &str) -> Option<Self> {
        let (first_text, last_text) = text.split_once('-').unwrap_or((text, text));
        let first = first_text.parse().ok()?;
        let last = if last_text.is_empty() {
            u64::MAX
        } else {
            last_text.parse().ok()?
        };
        (first <= last).then_some(Self { first, last })
    }
}

impl RangeSet {
    fn all_except(mut kept: Vec<u64>) -> Self {
        kept.sort_unstable();
        kept.dedup();

        let mut ranges = Vec::new();
        let mut first = 0;
        for number in kept {
            if number > first {
                ranges.push(Range {
                    first,
                    last: number - 1,
                });
            }
            first = number + 1;
        }

        ranges.push(Range {
            first,
            last: u64::MAX,
        });
        Self { ranges }
    }

    fn contains(&self, number: u64) -> bool {
        let next_index = self.ranges.partition_point(|range| range.first <= number);
        next_index > 0 && number <= self.ranges[next_index - 1].last
    }
}

impl fmt::Display for RangeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, &Range { first, last }) in self.ranges.iter().enumerate() {
            let comma = if index == 0 { "" } else { "," };
            match last {
                u64::MAX => write!(f, "{comma}{first}-")?,
                _ if last == first => write!(f, "{comma}{first}")?,
                _ => write!(f, "{comma}{first}-{last}")?,
            }
        }
        Ok(())
    }
}

impl FromStr for RangeSet {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let error = || {
            format!(
                "invalid list of numbers `{text}`: expected ascending ranges such as 0-17,19,22-"
            )
        };

        let mut ranges: Vec<Range> = Vec::new();
        for word in text.split(',').filter(|word| !word.is_empty()) {
            let range = Range::parse(word.trim()).ok_or_else(error)?;
            if let Some(previous) = ranges.last()
                && previous.last >= range.first
            {
                return Err(error());
            }
            ranges.push(range);
        }
        Ok(Self { ranges })
    }
}

impl Serialize for RangeSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for RangeSet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn serializes_as_ranges() {
        let omitted_ops = OmittedOps::all_except(&[(0, 18), (0, 20), (0, 21), (1, 0)], 3);
        let text = serde_json::to_string(&omitted_ops).expect("JSON");
        assert_eq!(text, r#"{"c1":"0-17,19,22-","c2":"1-","c3":"0-"}"#);
        let read: OmittedOps = serde_json::from_str(&text).expect("valid JSON");
        assert_eq!(read, omitted_ops);
        assert!(!read.is_empty());
        assert!(OmittedOps::default().is_empty());
    }

    #[test]
    fn rejects_malformed_ranges() {
        for text in ["x", "3-1", "5,4", "1-3,3", "-4"] {
            let error = text.parse::<RangeSet>().expect_err(text);
            assert!(error.contains("ascending"), "{error}");
        }
    }

    proptest! {
        #[test]
        fn omits_exactly_the_complement_of_kept_ops(
            kept in prop::collection::vec((0..3usize, 0..20u64), 0..15),
        ) {
            let omitted_ops = OmittedOps::all_except(&kept, 3);
            for client in 0..3 {
                let mut issued_count = 0;
                for number in (0..25).chain([u64::MAX]) {
                    let is_kept = kept.contains(&(client, number));
                    prop_assert_eq!(omitted_ops.contains(client, number), !is_kept);
                    if is_kept {
                        prop_assert_eq!(omitted_ops.nth_issued(client, issued_count), number);
                        issued_count += 1;
                    }
                }
            }

            let text = serde_json::to_string(&omitted_ops).expect("JSON");
            let parsed_ops: OmittedOps = serde_json::from_str(&text).expect("valid JSON");
            prop_assert_eq!(parsed_ops, omitted_ops);
        }
    }
}
