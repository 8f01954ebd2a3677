//! The latency and throughput plots of a run or a history, after those of Jepsen's `perf` checker.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::EventKind;
use maud::{Markup, html};

use super::chart::{BLUE, Colour, GREEN, GREY, ORANGE, PURPLE, RED, Series, Spans, TimeChart};
use super::table::{Cell, Controls, table};
use crate::quote::escape_and_truncate_end;
use crate::render::terminal::text::format_duration_ms;
use crate::trace::{Sample, Trace};

const OUTCOMES: [(EventKind, &str, Colour); 3] = [
    (EventKind::Ok, "ok", BLUE),
    (EventKind::Fail, "failed", RED),
    (EventKind::Info, "indeterminate", ORANGE),
];
const QUANTILES: [(f64, &str, Colour); 4] = [
    (1.0, "max", RED),
    (0.99, "p99", ORANGE),
    (0.95, "p95", PURPLE),
    (0.5, "p50", BLUE),
];
/// The colours of the kinds of faults, in order of name.
const FAULT_COLOURS: [Colour; 5] = [GREY, PURPLE, GREEN, ORANGE, RED];
/// A logarithmic axis has no zero, so shorter operations are drawn at this latency.
const MIN_LATENCY_MS: f64 = 0.001;
/// The range for the number of time windows, which follows the number of operations.
const WINDOWS: Range<usize> = 5..60;
/// The number of operations that a time window should hold on average.
const OPS_PER_WINDOW: usize = 10;
/// Maximum number of shaded spans for each kind of fault.
const MAX_SPANS: usize = 500;

/// An operation that has a completion. Times are in seconds since the origin of the plots.
#[derive(Clone, Copy)]
struct Point {
    start_s: f64,
    end_s: f64,
    latency_ms: f64,
    outcome: EventKind,
}

/// Renders the plots and a table of latencies by function. Renders nothing if no operation
/// completed or the history has no times.
pub(super) fn render_performance(trace: &Trace) -> Markup {
    let samples = &trace.timings.samples;
    let first_ns = samples.iter().map(|it| it.start_ns).min().unwrap_or(0);
    let last_ns = samples
        .iter()
        .filter_map(|it| Some(it.end?.0))
        .max()
        .unwrap_or(0);
    if last_ns <= first_ns {
        return html! {};
    }
    // A history may use wall-clock timestamps. Its axis then starts at the first operation.
    let origin_ns = if first_ns / 10 > last_ns - first_ns {
        first_ns
    } else {
        0
    };
    let seconds = |ns: u64| ns.saturating_sub(origin_ns) as f64 / 1e9;
    let to_point = |sample: &Sample| {
        let (end_ns, outcome) = sample.end?;
        Some(Point {
            // In an edited history, a later start could lie far outside the chart.
            start_s: seconds(sample.start_ns.min(end_ns)),
            end_s: seconds(end_ns),
            latency_ms: latency_ms(sample)?.max(MIN_LATENCY_MS),
            outcome,
        })
    };
    let points: Vec<Point> = samples.iter().filter_map(to_point).collect();
    let (end_s, spans) = (seconds(last_ns), &fault_spans(trace, seconds, last_ns));
    let windows = Windows::new(end_s, points.len());
    let chart = |title, y_label, series, has_lines| TimeChart {
        title,
        y_label,
        seconds: 0.0..end_s,
        spans,
        series,
        has_lines,
    };
    let (axis, unit) = (latency_axis(&points), "latency (ms)");
    let rates = throughput(&points, windows);
    html! {
        section #plots {
            h2 { "Latency and throughput" }
            div.charts {
                (chart("Latency of each operation", unit, scatter(&points), false).logarithmic(axis.clone()))
                (chart("Latency quantiles", unit, quantiles(&points, windows), true).logarithmic(axis))
                (chart("Throughput", "operations per second", rates, true).linear())
                div { (function_table(trace)) }
            }
        }
    }
}

fn latency_ms(sample: &Sample) -> Option<f64> {
    Some(sample.end?.0.saturating_sub(sample.start_ns) as f64 / 1e6)
}

