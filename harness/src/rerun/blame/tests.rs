//! Tests of the search against synthetic probability curves.

use workloads::random::Seed;

use super::{DEFAULT_MAX_RUNS, Finding, NarrowingSearch, TurningPointSearch};

const END: u64 = 10_000;
const HORIZON_NS: u64 = 1000;

/// Searches a curve with at most `max_runs` samples. Failure is certain at `END`.
fn search(seed: u64, max_runs: u32, curve: impl Fn(u64) -> f64) -> Finding {
    let mut search = TurningPointSearch::new(END, END);
    let mut random = Seed(seed).stream("outcomes");
    let mut runs = 0;
    loop {
        let batch = search.next_batch();
        runs += batch.len();
        if batch.is_empty() || runs > max_runs as usize {
            return search.finding();
        }
        for point in batch {
            let has_failed = point == END || random.random_bool(curve(point));
            search.record(point, has_failed);
        }
    }
}

/// Asserts that at least `min` of 200 searches with the default budget end as expected.
#[track_caller]
fn assert_finds(min: usize, curve: impl Fn(u64) -> f64, is_expected: impl Fn(Finding) -> bool) {
    let findings = (0..200).map(|seed| search(seed, DEFAULT_MAX_RUNS, &curve));
    let (expected, others): (Vec<_>, Vec<_>) = findings.partition(|finding| is_expected(*finding));
    assert!(expected.len() >= min, "{}: {others:?}", expected.len());
}

/// Returns a curve that jumps from `before` to `after` at the point `edge`.
fn step(edge: u64, before: f64, after: f64) -> impl Fn(u64) -> f64 {
    move |point| if point < edge { before } else { after }
}

fn is_exactly(edge: u64) -> impl Fn(Finding) -> bool {
    move |finding| finding == Finding::TurningPoint(edge - 1, edge)
}

fn contains(edge: u64) -> impl Fn(Finding) -> bool {
    move |finding| match finding {
        Finding::TurningPoint(first, last) => first < edge && edge <= last,
        _ => false,
    }
}

/// Runs a search to its end, and returns the number of continuations. Each of them fails, at the
/// distance from the original failure that `distance_ns` returns for its point.
fn run_to_end(narrowing: &mut NarrowingSearch, mut distance_ns: impl FnMut(u64) -> u64) -> usize {
    let mut runs = 0;
    loop {
        let batch = narrowing.next_batch();
        if batch.is_empty() {
            return runs;
        }
        runs += batch.len();
        for point in batch {
            narrowing.record(point, Some(distance_ns(point)));
        }
    }
}

#[test]
fn finds_a_clean_step_anywhere() {
    for edge in [1, 1233, END - 1, END] {
        assert_finds(200, step(edge, 0.0, 1.0), is_exactly(edge));
    }
}

#[test]
fn finds_a_noisy_step() {
    assert_finds(196, step(1233, 0.03, 0.95), is_exactly(1233));
    assert_finds(165, step(9233, 0.2, 0.8), contains(9233));
    assert_finds(190, step(9700, 0.35, 1.0), contains(9700));
}

#[test]
fn prefers_the_cause_to_the_violation() {
    assert_finds(175, step(9700, 0.02, 0.6), contains(9700));
}

#[test]
fn finds_the_last_rise_if_early_continuations_also_fail() {
    let falling = |point| 1.0 - (-((9900.0 - point as f64) / 2000.0)).exp();
    let curve = |point| if point < 9800 { falling(point) } else { 1.0 };
    assert_finds(196, curve, is_exactly(9800));
}

#[test]
fn reports_a_failure_that_is_always_likely() {
    assert_finds(196, |_| 0.9, |finding| finding == Finding::LikelyFromStart);
}

#[test]
fn finds_no_turning_point_on_a_slope() {
    let slope = |point| point as f64 / END as f64;
    assert_finds(188, slope, |finding| {
        !matches!(finding, Finding::TurningPoint(..))
    });
}

#[test]
fn claims_nothing_without_confirmation() {
    assert_eq!(search(0, 40, step(1233, 0.0, 1.0)), Finding::Inconclusive);
    assert_eq!(search(0, 30, |_| 1.0), Finding::Inconclusive);
}

/// Searches a run in which every continuation fails. From message 9,233, it does so within
/// `final_spread_ns` of the original failure.
fn search_common_bug(seed: u64, horizon_ns: Option<u64>, final_spread_ns: u64) -> NarrowingSearch {
    let mut narrowing = NarrowingSearch::new(TurningPointSearch::new(END, END), horizon_ns);
    let mut random = Seed(seed).stream("outcomes");
    run_to_end(&mut narrowing, |point| {
        let spread_ns = if point < 9233 {
            2 * HORIZON_NS
        } else {
            final_spread_ns
        };
        random.below(spread_ns)
    });
    narrowing
}

#[test]
fn narrows_the_tolerance_for_a_common_bug() {
    // The search must use the narrowest tolerance that still counts the failures after the rise.
    for tolerance_ns in [HORIZON_NS / 5, HORIZON_NS / 25] {
        let mut found = 0;
        for seed in 0..100 {
            let narrowing = search_common_bug(seed, Some(HORIZON_NS), tolerance_ns);
            if narrowing.search.finding() == Finding::TurningPoint(9232, 9233)
                && narrowing.tolerance_ns == Some(tolerance_ns)
            {
                found += 1;
            }
        }
        assert!(found >= 95, "{tolerance_ns} ns: {found} of 100");
    }

    let without_horizon = search_common_bug(0, None, 100);
    assert_eq!(without_horizon.search.finding(), Finding::LikelyFromStart);
    assert_eq!(without_horizon.tolerance_ns, None);
}

/// The rate rises evenly at the first tolerance, and in one step at the second.
#[test]
fn narrows_the_tolerance_again_if_the_rise_is_gradual() {
    let mut found = 0;
    for seed in 0..200 {
        let mut narrowing =
            NarrowingSearch::new(TurningPointSearch::new(END, END), Some(HORIZON_NS));
        let mut random = Seed(seed).stream("outcomes");
        let runs = run_to_end(&mut narrowing, |point| {
            if point >= 9233 {
                return 0;
            }
            let is_close = random.below(9233) < point;
            if is_close { 100 } else { 500 }
        });

        if runs <= 180 && narrowing.search.finding() == Finding::TurningPoint(9232, 9233) {
            found += 1;
        }
    }
    assert!(found >= 160, "{found} of 200");
}
