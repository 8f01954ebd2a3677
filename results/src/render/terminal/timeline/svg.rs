//! Renders a timeline as a self-contained SVG, without external scripts, fonts or styles.

use std::ops::Range;

use maud::{Markup, PreEscaped, html};

use super::{Bar, Spacing, Timeline, label};
use crate::document::WitnessOp;
use crate::render::messages::describe_operation;
use crate::render::terminal::text::pluralize;

const SPACING: Spacing = Spacing {
    gap: 22,
    label_padding: 22,
    char_width: 8,
};
const ROW_HEIGHT: usize = 44;
const BAR_HEIGHT: usize = 28;
const LEFT_MARGIN: usize = 110;
const TOP_MARGIN: usize = 34;

/// The embedded style sheet, with a light and a dark theme.
const STYLE: &str = "
svg.timeline{font:13px ui-monospace,Menlo,Consolas,monospace;--ink:#1b1f24;--soft:#8a94a0;
--line:#d5dae0;--told:#ffe3df;--told-edge:#c8331e;--other:#eef1f4;--other-edge:#9aa4af}
@media(prefers-color-scheme:dark){svg.timeline{--ink:#e7ebef;--soft:#8b96a3;--line:#3a424c;
--told:#4a211c;--told-edge:#ff8a75;--other:#272d35;--other-edge:#67727f}}
svg.timeline text{fill:var(--ink)}svg.timeline .soft{fill:var(--soft)}
svg.timeline line{stroke:var(--line)}
svg.timeline rect{fill:var(--other);stroke:var(--other-edge)}
svg.timeline .told rect{fill:var(--told);stroke:var(--told-edge);stroke-width:2}
svg.timeline .open rect{stroke-dasharray:5 4}
svg.timeline .held rect{fill:var(--told-edge);stroke:none}
svg.timeline .failed text{text-decoration:line-through}";

/// Renders `ops` as an SVG timeline. At most `MAX_OPS` are drawn, which keeps the output below 20
/// kB.
pub(crate) fn render_svg(ops: &[WitnessOp]) -> Markup {
    let timeline = Timeline::new(ops);
    let layout = timeline.layout(&(0..timeline.end), &SPACING);
    let width = LEFT_MARGIN + layout.width + SPACING.gap;
    let height = TOP_MARGIN + layout.processes.len() * ROW_HEIGHT + 6;
    html! {
        svg.timeline xmlns="http://www.w3.org/2000/svg" role="img" width=(width) height=(height)
            viewBox={ "0 0 " (width) " " (height) } {
            title { "Timeline of operations, one row per process" }
            style { (PreEscaped(STYLE)) }
            @for (row, process) in layout.processes.iter().enumerate() {
                @let middle = TOP_MARGIN + row * ROW_HEIGHT + BAR_HEIGHT / 2;
                line x1=(LEFT_MARGIN) x2=(width - 4) y1=(middle) y2=(middle) {}
                text.soft x="4" y=(middle + 5) { "process " (process) }
            }
            @for (row, held) in &layout.lock_intervals { (render_lock_interval(*row, held)) }
            @for bar in &layout.bars { (render_bar(bar)) }
            @if timeline.omitted > 0 {
                text.soft x=(LEFT_MARGIN) y="16" {
                    (pluralize(timeline.omitted as u64, "earlier operation")) " not shown"
                }
            }
        }
    }
}

/// Draws the interval in which a lock is held, from the completion of `acquire` to the invocation
/// of `release`.
fn render_lock_interval(row: usize, held: &Range<usize>) -> Markup {
    let (x, y) = (
        LEFT_MARGIN + held.start,
        TOP_MARGIN + row * ROW_HEIGHT + BAR_HEIGHT / 2,
    );
    html! {
        g.held {
            rect x=(x) y=(y - 4) width=(held.len()) height="8" {}
            text.soft x=(x + held.len() / 2) y=(y - 8) text-anchor="middle" font-size="10" { "held" }
        }
    }
}

fn render_bar(bar: &Bar<'_>) -> Markup {
    let (x, y) = (LEFT_MARGIN + bar.start, TOP_MARGIN + bar.row * ROW_HEIGHT);
    let width = bar.end - bar.start;
    let mut class = Vec::new();
    class.extend(bar.op.is_told.then_some("told"));
    class.extend(bar.op.end_line.is_none().then_some("open"));
    class.extend(bar.op.has_failed.then_some("failed"));
    html! {
        g class=(class.join(" ")) {
            title { "op " (bar.op.line) ": " (describe_operation(bar.op)) }
            rect x=(x) y=(y) width=(width) height=(BAR_HEIGHT) rx="5" {}
            text x=(x + width / 2) y=(y + BAR_HEIGHT / 2 + 5) text-anchor="middle" { (label(bar.op)) }
        }
    }
}
