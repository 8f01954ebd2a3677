//! The page that compares a result with an earlier one.

use maud::html;

use super::blocks::render_rows;
use super::layout::{LinkBase, command_block, render_code_spans, split_first_sentence};
use super::page::HtmlPage;
use super::table::{table_script, titled_table};
use crate::outcome::CommandOutcome;
use crate::quote::{escape_control, shell_quote};
use crate::render::ReportComparison;

/// Renders the cases whose result differs. `urls` lead to the pages of `before` and `after`.
#[must_use]
pub fn comparison_page(
    before: &CommandOutcome,
    after: &CommandOutcome,
    urls: [&str; 2],
) -> HtmlPage {
    let comparison = ReportComparison::new(before, after);
    let sides = comparison.sides();
    let dirs = sides.map(|(_, side)| shell_quote(&side.dir));
    let summary = comparison.summary();
    let (headline, remarks) = split_first_sentence(&summary);
    let changes = comparison.table();
    let rows = render_rows(&changes, &LinkBase::default());

    let body = html! {
        div.text {
            h1 { (headline) }
            @if !remarks.is_empty() { p.notice { (render_code_spans(&escape_control(remarks))) } }
            dl.diff {
                @for ((label, side), url) in sides.iter().zip(urls) {
                    dt { (label) }
                    dd { a href=(url) { (escape_control(&side.subject)) } ", " (side.time) }
                }
            }
            (titled_table("Changes", &changes.head(), &rows))
            (command_block(&format!("splitbrain report --compare {}", dirs.join(" "))))
        }
        (table_script())
    };
    HtmlPage::new(format!("Changes: {}", sides[1].1.subject), body)
}
