//! The determinism level of a run, and the diagnostics that explain it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Limit on the distinct diagnostics. Their messages can quote the arguments of system calls.
const MAX_DIAGNOSTICS: usize = 1000;
/// Limit on the running tests, and on the tests of one diagnostic.
const MAX_TESTS: usize = 100;

/// The degree of determinism of a run, ordered from least to most deterministic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Determinism {
    /// The run uses real time and is not reproducible.
    Real,
    /// Time is simulated and scheduling is seeded, but nondeterminism may remain.
    Virtual,
    /// The same seed reproduces the run byte for byte.
    Exact,
}

impl Determinism {
    /// Returns the name used in reports and documentation.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Real => "real",
            Self::Virtual => "virtual",
            Self::Exact => "exact",
        }
    }
}

impl fmt::Display for Determinism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A deduplicated diagnostic about a program's behavior or a limitation of the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnostic {
    /// The affected node, or `None` if the diagnostic applies to all nodes.
    pub node: Option<usize>,
    /// The message, as a sentence without a trailing period.
    pub message: String,
    /// The number of occurrences.
    pub count: u64,
    /// The consequence for the result of the run.
    pub impact: Impact,
    /// The tests during which a refusal has occurred. `None` stands for any other time.
    pub tests: BTreeSet<Option<String>>,
}

/// The consequence of a diagnostic for the result of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Impact {
    /// The program may behave differently than on Linux, which can explain a failure.
    Difference,
    /// A replay may differ.
    Nondeterminism,
    /// A fault spared something that a real one could have hit, which can hide a failure.
    BlindSpot,
    /// The program was denied a feature of Linux, so its failure may not be its own fault.
    Refusal,
}

/// A collection of diagnostics, deduplicated and counted by node and message.
#[derive(Debug, Clone, Default)]
pub struct Diagnostics {
    /// The occurrences by node and message.
    entries: BTreeMap<(Option<usize>, String), Occurrences>,
    /// The tests that are running, each after its node, as far as their runners report them.
    running_tests: BTreeSet<(usize, String)>,
}

/// The occurrences of one message on one node.
#[derive(Debug, Clone)]
struct Occurrences {
    count: u64,
    impact: Impact,
    tests: BTreeSet<Option<String>>,
}

impl Diagnostics {
    /// Records a possible source of nondeterminism.
    pub fn record_nondeterminism(&mut self, node: Option<usize>, message: impl Into<String>) {
        self.add(node, message.into(), Impact::Nondeterminism);
    }

    /// Records a difference from Linux that does not affect the determinism level.
    pub fn record_note(&mut self, node: Option<usize>, message: impl Into<String>) {
        self.add(node, message.into(), Impact::Difference);
    }

    /// Records a limit of the simulation that may have hidden a failure.
    pub fn record_blind_spot(&mut self, node: usize, message: impl Into<String>) {
        self.add(Some(node), message.into(), Impact::BlindSpot);
    }

    /// Records that a program was denied a feature of Linux.
    pub fn record_refusal(&mut self, node: usize, message: impl Into<String>) {
        self.add(Some(node), message.into(), Impact::Refusal);
    }

    /// Records that a test of `node` has started or ended.
    pub fn set_test_running(&mut self, node: usize, name: &str, is_running: bool) {
        let test = (node, name.to_owned());
        if !is_running {
            self.running_tests.remove(&test);
        } else if self.running_tests.len() < MAX_TESTS {
            self.running_tests.insert(test);
        }
    }

    /// Returns [`Determinism::Exact`], or `Determinism::Virtual` if any nondeterminism was
    /// recorded.
    #[must_use]
    pub fn determinism(&self) -> Determinism {
        let has_nondeterminism = self
            .entries
            .values()
            .any(|occurrences| occurrences.impact == Impact::Nondeterminism);
        if has_nondeterminism {
            Determinism::Virtual
        } else {
            Determinism::Exact
        }
    }

    /// Returns all diagnostics, sorted by node and message.
    pub fn iter(&self) -> impl Iterator<Item = Diagnostic> + '_ {
        self.entries
            .iter()
            .map(|((node, message), occurrences)| Diagnostic {
                node: *node,
                message: message.clone(),
                count: occurrences.count,
                impact: occurrences.impact,
                tests: occurrences.tests.clone(),
            })
    }

    fn add(&mut self, node: Option<usize>, mut message: String, impact: Impact) {
        tracing::debug!(node, ?impact, "{message}");
        if self.entries.len() >= MAX_DIAGNOSTICS
            && !self.entries.contains_key(&(node, message.clone()))
        {
            let kind = match impact {
                Impact::Difference => "differences from Linux",
                Impact::Nondeterminism => "sources of nondeterminism",
                Impact::Refusal => "refused calls",
                Impact::BlindSpot => "changes that a power loss cannot undo",
            };
            message = format!("had further {kind}, which are not listed");
        }

        let occurrences = self.entries.entry((node, message)).or_insert(Occurrences {
            count: 0,
            impact,
            tests: BTreeSet::new(),
        });
        occurrences.count += 1;
        if impact != Impact::Refusal {
            return;
        }

        let running = self
            .running_tests
            .iter()
            .filter(|(other, _)| Some(*other) == node);
        let tests = Vec::from_iter(running.map(|(_, name)| Some(name.clone())));
        if tests.is_empty() || occurrences.tests.len() >= MAX_TESTS {
            occurrences.tests.insert(None);
        } else {
            occurrences.tests.extend(tests);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_duplicates_and_lowers_determinism() {
        let mut diagnostics = Diagnostics::default();
        diagnostics.record_note(Some(0), "a socket to the outside was refused");
        assert_eq!(diagnostics.determinism(), Determinism::Exact);
        diagnostics.record_nondeterminism(Some(1), "it spins");
        diagnostics.record_nondeterminism(Some(1), "it spins");
        assert_eq!(diagnostics.determinism(), Determinism::Virtual);
        let spins = diagnostics
            .iter()
            .find(|diagnostic| diagnostic.impact == Impact::Nondeterminism)
            .expect("a diagnostic was recorded");
        assert_eq!(spins.node, Some(1));
        assert_eq!(spins.count, 2);
    }
}
