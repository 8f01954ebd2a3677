//! Shows the progress of grading one program, and saves its partial results.

use std::collections::BTreeSet;

use checker::Verdict;
use results::document::{GradeDocument, ItemResult};
use serde_json::json;
use workloads::Event;
use workloads::campaign::Timing;
use workloads::suite::{Item, Suite};

use crate::cli::FatalError;
use crate::cli::flags::report_flags::ReportFlags;
use crate::cli::output::Output;
use crate::cli::output::progress::Progress;
use crate::grade::worker::{GradeListener, GradeNotice};
use crate::grade::{GradeObserver, placeholder_grade};
use crate::workers::ProgressLine;

/// An observer that shows a progress line for the current item.
pub(super) struct ProgressReporter<'a> {
    output: &'a Output,
    line: Option<Progress>,
}

impl<'a> ProgressReporter<'a> {
    pub(super) fn new(output: &'a Output) -> Self {
        Self { output, line: None }
    }

    fn start_line(&mut self, item: &str) {
        self.line = Some(Progress::new(self.output, item));
    }
}

impl GradeObserver for ProgressReporter<'_> {
    fn on_item_start(&mut self, item: &Item) {
        self.start_line(&item.id);
    }

    fn on_event(&mut self, event: &Event) {
        if let Some(line) = &mut self.line {
            line.on_event(event);
        }
    }

    fn on_calibration(&mut self, timing: Timing) {
        let scale = timing.time_scale();
        if scale != 1.0 {
            self.output.info(&format!(
                "Measured {timing}. Runs and faults last {scale} times as long."
            ));
        }
    }

    fn on_item_finish(&mut self, result: &ItemResult) {
        self.line = None;
        if self.output.verbose {
            self.output
                .info(&format!("{}: {}", result.id, result.verdict.label()));
        }
    }
}

/// The grade of a program while a worker computes it. The reports are updated after each item, in
/// case this process is killed.
pub(super) struct LiveGrade<'a> {
    grade: GradeDocument,
    is_final: bool,
    /// The installed files that the programs have opened.
    installed_paths: BTreeSet<String>,
    reports: &'a ReportFlags,
    progress: ProgressReporter<'a>,
}

impl<'a> LiveGrade<'a> {
    /// Writes the reports for a grade in which no item has run.
    pub(super) fn start(
        suite: &Suite,
        reports: &'a ReportFlags,
        output: &'a Output,
    ) -> Result<Self, FatalError> {
        let grade = placeholder_grade(suite, Verdict::Unknown, "", "not run");
        reports.write_partial_grade(&grade)?;
        Ok(Self {
            grade,
            is_final: false,
            installed_paths: BTreeSet::new(),
            reports,
            progress: ProgressReporter::new(output),
        })
    }

    /// Enters the current results among `items`, except for those with the `ids` that will run.
    pub(super) fn keep(&mut self, items: &[ItemResult], ids: &[String]) {
        let mut grade = self.grade.clone();
        grade.items.retain(|item| ids.contains(&item.id));
        self.grade = grade.with_other_items(items);
    }

    /// Ends the progress output. Returns the grade, and the installed files that it depends on.
    pub(super) fn finish(mut self) -> (GradeDocument, Vec<String>) {
        self.progress.line = None;
        self.grade.interrupted |= !self.is_final;
        (self.grade, Vec::from_iter(self.installed_paths))
    }

    fn record_item(&mut self, result: &ItemResult) {
        // A new worker repeats the results of its predecessor.
        let is_known = |item: &ItemResult| item.id == result.id && item.verdict != Verdict::Unknown;
        if self.grade.items.iter().any(is_known) {
            return;
        }

        let mut items = std::mem::take(&mut self.grade.items);
        for item in &mut items {
            if item.id == result.id {
                *item = result.clone();
            }
        }
        self.grade = GradeDocument::new(&self.grade.suite, &self.grade.title, &[], items);

        let event = json!({"name": result.id, "points": result.points, "verdict": result.verdict});
        // Ignore write errors here. The final write to the same file reports them.
        let _ = self.reports.write_partial_grade(&self.grade);
        let _ = self.reports.log_event("item", &event);
        self.progress.on_item_finish(result);
    }
}

impl GradeListener for LiveGrade<'_> {
    fn on_notice(&mut self, notice: GradeNotice) {
        match notice {
            GradeNotice::ItemStart(id) => self.progress.start_line(&id),
            GradeNotice::Status(status) => {
                if let Some(line) = &self.progress.line {
                    line.set_status(&status);
                }
            }
            GradeNotice::Problem(text) if self.progress.output.verbose => {
                if let Some(line) = &self.progress.line {
                    line.println(&text);
                }
            }
            GradeNotice::Calibration(timing) => self.progress.on_calibration(timing),
            GradeNotice::ItemFinish(result) => self.record_item(&result),
            GradeNotice::Scored { points, max_points } => {
                let score = format!("FAIL: {points} of {max_points} points");
                let message = format!("{score}. Searching for smaller runs that fail.");
                self.progress.output.info(&message);
                self.progress.start_line("shrinking");
            }
            _ => {}
        }
    }

    fn on_installed_files(&mut self, _: usize, paths: Vec<String>) {
        self.installed_paths.extend(paths);
    }

    fn on_grade(&mut self, _: usize, grade: GradeDocument) -> Result<(), FatalError> {
        self.grade = grade;
        self.is_final = true;
        Ok(())
    }
}
