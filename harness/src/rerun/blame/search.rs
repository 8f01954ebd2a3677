//! A noisy binary search for the point at which failure becomes likely.
//!
//! A point is the ID of the message at which continuations branch off. The failure probability
//! need not be monotone, because early continuations have more time to hit the bug in some other
//! way. The search therefore looks for the last crossing of a level:
//!
//! 1. Step back from the end of the run in growing strides until the rate is below the level
//!    (exponential search: Bentley and Yao, 1976), and bisect from there. Two equal outcomes are
//!    enough to move on. Other points, and the last two, are classified by a truncated sequential
//!    probability ratio test (Wald, 1945).
//! 2. Take the two closest points around the crossing whose failure rates differ clearly. If they
//!    are far apart, or the later one is the violation itself, repeat with the next level.
//! 3. Confirm both points with more samples, and sample a few earlier points for the plot.
//!
//! Each step is derived from all samples so far, so the search backtracks if a confirmation
//! overturns a classification. The batches do not depend on timing or on the number of CPUs.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The factor by which the distance from the end grows in the exponential search.
const STRIDE_FACTOR: u64 = 4;
/// The distance from the end at which the exponential search starts, in messages.
const MIN_STRIDE: u64 = 16;
/// The failure rates whose crossings are searched, in order. The first finds a rise to near
/// certainty even if the bug is common. The second finds a rise from rare to frequent.
const LEVELS: [f64; 2] = [0.65, 0.3];
/// A point is classified once its failures differ by this much from the count at the level.
const DECISIVE_EXCESS: f64 = 1.5;
/// Number of samples for a new point.
const INITIAL_SAMPLES: u32 = 2;
/// Number of samples that one batch adds to a point that is not settled yet.
pub(super) const BATCH_SAMPLES: usize = 2;
/// A point is classified after this many samples in any case.
const MAX_CLASSIFICATION_SAMPLES: u32 = 10;
/// After this many samples, the search confirms the best rise so far instead of refining it.
const MAX_LOCATING_SAMPLES: u32 = 130;
/// Number of samples on each side that confirm a steep rise.
const MIN_CONFIRMATION_SAMPLES: u32 = 16;
/// Number of samples on each side after which a rise is confirmed or rejected.
const CONFIRMATION_SAMPLES: u32 = 24;
/// The smallest rise that is reported, in standard errors. It is high because many pairs of points
/// are compared. A rise from 0% to 40% or from 25% to 75% just qualifies.
const MIN_Z_SCORE: f64 = 3.4;
/// A rise is gradual if it takes more than a tenth of the run and more than this many messages.
const MAX_SUDDEN_MESSAGES: u64 = 8;
/// Number of evenly spaced points that are sampled for the plot.
const PLOT_POINTS: u64 = 4;
/// Number of samples for each of the `PLOT_POINTS`.
const PLOT_SAMPLES: u32 = 4;

/// The outcomes of the continuations from one point.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Tally {
    /// Number of continuations.
    pub runs: u32,
    /// Number of continuations that failed like the original run.
    pub failures: u32,
}

impl Tally {
    /// Counts one continuation.
    pub(super) fn record(&mut self, has_failed: bool) {
        self.runs += 1;
        if has_failed {
            self.failures += 1;
        }
    }

    /// Returns the number of continuations that did not fail like the original run.
    pub(super) fn passes(self) -> u32 {
        self.runs - self.failures
    }

    fn rate(self) -> f64 {
        f64::from(self.failures) / f64::from(self.runs)
    }

    fn is_classified(self, level: f64) -> bool {
        let excess = f64::from(self.failures) - f64::from(self.runs) * level;
        excess.abs() >= DECISIVE_EXCESS || self.runs >= MAX_CLASSIFICATION_SAMPLES
    }

    /// Returns whether all outcomes agree. A few passing runs do not count for a low `level`,
    /// because they are also common when the failure rate is above it.
    fn is_unanimous(self, level: f64) -> bool {
        self.failures == self.runs || (self.failures == 0 && level > 0.5)
    }

    /// Returns whether the rate of `later` is clearly higher, by a two-proportion z-test.
    fn rises_to(self, later: Self, evidence: Evidence) -> bool {
        let samples = match evidence {
            Evidence::Projected => CONFIRMATION_SAMPLES,
            Evidence::Sampled => self.runs.min(later.runs),
        };
        let pooled = self.rate().midpoint(later.rate());
        let variance = 2.0 * pooled * (1.0 - pooled) / f64::from(samples);
        samples >= MIN_CONFIRMATION_SAMPLES
            && later.rate() - self.rate() > MIN_Z_SCORE * variance.sqrt()
    }
}

/// The basis on which two failure rates are compared.
#[derive(Debug, Clone, Copy)]
enum Evidence {
    /// Assumes that both rates hold up in `CONFIRMATION_SAMPLES` samples.
    Projected,
    /// Uses only the samples that were taken.
    Sampled,
}

