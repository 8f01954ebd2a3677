//! The record of one completed run of a campaign.

use std::collections::BTreeMap;

use checker::Verdict;
use serde::{Deserialize, Serialize};
use workloads::campaign::{AcceptedFinding, Injection};

use super::anomalies::Category;
use super::causes::Diagnosis;
use super::coverage::Coverage;
use super::finding::Finding;
use crate::document::{FindingKey, as_pairs};

/// The result of one campaign run.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RunRecord {
    /// The index of the run's cell in the manifest.
    pub cell: usize,
    /// The 0-based number of the run within its cell.
    pub number: u32,
    /// A hash of the program name, options and seed. It is also the name of the run's directory.
    pub id: String,
    /// The seed of the run.
    pub seed: String,
    /// See [`workloads::campaign::PlannedRun::plan_hash`].
    pub plan_hash: String,
    /// For a failed run, the JSON of its [`RunBasis`], with which a later campaign runs it again.
    ///
    /// [`RunBasis`]: workloads::campaign::RunBasis
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub basis: Option<String>,
    /// The number under which an earlier campaign has drawn the run, if it now has another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drawn_as: Option<u32>,
    /// The faults that were enabled.
    pub faults: Vec<String>,
    /// Those that took effect, unless that holds for all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_faults: Option<Vec<String>>,
    /// The verdict of the run.
    pub verdict: Verdict,
    /// Whether the run failed but did not fail again when it was retried.
    pub flaky: bool,
    /// Whether the verdict is unknown only because the run exercised too little.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub untested: bool,
    /// Whether the verdict may be unknown because of the machine. A resume repeats such a run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub machine_failed: bool,
    /// The finding that kept the run from passing. The others are listed as its consequences.
    pub symptom: FindingKey,
    /// A one-sentence description of the cause.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub summary: String,
    /// Every finding of a failed run, with the summary of its first occurrence.
    #[serde(with = "as_pairs")]
    pub anomalies: BTreeMap<FindingKey, String>,
    /// The assertions in the programs, and whether the run has satisfied each.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub assertions: BTreeMap<String, bool>,
    /// The event that the faults have followed, if they were aimed at one and it has occurred.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<String>,
    /// The only fault and its role, if the run belongs to the table of roles and faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub injection: Option<Injection>,
    /// Whether this is a baseline that did not pass, so that its cell has no other runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_baseline: bool,
    /// The seconds after which a passing run recovered, if that was late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub late_s: Option<u64>,
    /// The results of the reruns, if the failure was new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// The number of pairs of an event and a fault that the run was chosen from.
    #[serde(default)]
    pub pair_count: usize,
    /// The work and the faults of the run.
    pub coverage: Coverage,
    /// The hash of the journal, if the run is deterministic.
    pub journal_hash: String,
    /// The wall-clock duration of the run, in milliseconds.
    pub wall_ms: u64,
    /// The time at which it ended, in milliseconds since the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_ms: Option<i64>,
}

impl RunRecord {
    /// Returns whether this record replaces `other`, which describes the same run. A run that the
    /// machine has spoiled yields to any other. Otherwise the worse verdict is kept.
    #[must_use]
    pub fn outranks(&self, other: &Self) -> bool {
        (!self.machine_failed, self.verdict, self) > (!other.machine_failed, other.verdict, other)
    }

    /// Returns the faults that took effect.
    #[must_use]
    pub fn effective_faults(&self) -> &[String] {
        self.effective_faults.as_ref().unwrap_or(&self.faults)
    }

    /// Returns the symptom, as far as it identifies a finding.
    pub(super) fn finding_key(&self) -> FindingKey {
        // An outage hits whichever line happens to run.
        if Category::new(self.verdict, &self.symptom.kind) == Category::Outage {
            return FindingKey::from_kind(&self.symptom.kind);
        }
        self.symptom.clone()
    }

    /// Returns the finding of a failed run, as far as the run itself shows it.
    pub(super) fn finding(&self) -> Finding {
        let diagnosis = self.diagnosis.as_ref();
        let faults = diagnosis.map_or(&self.faults, |diagnosis| &diagnosis.faults);
        Finding::new(self.finding_key(), faults)
    }

    /// Returns whether the run has failed in a way that none of the `accepted` findings can cover.
    #[must_use]
    pub fn has_new_failure(&self, accepted: &[AcceptedFinding]) -> bool {
        let finding = self.finding();
        let may_cover = |entry| Finding::from(entry).may_cover(&finding);
        self.verdict == Verdict::Invalid && !accepted.iter().any(may_cover)
    }

    /// Returns the summary of the symptom.
    #[must_use]
    pub fn headline(&self) -> &str {
        self.anomalies.get(&self.symptom).unwrap_or(&self.summary)
    }
}
