//! The flags that export reports (JUnit, Gradescope, GitHub and others), shared by all commands
//! that produce a result.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use results::Exit;
use results::campaign::CampaignDir;
use results::outcome::{CommandOutcome, ResultDocument};
use results::render::{self, LinkBase, TestReport};
use results::run_dir::REPORT_FILE;
use serde::Serialize;
use serde_json::json;

use crate::batch::grade::exit_code;
use crate::cli::FatalError;
use crate::cli::flags::format::Format;
use crate::cli::output::{Output, write_file};
use crate::run::report::{render_html, save_grade, save_html};

/// GitHub's size limit for a step summary. A larger summary is rejected entirely.
const MAX_SUMMARY_BYTES: u64 = 1 << 20;

/// Report export options. With `test --test-count`, the reports describe the last run.
#[derive(Debug, Clone, Args)]
pub(crate) struct ReportFlags {
    /// Write a copy of the HTML report.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,

    /// Write a JUnit XML report.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,

    /// Write a Gradescope results.json. `grade` updates the file after each item.
    ///
    /// For a class, FILE is a directory that gets one file for each submission.
    #[arg(long, value_name = "FILE")]
    gradescope: Option<PathBuf>,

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

fn append_to_file(file: &Path, text: &str) -> Result<(), FatalError> {
    let opened = File::options().create(true).append(true).open(file);
    let written = opened.and_then(|mut opened| opened.write_all(text.as_bytes()));
    written.map_err(|error| {
        FatalError::new(Exit::CannotCreate, format!("{}: {error}", file.display()))
    })
}

impl ReportFlags {
    /// Returns whether any flag requests a report file that can hold only one result.
    pub(crate) fn has_report_files(&self) -> bool {
        self.files().len() > usize::from(self.events.is_some())
    }

