//! The content of failures, campaigns, classes and grades, independent of any format.
//!
//! Each submodule turns a document into paragraphs, tables and sections. The modules `blocks` in
//! `terminal` and `html`, and `export::markdown`, print them. All text is unescaped.

mod accepted;
pub(super) mod account;
pub(super) mod campaign;
pub(super) mod class;
pub(super) mod grade;

use std::path::{Path, PathBuf};

use checker::Verdict;

use crate::document::{Mismatch, Points, SequenceRow};
use crate::run_dir::replay_command;

/// The semantic role of a piece of text, which determines its colour.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Tone {
    /// No special meaning.
    #[default]
    Plain,
    /// A passing result, in green.
    Success,
    /// A failing result, in bold red.
    Failure,
    /// An inconclusive or indeterminate result, in yellow.
    Warning,
    /// Emphasized text, in bold.
    Strong,
    /// Secondary text, dimmed.
    Faint,
}

impl Tone {
    /// Returns the tone for a verdict.
    pub(super) fn from_verdict(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Success,
            Verdict::Invalid => Self::Failure,
            Verdict::Unknown => Self::Warning,
        }
    }
}

/// The target of a span. Paths are relative to the directory of the result.
#[derive(Debug, Clone)]
pub(super) enum Link {
    /// A place on the same page.
    Anchor(String),
    /// Another page. Formats without links ignore it.
    Page { file: PathBuf, anchor: String },
    /// A run. Formats without links show the command that replays it.
    Run { dir: PathBuf, anchor: String },
}

/// A piece of text with one tone and at most one link.
#[derive(Debug, Clone, Default)]
pub(super) struct Span {
    pub(super) text: String,
    pub(super) tone: Tone,
    pub(super) link: Option<Link>,
    /// Whether somebody has chosen the text, so that its backticks do not mark code.
    pub(super) is_name: bool,
}

impl Span {
    pub(super) fn new(tone: Tone, text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            tone,
            ..Self::default()
        }
    }

    pub(super) fn name(text: impl Into<String>) -> Self {
        Self {
            is_name: true,
            ..Self::from(text)
        }
    }

    /// Creates the span that stands in for the verdict of a result that is still being written.
    pub(super) fn running() -> Self {
        Self::new(Tone::Faint, "running")
    }

    pub(super) fn verdict(verdict: Verdict) -> Self {
        Self::new(Tone::from_verdict(verdict), verdict.label())
    }

    /// Creates a span for the points of a result, or a dash if it has none.
    fn points(verdict: Verdict, points: Option<Points>) -> Self {
        let text = points.map_or_else(|| "-".to_owned(), |points| points.to_string());
        Self::new(Tone::from_verdict(verdict), text)
    }

    pub(super) fn with_link(self, link: Link) -> Self {
        Self {
            link: Some(link),
            ..self
        }
    }

    /// Returns the command that replays the linked run of the result in `result_dir`.
    fn command(&self, result_dir: &Path) -> Option<String> {
        let Some(Link::Run { dir, .. }) = &self.link else {
            return None;
        };
        Some(replay_command(&result_dir.join(dir)))
    }
}

impl<T: Into<String>> From<T> for Span {
    fn from(text: T) -> Self {
        Self::new(Tone::Plain, text)
    }
}

/// The content of a paragraph or of a table cell.
#[derive(Debug, Clone, Default)]
pub(super) struct Text(pub(super) Vec<Span>);

impl Text {
    pub(super) fn push(&mut self, span: impl Into<Span>) {
        self.0.push(span.into());
    }

    /// Appends the spans with commas between them.
    pub(super) fn push_list(&mut self, spans: impl IntoIterator<Item = Span>) {
        for (index, span) in spans.into_iter().enumerate() {
            if index > 0 {
                self.push(", ");
            }
            self.push(span);
        }
    }

    /// Appends the first `spans` of a list with `total` entries, as in "a, b and 3 more".
    pub(super) fn push_truncated_list(&mut self, mut spans: Vec<Span>, total: usize) {
        if total > spans.len() {
            spans.push(format!("{} more", total - spans.len()).into());
        }
        let last = spans.pop();
        let has_others = !spans.is_empty();
        self.push_list(spans);
        if has_others {
            self.push(" and ");
        }
        self.0.extend(last);
    }

    /// Joins the spans into one, with the tone of the first.
    pub(super) fn flatten(&self) -> Span {
        let tone = self.0.first().map_or(Tone::Plain, |span| span.tone);
        let text: String = self.0.iter().map(|span| span.text.as_str()).collect();
        Span::new(tone, text)
    }
}

