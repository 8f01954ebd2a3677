//! Prepares a student's submission for grading: copies it, finds its program and builds it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::Verdict;
use checker::report::display_text;
use clap::Args;
use glob::Pattern;
use serde::{Deserialize, Serialize};

use crate::supervisor::sandbox_policy::is_within;
use crate::supervisor::{
    CommandError, GoCacheAccess, MAX_COPY_BYTES, Program, StopReason, copy_file, copy_tree,
    run_to_completion,
};

/// Options for finding and building the program in each submission.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub struct BuildOptions {
    /// With --all: a glob for each submission's program, such as 'src/*.py'. By default, Splitbrain
    /// looks for a single executable file, then for main.* or node.*.
    #[arg(long = "program", value_name = "PATTERN", requires = "all", value_parser = |text: &str| Pattern::new(text).map(|_| text.to_owned()))]
    pattern: Option<String>,

    /// Shell command that builds each submission (with --all). It runs in a copy of the submission.
    /// Go, Rust, Java, C and C++ programs are built automatically.
    #[arg(long, value_name = "COMMAND", requires = "all")]
    build: Option<String>,

    /// Timeout for each build, in seconds.
    #[arg(long, value_name = "S", default_value_t = 120)]
    build_limit: u32,
}

/// An error that prevents a submission from being run.
#[derive(Debug)]
pub struct SubmissionError {
    /// The error kind: `no-program`, `build-failed` or `machine-failed`.
    pub kind: &'static str,
    /// A description of the problem, such as the first compiler error.
    pub message: String,
}

const MACHINE_FAILED: &str = "machine-failed";

impl SubmissionError {
    /// Returns the submission's verdict: unknown if the host machine failed, and invalid otherwise.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        match self.kind {
            MACHINE_FAILED => Verdict::Unknown,
            _ => Verdict::Invalid,
        }
    }
}

fn machine_error(failure: &StopReason) -> SubmissionError {
    SubmissionError {
        kind: MACHINE_FAILED,
        message: failure.to_string(),
    }
}

fn no_program_error(message: String) -> SubmissionError {
    SubmissionError {
        kind: "no-program",
        message,
    }
}

/// Build commands by file extension. Each compiles the file `$1` and its sibling sources into
/// `.built`.
const COMPILERS: [(&str, &str); 6] = [
    (
        "go",
        "go build -o .built/bin/node -- $(test -f go.mod && echo . || ls ./*.go | grep -v _test.go)",
    ),
    ("c", "cc -O2 -o .built/bin/node ./*.c -lm -pthread"),
    ("cpp", "c++ -O2 -o .built/bin/node ./*.cpp -pthread"),
    (
        "rs",
        "rustc --edition 2021 -O --crate-name node -o .built/bin/node \"$1\"",
    ),
    (
        "toml",
        "cargo install --quiet --path . --root .built && rm -rf target",
    ),
    ("java", "javac -cp '.:*:lib/*' -d .built ./*.java"),
];
/// Interpreters by file extension, for scripts that are not executable or have no shebang line.
const INTERPRETERS: [(&str, &str); 5] = [
    ("py", "python3"),
    ("js", "node"),
    ("mjs", "node"),
    ("rb", "ruby"),
    ("sh", "sh"),
];

