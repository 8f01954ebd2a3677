//! Tests of the search against synthetic probability curves.

use workloads::random::Seed;

use super::{DEFAULT_MAX_RUNS, Finding, NarrowingSearch, TurningPointSearch};

const END: u64 = 10_000;

/// Searches a curve with at most `max_runs` samples. Failure is certain at `END`.
fn search(seed: u64, max_runs: u32, curve: impl Fn(u64) -> f64) -> Finding {
    let (mut search, mut random) = (
        TurningPointSearch::new(END, END),
        Seed(seed).stream("outcomes"),
    );
    let mut runs = 0;
    loop {
        let batch = search.next_batch();
        runs += batch.len();
        if batch.is_empty() || runs > max_runs as usize {
            return search.finding();
        }
        for point in batch {
            search.record(point, point == END || random.random_bool(curve(point)));
        }
    }
}

/// Asserts that at least `min` of 200 searches with the default budget end as expected.
#[track_caller]
fn assert_finds(min: usize, curve: impl Fn(u64) -> f64, is_expected: impl Fn(Finding) -> bool) {
    let findings = (0..200).map(|seed| search(seed, DEFAULT_MAX_RUNS, &curve));
    let (expected, others): (Vec<_>, Vec<_>) = findings.partition(|it| is_expected(*it));
    assert!(expected.len() >= min, "{}: {others:?}", expected.len());
}

fn step(at: u64, before: f64, after: f64) -> impl Fn(u64) -> f64 {
    move |point| if point < at { before } else { after }
}

fn is_exactly(at: u64) -> impl Fn(Finding) -> bool {
    move |finding| finding == Finding::TurningPoint(at - 1, at)
}

fn contains(at: u64) -> impl Fn(Finding) -> bool {
    move |finding| matches!(finding, Finding::TurningPoint(first, last) if first < at && at <= last)
}

#[test]
fn finds_a_clean_step_anywhere() {
    for at in [1, 1233, END - 1, END] {
        assert_finds(200, step(at, 0.0, 1.0), is_exactly(at));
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
    assert_finds(188, slope, |it| !matches!(it, Finding::TurningPoint(..)));
}

#[test]
fn claims_nothing_without_confirmation() {
    assert_eq!(search(0, 40, step(1233, 0.0, 1.0)), Finding::Inconclusive);
    assert_eq!(search(0, 30, |_| 1.0), Finding::Inconclusive);
}

/// Every continuation fails. From message 9,233, it does so close to the original failure.
#[test]
fn narrows_the_tolerance_for_a_common_bug() {
    const HORIZON_NS: u64 = 1000;
    let finding = |seed, horizon_ns, final_spread_ns| {
        let mut narrowing = NarrowingSearch::new(TurningPointSearch::new(END, END), horizon_ns);
        let mut random = Seed(seed).stream("outcomes");
        while let batch @ [_, ..] = &narrowing.next_batch()[..] {
            for &point in batch {
                let spread_ns = if point < 9233 {
                    2 * HORIZON_NS
                } else {
                    final_spread_ns
                };
                narrowing.record(point, Some(random.below(spread_ns)));
            }
        }
        (narrowing.search.finding(), narrowing.tolerance_ns)
    };
    // The search must use the narrowest tolerance that still counts the failures after the rise.
    for tolerance_ns in [HORIZON_NS / 5, HORIZON_NS / 25] {
        let expected = (Finding::TurningPoint(9232, 9233), Some(tolerance_ns));
        let is_found = |seed: &u64| finding(*seed, Some(HORIZON_NS), tolerance_ns) == expected;
        let found = (0..100).filter(is_found).count();
        assert!(found >= 95, "{tolerance_ns} ns: {found} of 100");
    }
    assert_eq!(finding(0, None, 100), (Finding::LikelyFromStart, None));
}

/// The rate rises evenly at the first tolerance, and in one step at the second.
#[test]
fn narrows_the_tolerance_again_if_the_rise_is_gradual() {
    let is_found = |seed: &u64| {
        let mut narrowing = NarrowingSearch::new(TurningPointSearch::new(END, END), Some(1000));
        let (mut random, mut runs) = (Seed(*seed).stream("outcomes"), 0);
        while let batch @ [_, ..] = &narrowing.next_batch()[..] {
            runs += batch.len();
            for &point in batch {
                let distance_ns = match point {
                    9233.. => 0,
                    _ if random.below(9233) < point => 100,
                    _ => 500,
                };
                narrowing.record(point, Some(distance_ns));
            }
        }
        runs <= 180 && narrowing.search.finding() == Finding::TurningPoint(9232, 9233)
    };
    let found = (0..200).filter(is_found).count();
    assert!(found >= 160, "{found} of 200");
}
