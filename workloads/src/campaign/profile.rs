//! The behavior of a scenario's programs without faults, which shows a campaign where to aim.

use std::collections::BTreeMap;
use std::fmt;

use checker::formatting::{format_truncated_list, pluralize};
use serde::{Deserialize, Serialize};

use super::calibration::round;
use crate::fault::Fault;

/// The work that the longest outage may cause. This takes a few seconds of CPU time.
const OUTAGE_TIME_SLICES: f64 = 30_000.0;

/// The range of the longest outage. Even a busy program gets one that outlasts an election.
const MAX_OUTAGE_S: (f64, f64) = (15.0, 240.0);

/// The work that the heaviest load may cause. This takes up to a minute of CPU time.
const LOAD_TIME_SLICES: f64 = 1_000_000.0;

/// The shortest work, as a multiple of the time until the first operation succeeds. After a crash,
/// a cluster may need that time again.
const WORK_PER_WARM_UP: f64 = 5.0;

/// The maximum number of file names per directory and operation that count as separate events.
const MAX_NAMES_PER_DIRECTORY: usize = 8;

const MAX_LISTED_TIMEOUTS: usize = 6;

/// The observations of one run. They do not depend on the speed of the machine, so all shards of
/// a campaign plan the same runs.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Profile {
    /// The time that the tests or the workload took with simulated disks, in seconds.
    pub work_s: f64,
    /// The same time in a run whose syncs are instant, if that was measured.
    pub fast_work_s: Option<f64>,
    /// The part of that time which passed before the first operation succeeded.
    #[serde(default)]
    pub warm_up_s: f64,
    /// The number of packets during the tests.
    pub packets: u32,
    /// Whether the first node has left data in its directory.
    pub writes_files: bool,
    /// The number of events with each name, such as `redis: rename dump.rdb`.
    pub event_counts: BTreeMap<String, u64>,
    /// The timeouts that the programs have set, in seconds and in ascending order.
    pub timeouts_s: Vec<u64>,
    /// The number of times that a thread runs per second of virtual time.
    pub time_slices_per_s: f64,
    /// Whether an adapter has named a leader. Adapters need not support that request.
    pub has_named_leader: bool,
    /// A note about a loop that makes every run slow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_loop: Option<String>,
    /// The features that the programs were refused, and have worked without.
    pub refusals: Vec<String>,
}

impl Profile {
    /// Sets `event_counts`. If one operation hits many names in a directory, they are probably
    /// random. Their common start, which matches all of them, then takes their place.
    pub fn set_events(&mut self, counts: &BTreeMap<String, u64>) {
        let mut by_directory: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
        for name in counts.keys() {
            by_directory
                .entry(up_to_file_name(name))
                .or_default()
                .push(name);
        }

        self.event_counts.clear();
        for (start, names) in by_directory {
            for &name in &names {
                let is_merged = names.len() > MAX_NAMES_PER_DIRECTORY;
                let kind = if is_merged { start } else { name };
                *self.event_counts.entry(kind.to_owned()).or_default() += counts[name];
            }
        }
    }

    /// Returns the time that the work takes in a run that plans `fault`.
    pub(super) fn work_s_with(&self, fault: Fault) -> f64 {
        if fault == Fault::Power || fault.is_disk_fault() {
            self.work_s
        } else {
            self.fast_work_s.unwrap_or(self.work_s)
        }
    }

    /// Returns the factor by which runs must be longer, because the programs are slow to serve.
    pub(super) fn stretch(&self) -> f64 {
        (WORK_PER_WARM_UP * self.warm_up_s / self.work_s)
            .ceil()
            .max(1.0)
    }

    /// Returns whether any node has synced a file.
    pub(super) fn has_syncs(&self) -> bool {
        self.event_counts
            .keys()
            .any(|event| event.contains(": sync "))
    }

    /// Returns the longest outage that is worth its CPU time.
    pub(super) fn max_outage_s(&self) -> f64 {
        let (lowest_s, highest_s) = MAX_OUTAGE_S;
        (OUTAGE_TIME_SLICES / self.time_slices_per_s)
            .clamp(lowest_s, highest_s)
            .round()
    }

    /// Returns the length of the longest run that is worth its CPU time.
    pub(super) fn max_run_s(&self) -> f64 {
        4.0 * self.max_outage_s()
    }

    /// Returns the seconds of the usual load whose operations one run can afford.
    pub(super) fn max_load_s(&self) -> f64 {
        LOAD_TIME_SLICES / self.time_slices_per_s
    }
}

/// Returns the start of an event's name, such as `redis: rename data/` or `redis: sync `.
fn up_to_file_name(event: &str) -> &str {
    let after_verb = event.match_indices(' ').nth(1).map(|(index, _)| index);
    match event.rfind('/').or(after_verb) {
        Some(index) => &event[..=index],
        None => event,
    }
}

impl fmt::Display for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let work_s = self.fast_work_s.unwrap_or(self.work_s);
        write!(f, "{} s of work, ", round(work_s))?;
        write!(f, "{} of event", pluralize(self.event_counts.len(), "kind"))?;
        if !self.timeouts_s.is_empty() {
            let timeouts = self.timeouts_s.iter().map(|seconds| format!("{seconds} s"));
            write!(
                f,
                ", and timeouts of {}",
                format_truncated_list(timeouts, MAX_LISTED_TIMEOUTS)
            )?;
        }
        if let Some(note) = &self.clock_loop {
            write!(f, ". Note: {note}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_names_make_one_kind_of_event() {
        let mut counts = BTreeMap::from([("db: rename state".to_owned(), 1)]);
        for letter in 'a'..='z' {
            counts.insert(format!("db: rename parts/x{letter}"), 1);
            counts.insert(format!("db: sync y{letter}"), 2);
        }
        let mut profile = Profile::default();

        profile.set_events(&counts);

        let expected = [
            ("db: rename parts/", 26),
            ("db: rename state", 1),
            ("db: sync ", 52),
        ];
        let expected = expected.map(|(name, count)| (name.to_owned(), count));
        assert_eq!(profile.event_counts, expected.into());
    }
}
