//! The last output of a program, with hints for common build and startup errors.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Maximum number of lines that are kept.
const MAX_LINES: usize = 5;

/// Parts of common error messages, each with a hint.
const KNOWN_ERRORS: &[(&str, &str)] = &[
    (
        "go.mod file not found",
        "its directory has no go.mod. Create one with `go mod init NAME`, or set `dir` in the \
         scenario if it is elsewhere",
    ),
    (
        "imported and not used",
        "Go does not allow unused imports. Remove them",
    ),
    (
        "declared and not used",
        "Go does not allow unused variables. Remove them",
    ),
    ("undefined: ", "the code uses an undefined name"),
    (
        "syntax error",
        "fix the syntax error at the line shown in the output",
    ),
    (
        "SyntaxError",
        "fix the syntax error at the line shown in the output",
    ),
    (
        "ModuleNotFoundError",
        "a required module is not installed for this Python interpreter. In a scenario, \
         env = { PYTHONPATH = \"{project}\" } makes your own modules available",
    ),
    (
        "Cannot find module",
        "a module is missing. Run `npm install` in the program's directory",
    ),
    (
        "ddress already in use",
        "the port is already in use. Use the PORT environment variable instead of a fixed port",
    ),
    (
        "EADDRINUSE",
        "the port is already in use. Use the PORT environment variable instead of a fixed port",
    ),
    ("no Go files", "its directory contains no Go files"),
    (
        "permission denied",
        "the program does not have permission to open or run a file",
    ),
    ("panic: ", "the program panicked"),
];

/// The last lines that a program wrote. They are displayed with a hint if one applies.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputTail {
    lines: Vec<String>,
    /// The part of the output that matched a common error, which may precede `lines`.
    #[serde(skip_serializing_if = "Option::is_none")]
    known_error: Option<String>,
}

impl OutputTail {
    /// Keeps the last lines of `output`, and the first known error that occurs in it.
    #[must_use]
    pub fn new(output: &[String]) -> Self {
        let known_error = KNOWN_ERRORS
            .iter()
            .map(|(pattern, _)| *pattern)
            .find(|pattern| output.iter().any(|line| line.contains(pattern)));
        let tail_start = output.len().saturating_sub(MAX_LINES);
        Self {
            lines: output[tail_start..].to_vec(),
            known_error: known_error.map(str::to_owned),
        }
    }

    fn hint(&self) -> Option<&'static str> {
        let error = self.known_error.as_deref()?;
        let (_, hint) = KNOWN_ERRORS.iter().find(|(pattern, _)| *pattern == error)?;
        Some(hint)
    }
}

impl fmt::Display for OutputTail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.lines[..] {
            [] => f.write_str("It produced no output.")?,
            lines => write!(f, "Last output: {}.", lines.join(" | "))?,
        }
        if let Some(hint) = self.hint() {
            write!(f, " Hint: {hint}.")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_common_errors() {
        let hint_for = |line: &str| {
            OutputTail::new(&[line.to_owned()])
                .hint()
                .unwrap_or("nothing")
        };
        let missing = "go: go.mod file not found in current directory or any parent directory";
        assert!(hint_for(missing).contains("go mod init"));
        assert!(hint_for("./main.go:10:2: \"strconv\" imported and not used").contains("imports"));
        assert!(hint_for("listen tcp :8080: bind: address already in use").contains("PORT"));
        assert_eq!(hint_for("listening on 8080"), "nothing");
    }
}