fn lookup_by_extension(table: &[(&str, &'static str)], file: &Path) -> Option<&'static str> {
    let extension = file
        .extension()
        .filter(|extension| *extension != "toml" || file.ends_with("Cargo.toml"))?;
    Some(table.iter().find(|(known, _)| extension == *known)?.1)
}

fn is_executable(file: &Path) -> bool {
    fs::metadata(file).is_ok_and(|file| file.permissions().mode() & 0o100 != 0)
}

impl BuildOptions {
    /// Copies the file or directory `from` into the directory `copy`, then runs the `--build`
    /// command there, if any. `copy` must be an absolute path.
    ///
    /// # Errors
    ///
    /// Fails if the submission cannot be copied or the build fails.
    pub async fn copy_and_build(&self, from: &Path, copy: &Path) -> Result<(), SubmissionError> {
        let file = copy.join(from.file_name().unwrap_or_default());
        let copied = match from.is_dir() && !from.is_symlink() {
            true => copy_tree(from, copy),
            false => fs::create_dir_all(copy)
                .and_then(|()| copy_file(from, &file, MAX_COPY_BYTES).map(drop)),
        };
        copied.map_err(
            |error| match copy.parent().and_then(StopReason::detect_full_disk) {
                Some(failure) => machine_error(&failure),
                None => no_program_error(format!("cannot read the submission: {error}")),
            },
        )?;
        match &self.build {
            Some(command) => self.run_shell(command, copy, copy, "").await,
            None => Ok(()),
        }
    }

    /// Finds the program in `copy`, the copy of the submission `from`, and compiles it if
    /// necessary.
    ///
    /// # Errors
    ///
    /// Fails unless exactly one program is found, or if compilation fails.
    pub async fn prepare_program(
        &self,
        from: &Path,
        copy: &Path,
    ) -> Result<Program, SubmissionError> {
        let is_single_file = from.is_file() && self.build.is_none();
        let file = find_program(
            copy,
            if is_single_file {
                Some("*")
            } else {
                self.pattern.as_deref()
            },
        )?;
        let (dir, path) = (
            file.parent().unwrap_or(copy),
            file.to_string_lossy().into_owned(),
        );
        let Some(compiler) = lookup_by_extension(&COMPILERS, &file) else {
            let has_shebang = || fs::read(&file).is_ok_and(|text| text.starts_with(b"#!"));
            return Ok(match lookup_by_extension(&INTERPRETERS, &file) {
                Some(interpreter) if !(is_executable(&file) && has_shebang()) => {
                    Program::new(interpreter, &[path])
                }
                _ => Program::new(file, &[]),
            });
        };
        self.run_shell(
            &format!("mkdir -p .built/bin && {compiler}"),
            dir,
            copy,
            &path,
        )
        .await?;
        if path.ends_with(".java") {
            let class = file
                .file_stem()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned();
            let classes = format!("{0}/.built:{0}/*:{0}/lib/*", dir.display());
            return Ok(Program::new("java", &["-cp".to_owned(), classes, class]));
        }
        Ok(Program::new(
            find_program(&dir.join(".built/bin"), Some("*"))?,
            &[],
        ))
    }

    /// Runs a shell command in `dir` with `argument` as `$1`, subject to the build timeout. Logs go
    /// to the parent directory of `copy`.
    async fn run_shell(
        &self,
        command: &str,
        dir: &Path,
        copy: &Path,
        argument: &str,
    ) -> Result<(), SubmissionError> {
        let shell = Program::new("sh", &["-c", command, "sh", argument].map(String::from));
        let shell = Program {
            dir: Some(dir.to_owned()),
            folder: Some(copy.to_owned()),
            go_cache: if argument.ends_with(".go") {
                GoCacheAccess::Fills
            } else {
                GoCacheAccess::Own
            },
            ..shell
        };
        let running = run_to_completion(
            &shell,
            "build",
            copy.parent().unwrap_or(copy),
            Duration::MAX,
        );
        let message =
            match tokio::time::timeout(Duration::from_secs(self.build_limit.into()), running).await
            {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(CommandError {
                    host_failure: Some(failure),
                    ..
                })) => return Err(machine_error(&failure)),
                Ok(Err(CommandError {
                    reason: raw_reason,
                    output,
                    ..
                })) => {
                    let log = fs::read(copy.with_file_name("build.stderr.log")).unwrap_or_default();
                    let all = format!("{}\n{}", String::from_utf8_lossy(&log), output.join("\n"));
                    let reason = display_text(&raw_reason);
                    format!(
                        "the build failed: {}",
                        first_error(&all).unwrap_or(&*reason)
                    )
                }
                Err(_) => format!(
                    "the build took more than {} s (--build-limit)",
                    self.build_limit
                ),
            };
        Err(SubmissionError {
            kind: "build-failed",
            message: results::quote::escape_and_truncate_middle(&message, 300),
        })
    }
}

/// Returns the first error line in compiler output. Falls back to the first non-empty line that
/// does not start with `#`.
fn first_error(output: &str) -> Option<&str> {
    let mut lines = output
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .clone()
        .find(|line| line.contains("error:") || line.starts_with("error"))
        .or(lines.next())
}

/// Returns the only file in `dir` that matches `pattern`.
///
/// Without a pattern, considers executables and source files. Prefers a single executable, then a
/// single file named `main.*`, `node.*` or `Cargo.toml`.
fn find_program(dir: &Path, pattern: Option<&str>) -> Result<PathBuf, SubmissionError> {
    let full_pattern = format!(
        "{}/{}",
        Pattern::escape(&dir.to_string_lossy()),
        pattern.unwrap_or("[!.]*")
    );
    let all = glob::glob(&full_pattern).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = all
        .filter(|file| file.is_file() && is_within(file, dir))
        .collect();
    let is_source = |file: &Path| {
        lookup_by_extension(&COMPILERS, file)
            .or(lookup_by_extension(&INTERPRETERS, file))
            .is_some()
    };
    let is_main = |file: &Path| {
        let stem = file.file_stem().unwrap_or_default();
        ["main", "node", "cargo"]
            .iter()
            .any(|name| stem.eq_ignore_ascii_case(name))
    };
    if pattern.is_none() {
        files.retain(|file| is_executable(file) || is_source(file));
        let rules: [&dyn Fn(&Path) -> bool; 2] = [&is_executable, &is_main];
        let candidates = rules.map(|rule| {
            files
                .iter()
                .filter(|file| rule(file))
                .cloned()
                .collect::<Vec<_>>()
        });
        files = candidates
            .into_iter()
            .find(|left| left.len() == 1)
            .unwrap_or(files);
    }
    let names: Vec<_> = files
        .iter()
        .take(5)
        .map(|file| file.strip_prefix(dir).unwrap_or(file).to_string_lossy())
        .collect();
    match (&files[..], pattern) {
        ([only], _) => Ok(only.clone()),
        ([], Some(pattern)) => Err(no_program_error(format!(
            "no program found: no file matches {pattern}"
        ))),
        ([], None) => Err(no_program_error(
            "no program found: expected an executable file, main.* or node.*".to_owned(),
        )),
        _ => Err(no_program_error(format!(
            "several programs found: {}. Choose one with --program",
            names.join(", ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_program_or_reports_error() {
        for (files, pattern, expected) in [
            ("run+ main.py", None, "/run"),
            ("main.py util.py main.md", None, "/main.py"),
            ("Main.java+ Json.java+ README+", None, "/Main.java"),
            ("Cargo.toml Cargo.lock rustfmt.toml", None, "/Cargo.toml"),
            (
                "main.py node.py",
                None,
                "several programs found: main.py, node.py",
            ),
            ("main.py node.py", Some("n*"), "/node.py"),
            ("report.pdf .hook+", None, "no program"),
        ] {
            let dir = tempfile::Builder::new()
                .prefix("[a]")
                .tempdir()
                .expect("failed to create a temporary directory");
            for name in files.split(' ') {
                let (file, mode) = (
                    dir.path().join(name.trim_end_matches('+')),
                    if name.ends_with('+') { 0o755 } else { 0o644 },
                );
                fs::write(&file, "")
                    .and_then(|()| fs::set_permissions(&file, PermissionsExt::from_mode(mode)))
                    .expect("failed to create the test file");
            }
            let found = find_program(dir.path(), pattern)
                .map_or_else(|error| error.message, |file| file.display().to_string());
            assert!(found.contains(expected), "{files}: {found}");
        }
    }
}
