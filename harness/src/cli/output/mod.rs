//! Terminal output: color, table width and verbosity. The submodules print progress lines, help and
//! man pages.

pub(super) mod help;
pub(super) mod progress;

use std::io::{self, IsTerminal};
use std::path::Path;

use results::Exit;
use results::document::{CheckDocument, GradeDocument, VerdictDocument};
use results::render::{self, Style};

use super::FatalError;
use super::flags::format::Format;
use crate::os::terminal;
use crate::os::terminal::Stream;

/// The output settings of a command, derived from its flags and the terminal.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Output {
    /// Whether to use color on stdout.
    pub(crate) color: bool,
    /// The maximum table width, in columns.
    pub(crate) width: usize,
    /// Whether to draw a progress line.
    pub(crate) progress: bool,
    /// Whether to suppress progress and hints.
    pub(crate) quiet: bool,
    /// Whether to print full reports and log node problems as they happen.
    pub(crate) verbose: bool,
}

/// The table width in columns when the terminal size is unknown.
const DEFAULT_WIDTH: usize = 80;

/// The maximum table width in columns. Wider tables are hard to read.
const MAX_WIDTH: usize = 120;

/// The minimum table width in columns.
const MIN_WIDTH: usize = 40;

/// The indentation of details under a line that starts with a padded verdict label.
pub(crate) const DETAIL_INDENT: &str = "         ";

/// A row of a two-column table: a name and its description.
pub(crate) type Row = (String, String);

impl Output {
    /// Derives the settings from the global flags, the terminal and the environment.
    pub(crate) fn new(quiet: bool, verbose: bool) -> Self {
        let choice = anstream::AutoStream::choice(&io::stdout());
        let ci = std::env::var_os("CI").is_some();
        Self {
            color: choice != anstream::ColorChoice::Never,
            width: detect_width(),
            progress: io::stderr().is_terminal() && !ci && !quiet,
            quiet,
            verbose,
        }
    }

    /// Prints a result to stdout.
    pub(crate) fn print(&self, text: &str) -> Result<(), FatalError> {
        ignore_broken_pipe(Stream::Stdout.print(text))
    }

    /// Prints workflow commands for a CI runner. With JSON output they go to stderr, so that stdout
    /// remains valid JSON.
    pub(crate) fn print_ci_commands(&self, text: &str, format: Format) -> Result<(), FatalError> {
        match format {
            Format::Human => Self::write_stdout(text),
            Format::Json => Ok(Stream::Stderr.print_ci_commands(text)?),
        }
    }

    /// Like [`Self::print`], but leaves text that looks like a workflow command unchanged.
    pub(crate) fn write_stdout(text: &str) -> Result<(), FatalError> {
        ignore_broken_pipe(Stream::Stdout.print_ci_commands(text))
    }

    /// Renders the report for a run, in full if `--verbose` is set.
    pub(crate) fn render_run_report(&self, verdict: &VerdictDocument) -> String {
        if self.verbose {
            render::full_run_report(verdict, self.style())
        } else {
            render::run_report(verdict, self.style())
        }
    }

    /// Renders the report for a checked history. Includes every consistency level if `show_levels`
    /// or `--verbose` is set.
    pub(crate) fn render_history_report(&self, check: &CheckDocument, show_levels: bool) -> String {
        render::history_report(check, self.style(), self.verbose || show_levels)
    }

    /// Renders the report for a graded suite, in full if `--verbose` is set.
    pub(crate) fn render_grade_report(&self, grade: &GradeDocument) -> String {
        if self.verbose {
            render::full_grade_report(grade, self.style())
        } else {
            render::grade_report(grade, self.style())
        }
    }

    /// Renders a two-column table.
    pub(crate) fn render_list(&self, header: [&str; 2], rows: &[Row]) -> String {
        let rows: Vec<Vec<&str>> = rows
            .iter()
            .map(|(name, description)| vec![name.as_str(), description.as_str()])
            .collect();
        render::render_list(&header, &rows, self.style())
    }

    /// Wraps `text` to the output width.
    pub(crate) fn wrap(&self, text: &str) -> String {
        render::wrap_to_terminal(text, self.style())
    }

    /// Renders a table with any number of columns.
    pub(crate) fn render_table(&self, header: &[&str], rows: &[Vec<String>]) -> String {
        render::render_list(header, rows, self.style())
    }

    /// Returns the color and width settings for rendering.
    pub(crate) fn style(&self) -> Style {
        Style {
            colour: self.color,
            width: self.width,
        }
    }

    /// Prints an informational line to stderr, unless `--quiet` is set.
    pub(crate) fn info(&self, text: &str) {
        if !self.quiet {
            terminal::eprintln(text);
        }
    }
}

/// Accepts that the reader has stopped reading, as with `| head`.
fn ignore_broken_pipe(result: io::Result<()>) -> Result<(), FatalError> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        other => Ok(other?),
    }
}

/// Returns the output width from `COLUMNS` or the terminal size, clamped to a readable range.
fn detect_width() -> usize {
    let width = if let Ok(text) = std::env::var("COLUMNS")
        && let Ok(columns) = text.parse()
    {
        columns
    } else if let Some((terminal_size::Width(columns), _)) = terminal_size::terminal_size() {
        usize::from(columns)
    } else {
        DEFAULT_WIDTH
    };
    width.clamp(MIN_WIDTH, MAX_WIDTH)
}

/// Returns the error for a file or directory that cannot be written.
pub(crate) fn cannot_create(path: &Path, error: &io::Error) -> FatalError {
    FatalError::new(Exit::CannotCreate, format!("{}: {error}", path.display()))
}
