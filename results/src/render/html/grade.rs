//! The HTML report of a graded suite: the score, a row per item, and each cause of lost points with
//! its evidence.

use std::path::Path;

use checker::Verdict;
use maud::{Markup, html};

use super::blocks::{render_account, render_rows};
use super::layout::{
    LinkBase, about_line, command_block, headline, render_code_spans, verdict_bar,
};
use super::log_paths::remove_log_paths;
use super::page::HtmlPage;
use super::run::uncaught_notice;
use super::table::{Cell, Controls, table};
use crate::document::{GradeDocument, ItemCause, ItemResult, Points, VerdictDocument};
use crate::render::blocks::account;
use crate::render::blocks::grade::{
    ItemGroup, Reader, broken_rule, cause_anchor, cause_title, describe_score, group_by_cause,
    score_table,
};
use crate::run_dir::{REPORT_FILE, START_DIR};

/// Renders the report that a student may see. Nothing in it depends on the results of hidden items.
/// For a submission of a class, it refers to no other file.
#[must_use]
pub fn student_grade_page(grade: &GradeDocument, links: &LinkBase) -> HtmlPage {
    let has_set_total = grade
        .adjustment
        .as_ref()
        .is_some_and(|terms| terms.total.is_some());
    let notice = grade.has_hidden_items().then_some(if has_set_total {
        "The suite also has hidden items, which are not shown."
    } else {
        "This score covers only the visible items. The suite also has hidden items, which are not \
         shown."
    });
    let mut visible = grade.without_hidden_items();
    if grade.student_args.is_some() {
        remove_log_paths(&mut visible.items);
    }
    let page = GradePage {
        grade: &visible,
        links: grade.student_args.is_none().then_some(links),
    };
    page.render(notice)
}

/// Renders the report with all items.
#[must_use]
pub fn staff_grade_page(grade: &GradeDocument, links: &LinkBase) -> HtmlPage {
    let notice = "This page is for the staff. Give students report.html instead.";
    let page = GradePage {
        grade,
        links: Some(links),
    };
    page.render(grade.has_staff_page().then_some(notice))
}

struct GradePage<'a> {
    grade: &'a GradeDocument,
    /// `None` if the reader does not have the other results.
    links: Option<&'a LinkBase>,
}

impl GradePage<'_> {
    fn render(&self, notice: Option<&str>) -> HtmlPage {
        let grade = self.grade;
        let score = describe_score(grade);
        let about = [
            grade.bin.join(" "),
            grade.suite.clone(),
            grade.title.clone(),
        ];

        let adjustment = grade.describe_adjustment();
        let causes = group_by_cause(grade);
        let body = html! {
            div.text {
                // The verdict is that of the program, which no longer explains the total.
                @if adjustment.is_some() || grade.awaits_confirmation() {
                    (about_line(&about))
                    h1 { (score) }
                } @else {
                    (headline(&about, grade.verdict, &score))
                }
                (points_bar(grade))
                @if let Some(notice) = notice { p.notice { (notice) } }
                @if let Some(text) = &adjustment { p.notice { (text) } }
                @for error in grade.uncaught_warnings() { (uncaught_notice(error)) }
                (self.item_table(&causes))
                @for (number, cause) in (1..).zip(&causes) { (self.cause_section(number, cause)) }
                (rules_section("Rules", &grade.rules))
                (nested_rules(&grade.items, &grade.rules))
                (self.rerun_section())
            }
        };
        HtmlPage::new(format!("{}: {score}", grade.suite), body)
    }

    /// Renders the score table. A reader who has the runs gets a column with links to them.
    fn item_table(&self, causes: &[ItemGroup<'_>]) -> Markup {
        let reader = self.links.map_or(Reader::Student, |_| Reader::Staff);
        let scores = score_table(self.grade, causes, reader);
        let mut head = scores.head();
        let mut rows = render_rows(&scores, &LinkBase::default());
        if let Some(links) = self.links {
            head.push("runs");
            for (row, item) in rows.iter_mut().zip(&self.grade.items) {
                row.push(Cell::new(run_links(item, Path::new(""), links)));
            }
        }
        table("Items", &head, Controls::None, &rows)
    }

    /// Renders the points lost to `cause`. The evidence of all items but the first is folded.
    fn cause_section(&self, number: usize, cause: &ItemGroup<'_>) -> Markup {
        let first = cause[0];
        let mut failures = Vec::new();
        for &item in cause {
            for leaf in item.leaves() {
                if leaf.verdict != Verdict::Valid && (failures.is_empty() || leaf.has_run()) {
                    failures.push((leaf.name(), self.failure(item, leaf)));
                }
            }
        }

        html! {
            section.card id=(cause_anchor(number)) {
                h2 { (cause_title(cause)) }
                @if first.has_run() { p.soft { "Test: " (render_code_spans(first.name())) } }
                @if let Some(rule) = broken_rule(first) {
                    p.soft { "Rule: " (render_code_spans(rule)) }
                }
                @if let Some((_, evidence)) = failures.first() { (evidence) }
                @for (name, evidence) in failures.iter().skip(1) {
                    details { summary { "Also: " (render_code_spans(name)) } (evidence) }
                }
            }
        }
    }

    /// Renders the failure of `leaf`, which is `item` or part of it, and the way to reproduce it.
    fn failure(&self, item: &ItemResult, leaf: &ItemResult) -> Markup {
        let start = self.grade.start.as_deref();
        let run = leaf.failed_run().or(start);
        let reported = run.map(VerdictDocument::reported);
        let anomaly = reported.and_then(VerdictDocument::primary_anomaly);
        let start_page = Path::new(START_DIR).join(REPORT_FILE);

        html! {
            p.prose { (render_code_spans(&leaf.note)) }
            (render_account(&account::item::blocks(leaf, run)))
            @if let Some(anomaly) = anomaly {
                details {
                    summary { "About " (anomaly.kind) " in general" }
                    p.prose { (render_code_spans(anomaly.kind.meaning())) }
                }
            }
            @if let Some(links) = self.links {
                @if let Some(run) = reported { (command_block(&run.replay)) }
                @if let Some(url) = start.and_then(|_| links.existing_url(&start_page)) {
                    p { a href=(url) { "Open the run" } }
                } @else if leaf.failed_run().is_some() {
                    p { "Runs: " (run_links(item, Path::new(""), links)) }
                }
            } @else if let Some(command) = self.grade.student_command(Some(&item.id)) {
                @if leaf.cause != ItemCause::NotAttempted { (command_block(&command)) }
            }
        }
    }

    fn rerun_section(&self) -> Markup {
        let grade = self.grade;
        let suite = grade.student_args.iter().flatten().next();
        html! {
            @if self.links.is_some() {
                @if !grade.replay.is_empty() { h2 { "Run the suite again" } }
                (command_block(&grade.replay))
                p.soft { "Sandbox: " (grade.confinement) }
            } @else if let Some(command) = grade.student_command(None) {
                h2 { "Run the suite yourself" }
                p.prose {
                    "Run the commands on this page in a folder with the files that you submitted."
                    @if let Some(file) = suite.filter(|suite| **suite != grade.suite) {
                        " Replace " code { (file) } " with the path of the suite from your course."
                    }
                }
                (command_block(&command))
            }
        }
    }
}

