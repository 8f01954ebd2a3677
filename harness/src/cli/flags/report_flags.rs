//! The flags that export reports (JUnit, Gradescope, GitHub and others), shared by all commands
//! that produce a result.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use clap::{Arg, Args};
use results::Exit;
use results::campaign::CampaignDir;
use results::document::MultiRunDocument;
use results::outcome::{CommandOutcome, ResultDocument};
use results::render::{self, LinkBase, TestReport};
use results::run_dir::REPORT_FILE;
use results::writing::{Export, ExportDir, is_stream};
use serde::Serialize;
use serde_json::json;

use crate::cli::FatalError;
use crate::cli::flags::format::Format;
use crate::cli::output::{Output, cannot_create};
use crate::grade::exit_code;
use crate::program::Settings;
use crate::program::fingerprint::record_output;
use crate::run::report::{report_page, save_grade, save_html};

/// GitHub's size limit for a step summary. A larger summary is rejected entirely.
const MAX_SUMMARY_BYTES: u64 = 1 << 20;

/// Report export options.
#[derive(Debug, Clone, Default, Args)]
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
}

/// The reports of a command whose result is only a list of test cases.
#[derive(Debug, Args)]
pub(crate) struct CiFlags {
    /// Write a JUnit XML report.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,

    /// Print GitHub Actions annotations and append to the step summary.
    #[arg(long)]
    github: bool,
}

impl CiFlags {
    /// Returns the paths of all requested files.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        Vec::from_iter(self.junit.clone())
    }

    /// Writes the requested reports.
    pub(crate) fn write(&self, report: &TestReport, output: &Output) -> Result<(), FatalError> {
        if self.github {
            report_to_github(report, Format::Human, output)?;
        }
        match &self.junit {
            Some(file) => write_report(Export::Junit, file, render::report_to_junit(report)?),
            None => Ok(()),
        }
    }
}

/// Prints the annotations, and appends to the step summary.
fn report_to_github(
    report: &TestReport,
    format: Format,
    output: &Output,
) -> Result<(), FatalError> {
    output.print_ci_commands(&report.to_annotations(), format)?;
    if let Some(file) = std::env::var_os("GITHUB_STEP_SUMMARY").map(PathBuf::from) {
        let used_bytes = file.metadata().map_or(0, |metadata| metadata.len());
        let remaining_bytes = MAX_SUMMARY_BYTES.saturating_sub(used_bytes);
        append_to_file(&file, &report.to_markdown(remaining_bytes as usize))?;
    }
    Ok(())
}

/// Hides `arg` if it exports points. See [`ReportFlags::refuse_scores`].
pub(crate) fn hide_score_flag(arg: Arg) -> Arg {
    match arg.get_long() {
        Some("gradescope") => arg.hide(true),
        _ => arg,
    }
}

fn append_event(path: &Path, line: &str) -> Result<(), FatalError> {
    Export::Events.append(path, line.as_bytes())?;
    record_output(path);
    Ok(())
}

fn append_to_file(path: &Path, text: &str) -> Result<(), FatalError> {
    File::options()
        .create(true)
        .append(true)
        .open(path)
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|error| cannot_create(path, &error))?;
    record_output(path);
    Ok(())
}

fn write_report(format: Export, path: &Path, text: impl AsRef<[u8]>) -> Result<(), FatalError> {
    format.write(path, text.as_ref())?;
    record_output(path);
    Ok(())
}

impl ReportFlags {
    /// Returns these flags without the reports that describe a final result.
    pub(crate) fn only_events(&self) -> Self {
        Self {
            events: self.events.clone(),
            ..Self::default()
        }
    }

    /// Returns these flags without the report that [`Self::write_multi_run_junit`] writes.
    pub(crate) fn without_junit(&self) -> Self {
        Self {
            junit: None,
            ..self.clone()
        }
    }

    /// Writes one JUnit report for all seeds of a test command, if it was requested.
    pub(crate) fn write_multi_run_junit(&self, runs: &MultiRunDocument) -> Result<(), FatalError> {
        match &self.junit {
            Some(file) => write_report(Export::Junit, file, render::multi_run_to_junit(runs)?),
            None => Ok(()),
        }
    }

    /// Returns whether any flag requests a report file that can hold only one result.
    pub(crate) fn has_report_files(&self) -> bool {
        !self.report_files().is_empty()
    }

