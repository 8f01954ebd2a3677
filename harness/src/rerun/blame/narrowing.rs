//! Narrows the definition of "the same failure" until a turning point appears.
//!
//! A common bug makes most continuations fail sooner or later, wherever they branch off. The
//! failure at hand still has a cause. To find it, the search is repeated, and counts only the
//! failures that occur close to the original one. Each repetition reuses all earlier samples.

use super::search::{BATCH_SAMPLES, Finding, Tally, TurningPointSearch};

/// The divisors of the horizon that give the tolerances, in the order in which they are tried.
const TOLERANCE_DIVISORS: [u64; 2] = [5, 25];
/// A tolerance is skipped if the next one discounts at most this many failures after the rise.
const MAX_DISCOUNTED_FAILURES: usize = 3;
/// The number of new samples after which the steepness of a rise is judged.
const MIN_STEEPNESS_SAMPLES: usize = 32;
/// A tolerance is also skipped if the failure rate rises by less than this. Confirming such a rise
/// takes about 200 samples, and often fails.
const MIN_RISE: f64 = 0.4;

/// The number of continuations that test whether the failure is likely from the start.
const START_SAMPLES: u32 = 8;
/// The failure is likely from the start if at most this many of the `START_SAMPLES` pass.
const MAX_START_PASSES: u32 = 1;

/// The outcome of one continuation.
#[derive(Debug)]
struct Sample {
    point: u64,
    /// The time between its failure and the original one, if it failed in the same way.
    distance_ns: Option<u64>,
}

/// A search for the turning point, with a shrinking tolerance for the time of the failure.
#[derive(Debug)]
pub struct NarrowingSearch {
    /// The search at the current tolerance.
    pub search: TurningPointSearch,
    /// The greatest distance from the original violation at which a failure counts. `None` as long
    /// as every failure counts.
    pub tolerance_ns: Option<u64>,
    /// The outcomes of all continuations before the tolerance was first narrowed.
    pub initial_tally: Option<Tally>,
    /// If set, the first point is sampled before the search, which is skipped if nearly all of
    /// those continuations fail. Holds their outcomes until too many have passed.
    pub start_tally: Option<Tally>,
    /// The remaining tolerances.
    tolerances_ns: std::vec::IntoIter<u64>,
    /// The arguments of each call to [`Self::record`].
    samples: Vec<Sample>,
    /// The number of samples when the tolerance was last narrowed.
    narrowed_at: Option<usize>,
}

impl NarrowingSearch {
    /// Wraps a search that has no samples yet. Without `horizon_ns`, it is never narrowed.
    #[must_use]
    pub fn new(search: TurningPointSearch, horizon_ns: Option<u64>) -> Self {
        debug_assert!(search.tallies().is_empty());
        let tolerances_ns = match horizon_ns {
            Some(horizon_ns) => TOLERANCE_DIVISORS
                .map(|divisor| horizon_ns / divisor)
                .to_vec(),
            None => Vec::new(),
        };
        Self {
            search,
            tolerance_ns: None,
            initial_tally: None,
            start_tally: None,
            tolerances_ns: tolerances_ns.into_iter(),
            samples: Vec::new(),
            narrowed_at: None,
        }
    }

    /// Records one continuation from `point`. If it failed like the original run, `distance_ns` is
    /// the time between the two failures.
    pub fn record(&mut self, point: u64, distance_ns: Option<u64>) {
        if let Some(tally) = &mut self.start_tally {
            let has_failed = distance_ns.is_some();
            tally.record(has_failed);
            self.search.record(point, has_failed);
            return;
        }

        self.samples.push(Sample { point, distance_ns });
        let tolerance_ns = self.tolerance_ns.unwrap_or(u64::MAX);
        let counts_as_failure = distance_ns.is_some_and(|distance_ns| distance_ns <= tolerance_ns);
        self.search.record(point, counts_as_failure);
    }

    /// Returns the finding that the samples so far support.
    #[must_use]
    pub fn finding(&self) -> Finding {
        match self.start_tally {
            Some(tally) if tally.runs >= START_SAMPLES && tally.passes() <= MAX_START_PASSES => {
                Finding::LikelyFromStart
            }
            _ => self.search.finding(),
        }
    }

    /// Narrows the tolerance if necessary, and returns [`TurningPointSearch::next_batch`].
    pub fn next_batch(&mut self) -> Vec<u64> {
        if let Some(tally) = self.start_tally {
            if tally.passes() <= MAX_START_PASSES {
                let missing_samples = START_SAMPLES.saturating_sub(tally.runs) as usize;
                return vec![0; missing_samples.min(BATCH_SAMPLES)];
            }
            self.start_tally = None;
            self.search.clear();
        }

        while self.search.lacks_turning_point()
            || self.can_skip_tolerance()
            || self.is_rise_shallow()
        {
            let Some(tolerance_ns) = self.tolerances_ns.next() else {
                break;
            };
            self.narrow_to(tolerance_ns);
        }
        self.search.next_batch()
    }

    /// Restarts the search with a new tolerance, and counts all samples again.
    fn narrow_to(&mut self, tolerance_ns: u64) {
        let samples = std::mem::take(&mut self.samples);
        if self.initial_tally.is_none() {
            let mut tally = Tally::default();
            for sample in &samples {
                tally.record(sample.distance_ns.is_some());
            }
            self.initial_tally = Some(tally);
        }

        self.tolerance_ns = Some(tolerance_ns);
        self.narrowed_at = Some(samples.len());
        self.search.clear();
        for sample in samples {
            self.record(sample.point, sample.distance_ns);
        }
    }

    /// Returns whether the failure rate at a narrowed tolerance rises only gradually.
    fn is_rise_shallow(&self) -> bool {
        let Some(old_samples) = self.narrowed_at else {
            return false;
        };
        let new_samples = self.samples.len() - old_samples;
        new_samples >= MIN_STEEPNESS_SAMPLES
            && self.search.local_rise().is_some_and(|rise| rise < MIN_RISE)
    }

    /// Returns whether the next tolerance still counts nearly all failures after the rise. It then
    /// lowers only the rate before the rise, and a steeper rise needs fewer samples.
    fn can_skip_tolerance(&self) -> bool {
        let Some(current_ns) = self.tolerance_ns else {
            return false;
        };
        let Some(&next_ns) = self.tolerances_ns.as_slice().first() else {
            return false;
        };
        let Some(rise_start) = self.search.last_unlikely_point() else {
            return false;
        };

        let discounted_failures = self
            .samples
            .iter()
            .filter(|sample| sample.point > rise_start)
            .filter_map(|sample| sample.distance_ns)
            .filter(|&distance_ns| next_ns < distance_ns && distance_ns <= current_ns)
            .count();
        discounted_failures <= MAX_DISCOUNTED_FAILURES
    }
}
