//! Groups the runs that have one symptom by the faults that cause it.
//!
//! Only a new failure is diagnosed. Whether it is new depends only on runs with lower numbers, and
//! a worker that has yet to hear of them diagnoses too much, but never too little. The groups
//! ignore those surplus results, so they are the same for any order and any sharding of the runs.

use std::collections::BTreeMap;

use checker::Verdict;
use checker::formatting::{format_list, pluralize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::run_record::RunRecord;
use crate::document::{FindingKey, as_pairs};

/// The number of runs after which a symptom is known, whatever their faults.
const MAX_DIAGNOSED_RUNS: usize = 3;

/// The results of rerunning a failure.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The fewest kinds of fault with which the run has failed in the same way.
    pub faults: Vec<String>,
    /// The seconds after which it recovers if it gets more time than the user has allowed.
    pub recovers_after_s: Option<u64>,
}

/// The faults of the first runs with each symptom in one cell, by run number.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct KnownFailures(#[serde(with = "as_pairs")] BTreeMap<FindingKey, Vec<(u32, Vec<String>)>>);

impl KnownFailures {
    /// Adds a run, if it has failed.
    pub fn insert(&mut self, run: &RunRecord) {
        if run.verdict == Verdict::Invalid {
            let runs = self.0.entry(run.symptom.clone()).or_default();
            runs.push((run.number, run.faults.clone()));
            runs.sort();
            runs.truncate(MAX_DIAGNOSED_RUNS);
        }
    }

    /// Returns whether the earlier runs leave a failure unexplained.
    #[must_use]
    pub fn is_new(&self, run: &RunRecord) -> bool {
        let mut earlier = self
            .0
            .get(&run.symptom)
            .into_iter()
            .flatten()
            .filter(|(number, _)| *number < run.number);
        earlier.clone().count() < MAX_DIAGNOSED_RUNS
            && !earlier.any(|(_, faults)| is_subset(faults, &run.faults))
    }
}

/// Faults that are enough to cause a symptom.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Trigger {
    /// The kinds of fault, apart from those that the scenario schedules itself.
    pub faults: Vec<String>,
    /// The only role that they have hit, if there is one.
    pub role: Option<String>,
    /// The event that they have followed in the first run, if they were aimed.
    pub event: Option<String>,
    /// The number of runs that had these faults, and none of the earlier groups.
    pub runs: usize,
    /// The number of those runs whose faults were not aimed at that role or event.
    pub unaimed_runs: usize,
    /// The ID of the first run.
    pub id: String,
    /// The seconds after which that run recovers without the user's deadline, if it does.
    pub recovers_after_s: Option<u64>,
}

impl Trigger {
    /// Groups failed runs, which are ordered by number.
    pub(super) fn from_runs(runs: &[&RunRecord]) -> Vec<Self> {
        let mut known = KnownFailures::default();
        let mut candidates = Vec::new();
        for run in runs.iter().filter(|run| run.verdict == Verdict::Invalid) {
            let diagnosis = run.diagnosis.as_ref().filter(|_| known.is_new(run));
            known.insert(run);
            let trigger = Self {
                faults: diagnosis.map_or(&run.faults, |found| &found.faults).clone(),
                role: run
                    .injection
                    .as_ref()
                    .map(|injection| injection.role.clone()),
                event: run.event.clone(),
                runs: 1,
                unaimed_runs: 0,
                id: run.id.clone(),
                recovers_after_s: diagnosis.and_then(|found| found.recovers_after_s),
            };
            candidates.push(trigger);
        }
        Self::merge(candidates)
    }

    /// Adds each group to the first one that explains it. The simplest come first.
    pub(super) fn merge(mut candidates: Vec<Self>) -> Vec<Self> {
        candidates.sort_by_key(|trigger| (trigger.faults.len(), trigger.role.is_none()));

        let mut triggers: Vec<Self> = Vec::new();
        for candidate in candidates {
            match triggers
                .iter_mut()
                .find(|trigger| trigger.explains(&candidate))
            {
                Some(trigger) => trigger.absorb(&candidate),
                None => triggers.push(candidate),
            }
        }
        triggers
    }

    fn absorb(&mut self, other: &Self) {
        self.runs += other.runs;
        if self.aim() == other.aim() {
            self.unaimed_runs += other.unaimed_runs;
        } else if self.aim().is_some() {
            self.unaimed_runs += other.runs;
        }
    }

    /// Returns the words that say where the faults were aimed, as in `of worker`.
    fn aim(&self) -> Option<String> {
        match (&self.role, &self.event) {
            _ if self.faults.is_empty() => None,
            (Some(role), _) => Some(format!("of {role}")),
            (_, Some(event)) => Some(format!("just after `{event}`")),
            _ => None,
        }
    }

    fn explains(&self, other: &Self) -> bool {
        let fits_role = self.faults.is_empty() || other.role.is_none() || self.role == other.role;
        fits_role && self.has_only_faults_of(other)
    }

    pub(super) fn has_only_faults_of(&self, other: &Self) -> bool {
        is_subset(&self.faults, &other.faults)
    }

    /// Returns a phrase such as `kill of worker (3 runs)`.
    #[must_use]
    pub fn describe(&self) -> String {
        let kinds = format_list(&self.faults);
        let faults = match self.aim() {
            Some(aim) => format!("{kinds} {aim}"),
            None if self.faults.is_empty() => "no random fault".to_owned(),
            None => kinds.clone(),
        };
        let mut runs = pluralize(self.runs - self.unaimed_runs, "run");
        if self.unaimed_runs > 0 {
            runs += &format!(", and {} more with {kinds}", self.unaimed_runs);
        }
        match self.recovers_after_s {
            Some(seconds) => {
                format!("{faults} ({runs}, recovered after {seconds} s with a longer `recovery`)")
            }
            None => format!("{faults} ({runs})"),
        }
    }
}

fn is_subset(faults: &[String], others: &[String]) -> bool {
    faults.iter().all(|fault| others.contains(fault))
}