fn rules_section(title: &str, rules: &str) -> Markup {
    html! {
        @if !rules.is_empty() {
            h2 { (title) }
            @for paragraph in rules.split("\n\n") { p.prose { (render_code_spans(paragraph)) } }
        }
    }
}

/// Renders the rules of nested suites. An item with its own program repeats `outer_rules`.
fn nested_rules(items: &[ItemResult], outer_rules: &str) -> Markup {
    html! {
        @for item in items.iter().filter(|item| !item.items.is_empty()) {
            @if item.rules != outer_rules {
                (rules_section(&format!("Rules of {}", item.id), &item.rules))
            }
            (nested_rules(&item.items, &item.rules))
        }
    }
}

/// Renders the shares of earned, undecided and lost points.
fn points_bar(grade: &GradeDocument) -> Markup {
    let items = grade.items.iter();
    let open_items = items.filter(|item| item.decided_points().is_none());
    let missing = Points::from(grade.max_points).saturating_sub(grade.points);
    let undecided = missing.min(open_items.map(ItemResult::lost_points).sum());
    let lost = missing.saturating_sub(undecided);
    verdict_bar([grade.points, undecided, lost].map(Points::floor))
}

/// Renders a link to each run of an item, or of the items of a nested suite.
fn run_links(item: &ItemResult, parent: &Path, links: &LinkBase) -> Markup {
    let dir = parent.join(&item.id);
    html! {
        @if item.items.is_empty() {
            @for run in &item.runs { (run_link(run, &dir, links)) " " }
        } @else {
            @for inner in &item.items { (run_links(inner, &dir, links)) }
        }
    }
}

/// Renders a link to a run. It is stored in the item's directory, or in a subdirectory named after
/// its seed.
fn run_link(run: &VerdictDocument, item_dir: &Path, links: &LinkBase) -> Markup {
    let dir = if run.run_dir.ends_with(&format!("/{}", run.seed)) {
        item_dir.join(&run.seed)
    } else {
        item_dir.to_owned()
    };
    let class = format!("badge {}", run.verdict);
    let label = format!("seed {}", crate::seed::display(&run.seed));
    html! {
        @if let Some(url) = links.existing_url(&dir.join(REPORT_FILE)) {
            a class=(class) href=(url) title=(run.verdict.label()) { (label) }
        } @else {
            span class=(class) title="To open this run, use splitbrain report or serve" { (label) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::fixtures;

    #[test]
    fn item_that_was_not_attempted_has_no_command() {
        let mut grade = fixtures::grade();
        grade.student_args = Some(vec!["lww-kv".to_owned()]);
        let page = GradePage {
            grade: &grade,
            links: None,
        };
        let has_command = |item: &ItemResult| page.failure(item, item).0.contains("--item");

        let mut item = ItemResult::new("merge", "Merge", Verdict::Invalid, 5);
        assert!(has_command(&item));
        item.cause = ItemCause::NotAttempted;
        assert!(!has_command(&item));
    }
}