    /// Returns the paths of all requested files.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        let mut files = self.report_files();
        if let Some(events) = &self.events {
            files.push(events.clone());
        }
        files
    }

    /// Returns the places of the file in which Gradescope lists the student's earlier results.
    pub(crate) fn gradescope_metadata(&self) -> Vec<PathBuf> {
        let dirs = self
            .gradescope
            .iter()
            .flat_map(|file| file.ancestors().skip(1));
        dirs.take(2)
            .map(|dir| dir.join("submission_metadata.json"))
            .collect()
    }

    /// Returns the paths of the requested files that can hold only one result.
    fn report_files(&self) -> Vec<PathBuf> {
        let flags = [
            &self.html,
            &self.junit,
            &self.gradescope,
            &self.markdown,
            &self.csv,
        ];
        flags.into_iter().filter_map(Option::clone).collect()
    }

    /// Returns whether a score for Gradescope is requested.
    pub(crate) fn is_for_autograder(&self) -> bool {
        self.gradescope.is_some()
    }

    /// Returns a usage error if a flag exports points. Call this for a result that is not a grade.
    pub(crate) fn refuse_scores(&self) -> Result<(), FatalError> {
        if self.is_for_autograder() {
            let reason = "only the results of `grade` have a score";
            return Err(FatalError::ignored_flag("--gradescope", reason));
        }
        Ok(())
    }

    /// Creates the `--events` file, if one was requested. Only a file that exists can be closed to
    /// submissions.
    pub(crate) fn create_event_log(&self) -> Result<(), FatalError> {
        match &self.events {
            Some(file) if !sandbox::lookup::exists(file) => append_event(file, ""),
            _ => Ok(()),
        }
    }

    /// Appends a JSON line to the `--events` file, if one was requested. `payload` must serialize
    /// to an object, which gets `kind` as its `event` field.
    pub(crate) fn log_event(&self, kind: &str, payload: &impl Serialize) -> Result<(), FatalError> {
        let Some(file) = &self.events else {
            return Ok(());
        };
        let mut line = results::json::to_value(payload)?;
        line["event"] = kind.into();
        append_event(file, &format!("{line}\n"))
    }

    /// Writes a partial grade to the Gradescope file, so that the points survive if only this
    /// process is killed, as for lack of memory.
    pub(crate) fn write_partial_grade(
        &self,
        grade: &results::GradeDocument,
    ) -> Result<(), FatalError> {
        match &self.gradescope {
            Some(file) => {
                write_report(Export::Gradescope, file, render::grade_to_gradescope(grade))
            }
            None => Ok(()),
        }
    }

    /// Prints the result as a table or as JSON, then writes the HTML report and all requested
    /// reports. Returns the exit code for the verdict.
    pub(crate) fn print_and_publish(
        &self,
        outcome: &CommandOutcome,
        format: Format,
        output: &Output,
        settings: &Settings,
    ) -> Result<Exit, FatalError> {
        let exit = print_outcome(outcome, format, output)?;
        self.publish(outcome, format, output, settings)?;
        Ok(exit)
    }

    /// Writes the HTML report and all requested reports. A failure to save the default HTML report
    /// is only logged.
    pub(crate) fn publish(
        &self,
        outcome: &CommandOutcome,
        format: Format,
        output: &Output,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        let save_result = match &outcome.document {
            ResultDocument::Grade(grade) => save_grade(&outcome.dir, grade, settings),
            _ => save_html(outcome, settings),
        };

        if let Err(error) = save_result {
            output.info(&format!("Cannot write the HTML report: {error}"));
        } else if format == Format::Human {
            let page = outcome.dir.join(REPORT_FILE);
            output.info(&format!("Report:   {}", page.display()));
        }

        self.write_reports(outcome, format, output, settings)
    }

    /// Writes all requested reports. If one report file fails, the others are still written before
    /// the error is returned.
    pub(crate) fn write_reports(
        &self,
        outcome: &CommandOutcome,
        format: Format,
        output: &Output,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        let report = TestReport::from_outcome(outcome);
        let files_result = self.write_report_files(outcome, &report, settings);

        for case in &report.cases {
            self.log_event("case", case)?;
        }

        self.log_event(
            "end",
            &json!({"name": report.name, "verdict": report.verdict, "summary": report.summary}),
        )?;
        if self.github {
            report_to_github(&report, format, output)?;
        }
        files_result
    }

    /// Writes every requested report file, and returns the first error.
    fn write_report_files(
        &self,
        outcome: &CommandOutcome,
        report: &TestReport,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        let mut results = Vec::new();
        if let Some(file) = &self.junit {
            results.push(write_junit(file, outcome, report));
        }
        if let Some(file) = &self.markdown {
            results.push(write_report(
                Export::Markdown,
                file,
                report.to_markdown(usize::MAX),
            ));
        }
        if let Some(file) = &self.csv {
            results.push(write_report(Export::Csv, file, report.to_csv()));
        }
        if let Some(file) = &self.html {
            results.push(write_html(file, outcome, settings));
        }
        if let Some(path) = &self.gradescope {
            results.push(write_gradescope(path, outcome));
        }
        results.into_iter().collect()
    }
}