/// Two points between which the failure rate rises.
#[derive(Clone, Copy, PartialEq)]
struct Rise {
    first: u64,
    last: u64,
}

impl Rise {
    /// Returns the distance between the points, in messages.
    fn width(self) -> u64 {
        self.last - self.first
    }
}

/// The result of a search. The fields are points.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Finding {
    /// Failure becomes likely between two points that are close together.
    TurningPoint(u64, u64),
    /// Failure becomes likely between two points that are far apart.
    Gradual(u64, u64),
    /// Failure is likely at every sampled point, including the first message.
    LikelyFromStart,
    /// The samples support none of the other findings.
    Inconclusive,
}

/// The state of a search over the points `0..=end`.
#[derive(Debug)]
pub struct TurningPointSearch {
    violation: u64,
    end: u64,
    tallies: BTreeMap<u64, Tally>,
}

impl TurningPointSearch {
    /// Creates a search in a run whose violation is detected at the point `violation`.
    #[must_use]
    pub fn new(violation: u64, end: u64) -> Self {
        Self {
            violation,
            end,
            tallies: BTreeMap::new(),
        }
    }

    /// Records the outcome of one continuation from `point`.
    pub fn record(&mut self, point: u64, has_failed: bool) {
        self.tallies.entry(point).or_default().record(has_failed);
    }

    /// Forgets all outcomes.
    pub(super) fn clear(&mut self) {
        self.tallies.clear();
    }

    /// Returns the outcomes at each sampled point.
    #[must_use]
    pub fn tallies(&self) -> &BTreeMap<u64, Tally> {
        &self.tallies
    }

    /// Returns the starting point of each continuation to run next. Their outcomes must be recorded
    /// before the next call. An empty batch ends the search.
    #[must_use]
    pub fn next_batch(&self) -> Vec<u64> {
        if let Some(batch) = self.locate_rise() {
            return batch;
        }

        // Without a rise, test whether the failure is likely from the start.
        let rise = self
            .best_rise(Evidence::Projected)
            .unwrap_or(Rise { first: 0, last: 0 });
        // Small batches, so that no samples are wasted on a rise that turns out to be noise.
        let mut batch = Vec::new();
        for point in [rise.first, rise.last] {
            batch.extend(self.top_up(point, CONFIRMATION_SAMPLES).take(BATCH_SAMPLES));
        }
        if !batch.is_empty() && self.best_rise(Evidence::Sampled) != Some(rise) {
            return batch;
        }

        self.plot_batch(rise.first)
    }

    /// Returns the samples that the plot still lacks before `rise_start`.
    fn plot_batch(&self, rise_start: u64) -> Vec<u64> {
        let mut batch = Vec::new();
        for index in 0..PLOT_POINTS {
            let point = self.end * index / PLOT_POINTS;
            // In a very short run, several of the points coincide.
            if point < rise_start && !batch.contains(&point) {
                batch.extend(self.top_up(point, PLOT_SAMPLES));
            }
        }
        batch
    }

    /// Returns whether the search has run out of candidates for a turning point. Further samples
    /// would only confirm one of the other findings.
    pub(super) fn lacks_turning_point(&self) -> bool {
        self.locate_rise().is_none() && !self.has_sudden_rise()
    }

    /// Returns the last point whose failure rate is not above the highest of the `LEVELS`.
    pub(super) fn last_unlikely_point(&self) -> Option<u64> {
        self.last_below(LEVELS[0])
    }

    /// Returns the difference between the pooled failure rates just after and just before
    /// [`Self::last_unlikely_point`], or `None` if one side has no samples.
    pub(super) fn local_rise(&self) -> Option<f64> {
        let low = self.last_unlikely_point()?;
        let width = self.max_sudden_messages();
        let rate_after = self.pooled_rate(low + 1..=low + width)?;
        let rate_before = self.pooled_rate(low.saturating_sub(width)..=low)?;
        Some(rate_after - rate_before)
    }

    /// Returns the failure rate of all samples at `points`, or `None` if there are none.
    fn pooled_rate(&self, points: RangeInclusive<u64>) -> Option<f64> {
        let mut sum = Tally::default();
        for (_, tally) in self.tallies.range(points) {
            sum.runs += tally.runs;
            sum.failures += tally.failures;
        }
        (sum.runs > 0).then(|| sum.rate())
    }

    /// Returns the finding that the samples so far support.
    #[must_use]
    pub fn finding(&self) -> Finding {
        match self.best_rise(Evidence::Sampled) {
            Some(rise) if !self.is_sudden(rise) => Finding::Gradual(rise.first, rise.last),
            // The violation itself is the answer only after an earlier rise has been ruled out.
            Some(rise) if rise.last >= self.violation && !self.next_batch().is_empty() => {
                Finding::Inconclusive
            }
            Some(rise) => Finding::TurningPoint(rise.first, rise.last),
            None if self.is_always_likely() && self.tally(0).runs >= CONFIRMATION_SAMPLES => {
                Finding::LikelyFromStart
            }
            None => Finding::Inconclusive,
        }
    }

