//! Narrows the definition of "the same failure" until a turning point appears.
//!
//! A common bug makes most continuations fail sooner or later, wherever they branch off. The
//! failure at hand still has a cause. To find it, the search is repeated, and counts only the
//! failures that occur close to the original one. Each repetition reuses all earlier samples.

use super::search::{Finding, Tally, TurningPointSearch};

/// The divisors of the horizon that give the tolerances, in the order in which they are tried.
const TOLERANCE_DIVISORS: [u64; 2] = [5, 25];
/// A tolerance is skipped if the next one discounts at most this many failures after the rise.
const MAX_DISCOUNTED_FAILURES: usize = 3;
/// The number of new samples after which the steepness of a rise is judged.
const MIN_STEEPNESS_SAMPLES: usize = 32;
/// A tolerance is also skipped if the failure rate rises by less than this. Confirming such a rise
/// takes about 200 samples, and often fails.
const MIN_RISE: f64 = 0.4;

/// The failure is likely from the start if at most one of this many continuations passes.
const START_SAMPLES: u32 = 8;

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
    samples: Vec<(u64, Option<u64>)>,
    /// The number of samples when the tolerance was last narrowed.
    narrowed_at: Option<usize>,
}

impl NarrowingSearch {
    /// Wraps a search that has no samples yet. Without `horizon_ns`, it is never narrowed.
    #[must_use]
    pub fn new(search: TurningPointSearch, horizon_ns: Option<u64>) -> Self {
        debug_assert!(search.tallies().is_empty());
        let tolerances = horizon_ns.map(|ns| TOLERANCE_DIVISORS.map(|divisor| ns / divisor));
        Self {
            search,
            tolerance_ns: None,
            initial_tally: None,
            start_tally: None,
            tolerances_ns: tolerances.map_or_else(Vec::new, Vec::from).into_iter(),
            samples: Vec::new(),
            narrowed_at: None,
        }
    }

    /// Records one continuation from `point`. If it failed like the original run, `distance_ns` is
    /// the time between the two failures.
    pub fn record(&mut self, point: u64, distance_ns: Option<u64>) {
        if let Some(tally) = &mut self.start_tally {
            (tally.runs, tally.failures) = (
                tally.runs + 1,
                tally.failures + u32::from(distance_ns.is_some()),
            );
            return self.search.record(point, distance_ns.is_some());
        }
        self.samples.push((point, distance_ns));
        let counts = distance_ns.is_some_and(|ns| self.tolerance_ns.is_none_or(|max| ns <= max));
        self.search.record(point, counts);
    }

    /// Returns the finding that the samples so far support.
    #[must_use]
    pub fn finding(&self) -> Finding {
        match self.start_tally {
            Some(it) if it.runs >= START_SAMPLES && it.runs - it.failures <= 1 => {
                Finding::LikelyFromStart
            }
            _ => self.search.finding(),
        }
    }

    /// Narrows the tolerance if necessary, and returns [`TurningPointSearch::next_batch`].
    pub fn next_batch(&mut self) -> Vec<u64> {
        if self
            .start_tally
            .take_if(|it| it.runs - it.failures > 1)
            .is_some()
        {
            self.search.clear();
        }
        if let Some(tally) = self.start_tally {
            return vec![0; START_SAMPLES.saturating_sub(tally.runs).min(2) as usize];
        }
        while (self.search.lacks_turning_point()
            || self.can_skip_tolerance()
            || self.is_rise_shallow())
            && let Some(tolerance_ns) = self.tolerances_ns.next()
        {
            let samples = std::mem::take(&mut self.samples);
            self.initial_tally.get_or_insert(Tally {
                runs: samples.len() as u32,
                failures: samples.iter().filter(|it| it.1.is_some()).count() as u32,
            });
            self.tolerance_ns = Some(tolerance_ns);
            self.narrowed_at = Some(samples.len());
            self.search.clear();
            for (point, distance_ns) in samples {
                self.record(point, distance_ns);
            }
        }
        self.search.next_batch()
    }

    /// Returns whether the failure rate at a narrowed tolerance rises only gradually.
    fn is_rise_shallow(&self) -> bool {
        let has_samples = |start| self.samples.len() - start >= MIN_STEEPNESS_SAMPLES;
        self.narrowed_at.is_some_and(has_samples)
            && self.search.local_rise().is_some_and(|rise| rise < MIN_RISE)
    }

    /// Returns whether the next tolerance still counts nearly all failures after the rise. It then
    /// lowers only the rate before the rise, and a steeper rise needs fewer samples.
    fn can_skip_tolerance(&self) -> bool {
        let (Some(current_ns), Some(&next_ns), Some(low)) = (
            self.tolerance_ns,
            self.tolerances_ns.as_slice().first(),
            self.search.last_unlikely_point(),
        ) else {
            return false;
        };
        let later = self.samples.iter().filter(|(point, _)| *point > low);
        let distances_ns = later.filter_map(|(_, distance_ns)| *distance_ns);
        let discounted = distances_ns.filter(|ns| next_ns < *ns && *ns <= current_ns);
        discounted.count() <= MAX_DISCOUNTED_FAILURES
    }
}
