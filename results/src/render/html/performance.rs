//! The latency and throughput plots of a run or a history, after those of Jepsen's `perf` checker.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::EventKind;
use maud::{Markup, html};

use super::chart::{BLUE, Colour, GREEN, GREY, ORANGE, PURPLE, RED, Series, Spans, TimeChart};
use super::table::{Cell, Controls, table};
use crate::quote::escape_and_truncate_end;
use crate::render::terminal::text::format_duration_ms;
use crate::trace::{Sample, Timings, Trace};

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
    let first_ns = samples
        .iter()
        .map(|sample| sample.start_ns)
        .min()
        .unwrap_or(0);
    let last_ns = samples.iter().filter_map(Sample::end_ns).max().unwrap_or(0);
    if last_ns <= first_ns {
        return html! {};
    }

    // A history may use wall-clock timestamps. Its axis then starts at the first operation.
    let starts_late = first_ns / 10 > last_ns - first_ns;
    let origin_ns = if starts_late { first_ns } else { 0 };
    let end_s = seconds_since(origin_ns, last_ns);

    let points: Vec<Point> = samples
        .iter()
        .filter_map(|sample| to_point(sample, origin_ns))
        .collect();
    let windows = Windows::new(end_s, points.len());
    let spans = &fault_spans(trace, origin_ns, last_ns);
    let axis = latency_axis(&points);

    let scatter_chart = TimeChart {
        title: "Latency of each operation",
        y_label: "latency (ms)",
        seconds: 0.0..end_s,
        spans,
        series: scatter(&points),
        has_lines: false,
    };
    let quantile_chart = TimeChart {
        title: "Latency quantiles",
        y_label: "latency (ms)",
        seconds: 0.0..end_s,
        spans,
        series: quantiles(&points, windows),
        has_lines: true,
    };
    let throughput_chart = TimeChart {
        title: "Throughput",
        y_label: "operations per second",
        seconds: 0.0..end_s,
        spans,
        series: throughput(&points, windows),
        has_lines: true,
    };

    html! {
        section #plots {
            h2 { "Latency and throughput" }
            div.charts {
                (scatter_chart.logarithmic(axis.clone()))
                (quantile_chart.logarithmic(axis))
                (throughput_chart.linear())
                div { (function_table(trace)) }
            }
        }
    }
}

/// Returns the position of `time_ns` on an axis that starts at `origin_ns`.
fn seconds_since(origin_ns: u64, time_ns: u64) -> f64 {
    time_ns.saturating_sub(origin_ns) as f64 / 1e9
}

/// Returns the point for an operation, or `None` if it never completed.
fn to_point(sample: &Sample, origin_ns: u64) -> Option<Point> {
    let (end_ns, outcome) = sample.end?;
    Some(Point {
        // In an edited history, a later start could lie far outside the chart.
        start_s: seconds_since(origin_ns, sample.start_ns.min(end_ns)),
        end_s: seconds_since(origin_ns, end_ns),
        latency_ms: latency_ms(sample)?.max(MIN_LATENCY_MS),
        outcome,
    })
}

fn latency_ms(sample: &Sample) -> Option<f64> {
    let latency_ns = sample.end_ns()?.saturating_sub(sample.start_ns);
    Some(latency_ns as f64 / 1e6)
}

/// Returns the range between powers of ten that contains all latencies.
fn latency_axis(points: &[Point]) -> Range<f64> {
    let exponents = points.iter().map(|point| point.latency_ms.log10());
    let low = exponents.clone().fold(f64::MAX, f64::min).floor();
    let high = exponents.fold(f64::MIN, f64::max).floor() + 1.0;
    // The margins keep the labels of the two powers on the axis despite rounding.
    0.9 * 10_f64.powf(low)..1.1 * 10_f64.powf(high)
}

/// Returns the intervals of each kind of fault up to `last_ns`, in seconds since `origin_ns`.
pub(super) fn fault_spans(trace: &Trace, origin_ns: u64, last_ns: u64) -> Vec<Spans> {
    const MAX_KINDS: usize = 2 * FAULT_COLOURS.len();
    let to_seconds = |time_us: u64| {
        let time_ns = time_us.saturating_mul(1000).min(last_ns);
        seconds_since(origin_ns, time_ns)
    };

    let mut by_kind: BTreeMap<&str, Vec<Range<f64>>> = BTreeMap::new();
    for fault in &trace.faults {
        let start = to_seconds(fault.begin_us);
        let end = to_seconds(fault.end_us.unwrap_or(u64::MAX));
        let ranges = by_kind.entry(&fault.kind).or_default();
        let is_full = ranges.len() == MAX_SPANS;
        match ranges.last_mut() {
            Some(last) if start <= last.end || is_full => last.end = last.end.max(end),
            _ => ranges.push(start..end),
        }
    }

    let mut spans = Vec::new();
    for (index, (kind, ranges)) in by_kind.into_iter().take(MAX_KINDS).enumerate() {
        spans.push(Spans {
            name: kind.to_owned(),
            colour: FAULT_COLOURS[index % FAULT_COLOURS.len()],
            ranges,
        });
    }
    spans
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

    /// Returns the index of the window that contains `time_s`.
    fn index_of(self, time_s: f64) -> usize {
        let index = (time_s / self.width_s) as usize;
        index.min(self.count - 1)
    }

    /// Returns the time in the middle of a window.
    fn center_s(self, index: usize) -> f64 {
        (index as f64 + 0.5) * self.width_s
    }
}