    fn tally(&self, point: u64) -> Tally {
        self.tallies.get(&point).copied().unwrap_or_default()
    }

    /// Repeats `point` once for each sample that it lacks to have `runs` of them.
    fn top_up(&self, point: u64, runs: u32) -> impl Iterator<Item = u64> + use<> {
        std::iter::repeat_n(point, runs.saturating_sub(self.tally(point).runs) as usize)
    }

    fn last_below(&self, level: f64) -> Option<u64> {
        self.tallies
            .iter()
            .rfind(|(_, tally)| tally.rate() <= level)
            .map(|(point, _)| *point)
    }

    fn is_always_likely(&self) -> bool {
        LEVELS.iter().any(|level| self.last_below(*level).is_none())
    }

    fn max_sudden_messages(&self) -> u64 {
        MAX_SUDDEN_MESSAGES.max(self.end / 10)
    }

    fn is_sudden(&self, rise: Rise) -> bool {
        rise.width() <= self.max_sudden_messages()
    }

    fn has_sudden_rise(&self) -> bool {
        self.best_rise(Evidence::Projected)
            .is_some_and(|rise| self.is_sudden(rise))
    }

    /// Returns the next batch of the search for a rise through any of the `LEVELS`.
    fn locate_rise(&self) -> Option<Vec<u64>> {
        let samples: u32 = self.tallies.values().map(|tally| tally.runs).sum();
        if samples >= MAX_LOCATING_SAMPLES && self.has_sudden_rise() {
            return None;
        }

        for level in LEVELS {
            if let Some(batch) = self.locate_crossing(level) {
                return Some(batch);
            }
            if self
                .early_turning_point(level, Evidence::Projected)
                .is_some()
            {
                break;
            }
        }
        None
    }

    /// Returns the next batch of the exponential search or of the bisection, unless both are done.
    fn locate_crossing(&self, level: f64) -> Option<Vec<u64>> {
        // The points on either side of the crossing, as far as they are known.
        let low = self.last_below(level);
        let after_low = low.map_or(0, |low| low + 1);
        let high = self
            .tallies
            .range(after_low..)
            .next()
            .map(|(point, _)| *point);

        let new_point = self.next_point_between(low, high);
        let is_final = new_point.is_none();
        for side in [low, high] {
            let Some(point) = side else {
                continue;
            };
            let tally = self.tally(point);
            let is_settled = tally.is_classified(level) || (!is_final && tally.is_unanimous(level));
            if !is_settled {
                return Some(vec![point; BATCH_SAMPLES]);
            }
        }

        new_point.map(|point| vec![point; INITIAL_SAMPLES as usize])
    }

    /// Returns the point that narrows down a crossing, or `None` if no point is left to try.
    fn next_point_between(&self, low: Option<u64>, high: Option<u64>) -> Option<u64> {
        match (low, high) {
            (None, None) => Some(self.end),
            // Exponential search.
            (None, Some(high)) if high > 0 => {
                let distance = ((self.end - high) * STRIDE_FACTOR).max(MIN_STRIDE);
                Some(self.end.saturating_sub(distance))
            }
            // Bisection.
            (Some(low), Some(high)) if high - low > 1 => Some(low.midpoint(high)),
            _ => None,
        }
    }

    /// Returns the rise to report.
    fn best_rise(&self, evidence: Evidence) -> Option<Rise> {
        for level in LEVELS {
            if let Some(rise) = self.early_turning_point(level, evidence) {
                return Some(rise);
            }
        }

        if self.is_always_likely() {
            return None;
        }
        LEVELS
            .into_iter()
            .rev()
            .find_map(|level| self.narrowest_rise(level, evidence))
    }

    /// Returns the rise through `level` if it is sudden and precedes the violation.
    fn early_turning_point(&self, level: f64, evidence: Evidence) -> Option<Rise> {
        self.narrowest_rise(level, evidence)
            .filter(|rise| self.is_sudden(*rise) && rise.last < self.violation)
    }

    /// Returns the closest pair of points around the last crossing of `level` whose failure rate
    /// rises clearly.
    fn narrowest_rise(&self, level: f64, evidence: Evidence) -> Option<Rise> {
        let low = self.last_below(level)?;
        let rises = self.tallies.range(..=low).filter_map(|(&first, before)| {
            let (&last, _) = self
                .tallies
                .range(low + 1..)
                .find(|(_, after)| before.rises_to(**after, evidence))?;
            Some(Rise { first, last })
        });
        rises.min_by_key(|rise| rise.width())
    }
}
