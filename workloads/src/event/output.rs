//! The last output of a program, with hints for common build and startup errors.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Maximum number of lines that are kept.
const MAX_LINES: usize = 5;

/// An error of a build or a server that has a known remedy. Journals store these names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum KnownError {
    /// A Go program without `go.mod`.
    #[serde(rename = "go.mod file not found")]
    GoModuleMissing,
    /// A failed `import` in Python.
    #[serde(rename = "ModuleNotFoundError")]
    PythonModuleMissing,
    /// A failed `require` or `import` in Node.js.
    #[serde(rename = "Cannot find module")]
    NodeModuleMissing,
    /// A server's port is taken.
    #[serde(rename = "EADDRINUSE", alias = "ddress already in use")]
    PortInUse,
    /// Any other name in a stored journal.
    #[serde(other)]
    Other,
}

impl KnownError {
    fn hint(self) -> Option<&'static str> {
        match self {
            Self::GoModuleMissing => Some(
                "its directory has no go.mod. Create one with `go mod init NAME`, or set `dir` in \
                 the scenario if it is elsewhere",
            ),
            Self::PythonModuleMissing => Some(
                "a required module is not installed for this Python interpreter. In a scenario, \
                 env = { PYTHONPATH = \"{project}\" } makes your own modules available",
            ),
            Self::NodeModuleMissing => {
                Some("a module is missing. Run `npm install` in the program's directory")
            }
            Self::PortInUse => Some(
                "the port is already in use. Use the PORT environment variable instead of a fixed \
                 port",
            ),
            Self::Other => None,
        }
    }
}

/// Returns whether a compiler or Maven has marked `line` as an error.
#[must_use]
pub fn is_compiler_error(line: &str) -> bool {
    line.contains("error:")
        || line.contains(": error ")
        || line.starts_with("error")
        || line.starts_with("[ERROR] /")
}

/// The last lines that a program wrote. They are displayed with a hint if one applies.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputTail {
    lines: Vec<String>,
    /// A common error in the output, which may precede `lines`.
    #[serde(skip_serializing_if = "Option::is_none")]
    known_error: Option<KnownError>,
    /// The first error of a compiler, if it precedes `lines`.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_error: Option<String>,
}

impl OutputTail {
    /// Keeps the last lines of `output`.
    #[must_use]
    pub fn new(output: &[String], known_error: Option<KnownError>) -> Self {
        let tail_start = output.len().saturating_sub(MAX_LINES);
        Self {
            lines: output[tail_start..].to_vec(),
            known_error,
            first_error: None,
        }
    }

    /// Like [`Self::new`], but also keeps the first error, because build tools end with a summary.
    #[must_use]
    pub fn of_build(output: &[String], known_error: Option<KnownError>) -> Self {
        let before_tail = &output[..output.len().saturating_sub(MAX_LINES)];
        let first_error = before_tail.iter().find(|line| is_compiler_error(line));
        Self {
            first_error: first_error.cloned(),
            ..Self::new(output, known_error)
        }
    }
}

impl fmt::Display for OutputTail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(error) = &self.first_error {
            write!(f, "First error: {error}. ")?;
        }
        match &self.lines[..] {
            [] => f.write_str("It produced no output.")?,
            lines => write!(f, "Last output: {}.", lines.join(" | "))?,
        }
        if let Some(hint) = self.known_error.and_then(KnownError::hint) {
            write!(f, " Hint: {hint}.")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn build_keeps_its_first_error() {
        let mut output = vec!["cc -c a.c".to_owned(), "a.c:3: error: no x".to_owned()];
        assert_eq!(OutputTail::of_build(&output, None).first_error, None);

        output.extend(vec!["a.c:9: error: no y".to_owned(); 2 * MAX_LINES]);
        assert_eq!(
            OutputTail::of_build(&output, None).first_error.as_ref(),
            Some(&output[1])
        );
    }

    #[test]
    fn stored_error_without_a_remedy_is_shown_without_a_hint() {
        let stored = r#"{"lines": ["panic: x"], "known_error": "panic: "}"#;

        let tail: OutputTail = serde_json::from_str(stored).unwrap();

        assert_eq!(tail.to_string(), "Last output: panic: x.");
    }
}
