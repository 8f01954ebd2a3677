//! The timeline as a self-contained SVG: no script, font or style from elsewhere.

use std::ops::Range;

use maud::{Markup, PreEscaped, html};

use super::{Bar, Timeline, Units, label};
use crate::document::CheckedOp;
use crate::render::sentences::operation;
use crate::render::text::counted;

const UNITS: Units = Units {
    gap: 22,
    around_label: 22,
    letter: 8,
};
const ROW: usize = 44;
const BAR: usize = 28;
const MARGIN: usize = 110;
const TOP: usize = 34;

/// The style sheet, for light and dark pages. It is part of the SVG, which is thus self-contained.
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

/// Draws these operations. The limit on their number keeps a drawing below 20 kB.
pub(in super::super) fn svg(ops: &[CheckedOp]) -> Markup {
    let time = Timeline::of(ops);
    let layout = time.layout(&(0..time.last), &UNITS);
    let width = MARGIN + layout.width + UNITS.gap;
    let height = TOP + layout.processes.len() * ROW + 6;
    html! {
        svg.timeline xmlns="http://www.w3.org/2000/svg" role="img" width=(width) height=(height)
            viewBox={ "0 0 " (width) " " (height) } {
            title { "Timeline of operations, one row per process" }
            style { (PreEscaped(STYLE)) }
            @for (row, process) in layout.processes.iter().enumerate() {
                @let middle = TOP + row * ROW + BAR / 2;
                line x1=(MARGIN) x2=(width - 4) y1=(middle) y2=(middle) {}
                text.soft x="4" y=(middle + 5) { "process " (process) }
            }
            @for (row, held) in &layout.holds { (held_lock(*row, held)) }
            @for bar in &layout.bars { (drawn(bar)) }
            @if time.left_out > 0 {
                text.soft x=(MARGIN) y="16" {
                    (counted(time.left_out as u64, "earlier operation")) " not shown"
                }
            }
        }
    }
}

/// A held lock, from the completion of `acquire` to the invocation of `release`.
fn held_lock(row: usize, held: &Range<usize>) -> Markup {
    let (x, y) = (MARGIN + held.start, TOP + row * ROW + BAR / 2);
    html! {
        g.held {
            rect x=(x) y=(y - 4) width=(held.len()) height="8" {}
            text.soft x=(x + held.len() / 2) y=(y - 8) text-anchor="middle" font-size="10" { "held" }
        }
    }
}

fn drawn(bar: &Bar<'_>) -> Markup {
    let (x, y) = (MARGIN + bar.from, TOP + bar.row * ROW);
    let width = bar.to - bar.from;
    let mut class = Vec::new();
    class.extend(bar.op.is_told.then_some("told"));
    class.extend(bar.op.end_line.is_none().then_some("open"));
    class.extend(bar.op.has_failed.then_some("failed"));
    html! {
        g class=(class.join(" ")) {
            title { "op " (bar.op.line) ": " (operation(bar.op)) }
            rect x=(x) y=(y) width=(width) height=(BAR) rx="5" {}
            text x=(x + width / 2) y=(y + BAR / 2 + 5) text-anchor="middle" { (label(bar.op)) }
        }
    }
}
