//! The flags for reports to other systems, on every command that has a result.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use results::Exit;
use results::outcome::{Document, Outcome};
use results::render::{self, Links, Report};
use results::run_dir::REPORT;
use serde::Serialize;
use serde_json::json;

use super::Failure;
use super::args::Format;
use super::output::{Output, write_file};
use crate::report::{page, save_grade, save_page};

/// GitHub refuses a longer summary of a step as a whole.
const SUMMARY_BYTES: u64 = 1 << 20;

/// Of several runs of `test`, reports are about the last one.
#[derive(Debug, Clone, Args)]
pub(crate) struct ReportFlags {
    /// Write a copy of the HTML report.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,

    /// Write a JUnit XML report.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,

    /// Write a Gradescope results.json. `grade` updates the file after each item.
    #[arg(long, value_name = "FILE")]
    gradescope: Option<PathBuf>,

    /// Write a Common Test Report Format (CTRF) report.
    #[arg(long, value_name = "FILE")]
    ctrf: Option<PathBuf>,

    /// Write a Test Anything Protocol (TAP) report.
    #[arg(long, value_name = "FILE")]
    tap: Option<PathBuf>,

    /// Write the results table and the first failures as Markdown.
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,

    /// Write the results table as CSV.
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,

    /// Append a JSON line to FILE whenever a run, item or submission finishes. The last line
    /// contains the final result.
    #[arg(long, value_name = "FILE")]
    events: Option<PathBuf>,

    /// Print GitHub Actions annotations and append to the step summary.
    #[arg(long)]
    github: bool,

    /// Print the score for GitHub Classroom.
    #[arg(long)]
    classroom: bool,
}

fn append(file: &Path, text: &str) -> Result<(), Failure> {
    let opened = File::options().create(true).append(true).open(file);
    let written = opened.and_then(|mut opened| opened.write_all(text.as_bytes()));
    written
        .map_err(|error| Failure::new(Exit::CannotCreate, format!("{}: {error}", file.display())))
}

impl ReportFlags {
    /// Whether a file is named that holds one result.
    pub(super) fn has_files(&self) -> bool {
        [
            &self.html,
            &self.junit,
            &self.gradescope,
            &self.ctrf,
            &self.tap,
            &self.markdown,
            &self.csv,
        ]
        .iter()
        .any(|file| file.is_some())
    }

    /// Tells of something as it happens.
    pub(super) fn event(&self, kind: &str, what: &impl Serialize) -> Result<(), Failure> {
        let Some(file) = &self.events else {
            return Ok(());
        };
        let mut line = serde_json::to_value(what)?;
        line["event"] = kind.into();
        append(file, &format!("{line}\n"))
    }

    /// Writes what is known so far: a grader that is killed then still has these points.
    pub(super) fn write_early(&self, so_far: &results::GradeDocument) -> Result<(), Failure> {
        let file = self.gradescope.as_ref();
        file.map_or(Ok(()), |file| {
            write_file(file, Report::of_grade(so_far).to_gradescope())
        })
    }

    /// Ends a command: prints its table or its document, and writes its page and its reports.
    pub(super) fn conclude(
        &self,
        outcome: &Outcome,
        table: &str,
        format: Format,
        output: &Output,
    ) -> Result<(), Failure> {
        match format {
            Format::Json => output.print(&outcome.to_json()?)?,
            Format::Human => output.print(table)?,
        }
        self.publish(outcome, format, output)
    }

    /// Writes the page and the reports. A verdict stands without its page.
    pub(super) fn publish(
        &self,
        outcome: &Outcome,
        format: Format,
        output: &Output,
    ) -> Result<(), Failure> {
        let saved = match &outcome.document {
            Document::Grade(grade) => save_grade(&outcome.dir, grade),
            _ => save_page(outcome),
        };
        match (saved, format) {
            (Ok(()), Format::Json) => {}
            (Ok(()), Format::Human) => {
                output.say(&format!("Report:   {}", outcome.dir.join(REPORT).display()));
            }
            (Err(error), _) => output.say(&format!("Cannot write the HTML report: {error}")),
        }
        self.write(outcome, format, output)
    }

    /// Writes all that is asked for. One file that cannot be written does not keep the others.
    pub(super) fn write(
        &self,
        outcome: &Outcome,
        format: Format,
        output: &Output,
    ) -> Result<(), Failure> {
        type Render<'a> = &'a dyn Fn(&Path) -> Result<Vec<u8>, Failure>;
        let report = Report::of(outcome);
        let junit = || match &outcome.document {
            Document::Run(run) => render::run_as_junit(run),
            Document::Grade(grade) => render::grade_as_junit(grade),
            _ => render::report_as_junit(&report),
        };
        let files: [(_, Render<'_>); 7] = [
            (&self.junit, &|_| Ok(junit()?.into())),
            (&self.gradescope, &|_| Ok(report.to_gradescope().into())),
            (&self.ctrf, &|_| {
                Ok(report
                    .to_ctrf(super::now().timestamp().as_millisecond())
                    .into())
            }),
            (&self.tap, &|_| Ok(report.to_tap().into())),
            (&self.markdown, &|_| {
                Ok(report.to_markdown(usize::MAX).into())
            }),
            (&self.csv, &|_| Ok(report.to_csv())),
            (&self.html, &|file| {
                Ok(page(outcome, &links(file, &outcome.dir))?.into())
            }),
        ];
        let written = files.map(|(file, render)| {
            file.as_ref()
                .map_or(Ok(()), |file| write_file(file, render(file)?))
        });
        report
            .cases
            .iter()
            .try_for_each(|case| self.event("case", case))?;
        self.event(
            "end",
            &json!({"name": report.name, "verdict": report.verdict, "summary": report.summary}),
        )?;
        if self.github {
            output.commands(&report.to_annotations(), format)?;
            if let Some(file) = std::env::var_os("GITHUB_STEP_SUMMARY").map(PathBuf::from) {
                let room =
                    SUMMARY_BYTES.saturating_sub(file.metadata().map_or(0, |file| file.len()));
                append(&file, &report.to_markdown(room as usize))?;
            }
        }
        if self.classroom {
            output.commands(&report.to_classroom(), format)?;
        }
        written.into_iter().collect()
    }
}

/// The relative path from a page to a directory.
fn links(page: &Path, dir: &Path) -> Links {
    let [from, to] = [page.parent().unwrap_or(page), dir]
        .map(|path| Path::new(".").join(path).canonicalize().unwrap_or_default());
    let shared = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
    let up = from.iter().skip(shared).map(|_| "..".as_ref());
    Links(up.chain(to.iter().skip(shared)).collect())
}
