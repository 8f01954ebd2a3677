//! A temporary working directory for running `splitbrain` through the shell.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;
use serde_json::Value;

use crate::{Output, Skip, binary, fixtures_dir, host, repo_root, require};

/// The directory of the handwritten nodes, for use in shell commands.
pub const NODES_DIR: &str = "$FIXTURES/nodes";

/// The arguments for a short run of one echo node.
pub const ECHO_ARGS: &str = "test -w echo --node-count 1 --time-limit 1 --seed 1";

/// A temporary directory in which a test writes files and runs shell commands.
pub struct TestEnv {
    dir: tempfile::TempDir,
    /// The value of `PATH`. Starts with the directories of `splitbrain` and of the real Python
    /// interpreter, which bypasses slow wrapper scripts.
    path: String,
    /// The value of `XDG_CACHE_HOME`, unless the test shares the user's caches.
    cache: Option<tempfile::TempDir>,
    /// Whether failures are shrunk. Most tests ask only for the verdict, and save that time.
    shrinks: bool,
}

impl TestEnv {
    /// Creates an environment. Requires Python and virtual time.
    ///
    /// In real time, the runs would take minutes and would not be deterministic.
    pub fn new() -> Result<Self, Skip> {
        host::virtual_time()?;
        Self::with_any_clock()
    }

    /// Like [`Self::new`], for a test that needs fully deterministic runs.
    pub fn with_exact_replay() -> Result<Self, Skip> {
        host::exact_replay()?;
        Self::with_any_clock()
    }

    /// Like [`Self::new`], for a test that does not need virtual time.
    pub fn with_any_clock() -> Result<Self, Skip> {
        let python = host::python()?;
        let python_dir = Path::new(python).parent().expect("no parent").display();
        let bin_dir = Path::new(binary()).parent().expect("no parent").display();
        let inherited_path = std::env::var("PATH").unwrap_or_default();

        Ok(Self {
            dir: tempfile::tempdir().expect("failed to create a temporary directory"),
            path: format!("{bin_dir}:{python_dir}:{inherited_path}"),
            cache: None,
            shrinks: false,
        })
    }

    /// Like [`Self::new`], but also requires all `programs`.
    pub fn with_tools(programs: &[&str]) -> Result<Self, Skip> {
        for name in programs {
            host::program(name)?;
        }
        Self::new()
    }

    /// Puts the subdirectory `name` at the start of `PATH`.
    pub fn with_path_dir(mut self, name: &str) -> Self {
        self.path = format!("{}:{}", self.file_path(name).display(), self.path);
        self
    }

    /// Gives the commands empty caches. A test that runs `prune` would slow down all others.
    pub fn with_own_cache(mut self) -> Self {
        self.cache = Some(tempfile::tempdir().expect("failed to create a temporary directory"));
        self
    }

    /// Lets `test` and `grade` shrink their failures, as they do for a user.
    pub fn with_shrinking(mut self) -> Self {
        self.shrinks = true;
        self
    }

    /// Adds the command `without FEATURES COMMAND`, which hides features of the host.
    pub fn with_container(self) -> Self {
        self.write(
            "tools/without",
            "#!/bin/sh\nexec container --without \"$@\"",
        );
        self.assert_succeeds("cc -o tools/container $FIXTURES/container.c");
        self.with_path_dir("tools")
    }

    /// Returns the commands that `splitbrain --help` lists, except `help`.
    pub fn subcommands(&self) -> Vec<String> {
        let help = self.stdout("splitbrain --help");
        let rows = help
            .lines()
            .skip_while(|line| *line != "Commands:")
            .skip(1)
            .take_while(|line| !line.is_empty());

        rows.filter_map(|row| row.strip_prefix("  ")?.split(' ').next())
            .filter(|name| !name.is_empty() && *name != "help")
            .map(str::to_owned)
            .collect()
    }

    /// Asserts that a shell command succeeds, and returns its stdout.
    #[track_caller]
    pub fn stdout(&self, line: &str) -> String {
        self.assert_exits(line, 0).stdout
    }

