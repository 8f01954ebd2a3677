//! Hints for common build and startup errors in the output of a program.

/// Returns the hint for the first known error pattern that occurs in `output`.
pub(super) fn find_hint(output: &[String]) -> Option<&'static str> {
    const PATTERNS: &[(&str, &str)] = &[
        (
            "go.mod file not found",
            "there is no go.mod in its directory: write one with `go mod init NAME`",
        ),
        (
            "imported and not used",
            "it does not compile: Go wants unused imports to be removed",
        ),
        (
            "declared and not used",
            "it does not compile: Go wants unused variables to be removed",
        ),
        (
            "undefined: ",
            "it does not compile: a name is used that nothing declares",
        ),
        (
            "syntax error",
            "it does not compile: see the line that its output names",
        ),
        (
            "SyntaxError",
            "Python cannot read it: see the line that its output names",
        ),
        (
            "ModuleNotFoundError",
            "a Python module is not installed for the Python that runs this",
        ),
        (
            "Cannot find module",
            "a module is missing: npm install in its directory",
        ),
        (
            "ddress already in use",
            "it listens on a fixed port: it has to listen on the one in the variable PORT",
        ),
        (
            "EADDRINUSE",
            "it listens on a fixed port: it has to listen on the one in PORT",
        ),
        ("no Go files", "there is no Go file in its directory"),
        (
            "permission denied",
            "it may not open or run a file: see its output",
        ),
        ("panic: ", "it panicked: see its output"),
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
