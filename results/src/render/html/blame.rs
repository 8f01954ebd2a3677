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

/// Renders the finding and a plot of all sampled points.
pub(super) fn render_blame(blame: &BlameDocument, trace: &Trace) -> Markup {
    let last_ns = blame.points.last().map_or(0, |point| point.time_ns);
    let rise = blame
        .rise
        .map(|it| series("rise", RED, &[it.before, it.after]));
    let chart = TimeChart {
        title: "Failure probability",
        y_label: "continuations that fail (%)",
        seconds: 0.0..seconds(last_ns.max(MIN_AXIS_NS)) * 1.02,
        spans: &fault_spans(trace, seconds, last_ns),
        series: [series("sampled", BLUE, &blame.points)]
            .into_iter()
            .chain(rise)
            .collect(),
        has_lines: true,
    };
    let text = |text| render_code_spans(&escape_and_truncate_end(text, 1000));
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
    let line = points.iter().map(|it| (seconds(it.time_ns), it.percent()));
    let dots = line.clone().map(|dot| vec![dot]);
    Series {
        name: name.to_owned(),
        colour,
        runs: dots.chain([line.collect()]).collect(),
    }
}
