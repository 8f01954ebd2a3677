//! Decides how many cases a test runs, and which.
//!
//! `.ci/test` sets `SAMPLE` to the hash of the committed tree, which selects the cases of each
//! sample. `SAMPLE=all` selects them all. `.ci/nightly` asks for more cases with a scale in
//! `SPLITBRAIN_NIGHTLY`, and for others with a seed in `PROPTEST_RNG_SEED`.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

/// At scale 1, a nightly sample is this many times as large as the gate's.
const NIGHTLY_SAMPLE_FACTOR: u64 = 3;

/// Returns whether a nightly job runs the tests.
pub fn is_nightly() -> bool {
    nightly_scale().is_some()
}

/// Returns a number of repetitions: `in_gate`, or `at_night` times the scale of the nightly job.
pub fn count(in_gate: u64, at_night: u64) -> u64 {
    match nightly_scale() {
        Some(scale) => at_night * scale,
        None => in_gate,
    }
}

/// Returns the seed of the random cases, which is 0 in the gate.
pub fn seed() -> u64 {
    env_number("PROPTEST_RNG_SEED").unwrap_or(0)
}

/// Returns [`count`] seeds, for a property that holds for every seed. They start at 0 in the gate,
/// and differ from night to night.
pub fn seeds(in_gate: u64, at_night: u64) -> Range<u64> {
    let count = count(in_gate, at_night);
    let first = seed() * count;
    first..first + count
}

/// Returns one in `stride` of the `cases`. A nightly job gets more of them. Successive commits or
/// nights cover them all. The sample is empty only if there are no cases.
pub fn select<T>(cases: impl IntoIterator<Item = T>, stride: usize) -> Vec<T> {
    let factor = count(1, NIGHTLY_SAMPLE_FACTOR) as usize;
    every_nth(Vec::from_iter(cases), stride.div_ceil(factor))
}

/// Like [`select`], for a test that runs only at night. Returns at most `limit` of the `cases`.
/// The nightly scale multiplies the limit.
pub fn at_most<T>(limit: u64, cases: impl IntoIterator<Item = T>) -> Vec<T> {
    let cases = Vec::from_iter(cases);
    let stride = cases.len().div_ceil(count(limit, limit) as usize);
    every_nth(cases, stride)
}

/// Returns as many of the `choices` as the nightly scale, or one in the gate. Successive values of
/// `turn` start with successive choices.
pub fn rotate<T>(choices: &[T], turn: usize) -> impl Iterator<Item = &T> {
    let start = (turn + offset(choices.len(), choices.len())) % choices.len();
    let (earlier, later) = choices.split_at(start);
    let limit = if takes_all() { u64::MAX } else { count(1, 1) };
    later.iter().chain(earlier).take(limit as usize)
}

fn every_nth<T>(cases: Vec<T>, stride: usize) -> Vec<T> {
    if takes_all() {
        return cases;
    }
    let stride = stride.min(cases.len()).max(1);
    let first = offset(cases.len(), stride);
    cases.into_iter().skip(first).step_by(stride).collect()
}

/// Returns the position, below `stride`, of the first of `case_count` cases to run.
fn offset(case_count: usize, stride: usize) -> usize {
    if is_nightly() {
        return seed() as usize % stride;
    }
    // With one offset for all, a sample inside another would never reach most of its cases.
    let mut hasher = DefaultHasher::new();
    (sample_name(), case_count).hash(&mut hasher);
    hasher.finish() as usize % stride
}

fn takes_all() -> bool {
    sample_name() == "all"
}

fn sample_name() -> String {
    std::env::var("SAMPLE").unwrap_or_default()
}

fn nightly_scale() -> Option<u64> {
    env_number("SPLITBRAIN_NIGHTLY")
}

fn env_number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    match text.parse() {
        Ok(number) => Some(number),
        Err(_) => panic!("{name} must be an integer, but is `{text}`"),
    }
}
