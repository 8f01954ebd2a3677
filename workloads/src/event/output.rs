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
    /// The part of the output that matched a common error, which may precede `lines`.
    #[serde(skip_serializing_if = "Option::is_none")]
    known_error: Option<String>,
    /// The first error of a compiler, if it precedes `lines`.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_error: Option<String>,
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
            first_error: None,
        }
    }

    /// Like [`Self::new`], but also keeps the first error, because build tools end with a summary.
    #[must_use]
    pub fn of_build(output: &[String]) -> Self {
        let before_tail = &output[..output.len().saturating_sub(MAX_LINES)];
        let first_error = before_tail.iter().find(|line| is_compiler_error(line));
        Self {
            first_error: first_error.cloned(),
            ..Self::new(output)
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
        if let Some(error) = &self.first_error {
            write!(f, "First error: {error}. ")?;
        }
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
    fn build_keeps_its_first_error() {
        let mut output = vec!["cc -c a.c".to_owned(), "a.c:3: error: no x".to_owned()];
        assert_eq!(OutputTail::of_build(&output).first_error, None);

        output.extend(vec!["a.c:9: error: no y".to_owned(); 2 * MAX_LINES]);
        assert_eq!(
            OutputTail::of_build(&output).first_error.as_ref(),
            Some(&output[1])
        );
    }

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