/// Returns the range between powers of ten that contains all latencies.
fn latency_axis(points: &[Point]) -> Range<f64> {
    let exponents = points.iter().map(|point| point.latency_ms.log10());
    let low = exponents.clone().fold(f64::MAX, f64::min).floor();
    let high = exponents.fold(f64::MIN, f64::max).floor() + 1.0;
    // The margins keep the labels of the two powers on the axis despite rounding.
    0.9 * 10_f64.powf(low)..1.1 * 10_f64.powf(high)
}

/// Returns the intervals of each kind of fault up to `last_ns`.
pub(super) fn fault_spans(trace: &Trace, seconds: impl Fn(u64) -> f64, last_ns: u64) -> Vec<Spans> {
    let mut by_kind: BTreeMap<&str, Vec<Range<f64>>> = BTreeMap::new();
    for fault in &trace.faults {
        let [start, end] = [fault.begin_us, fault.end_us.unwrap_or(u64::MAX)]
            .map(|us| seconds(us.saturating_mul(1000).min(last_ns)));
        let ranges = by_kind.entry(&fault.kind).or_default();
        let is_full = ranges.len() == MAX_SPANS;
        match ranges.last_mut() {
            Some(last) if start <= last.end || is_full => last.end = last.end.max(end),
            _ => ranges.push(start..end),
        }
    }
    let colours = FAULT_COLOURS
        .into_iter()
        .cycle()
        .take(2 * FAULT_COLOURS.len());
    let spans = by_kind
        .into_iter()
        .zip(colours)
        .map(|((kind, ranges), colour)| Spans {
            name: kind.to_owned(),
            colour,
            ranges,
        });
    spans.collect()
}

/// A division of the time axis into equal windows.
#[derive(Clone, Copy)]
struct Windows {
    count: usize,
    width_s: f64,
}

impl Windows {
    fn new(end_s: f64, op_count: usize) -> Self {
        let count = (op_count / OPS_PER_WINDOW).clamp(WINDOWS.start, WINDOWS.end);
        let width_s = end_s / count as f64;
        Self { count, width_s }
    }

    /// Groups `(seconds, value)` pairs by window. Returns the center and the values of each window.
    fn group(self, pairs: impl Iterator<Item = (f64, f64)>) -> Vec<(f64, Vec<f64>)> {
        let center = |at: usize| ((at as f64 + 0.5) * self.width_s, Vec::new());
        let mut all: Vec<(f64, Vec<f64>)> = (0..self.count).map(center).collect();
        for (time_s, value) in pairs {
            all[((time_s / self.width_s) as usize).min(self.count - 1)]
                .1
                .push(value);
        }
        all
    }
}

/// Returns one series for each outcome that occurs. `runs` converts the operations that had it.
fn by_outcome(points: &[Point], runs: impl Fn(Vec<&Point>) -> Vec<(f64, f64)>) -> Vec<Series> {
    let series = OUTCOMES.iter().filter_map(|(outcome, name, colour)| {
        let matching: Vec<&Point> = points.iter().filter(|it| it.outcome == *outcome).collect();
        (!matching.is_empty()).then(|| Series {
            name: (*name).to_owned(),
            colour: *colour,
            runs: vec![runs(matching)],
        })
    });
    series.collect()
}

fn scatter(points: &[Point]) -> Vec<Series> {
    by_outcome(points, |all| {
        all.iter().map(|it| (it.start_s, it.latency_ms)).collect()
    })
}

/// Returns the completions per second in each window.
fn throughput(points: &[Point], windows: Windows) -> Vec<Series> {
    by_outcome(points, |all| {
        let groups = windows
            .group(all.iter().map(|it| (it.end_s, 0.0)))
            .into_iter();
        groups
            .map(|(center, ops)| (center, ops.len() as f64 / windows.width_s))
            .collect()
    })
}

/// Returns the quantiles of all operations that start in each window. An empty window breaks the
/// line.
fn quantiles(points: &[Point], windows: Windows) -> Vec<Series> {
    let mut groups = windows.group(points.iter().map(|it| (it.start_s, it.latency_ms)));
    groups
        .iter_mut()
        .for_each(|(_, values)| values.sort_unstable_by(f64::total_cmp));
    let series = QUANTILES.iter().map(|(rank, name, colour)| {
        let runs = groups.split(|(_, values)| values.is_empty()).map(|run| {
            let points = run
                .iter()
                .map(|(center, values)| Some((*center, quantile(values, *rank)?)));
            points.flatten().collect()
        });
        Series {
            name: (*name).to_owned(),
            colour: *colour,
            runs: runs.collect(),
        }
    });
    series.collect()
}

