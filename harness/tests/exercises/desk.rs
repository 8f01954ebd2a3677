//! A directory in which a teacher writes files and runs the binary.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use regex::Regex;
use serde_json::Value;

const BINARY: &str = env!("CARGO_BIN_EXE_splitbrain");

pub(crate) struct Desk {
    dir: tempfile::TempDir,
    /// With the binary, and with Python itself instead of a slow wrapper script.
    path: String,
}

impl Desk {
    /// None, and the test is skipped, without Python or virtual time: in real time its runs would
    /// take minutes, and not repeat.
    pub(crate) fn new() -> Option<Self> {
        if !vtime::EXISTS {
            super::skip::note("this build has no virtual time");
            return None;
        }
        Self::in_any_time()
    }

    /// The same, for a test that can do without virtual time.
    pub(crate) fn in_any_time() -> Option<Self> {
        let asked = Command::new("python3")
            .args(["-c", "import sys; print(sys.executable)"])
            .output();
        let python = asked
            .map_err(|_| super::skip::note("python3 is not installed"))
            .ok()?;
        let python = String::from_utf8_lossy(&python.stdout);
        let [own, python] =
            [BINARY, &python].map(|file| Path::new(file).parent().expect("a directory").display());
        let path = format!(
            "{own}:{python}:{}",
            std::env::var("PATH").unwrap_or_default()
        );
        Some(Self {
            dir: tempfile::tempdir().expect("a directory"),
            path,
        })
    }

    /// As [`Self::new`], for a test that needs further programs.
    pub(crate) fn with(programs: &[&str]) -> Option<Self> {
        let desk = Self::new()?;
        let is_missing = |name: &&&str| !desk.shell(&format!("command -v {name}")).status.success();
        let missing = programs.iter().find(is_missing);
        missing
            .inspect(|name| super::skip::note(&format!("{name} is not installed")))
            .is_none()
            .then_some(desk)
    }

    /// What a command prints on stdout.
    pub(crate) fn text(&self, line: &str) -> String {
        String::from_utf8_lossy(&self.shell(line).stdout).into_owned()
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let file = self.file(name);
        std::fs::create_dir_all(file.parent().expect("a directory")).expect("a directory");
        std::fs::write(&file, text).expect("written");
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o755)).expect("permissions");
    }

    /// A command line of the shell; `$ROOT` is the repository.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new("sh");
        command
            .args(["-c", line])
            .current_dir(&self.dir)
            .env("PATH", &self.path);
        command
            .env("ROOT", concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
            .env("COLUMNS", "80");
        command
    }

    pub(crate) fn shell(&self, line: &str) -> Output {
        self.command(line).output().expect("a shell")
    }

    /// The document that a command of the binary prints.
    pub(crate) fn json(&self, args: &str) -> Value {
        let output = self.shell(&format!(
            "splitbrain {}",
            args.replacen(' ', " --format json ", 1)
        ));
        serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("{args}: {}", String::from_utf8_lossy(&output.stderr)))
    }

    /// Executes a page of the documentation. A code block with a comment `# NAME.EXT` is written to
    /// that file. Each command in a `console` block must print the lines below it. With
    /// `UPDATE_DOCS`, output that differs is written back to the page instead.
    pub(crate) fn follow(&self, page: &str) {
        let path = format!("{}/../docs/{page}", env!("CARGO_MANIFEST_DIR"));
        let page = std::fs::read_to_string(&path).expect("the page");
        assert!(page.contains("```console\n$ "), "the page has commands");
        let mut parts: Vec<String> = page.split("\n```").map(str::to_owned).collect();
        for block in parts.iter_mut().skip(1).step_by(2) {
            let (language, text) = block.split_once('\n').expect("a block");
            let mut comments = text.lines().take(2).filter_map(|l| l.strip_prefix("# "));
            if let Some(name) = comments.find(|name| name.contains('.') && !name.contains(' ')) {
                self.write(name, &format!("{text}\n"));
            }
            if language == "console" {
                let steps = block.split("\n$ ").skip(1);
                let steps: Vec<String> = steps.map(|step| self.follow_step(step)).collect();
                *block = format!("console\n$ {}", steps.join("\n$ "));
            }
        }
        if parts.join("\n```") != page {
            std::fs::write(path, parts.join("\n```")).expect("written");
        }
    }

    /// Runs a command, and returns it with its current output.
    fn follow_step(&self, step: &str) -> String {
        let mut line_ends = step.match_indices('\n').map(|(at, _)| at);
        let end = line_ends.find(|at| !step[..*at].ends_with('\\'));
        let (command, expected) = step.split_at(end.unwrap_or(step.len()));
        let printed = self.printed(command, expected);
        match missing_part(&stable(&printed), &stable(expected)) {
            None => step.to_owned(),
            Some(_) if std::env::var_os("UPDATE_DOCS").is_some() => {
                format!("{command}\n{}", printed.trim_end())
            }
            Some(part) => panic!("{command} does not print `{part}` (run `make docs`):\n{printed}"),
        }
    }

    /// Asserts that a command prints these lines in this order.
    pub(crate) fn assert_prints(&self, command: &str, expected: &str) {
        let printed = self.printed(command, expected);
        if let Some(part) = missing_part(&printed, expected) {
            panic!("{command} does not print `{part}`:\n{printed}");
        }
    }

    /// Returns a command's stdout and stderr. It must succeed if no output is expected.
    fn printed(&self, command: &str, expected: &str) -> String {
        let output = self.shell(&format!("({command}\n) 2>&1"));
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(
            output.status.success() || !expected.is_empty(),
            "{command}:\n{printed}"
        );
        printed
    }
}

/// Masks timestamps, durations, hashes and table rules, which depend on the machine.
fn stable(text: &str) -> String {
    let varying = Regex::new(r"\d{8}T\d{6}(-(0x\w+|\d+))+|\b\d+(\.\d+)?\s+m?s\b|blake3:\w+|─+");
    varying
        .expect("a regex")
        .replace_all(text, "#")
        .into_owned()
}

/// Returns the first expected part that was not printed. Ignores white space, and lets `...` match
/// any text.
fn missing_part(printed: &str, expected: &str) -> Option<String> {
    let words = |text: &str| -> String {
        let words = text.split_whitespace();
        words.map(|word| format!(" {word}")).collect()
    };
    let mut rest = &*words(printed);
    // The length of a truncated cell depends on the width of the durations beside it.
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
