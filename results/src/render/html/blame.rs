//! The result of `splitbrain blame` in the report of a run: the failure probability over time.

use maud::{Markup, html};

use super::chart::{BLUE, Colour, RED, Series, TimeChart};
use super::layout::render_code_spans;
use super::performance::fault_spans;
use crate::document::{BlameDocument, BlamePoint};
use crate::quote::escape_and_truncate_end;
use crate::trace::Trace;

/// The minimum length of the time axis.
const MIN_AXIS_NS: u64 = 1_000_000;
/// The factor by which the time axis extends beyond the last point.
const AXIS_HEADROOM: f64 = 1.02;
/// Maximum length of the summary, and of the description of the failure.
const MAX_TEXT_CHARS: usize = 1000;

/// Renders the finding and a plot of all sampled points.
pub(super) fn render_blame(blame: &BlameDocument, trace: &Trace) -> Markup {
    let last_ns = blame.points.last().map_or(0, |point| point.time_ns);
    let mut all_series = vec![series("sampled", BLUE, &blame.points)];
    if let Some(rise) = blame.rise {
        all_series.push(series("rise", RED, &[rise.before, rise.after]));
    }
    let chart = TimeChart {
        title: "Failure probability",
        y_label: "continuations that fail (%)",
        seconds: 0.0..seconds(last_ns.max(MIN_AXIS_NS)) * AXIS_HEADROOM,
        spans: &fault_spans(trace, 0, last_ns),
        series: all_series,
        has_lines: true,
    };

    let text = |text| render_code_spans(&escape_and_truncate_end(text, MAX_TEXT_CHARS));
    html! {
        section #blame {
            h2 { "Turning point" }
            div.charts {
                (chart.linear())
                div {
                    p { (text(&blame.summary)) }
                    p.soft {
                        "Each point is the share of continuations in which " (text(&blame.failure))
                        ". A continuation repeats the run up to that time and resamples the rest. "
                        "Most points have only a few samples."
                    }
                }
            }
        }
    }
}

fn seconds(ns: u64) -> f64 {
    ns as f64 / 1e9
}

/// Returns a line through `points`, with a dot at each of them.
fn series(name: &str, colour: Colour, points: &[BlamePoint]) -> Series {
    let line: Vec<(f64, f64)> = points
        .iter()
        .map(|point| (seconds(point.time_ns), point.percent()))
        .collect();

    // A run with a single point is drawn as a dot.
    let mut runs: Vec<_> = line.iter().map(|point| vec![*point]).collect();
    runs.push(line);
    Series {
        name: name.to_owned(),
        colour,
        runs,
    }
}
