//! The identity of a finding, by which summaries, comparisons, exports and the file of accepted
//! findings refer to it.

use std::collections::BTreeMap;
use std::fmt;

use checker::formatting::format_list;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::AcceptedFinding;
use workloads::fault::Fault;

use crate::document::FindingKey;

/// An anomaly with its site, and the faults that it needs.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Finding {
    /// The anomaly and its site.
    #[serde(flatten)]
    pub key: FindingKey,
    /// The kinds of random fault that it needs, in alphabetical order.
    #[serde(default)]
    pub faults: Vec<String>,
}

impl Finding {
    pub(super) fn new(key: FindingKey, faults: &[String]) -> Self {
        let mut faults = faults.to_vec();
        faults.sort();
        Self { key, faults }
    }

    /// Returns whether `other` may be this finding in another version of the program. A run may
    /// have more faults than its failure needs, and an edit moves lines.
    #[must_use]
    pub fn may_cover(&self, other: &Self) -> bool {
        self.key.without_location() == other.key.without_location()
            && is_subset(&self.faults, &other.faults)
    }

    /// Returns the entry that would accept this finding, without a reason.
    pub(crate) fn to_accepted(&self) -> AcceptedFinding {
        let is_needed = |fault: &Fault| self.faults.iter().any(|name| name == fault.as_str());
        AcceptedFinding {
            anomaly: self.key.kind.clone(),
            subject: self.key.subject.clone(),
            location: self.key.location.clone(),
            faults: Fault::ALL.iter().copied().filter(is_needed).collect(),
            ..AcceptedFinding::default()
        }
    }
}

impl From<&AcceptedFinding> for Finding {
    fn from(accepted: &AcceptedFinding) -> Self {
        let key = FindingKey {
            kind: accepted.anomaly.clone(),
            subject: accepted.subject.clone(),
            location: accepted.location.clone(),
        };
        let faults = Vec::from_iter(accepted.faults.iter().map(Fault::to_string));
        Self::new(key, &faults)
    }
}

/// Writes a text such as `lost-add under kill and loss`.
impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.faults.is_empty() {
            return self.key.fmt(f);
        }
        write!(f, "{} under {}", self.key, format_list(&self.faults))
    }
}

/// Returns the index in `known` of the finding that covers each of `found`.
///
/// A known finding stands for one line. If nothing was found there, it has moved to the first line
/// that is unaccounted for.
pub(super) fn match_findings(known: &[Finding], found: &[&Finding]) -> Vec<Option<usize>> {
    let mut lines = BTreeMap::new();
    for (index, earlier) in known.iter().enumerate() {
        if found.iter().any(|finding| finding.key == earlier.key) {
            lines.insert(index, &earlier.key.location);
        }
    }

    let mut matches = Vec::new();
    for finding in found {
        let line = &finding.key.location;
        let candidates = (0..known.len()).filter(|&index| known[index].may_cover(finding));
        let in_place = candidates
            .clone()
            .find(|index| lines.get(index) == Some(&line));
        let index =
            in_place.or_else(|| candidates.clone().find(|index| !lines.contains_key(index)));
        lines.extend(index.map(|index| (index, line)));
        matches.push(index);
    }
    matches
}

pub(super) fn is_subset(faults: &[String], others: &[String]) -> bool {
    faults.iter().all(|fault| others.contains(fault))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses a text such as `7 kill power`, which has a line and the faults.
    fn finding(text: &str) -> Finding {
        let words = Vec::from_iter(text.split(' ').map(str::to_owned));
        let key = FindingKey {
            location: Some(format!("a.py:{}", words[0])),
            ..FindingKey::from_kind("exited")
        };
        Finding::new(key, &words[1..])
    }

    #[test]
    fn known_finding_covers_one_line_and_only_its_own_faults() {
        for (found, expected) in [
            (["7 power", "7 kill"], [Some(0), None]),
            (["7 kill power", "7"], [Some(0), None]),
            (["3 power", "7 power"], [None, Some(0)]),
            (["8 power", "9 power"], [Some(0), None]),
        ] {
            let findings = found.map(finding);
            let matches = match_findings(&[finding("7 power")], &findings.each_ref());
            assert_eq!(matches, expected, "{found:?}");
        }
    }
}