    /// Returns the path of `name` inside the directory.
    pub fn file_path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Writes an executable file, creating its parent directories.
    pub fn write(&self, name: &str, text: &str) {
        let file = self.file_path(name);
        std::fs::create_dir_all(file.parent().expect("no parent")).expect("mkdir failed");
        std::fs::write(&file, text).expect("write failed");
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o755)).expect("chmod failed");
    }

    /// Builds a command that runs `line` with `sh` in the directory. `$ROOT` is set to the
    /// repository root, and `$FIXTURES` to the directory of the fixtures.
    pub fn command(&self, line: &str) -> Command {
        let mut command = Command::new("sh");
        command
            .args(["-c", line])
            .current_dir(&self.dir)
            .env("PATH", &self.path)
            .env("ROOT", repo_root())
            .env("FIXTURES", fixtures_dir())
            // Classes must also be graded on a machine with a weak sandbox.
            .env("SPLITBRAIN_SANDBOX", "partial")
            .env("SPLITBRAIN_NO_SHRINK", (!self.shrinks).to_string())
            // Rust's panics mention this variable, so a report has a note if it is set.
            .env_remove("RUST_BACKTRACE")
            .env("COLUMNS", "80");
        if let Some(cache) = &self.cache {
            command.env("XDG_CACHE_HOME", cache.path());
        }
        command
    }

    /// Runs a shell command to completion. The caller must check the exit code.
    pub fn run_shell(&self, line: &str) -> Output {
        let output = self.command(line).output().expect("failed to run sh");
        Output {
            exit_code: output.status.code(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }

    /// Runs `splitbrain` with `args` and `--format json`, and parses its output. Asserts that the
    /// exit code agrees with the verdict.
    #[track_caller]
    pub fn run_json(&self, args: &str) -> Value {
        let (subcommand, flags) = args.split_once(' ').unwrap_or((args, ""));
        let output = self.run_shell(&format!("splitbrain {subcommand} --format json {flags}"));
        let document = output.json();

        let exit_codes: &[i32] = match document["verdict"].as_str() {
            _ if matches!(subcommand, "list" | "report" | "shrink") => &[0],
            Some("valid") => &[0],
            Some("invalid") => &[1],
            Some("unknown") => &[3],
            // The document of a class has no verdict.
            _ => &[0, 1, 3],
        };
        let is_expected = output
            .exit_code
            .is_some_and(|code| exit_codes.contains(&code));
        assert!(is_expected, "{args}: expected {exit_codes:?}, got {output}");
        document
    }

    /// Runs the examples in a documentation page, given by its path relative to `docs/`.
    ///
    /// A code block with a `# NAME.EXT` comment is written to that file. Each command in a
    /// `console` block must print the lines below it. If `UPDATE_DOCS` is set, differing output is
    /// written back to the page instead.
    ///
    /// The pages show deterministic runs, so the test is skipped if this machine has none.
    pub fn check_doc_page(&self, page: &str) {
        require!(host::exact_replay());

        let path = repo_root().join("docs").join(page);
        let original = std::fs::read_to_string(&path).expect("failed to read the page");
        assert!(
            original.contains("```console\n$ "),
            "the page has no commands"
        );

        // Prose and code blocks alternate.
        let mut parts: Vec<String> = original.split("\n```").map(str::to_owned).collect();
        for block in parts.iter_mut().skip(1).step_by(2) {
            let (language, text) = block.split_once('\n').expect("empty code block");
            if let Some(name) = documented_file_name(text) {
                self.write(name, &format!("{text}\n"));
            }
            if language == "console" {
                let mut steps = Vec::new();
                for step in block.split("\n$ ").skip(1) {
                    steps.push(self.check_doc_step(step));
                }
                *block = format!("console\n$ {}", steps.join("\n$ "));
            }
        }

        let updated = parts.join("\n```");
        if updated != original {
            std::fs::write(path, updated).expect("failed to update the page");
        }
    }

    /// Checks one documented command against its expected output. Returns the text that the page
    /// should contain for it.
    fn check_doc_step(&self, step: &str) -> String {
        let (command, expected) = split_doc_step(step);
        // A page shows what its reader gets.
        let line = format!("unset SPLITBRAIN_NO_SHRINK; {}", merge_stderr(command));
        let output = self.run_shell(&line);
        assert_documented_exit(command, expected, &output);

        let printed = output.stdout;
        match find_missing_part(&mask_volatile(&printed), &mask_volatile(expected)) {
            None => step.to_owned(),
            Some(_) if std::env::var_os("UPDATE_DOCS").is_some() => {
                format!("{command}\n{}", printed.trim_end())
            }
            Some(part) => panic!("{command} does not print `{part}` (run `make docs`):\n{printed}"),
        }
    }

    /// Asserts that `command` exits with `exit_code`, and prints the lines of `expected` in order.
    /// Whitespace is ignored, and `...` matches any text.
    #[track_caller]
    pub fn assert_prints(&self, command: &str, exit_code: i32, expected: &str) {
        let output = self.assert_exits(&merge_stderr(command), exit_code);
        assert_matches(command, &output.stdout, expected);
    }

    /// Like [`Self::assert_prints`], for a command whose verdict depends on the speed of the
    /// machine. The exit code must agree with the verdict that it prints.
    #[track_caller]
    pub fn assert_prints_with_any_verdict(&self, command: &str, expected: &str) {
        let output = self.run_shell(&merge_stderr(command));
        assert_matches(command, &output.stdout, expected);
        assert_eq!(
            output.exit_code,
            exit_code_of_report(&output.stdout),
            "{command}: {output}"
        );
    }

    /// Asserts that `command` exits with `exit_code`, and returns its output.
    #[track_caller]
    pub fn assert_exits(&self, command: &str, exit_code: i32) -> Output {
        let output = self.run_shell(command);
        assert_eq!(output.exit_code, Some(exit_code), "{command}: {output}");
        output
    }

    /// Asserts that `command` exits with 0.
    #[track_caller]
    pub fn assert_succeeds(&self, command: &str) {
        self.assert_exits(command, 0);
    }
}

/// Returns the name from a `# NAME.EXT` comment in the first two lines of a code block.
fn documented_file_name(code: &str) -> Option<&str> {
    code.lines()
        .take(2)
        .filter_map(|line| line.strip_prefix("# ").or_else(|| line.strip_prefix("// ")))
        .find(|comment| comment.contains('.') && !comment.contains(' '))
}

/// Splits a step into its command, which may have continuation lines, and its output.
fn split_doc_step(step: &str) -> (&str, &str) {
    for (line_end, _) in step.match_indices('\n') {
        if !step[..line_end].ends_with('\\') {
            return step.split_at(line_end);
        }
    }
    (step, "")
}

/// Returns a shell command that runs `command` with its stderr redirected to its stdout.
fn merge_stderr(command: &str) -> String {
    format!("({command}\n) 2>&1")
}

/// Returns the exit code for the first verdict that starts a line of `report`.
fn exit_code_of_report(report: &str) -> Option<i32> {
    report.lines().find_map(|line| match line.split_once(':') {
        Some(("PASS", _)) => Some(0),
        Some(("FAIL", _)) => Some(1),
        Some(("UNKNOWN", _)) => Some(3),
        _ => None,
    })
}

/// Checks the exit code of a documented command, where the page implies one: a command without
/// output succeeds, and a test exits with the code of its verdict.
fn assert_documented_exit(command: &str, documented_output: &str, output: &Output) {
    const TESTS: [&str; 3] = [
        "splitbrain test ",
        "splitbrain check ",
        "splitbrain campaign ",
    ];

    let is_test = TESTS.iter().any(|prefix| command.starts_with(prefix));
    // After several runs, the last line has the verdict.
    let report = match output.stdout.lines().last() {
        Some(summary) if summary.contains(": stopped at run ") => summary,
        _ => &output.stdout,
    };
    if documented_output.is_empty() {
        assert!(output.is_success(), "{command}: {output}");
    } else if is_test && let Some(exit_code) = exit_code_of_report(report) {
        assert_eq!(output.exit_code, Some(exit_code), "{command}: {output}");
    }
}

/// Asserts that `printed`, the output of `command`, has all parts of `expected`.
#[track_caller]
fn assert_matches(command: &str, printed: &str, expected: &str) {
    if let Some(part) = find_missing_part(printed, expected) {
        panic!("{command} does not print `{part}`:\n{printed}");
    }
}

/// Replaces timestamps, durations, hashes and the horizontal lines of tables with `#`, because they
/// vary between runs.
fn mask_volatile(text: &str) -> String {
    let pattern = r"\d{8}T\d{6}(-(0x\w+|\d+))+|\b\d+(\.\d+)?\s+m?s\b|blake3:\w+|─+";
    let volatile = Regex::new(pattern).expect("the regex is valid");
    volatile.replace_all(text, "#").into_owned()
}

/// Returns the words of `text`, each with one space in front of it.
fn normalize_spaces(text: &str) -> String {
    text.split_whitespace()
        .map(|word| format!(" {word}"))
        .collect()
}

/// Returns the first expected part that was not printed. Ignores white space, and lets `...` match
/// any text.
fn find_missing_part(printed: &str, expected: &str) -> Option<String> {
    let printed = normalize_spaces(printed);
    let mut rest = printed.as_str();

    for line in expected.lines() {
        // Treat a line that ends in `…` as a prefix. The point at which a table cell is truncated
        // depends on the width of the other columns, which varies between runs.
        let prefix = line.trim_end_matches('…');
        for (index, part) in prefix.split("...").map(normalize_spaces).enumerate() {
            // A wildcard can end in the middle of a word.
            let text = if index == 0 { &part } else { part.trim_start() };
            match rest.split_once(text) {
                Some((_, after)) => rest = after,
                None => return Some(part),
            }
        }
    }
    None
}