/// Returns one series for each outcome that occurs. `plot` converts the operations that had it.
fn by_outcome(points: &[Point], plot: impl Fn(&[&Point]) -> Vec<(f64, f64)>) -> Vec<Series> {
    let mut series = Vec::new();
    for (outcome, name, colour) in OUTCOMES {
        let ops: Vec<&Point> = points
            .iter()
            .filter(|point| point.outcome == outcome)
            .collect();
        if !ops.is_empty() {
            series.push(Series {
                name: name.to_owned(),
                colour,
                runs: vec![plot(&ops)],
            });
        }
    }
    series
}

fn scatter(points: &[Point]) -> Vec<Series> {
    by_outcome(points, |ops| {
        ops.iter().map(|op| (op.start_s, op.latency_ms)).collect()
    })
}

/// Returns the completions per second in each window.
fn throughput(points: &[Point], windows: Windows) -> Vec<Series> {
    by_outcome(points, |ops| {
        let mut completions = vec![0_usize; windows.count];
        for op in ops {
            completions[windows.index_of(op.end_s)] += 1;
        }

        completions
            .into_iter()
            .enumerate()
            .map(|(index, count)| (windows.center_s(index), count as f64 / windows.width_s))
            .collect()
    })
}

/// Returns the quantiles of all operations that start in each window. An empty window breaks the
/// line.
fn quantiles(points: &[Point], windows: Windows) -> Vec<Series> {
    let mut by_window = vec![Vec::new(); windows.count];
    for point in points {
        by_window[windows.index_of(point.start_s)].push(point.latency_ms);
    }
    for latencies in &mut by_window {
        latencies.sort_unstable_by(f64::total_cmp);
    }

    let mut series = Vec::new();
    for (rank, name, colour) in QUANTILES {
        let mut runs = Vec::new();
        let mut current_run = Vec::new();
        for (index, latencies) in by_window.iter().enumerate() {
            match quantile(latencies, rank) {
                Some(latency_ms) => current_run.push((windows.center_s(index), latency_ms)),
                None => runs.push(std::mem::take(&mut current_run)),
            }
        }
        runs.push(current_run);
        series.push(Series {
            name: name.to_owned(),
            colour,
            runs,
        });
    }
    series
}

/// Returns the nearest-rank quantile of sorted values.
fn quantile(sorted: &[f64], rank: f64) -> Option<f64> {
    let position = (rank * sorted.len() as f64).ceil() as usize;
    sorted.get(position.saturating_sub(1)).copied()
}

/// Renders the outcomes of each function, and the latencies of its successful operations.
fn function_table(trace: &Trace) -> Markup {
    let head = [
        "function",
        "ok",
        "failed",
        "indeterminate",
        "p50 (ok)",
        "p99",
        "max",
    ];
    let rows: Vec<_> = (0..trace.timings.functions.len())
        .map(|function| function_row(&trace.timings, function))
        .collect();
    table("Operations by function", &head, Controls::None, &rows)
}

/// Returns the cells for the function with the given index.
fn function_row(timings: &Timings, function: usize) -> Vec<Cell> {
    const MAX_NAME_CHARS: usize = 30;
    let samples_with = |outcome: EventKind| {
        timings
            .samples
            .iter()
            .filter(move |sample| sample.function == function && sample.outcome() == outcome)
    };

    let name = escape_and_truncate_end(&timings.functions[function], MAX_NAME_CHARS);
    let mut row = vec![Cell::new(name)];
    for (outcome, ..) in OUTCOMES {
        let count = samples_with(outcome).count();
        row.push(Cell::number(count, count));
    }

    let mut latencies: Vec<f64> = samples_with(EventKind::Ok).filter_map(latency_ms).collect();
    latencies.sort_unstable_by(f64::total_cmp);
    for rank in [0.5, 0.99, 1.0] {
        let text = match quantile(&latencies, rank) {
            Some(ms) if ms < 0.1 => "< 0.1 ms".to_owned(),
            Some(ms) => format_duration_ms(ms),
            None => String::new(),
        };
        row.push(Cell::unbroken(text));
    }
    row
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
            .map(|series| series.runs[0][0]);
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
        for (start_ns, end_ns) in [(0, u64::MAX), (u64::MAX - 1, u64::MAX), (7, 8)] {
            let ops = [(start_ns, end_ns), (end_ns, start_ns)];
            let page = render_performance(&trace(ops.into_iter()));
            assert_eq!(page.0.matches("</svg>").count(), 3);
        }
        assert_eq!(render_performance(&trace([(0, 0)].into_iter())).0, "");
    }
}