impl<T: Into<Span>> From<T> for Text {
    fn from(span: T) -> Self {
        Self(vec![span.into()])
    }
}

/// The content of a column, which decides its alignment and wrapping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    Name,
    Verdict,
    Number,
    /// The points for one of many items.
    Score,
    Sentences,
}

/// A table. It is not printed if it has no rows.
#[derive(Debug, Clone, Default)]
pub(super) struct Table {
    /// The heading, which is empty for the main table of a result.
    pub(super) title: String,
    pub(super) columns: Vec<(String, Column)>,
    pub(super) rows: Vec<Vec<Text>>,
    /// A last row that sums up the others.
    pub(super) total: Option<Vec<Text>>,
    /// Whether a terminal cuts the last column to one line, because the details are elsewhere.
    pub(super) is_compact: bool,
}

impl Table {
    pub(super) fn new(title: impl Into<String>, columns: &[(&str, Column)]) -> Self {
        Self {
            title: title.into(),
            columns: Vec::from_iter(columns.iter().map(|&(name, kind)| (name.to_owned(), kind))),
            ..Self::default()
        }
    }

    pub(super) fn head(&self) -> Vec<&str> {
        self.columns.iter().map(|(name, _)| name.as_str()).collect()
    }

    /// Returns the rows for a format without links, and a footnote for each cell with a run.
    pub(super) fn flatten(&self, result_dir: &Path) -> (Vec<Vec<Span>>, Vec<String>) {
        let mut rows = Vec::new();
        let mut footnotes = Vec::new();
        for row in &self.rows {
            let mut cells = Vec::new();
            for text in row {
                let mut cell = text.flatten();
                for command in text.0.iter().filter_map(|span| span.command(result_dir)) {
                    let mark = format!("[{}]", footnotes.len() + 1);
                    cell.text += &format!(" {mark}");
                    footnotes.push(format!("{mark} {command}"));
                }
                cells.push(cell);
            }
            rows.push(cells);
        }
        (rows, footnotes)
    }
}

/// A few paragraphs about one finding or mistake.
#[derive(Debug, Clone)]
pub(super) struct Section {
    pub(super) title: Span,
    pub(super) paragraphs: Vec<Text>,
}

impl Section {
    /// Returns the commands that replay the linked runs.
    pub(super) fn commands(&self, result_dir: &Path) -> Vec<String> {
        let spans = self.paragraphs.iter().flat_map(|text| &text.0);
        spans.filter_map(|span| span.command(result_dir)).collect()
    }
}

/// An anomaly, with the messages that prove it.
#[derive(Debug, Clone, Default)]
pub(super) struct Proof {
    pub(super) title: String,
    /// The anomaly's summary, unless the reader has just seen it.
    pub(super) summary: String,
    /// The reasoning that shows the contradiction.
    pub(super) steps: Vec<String>,
    /// Sentences about the run and about `rows`.
    pub(super) remarks: String,
    pub(super) rows: Vec<SequenceRow>,
}

/// Lines whose indentation matters, such as a stack or the output of a program.
#[derive(Debug, Clone)]
pub(super) struct Log {
    /// The heading. A stack trace needs none.
    pub(super) title: String,
    pub(super) lines: Vec<String>,
    pub(super) kind: LogKind,
}

/// The source of the lines of a [`Log`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LogKind {
    /// The harness has written them.
    Facts,
    /// A program has written them about an error.
    Error,
    /// A running program has written them. A terminal cuts long lines.
    Routine,
}

impl Log {
    /// Returns a block, unless there are no lines.
    fn block(kind: LogKind, title: impl Into<String>, lines: Vec<String>) -> Option<Block> {
        let title = title.into();
        (!lines.is_empty()).then_some(Block::Log(Self { title, lines, kind }))
    }
}

/// The wrong responses of a transcript.
#[derive(Debug, Clone)]
pub(super) struct Transcript {
    pub(super) requests: Vec<String>,
    pub(super) mismatches: Vec<Mismatch>,
    /// Both, laid out in columns.
    pub(super) lines: Vec<String>,
}

/// A part of a report.
#[derive(Debug, Clone)]
pub(super) enum Block {
    Paragraph(String),
    /// The lines of a file, which the reader copies.
    Code(Vec<String>),
    /// Sentences that each start a line.
    Notes(Vec<String>),
    Section(Section),
    Table(Table),
    Proof(Proof),
    Log(Log),
    Transcript(Transcript),
}