/// Returns the nearest-rank quantile of sorted values.
fn quantile(sorted: &[f64], rank: f64) -> Option<f64> {
    let position = (rank * sorted.len() as f64).ceil() as usize;
    sorted.get(position.saturating_sub(1)).copied()
}

/// Renders the outcomes of each function, and the latencies of its successful operations.
fn function_table(trace: &Trace) -> Markup {
    let timings = &trace.timings;
    let rows = timings
        .functions
        .iter()
        .enumerate()
        .map(|(function, name)| {
            let all = || {
                timings
                    .samples
                    .iter()
                    .filter(move |it| it.function == function)
            };
            let outcome = |sample: &Sample| sample.end.map_or(EventKind::Info, |(_, kind)| kind);
            let counts = OUTCOMES.map(|(kind, ..)| all().filter(|it| outcome(it) == kind).count());
            let succeeded = all().filter(|it| outcome(it) == EventKind::Ok);
            let mut latencies: Vec<f64> = succeeded.filter_map(latency_ms).collect();
            latencies.sort_unstable_by(f64::total_cmp);
            let latencies = [0.5, 0.99, 1.0].map(|rank| match quantile(&latencies, rank) {
                Some(..0.1) => Cell::number("< 0.1 ms", 0),
                ms => Cell::number(ms.map(format_duration_ms).unwrap_or_default(), 0),
            });
            let counts = counts.map(|count| Cell::number(count, count));
            let name = Cell::new(escape_and_truncate_end(name, 30));
            [name].into_iter().chain(counts).chain(latencies).collect()
        });
    let head = [
        "function",
        "ok",
        "failed",
        "indeterminate",
        "p50 (ok)",
        "p99",
        "max",
    ];
    table("Operations by function", &head, Controls::None, rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trace(ops: impl Iterator<Item = (u64, u64)>) -> Trace {
        let mut trace = Trace::default();
        for (start_ns, end_ns) in ops {
            trace
                .timings
                .push("read", start_ns, Some((end_ns, EventKind::Ok)));
        }
        trace
    }

    #[test]
    fn windows_have_the_right_quantiles_and_rates() {
        let point = |n: u32| Point {
            start_s: 0.5,
            end_s: 2.5,
            latency_ms: n.into(),
            outcome: EventKind::Ok,
        };
        let points: Vec<Point> = (1..=100).rev().map(point).collect();
        let windows = Windows::new(20.0, points.len());
        let first_points = quantiles(&points, windows)
            .into_iter()
            .map(|it| it.runs[0][0]);
        let expected = [100.0, 99.0, 95.0, 50.0].map(|ms| (1.0, ms));
        assert_eq!(Vec::from_iter(first_points), expected);
        let rates = &throughput(&points, windows)[0].runs[0];
        assert_eq!(rates[..3], [(1.0, 0.0), (3.0, 50.0), (5.0, 0.0)]);
    }

    #[test]
    fn dense_points_are_thinned_but_an_outlier_is_kept() {
        let circles = |outlier_ns| {
            let dense = (0..20_000).map(|n| (n * 1_000_000, n * 1_000_000 + 5_000));
            let page = render_performance(&trace(dense.chain([(0, outlier_ns)])));
            page.0.matches("<circle").count()
        };
        assert!(circles(5_000) < 200);
        assert_eq!(circles(9_000_000), circles(5_000) + 1);
    }

    #[test]
    fn extreme_times_are_plotted_and_missing_times_are_not() {
        for op in [(0, u64::MAX), (u64::MAX - 1, u64::MAX), (7, 8)] {
            let page = render_performance(&trace([op, (op.1, op.0)].into_iter()));
            assert_eq!(page.0.matches("</svg>").count(), 3);
        }
        assert_eq!(render_performance(&trace([(0, 0)].into_iter())).0, "");
    }
}
