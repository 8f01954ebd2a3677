//! The page that compares a result with an earlier one.

use maud::html;

use super::layout::{about_line, command_block, render_code_spans};
use super::page::HtmlPage;
use super::table::{Cell, table_script, titled_table};
use crate::outcome::CommandOutcome;
use crate::quote::{escape_control, shell_quote};
use crate::render::{ReportComparison, TestReport};

/// Renders the cases whose result differs.
#[must_use]
pub fn comparison_page(before: &CommandOutcome, after: &CommandOutcome) -> HtmlPage {
    let reports = [before, after].map(TestReport::from_outcome);
    let comparison = ReportComparison::new(&reports[0], &reports[1]);
    let dirs = [before, after].map(|outcome| shell_quote(&outcome.dir.to_string_lossy()));

    let mut rows = Vec::new();
    for mut texts in comparison.rows() {
        let note = texts.pop().unwrap_or_default();
        let mut cells = Vec::from_iter(texts.iter().map(|text| Cell::new(&*escape_control(text))));
        cells.push(Cell::wide(render_code_spans(&escape_control(&note))));
        rows.push(cells);
    }

    let name = &reports[1].name;
    let body = html! {
        div.text {
            (about_line(&[name.clone(), "compared with the previous result".to_owned()]))
            h1 { (comparison.summary()) }
            (titled_table("Changes", &ReportComparison::HEAD, &rows))
            (command_block(&format!("splitbrain report --compare {}", dirs.join(" "))))
        }
        (table_script())
    };
    HtmlPage::new(format!("Changes: {name}"), body)
}
