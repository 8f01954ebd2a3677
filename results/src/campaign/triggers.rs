//! Groups the runs of a finding by the role or the event at which their faults were aimed.

use checker::formatting::{format_list, pluralize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::causes::Attribution;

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
    /// Creates the group that has only this run.
    pub(super) fn new(attribution: &Attribution<'_>) -> Self {
        let run = attribution.run;
        let injection = run.injection.as_ref();
        Self {
            faults: attribution.finding.faults.clone(),
            role: injection.map(|injection| injection.role.clone()),
            event: run.event.clone(),
            runs: 1,
            unaimed_runs: 0,
            id: run.id.clone(),
            recovers_after_s: attribution
                .diagnosis
                .and_then(|found| found.recovers_after_s),
        }
    }

    /// Adds each group of a finding to the first one that explains it. Those with a role come
    /// first.
    pub(super) fn merge(mut candidates: Vec<Self>) -> Vec<Self> {
        candidates.sort_by_key(|trigger| trigger.role.is_none());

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
        self.faults.is_empty() || other.role.is_none() || self.role == other.role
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
