//! The determinism level of a run, and the diagnostics that explain it.

use std::collections::BTreeMap;
use std::fmt;

/// The degree of determinism of a run, ordered from least to most deterministic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// The run uses real time and is not reproducible.
    Real,
    /// Time is simulated and scheduling is seeded, but nondeterminism may remain.
    Virtual,
    /// The same seed reproduces the run byte for byte.
    Exact,
}

impl Level {
    /// Returns the name used in reports and documentation.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Real => "real",
            Self::Virtual => "virtual",
            Self::Exact => "exact",
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// A deduplicated diagnostic about a program's behavior or a limitation of the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remark {
    /// The affected node, or `None` if the diagnostic applies to all nodes.
    pub node: Option<usize>,
    /// The message, as a sentence without a trailing period.
    pub what: String,
    /// The number of occurrences.
    pub count: u64,
    /// Whether this is a possible source of nondeterminism.
    pub lowers: bool,
}

/// A collection of diagnostics, deduplicated and counted by node and message.
#[derive(Debug, Clone, Default)]
pub struct Ledger {
    remarks: BTreeMap<(Option<usize>, String), (u64, bool)>,
}

impl Ledger {
    /// Records a possible source of nondeterminism.
    pub fn lowers(&mut self, node: Option<usize>, what: impl Into<String>) {
        self.add(node, what.into(), true);
    }

    /// Records a diagnostic that does not affect the determinism level.
    pub fn note(&mut self, node: Option<usize>, what: impl Into<String>) {
        self.add(node, what.into(), false);
    }

    /// Returns [`Level::Exact`], or `Level::Virtual` if any nondeterminism was recorded.
    #[must_use]
    pub fn level(&self) -> Level {
        if self.remarks.values().any(|&(_, lowers)| lowers) {
            Level::Virtual
        } else {
            Level::Exact
        }
    }

    /// Returns all diagnostics, sorted by node and message.
    pub fn remarks(&self) -> impl Iterator<Item = Remark> + '_ {
        self.remarks
            .iter()
            .map(|((node, what), &(count, lowers))| Remark {
                node: *node,
                what: what.clone(),
                count,
                lowers,
            })
    }

    fn add(&mut self, node: Option<usize>, what: String, lowers: bool) {
        let entry = self.remarks.entry((node, what)).or_insert((0, lowers));
        entry.0 += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remark_is_counted_and_lowers_the_level_once_and_for_all() {
        let mut ledger = Ledger::default();
        ledger.note(Some(0), "a socket to the outside was refused");
        assert_eq!(ledger.level(), Level::Exact);
        ledger.lowers(Some(1), "it spins");
        ledger.lowers(Some(1), "it spins");
        assert_eq!(ledger.level(), Level::Virtual);
        let spins = ledger.remarks().find(|r| r.lowers).expect("a remark");
        assert_eq!((spins.node, spins.count), (Some(1), 2));
    }
}