/// Prints the result as a table or as JSON. Returns the exit code for the verdict.
pub(crate) fn print_outcome(
    outcome: &CommandOutcome,
    format: Format,
    output: &Output,
) -> Result<Exit, FatalError> {
    let style = output.style();
    let dir = CampaignDir(&outcome.dir);
    let (table, exit) = match &outcome.document {
        ResultDocument::Run(run) => (output.render_run_report(run), run.verdict.into()),
        ResultDocument::Grade(grade) => (output.render_grade_report(grade), exit_code(grade)),
        ResultDocument::Class(class) => {
            (render::class_report(class, style), class.verdict().into())
        }
        ResultDocument::Campaign(campaign, records) => (
            render::campaign_report(campaign, &records.manifest, dir, style),
            campaign.verdict.into(),
        ),
    };

    match format {
        Format::Json => output.print(&outcome.to_json()?)?,
        Format::Human => output.print(&table)?,
    }
    Ok(exit)
}

/// Writes the JUnit report of `outcome`.
fn write_junit(
    file: &Path,
    outcome: &CommandOutcome,
    report: &TestReport,
) -> Result<(), FatalError> {
    let xml = match &outcome.document {
        ResultDocument::Run(run) => render::run_to_junit(run)?,
        ResultDocument::Grade(grade) => render::grade_to_junit(grade)?,
        _ => render::report_to_junit(report)?,
    };
    write_report(Export::Junit, file, xml)
}

/// Writes a copy of the HTML report, whose links lead to the result directory.
fn write_html(
    file: &Path,
    outcome: &CommandOutcome,
    settings: &Settings,
) -> Result<(), FatalError> {
    let own_page = outcome.dir.join(".").canonicalize()?.join(REPORT_FILE);
    let dir = file.with_file_name(".").canonicalize().unwrap_or_default();
    if dir.join(file.file_name().unwrap_or_default()) == own_page {
        return Ok(save_html(outcome, settings)?);
    }
    let page = report_page(outcome, &link_base(file, &outcome.dir), settings)?;
    write_report(Export::Html, file, page.render())
}

/// Writes a Gradescope file to `path`. For a class, `path` is a directory with one file for each
/// submission, because Gradescope shows a file to the student whom it belongs to.
fn write_gradescope(path: &Path, outcome: &CommandOutcome) -> Result<(), FatalError> {
    let class = match &outcome.document {
        ResultDocument::Class(class) => class,
        ResultDocument::Grade(grade) => {
            return write_report(Export::Gradescope, path, render::grade_to_gradescope(grade));
        }
        _ => unreachable!("the flag is refused for a result without a score"),
    };

    let mut files = Vec::new();
    for submission in &class.submissions {
        let name = PathBuf::from(format!("{}.json", submission.dir_name()));
        files.push((name, render::grade_to_gradescope(&submission.grade)));
    }
    if is_stream(path)? {
        let texts = String::from_iter(files.into_iter().map(|(_, text)| text));
        return write_report(Export::Gradescope, path, texts);
    }

    std::fs::create_dir_all(path).map_err(|error| {
        let message = format!(
            "cannot create the directory {}, for one Gradescope file per submission: {error}",
            path.display()
        );
        FatalError::new(Exit::CannotCreate, message)
    })?;
    let names = Vec::from_iter(files.iter().map(|(name, _)| name.as_path()));
    let dir = ExportDir::begin(Export::Gradescope, path, &names)?;
    for (name, text) in &files {
        record_output(&dir.write(name, text.as_bytes())?);
    }
    Ok(())
}

/// Returns the relative path from the HTML file `page` to the result directory `dir`.
fn link_base(page: &Path, dir: &Path) -> LinkBase {
    // The parent of a bare file name is empty, which cannot be canonicalized without the dot.
    let canonicalize = |path| Path::new(".").join(path).canonicalize().unwrap_or_default();
    let from = canonicalize(page.parent().unwrap_or(page));
    let to = canonicalize(dir);
    let common_depth = from
        .iter()
        .zip(&to)
        .take_while(|(from_name, to_name)| from_name == to_name)
        .count();

    let mut relative = PathBuf::new();
    for _ in from.iter().skip(common_depth) {
        relative.push("..");
    }
    relative.extend(to.iter().skip(common_depth));
    LinkBase::new(relative).with_saved_files(dir)
}