    /// Returns the paths of all requested files.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        let reports = [
            &self.html,
            &self.junit,
            &self.gradescope,
            &self.markdown,
            &self.csv,
        ];
        reports
            .into_iter()
            .chain([&self.events])
            .flatten()
            .cloned()
            .collect()
    }

    /// Returns whether a score for Gradescope or GitHub Classroom is requested.
    pub(crate) fn is_for_autograder(&self) -> bool {
        self.gradescope.is_some() || self.classroom
    }

    /// Appends a JSON line to the `--events` file, if one was requested. `payload` must serialize
    /// to an object, which gets `kind` as its `event` field.
    pub(crate) fn log_event(&self, kind: &str, payload: &impl Serialize) -> Result<(), FatalError> {
        let Some(file) = &self.events else {
            return Ok(());
        };
        let mut line = serde_json::to_value(payload)?;
        line["event"] = kind.into();
        append_to_file(file, &format!("{line}\n"))
    }

    /// Writes a partial grade to the Gradescope file, so that the points survive if the grader is
    /// killed.
    pub(crate) fn write_partial_grade(
        &self,
        grade: &results::GradeDocument,
    ) -> Result<(), FatalError> {
        let file = self.gradescope.as_ref();
        file.map_or(Ok(()), |file| {
            write_file(file, render::grade_to_gradescope(grade))
        })
    }

    /// Prints the result as a table or as JSON, then writes the HTML report and all requested
    /// reports. Returns the exit code for the verdict.
    pub(crate) fn print_and_publish(
        &self,
        outcome: &CommandOutcome,
        format: Format,
        output: &Output,
    ) -> Result<Exit, FatalError> {
        let (style, dir) = (output.style(), CampaignDir(&outcome.dir));
        let (table, exit) = match &outcome.document {
            ResultDocument::Run(run) => (output.render_run_report(run), run.verdict.into()),
            ResultDocument::Grade(grade) => (output.render_grade_report(grade), exit_code(grade)),
            ResultDocument::Class(class) => {
                (render::class_report(class, style), class.verdict().into())
            }
            ResultDocument::Campaign(campaign, records) => (
                render::campaign_report(campaign, &records.manifest.origin, dir, style),
                campaign.verdict.into(),
            ),
        };
        match format {
            Format::Json => output.print(&outcome.to_json()?)?,
            Format::Human => output.print(&table)?,
        }
        self.publish(outcome, format, output).map(|()| exit)
    }

    /// Writes the HTML report and all requested reports. A failure to save the default HTML report
    /// is only logged.
    pub(crate) fn publish(
        &self,
        outcome: &CommandOutcome,
        format: Format,
        output: &Output,
    ) -> Result<(), FatalError> {
        let saved = match &outcome.document {
            ResultDocument::Grade(grade) => save_grade(&outcome.dir, grade),
            _ => save_html(outcome),
        };
        match (saved, format) {
            (Ok(()), Format::Json) => {}
            (Ok(()), Format::Human) => {
                output.info(&format!(
                    "Report:   {}",
                    outcome.dir.join(REPORT_FILE).display()
                ));
            }
            (Err(error), _) => output.info(&format!("Cannot write the HTML report: {error}")),
        }
        self.write_reports(outcome, format, output)
    }

    /// Writes all requested reports. If one report file fails, the others are still written before
    /// the error is returned.
    pub(crate) fn write_reports(
        &self,
        outcome: &CommandOutcome,
        format: Format,
        output: &Output,
    ) -> Result<(), FatalError> {
        type Render<'a> = &'a dyn Fn(&Path) -> Result<Vec<u8>, FatalError>;
        let report = TestReport::from_outcome(outcome);
        let junit = || match &outcome.document {
            ResultDocument::Run(run) => render::run_to_junit(run),
            ResultDocument::Grade(grade) => render::grade_to_junit(grade),
            _ => render::report_to_junit(&report),
        };
        let files: [(_, Render<'_>); 4] = [
            (&self.junit, &|_| Ok(junit()?.into())),
            (&self.markdown, &|_| {
                Ok(report.to_markdown(usize::MAX).into())
            }),
            (&self.csv, &|_| Ok(report.to_csv())),
            (&self.html, &|file| {
                Ok(render_html(outcome, &link_base(file, &outcome.dir))?.into())
            }),
        ];
        let written = files.map(|(file, render)| {
            file.as_ref()
                .map_or(Ok(()), |file| write_file(file, render(file)?))
        });
        let gradescope = self.gradescope.iter();
        let gradescope = gradescope.map(|path| write_gradescope(path, outcome, &report));
        let written: Vec<_> = written.into_iter().chain(gradescope).collect();
        report
            .cases
            .iter()
            .try_for_each(|case| self.log_event("case", case))?;
        self.log_event(
            "end",
            &json!({"name": report.name, "verdict": report.verdict, "summary": report.summary}),
        )?;
        if self.github {
            output.print_ci_commands(&report.to_annotations(), format)?;
            if let Some(file) = std::env::var_os("GITHUB_STEP_SUMMARY").map(PathBuf::from) {
                let remaining_bytes =
                    MAX_SUMMARY_BYTES.saturating_sub(file.metadata().map_or(0, |file| file.len()));
                append_to_file(&file, &report.to_markdown(remaining_bytes as usize))?;
            }
        }
        if self.classroom {
            output.print_ci_commands(&report.to_classroom(), format)?;
        }
        written.into_iter().collect()
    }
}

/// Writes a Gradescope file to `path`. For a class, `path` is a directory with one file for each
/// submission, because Gradescope shows a file to the student whom it belongs to.
fn write_gradescope(
    path: &Path,
    outcome: &CommandOutcome,
    report: &TestReport,
) -> Result<(), FatalError> {
    let class = match &outcome.document {
        ResultDocument::Class(class) => class,
        ResultDocument::Grade(grade) => {
            return write_file(path, render::grade_to_gradescope(grade));
        }
        _ => return write_file(path, report.to_gradescope()),
    };
    std::fs::create_dir_all(path).map_err(|error| {
        let message = format!(
            "cannot create the directory {}, for one Gradescope file per submission: {error}",
            path.display()
        );
        FatalError::new(Exit::CannotCreate, message)
    })?;
    class.submissions.iter().try_for_each(|submission| {
        let file = path.join(format!("{}.json", submission.dir_name()));
        write_file(&file, render::grade_to_gradescope(&submission.grade))
    })
}

/// Returns the relative path from the HTML file `page` to the result directory `dir`.
fn link_base(page: &Path, dir: &Path) -> LinkBase {
    let [from, to] = [page.parent().unwrap_or(page), dir]
        .map(|path| Path::new(".").join(path).canonicalize().unwrap_or_default());
    let shared = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
    let up = from.iter().skip(shared).map(|_| "..".as_ref());
    LinkBase(up.chain(to.iter().skip(shared)).collect())
}
