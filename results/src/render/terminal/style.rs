//! Width and colours of terminal output.

use anstyle::{AnsiColor, Effects};

use super::escape::mark_as_own;
pub(super) use crate::render::blocks::Tone;

/// The width and colour settings for terminal output. The caller is responsible for detecting the
/// terminal's capabilities.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Style {
    /// Whether colours are used. If so, the text must pass through `escape_for_terminal`.
    pub colour: bool,
    /// The terminal's width in columns.
    pub width: usize,
}

impl Default for Style {
    fn default() -> Self {
        Self {
            colour: false,
            width: 80,
        }
    }
}

impl Style {
    /// The style of the text in a file, such as a JUnit report.
    pub(in crate::render) const FILE: Self = Self {
        colour: false,
        width: 100,
    };

    /// Returns the layout width, clamped to between 60 and 120 columns. A narrower terminal wraps
    /// the lines itself, and wider lines would be hard to read.
    pub(super) fn columns(self) -> usize {
        self.width.clamp(60, 120)
    }

    /// Wraps `text` in the ANSI codes for `tone`, if colour is enabled.
    pub(super) fn paint(self, tone: Tone, text: &str) -> String {
        if self.colour && tone != Tone::Plain {
            format!("{}{text}{}", tone.start_code(), tone.end_code())
        } else {
            text.to_owned()
        }
    }
}

impl Tone {
    /// Returns the code that switches to this tone.
    pub(super) fn start_code(self) -> String {
        mark_as_own(&self.ansi_style().render().to_string())
    }

    /// Returns the code that switches back to plain text.
    pub(super) fn end_code(self) -> String {
        mark_as_own(&self.ansi_style().render_reset().to_string())
    }

    fn ansi_style(self) -> anstyle::Style {
        let plain = anstyle::Style::new();
        match self {
            Self::Plain => plain,
            Self::Success => plain.fg_color(Some(AnsiColor::Green.into())),
            Self::Failure => plain.fg_color(Some(AnsiColor::Red.into())) | Effects::BOLD,
            Self::Warning => plain.fg_color(Some(AnsiColor::Yellow.into())),
            Self::Strong => plain | Effects::BOLD,
            Self::Faint => plain | Effects::DIMMED,
        }
    }
}
