//! A temporary working directory for running `splitbrain` through the shell.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use regex::Regex;
use serde_json::Value;

use crate::{binary, fixtures_dir, host, repo_root, require_python, skip};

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
}

impl TestEnv {
    /// Creates an environment, or reports a skipped test and returns `None` if Python or virtual
    /// time is unavailable.
    ///
    /// In real time, the runs would take minutes and would not be deterministic.
    pub fn new() -> Option<Self> {
        host::require_virtual_time().then(Self::with_any_clock)?
    }

    /// Like [`Self::new`], for a test that needs fully deterministic runs.
    pub fn with_exact_replay() -> Option<Self> {
        host::require_exact_replay().then(Self::with_any_clock)?
    }

    /// Like [`Self::new`], for a test that does not need virtual time.
    pub fn with_any_clock() -> Option<Self> {
        let python = require_python()?;
        let [bin_dir, python] =
            [binary(), python].map(|file| Path::new(file).parent().expect("no parent").display());
        let path = format!(
            "{bin_dir}:{python}:{}",
            std::env::var("PATH").unwrap_or_default()
        );
        Some(Self {
            dir: tempfile::tempdir().expect("failed to create a temporary directory"),
            path,
        })
    }

    /// Like [`Self::new`], but also skips the test unless all `programs` are installed.
    pub fn with_tools(programs: &[&str]) -> Option<Self> {
        let env = Self::new()?;
        let is_missing = |name: &&&str| {
            !env.run_shell(&format!("command -v {name}"))
                .status
                .success()
        };
        let missing = programs.iter().find(is_missing);
        missing
            .inspect(|name| skip::report(&format!("{name} is not installed")))
            .is_none()
            .then_some(env)
    }

    /// Puts the subdirectory `name` at the start of `PATH`.
    pub fn with_path_dir(mut self, name: &str) -> Self {
        self.path = format!("{}:{}", self.file_path(name).display(), self.path);
        self
    }

    /// Adds the command `without FEATURES COMMAND`, which hides features of the host.
    pub fn with_container(self) -> Self {
        self.write(
            "tools/without",
            "#!/bin/sh\nexec container --without \"$@\"",
        );
        self.assert_prints("cc -o tools/container $FIXTURES/container.c", "");
        self.with_path_dir("tools")
    }

    /// Returns the commands that `splitbrain --help` lists, except `help`.
    pub fn subcommands(&self) -> Vec<String> {
        let help = self.stdout("splitbrain --help");
        let lines = help.lines().skip_while(|line| *line != "Commands:").skip(1);
        let rows = lines.take_while(|line| !line.is_empty());
        let names = rows.filter_map(|row| row.strip_prefix("  ")?.split(' ').next());
        let names = names.filter(|name| !name.is_empty() && *name != "help");
        names.map(str::to_owned).collect()
    }

    /// Runs a shell command and returns its stdout.
    pub fn stdout(&self, line: &str) -> String {
        String::from_utf8_lossy(&self.run_shell(line).stdout).into_owned()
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
            .env("PATH", &self.path);
        command
            .env("ROOT", repo_root())
            .env("FIXTURES", fixtures_dir())
            .env("COLUMNS", "80");
        command
    }

    /// Runs a shell command to completion and captures its output.
    pub fn run_shell(&self, line: &str) -> Output {
        self.command(line).output().expect("failed to run sh")
    }

