//! From what a student handed in to a program: copy, find, build.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::Verdict;
use checker::run::display_text;
use clap::Args;
use glob::Pattern;
use serde::{Deserialize, Serialize};

use crate::confine::is_within;
use crate::stop::Cause;
use crate::supervisor::{
    GoCache, MAX_COPY_BYTES, Program, Unfinished, copy_file, copy_tree, run_to_end,
};

/// How submissions become programs.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub struct Recipe {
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

/// Why a submission has no program.
#[derive(Debug)]
pub struct Unusable {
    /// `no-program`, `build-failed` or `machine-failed`.
    pub cause: &'static str,
    /// The first error.
    pub note: String,
}

const MACHINE_FAILED: &str = "machine-failed";

impl Unusable {
    /// Returns the submission's verdict, which is unknown if the machine is to blame.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        match self.cause {
            MACHINE_FAILED => Verdict::Unknown,
            _ => Verdict::Invalid,
        }
    }
}

fn machine_failed(failure: &Cause) -> Unusable {
    Unusable {
        cause: MACHINE_FAILED,
        note: failure.to_string(),
    }
}

fn no_program(note: String) -> Unusable {
    Unusable {
        cause: "no-program",
        note,
    }
}

/// By ending: the command that builds `.built/bin/*` from the file `$1` and those beside it.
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
/// By ending: what runs a script that cannot be started by itself.
const INTERPRETERS: [(&str, &str); 5] = [
    ("py", "python3"),
    ("js", "node"),
    ("mjs", "node"),
    ("rb", "ruby"),
    ("sh", "sh"),
];

fn by_ending(table: &[(&str, &'static str)], file: &Path) -> Option<&'static str> {
    let ending = file
        .extension()
        .filter(|ending| *ending != "toml" || file.ends_with("Cargo.toml"))?;
    Some(table.iter().find(|(known, _)| ending == *known)?.1)
}

fn is_executable(file: &Path) -> bool {
    fs::metadata(file).is_ok_and(|file| file.permissions().mode() & 0o100 != 0)
}

impl Recipe {
    /// Copies a file or a folder to an absolute path, and runs `--build` there.
    ///
    /// # Errors
    /// When it cannot be read, or the build fails.
    pub async fn copy(&self, from: &Path, copy: &Path) -> Result<(), Unusable> {
        let file = copy.join(from.file_name().unwrap_or_default());
        let copied = match from.is_dir() && !from.is_symlink() {
            true => copy_tree(from, copy),
            false => fs::create_dir_all(copy)
                .and_then(|()| copy_file(from, &file, MAX_COPY_BYTES).map(drop)),
        };
        copied.map_err(|error| match copy.parent().and_then(Cause::of_full_disk) {
            Some(failure) => machine_failed(&failure),
            None => no_program(format!("cannot read the submission: {error}")),
        })?;
        match &self.build {
            Some(command) => self.shell(command, copy, copy, "").await,
            None => Ok(()),
        }
    }

    /// The program in the copy of a submission, compiled if it is a source file.
    ///
    /// # Errors
    /// When there is none, or several, or it does not compile.
    pub async fn program(&self, from: &Path, copy: &Path) -> Result<Program, Unusable> {
        let is_alone = from.is_file() && self.build.is_none();
        let file = find(
            copy,
            if is_alone {
                Some("*")
            } else {
                self.pattern.as_deref()
            },
        )?;
        let (dir, path) = (
            file.parent().unwrap_or(copy),
            file.to_string_lossy().into_owned(),
        );
        let Some(compiler) = by_ending(&COMPILERS, &file) else {
            let has_interpreter = || fs::read(&file).is_ok_and(|text| text.starts_with(b"#!"));
            return Ok(match by_ending(&INTERPRETERS, &file) {
                Some(interpreter) if !(is_executable(&file) && has_interpreter()) => {
                    Program::new(interpreter, &[path])
                }
                _ => Program::new(file, &[]),
            });
        };
        self.shell(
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
        Ok(Program::new(find(&dir.join(".built/bin"), Some("*"))?, &[]))
    }

    /// Runs a command in a directory; its logs are beside the copy.
    async fn shell(
        &self,
        command: &str,
        dir: &Path,
        copy: &Path,
        argument: &str,
    ) -> Result<(), Unusable> {
        let shell = Program::new("sh", &["-c", command, "sh", argument].map(String::from));
        let shell = Program {
            dir: Some(dir.to_owned()),
            folder: Some(copy.to_owned()),
            go_cache: if argument.ends_with(".go") {
                GoCache::Fills
            } else {
                GoCache::Own
            },
            ..shell
        };
        let running = run_to_end(
            &shell,
            "build",
            copy.parent().unwrap_or(copy),
            Duration::MAX,
        );
        let note = match tokio::time::timeout(Duration::from_secs(self.build_limit.into()), running)
            .await
        {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(Unfinished {
                machine: Some(failure),
                ..
            })) => return Err(machine_failed(&failure)),
            Ok(Err(Unfinished { why, output, .. })) => {
                let log = fs::read(copy.with_file_name("build.stderr.log")).unwrap_or_default();
                let all = format!("{}\n{}", String::from_utf8_lossy(&log), output.join("\n"));
                let why = display_text(&why);
                format!("the build failed: {}", first_error(&all).unwrap_or(&*why))
            }
            Err(_) => format!(
                "the build took more than {} s (--build-limit)",
                self.build_limit
            ),
        };
        Err(Unusable {
            cause: "build-failed",
            note: results::quote::shorten(&note, 300),
        })
    }
}

/// The first line of a compiler that says `error`, or else the first that is no heading.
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

/// The one file that a pattern names, or that the first rule leaves which applies to any.
fn find(dir: &Path, pattern: Option<&str>) -> Result<PathBuf, Unusable> {
    let whole = format!(
        "{}/{}",
        Pattern::escape(&dir.to_string_lossy()),
        pattern.unwrap_or("[!.]*")
    );
    let all = glob::glob(&whole).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = all
        .filter(|file| file.is_file() && is_within(file, dir))
        .collect();
    let is_source = |file: &Path| {
        by_ending(&COMPILERS, file)
            .or(by_ending(&INTERPRETERS, file))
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
        let left = rules.map(|rule| {
            files
                .iter()
                .filter(|file| rule(file))
                .cloned()
                .collect::<Vec<_>>()
        });
        files = left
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
        ([], Some(pattern)) => Err(no_program(format!(
            "no program found: no file matches {pattern}"
        ))),
        ([], None) => Err(no_program(
            "no program found: expected an executable file, main.* or node.*".to_owned(),
        )),
        _ => Err(no_program(format!(
            "several programs found: {}. Choose one with --program",
            names.join(", ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_of_a_folder_is_found_or_missed() {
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
                .expect("a directory");
            for name in files.split(' ') {
                let (file, mode) = (
                    dir.path().join(name.trim_end_matches('+')),
                    if name.ends_with('+') { 0o755 } else { 0o644 },
                );
                fs::write(&file, "")
                    .and_then(|()| fs::set_permissions(&file, PermissionsExt::from_mode(mode)))
                    .expect("written");
            }
            let found = find(dir.path(), pattern)
                .map_or_else(|why| why.note, |file| file.display().to_string());
            assert!(found.contains(expected), "{files}: {found}");
        }
    }
}
