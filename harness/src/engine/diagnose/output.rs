//! Hints for common build and startup errors in the output of a program.

/// Formats the last lines of `output`, and a hint if one applies, for appending to a message. The
/// result starts with a space.
#[must_use]
pub fn format_output_tail(output: &[String]) -> String {
    const MAX_LINES: usize = 5;
    let lines = match &output[output.len().saturating_sub(MAX_LINES)..] {
        [] => " It produced no output.".to_owned(),
        lines => format!(" Last output: {}.", lines.join(" | ")),
    };
    match find_hint(output) {
        Some(hint) => format!("{lines} Hint: {hint}."),
        None => lines,
    }
}

/// Returns the hint for the first known error pattern that occurs in `output`.
fn find_hint(output: &[String]) -> Option<&'static str> {
    const PATTERNS: &[(&str, &str)] = &[
        (
            "go.mod file not found",
            "its directory has no go.mod. Create one with `go mod init NAME`",
        ),
        (
            "imported and not used",
            "it does not compile: Go wants unused imports to be removed",
        ),
        (
            "declared and not used",
            "it does not compile: Go wants unused variables to be removed",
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
            "a required module is not installed for this Python interpreter",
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
    let contains = |pattern: &str| output.iter().any(|line| line.contains(pattern));
    PATTERNS
        .iter()
        .find(|(pattern, _)| contains(pattern))
        .map(|(_, hint)| *hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_common_errors() {
        let hint_for = |line: &str| find_hint(&[line.to_owned()]).unwrap_or("nothing");
        let missing = "go: go.mod file not found in current directory or any parent directory";
        assert!(hint_for(missing).contains("go mod init"));
        assert!(hint_for("./main.go:10:2: \"strconv\" imported and not used").contains("compile"));
        assert!(hint_for("listen tcp :8080: bind: address already in use").contains("PORT"));
        assert_eq!(hint_for("listening on 8080"), "nothing");
    }
}
