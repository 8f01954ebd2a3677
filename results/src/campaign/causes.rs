//! Attributes each failed run of a cell to the faults that cause its anomaly.
//!
//! The runs are taken in the order of their numbers, and one that no earlier cause explains is
//! diagnosed. A worker that has yet to hear of earlier runs diagnoses too much, but never too
//! little. The causes ignore those surplus results, so they are the same for any order and any
//! sharding of the runs.

use std::collections::BTreeSet;

use checker::Verdict;
use serde::{Deserialize, Serialize};

use super::finding::{Finding, is_subset};
use super::records::Records;
use super::run_record::RunRecord;

/// The results of rerunning a failure.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The fewest kinds of fault with which the run has failed in the same way.
    pub faults: Vec<String>,
    /// The seconds after which it recovers if it gets more time than the user has allowed.
    pub recovers_after_s: Option<u64>,
}

/// Findings, each with the number of the first run that had it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Causes(Vec<(u32, Finding)>);

impl Causes {
    /// Returns the first finding of an earlier run that explains the failure of `run`.
    fn explain(&self, run: &RunRecord) -> Option<&Finding> {
        let key = run.finding_key();
        let explains = |(number, finding): &&(u32, Finding)| {
            *number < run.number
                && finding.key == key
                && is_subset(&finding.faults, run.effective_faults())
        };
        self.0.iter().find(explains).map(|(_, finding)| finding)
    }

    /// Adds the finding of a failed run, unless it is explained.
    fn add(&mut self, run: &RunRecord, finding: Finding) {
        if self.explain(run).is_none() {
            self.0.push((run.number, finding));
        }
    }
}

/// A run that did not pass, and the finding under which it counts.
pub(super) struct Attribution<'a> {
    pub(super) run: &'a RunRecord,
    pub(super) finding: Finding,
    /// The diagnosis, unless it is surplus.
    pub(super) diagnosis: Option<&'a Diagnosis>,
}

/// Attributes those `runs` of a cell that did not pass. They must be ordered by number.
pub(super) fn attribute<'a>(runs: &[&'a RunRecord]) -> Vec<Attribution<'a>> {
    let mut causes = Causes::default();
    let mut attributions = Vec::new();
    for &run in runs {
        let (finding, diagnosis) = match run.verdict {
            Verdict::Valid => continue,
            Verdict::Unknown => (Finding::new(run.symptom.clone(), &[]), None),
            Verdict::Invalid if let Some(cause) = causes.explain(run) => (cause.clone(), None),
            Verdict::Invalid => {
                causes.add(run, run.finding());
                (run.finding(), run.diagnosis.as_ref())
            }
        };
        attributions.push(Attribution {
            run,
            finding,
            diagnosis,
        });
    }

    // A later run may have shown that fewer faults are enough.
    causes.0.sort_by_key(|(_, cause)| cause.faults.len());
    for Attribution { finding, .. } in &mut attributions {
        let is_enough = |(_, cause): &&(u32, Finding)| {
            cause.key == finding.key && is_subset(&cause.faults, &finding.faults)
        };
        if let Some((_, cause)) = causes.0.iter().find(is_enough) {
            finding.clone_from(cause);
        }
    }
    attributions
}

/// The failures of a cell that are certain to explain later ones, whatever other runs will show.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct KnownFailures {
    /// The causes among the runs below `first_missing`.
    causes: Causes,
    first_missing: u32,
    /// Failures with all the faults of their runs, among which are those of their causes.
    bounds: Causes,
    /// The numbers of the runs that will not be started.
    #[serde(skip)]
    omitted: BTreeSet<u32>,
}

impl KnownFailures {
    /// Adds a run, which must be among the `records`.
    pub fn insert(&mut self, run: &RunRecord, records: &Records) {
        if run.verdict == Verdict::Invalid {
            self.bounds
                .add(run, Finding::new(run.finding_key(), &run.faults));
        }

        loop {
            match records.runs.get(&(run.cell, self.first_missing)) {
                Some(next) if next.verdict == Verdict::Invalid => {
                    self.causes.add(next, next.finding());
                }
                Some(next) if !next.machine_failed => {}
                _ if self.omitted.remove(&self.first_missing) => {}
                _ => break,
            }
            self.first_missing += 1;
        }
    }

    /// Records that the run with this number will not be started.
    pub fn omit(&mut self, number: u32) {
        self.omitted.insert(number);
    }

    /// Returns whether a failure needs a diagnosis.
    #[must_use]
    pub fn is_new(&self, run: &RunRecord) -> bool {
        self.causes.explain(run).is_none() && self.bounds.explain(run).is_none()
    }
}