    /// Runs `splitbrain` with `args` and `--format json`, and parses its output.
    pub fn run_json(&self, args: &str) -> Value {
        let output = self.run_shell(&format!(
            "splitbrain {}",
            args.replacen(' ', " --format json ", 1)
        ));
        serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("{args}: {}", String::from_utf8_lossy(&output.stderr)))
    }

    /// Runs the examples in a documentation page, given by its path relative to `docs/`.
    ///
    /// A code block with a `# NAME.EXT` comment is written to that file. Each command in a
    /// `console` block must print the lines below it. If `UPDATE_DOCS` is set, differing output is
    /// written back to the page instead.
    ///
    /// The pages show deterministic runs, so the test is skipped if this machine has none.
    pub fn check_doc_page(&self, page: &str) {
        if !host::require_exact_replay() {
            return;
        }
        let path = repo_root().join("docs").join(page);
        let page = std::fs::read_to_string(&path).expect("failed to read the page");
        assert!(page.contains("```console\n$ "), "the page has no commands");
        let mut parts: Vec<String> = page.split("\n```").map(str::to_owned).collect();
        for block in parts.iter_mut().skip(1).step_by(2) {
            let (language, text) = block.split_once('\n').expect("empty code block");
            let mut comments = text.lines().take(2).filter_map(|l| l.strip_prefix("# "));
            if let Some(name) = comments.find(|name| name.contains('.') && !name.contains(' ')) {
                self.write(name, &format!("{text}\n"));
            }
            if language == "console" {
                let steps = block.split("\n$ ").skip(1);
                let steps: Vec<String> = steps.map(|step| self.check_doc_step(step)).collect();
                *block = format!("console\n$ {}", steps.join("\n$ "));
            }
        }
        if parts.join("\n```") != page {
            std::fs::write(path, parts.join("\n```")).expect("failed to update the page");
        }
    }

    /// Checks one documented command against its expected output. Returns the text that the page
    /// should contain for it.
    fn check_doc_step(&self, step: &str) -> String {
        let mut line_ends = step.match_indices('\n').map(|(at, _)| at);
        let end = line_ends.find(|at| !step[..*at].ends_with('\\'));
        let (command, expected) = step.split_at(end.unwrap_or(step.len()));
        let printed = self.combined_output(command, expected);
        match find_missing_part(&mask_volatile(&printed), &mask_volatile(expected)) {
            None => step.to_owned(),
            Some(_) if std::env::var_os("UPDATE_DOCS").is_some() => {
                format!("{command}\n{}", printed.trim_end())
            }
            Some(part) => panic!("{command} does not print `{part}` (run `make docs`):\n{printed}"),
        }
    }

    /// Asserts that `command` prints the lines of `expected` in order. Whitespace is ignored, and
    /// `...` matches any text.
    pub fn assert_prints(&self, command: &str, expected: &str) {
        let printed = self.combined_output(command, expected);
        if let Some(part) = find_missing_part(&printed, expected) {
            panic!("{command} does not print `{part}`:\n{printed}");
        }
    }

    /// Returns a command's combined stdout and stderr. Asserts that it succeeds if no output is
    /// expected.
    fn combined_output(&self, command: &str, expected: &str) -> String {
        let output = self.run_shell(&format!("({command}\n) 2>&1"));
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(
            output.status.success() || !expected.is_empty(),
            "{command}:\n{printed}"
        );
        printed
    }
}

/// Replaces timestamps, durations, hashes and the horizontal lines of tables with `#`, because they
/// vary between runs.
fn mask_volatile(text: &str) -> String {
    let varying = Regex::new(r"\d{8}T\d{6}(-(0x\w+|\d+))+|\b\d+(\.\d+)?\s+m?s\b|blake3:\w+|─+");
    varying
        .expect("the regex is valid")
        .replace_all(text, "#")
        .into_owned()
}

/// Returns the first expected part that was not printed. Ignores white space, and lets `...` match
/// any text.
fn find_missing_part(printed: &str, expected: &str) -> Option<String> {
    let words = |text: &str| -> String {
        let words = text.split_whitespace();
        words.map(|word| format!(" {word}")).collect()
    };
    let mut rest = &*words(printed);
    // Treat a line that ends in `…` as a prefix. The point at which a table cell is truncated
    // depends on the width of the other columns, which varies between runs.
    let lines = expected.lines().map(|line| line.trim_end_matches('…'));
    for (index, part) in lines.flat_map(|line| line.split("...").map(words).enumerate()) {
        // A wildcard can end in the middle of a word.
        let text = if index == 0 { &part } else { part.trim_start() };
        match rest.split_once(text) {
            Some((_, after)) => rest = after,
            None => return Some(part),
        }
    }
    None
}
