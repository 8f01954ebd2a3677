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
        let others = |client| {
            let numbers = kept.iter().filter(|(c, _)| *c == client).map(|(_, n)| *n);
            (client_id(client), RangeSet::all_except(numbers.collect()))
        };
        Self((0..clients).map(others).collect())
    }

    /// Returns true if no operation is omitted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.values().all(|numbers| numbers.0.is_empty())
    }

    /// Returns the operation number of the `n`-th operation that `client` actually issues. Both
    /// count from 0.
    #[must_use]
    pub fn nth_issued(&self, client: usize, n: u64) -> u64 {
        let mut number = n;
        for (first, last) in self.0.get(&client_id(client)).iter().flat_map(|n| &n.0) {
            if *first > number {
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
        !self.0.is_empty()
            && self
                .0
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
struct RangeSet(Vec<(u64, u64)>);

impl RangeSet {
    fn all_except(mut kept: Vec<u64>) -> Self {
        kept.sort_unstable();
        kept.dedup();
        let mut ranges = Vec::new();
        let mut from = 0;
        for number in kept {
            if number > from {
                ranges.push((from, number - 1));
            }
            from = number + 1;
        }
        ranges.push((from, u64::MAX));
        Self(ranges)
    }

    fn contains(&self, number: u64) -> bool {
        let after = self.0.partition_point(|(first, _)| *first <= number);
        after > 0 && number <= self.0[after - 1].1
    }
}

impl fmt::Display for RangeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, &(first, last)) in self.0.iter().enumerate() {
            let comma = if i == 0 { "" } else { "," };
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
        let range = |word: &str| -> Option<(u64, u64)> {
            match word.split_once('-') {
                None => word.parse().ok().map(|n| (n, n)),
                Some((first, "")) => Some((first.parse().ok()?, u64::MAX)),
                Some((first, last)) => Some((first.parse().ok()?, last.parse().ok()?)),
            }
        };
        let words = text.split(',').filter(|word| !word.is_empty());
        let ranges: Option<Vec<_>> = words.map(|word| range(word.trim())).collect();
        let ascending = |r: &Vec<(u64, u64)>| {
            r.iter().all(|(first, last)| first <= last) && r.windows(2).all(|w| w[0].1 < w[1].0)
        };
        ranges.filter(ascending).map(Self).ok_or_else(|| {
            format!(
                "invalid list of numbers `{text}`: expected ascending ranges such as 0-17,19,22-"
            )
        })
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
                for number in (0..25).chain([u64::MAX]) {
                    let is_kept = kept.contains(&(client, number));
                    prop_assert_eq!(omitted_ops.contains(client, number), !is_kept);
                }
                let of_client = kept.iter().filter(|k| k.0 == client);
                let mut numbers: Vec<u64> = of_client.map(|k| k.1).collect();
                numbers.sort_unstable();
                numbers.dedup();
                for (n, number) in numbers.iter().enumerate() {
                    prop_assert_eq!(omitted_ops.nth_issued(client, n as u64), *number);
                }
            }
            let text = serde_json::to_string(&omitted_ops).expect("JSON");
            prop_assert_eq!(serde_json::from_str::<OmittedOps>(&text).expect("valid JSON"), omitted_ops);
        }
    }
}
