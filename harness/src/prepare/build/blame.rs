//! Decides whether a failed step of a build is the fault of the submission. That takes evidence.

use std::path::{Component, Path, PathBuf};

use checker::formatting::in_parentheses;
use results::quote::escape_and_truncate_middle;
use workloads::event::is_compiler_error;
use workloads::language::{Language, is_header};

use super::error::{CommandError, CommandFailure, significant_lines};
use super::excuse::find_excuse;
use super::plan::Step;
use crate::os::tool;
use crate::prepare::project::{is_dependency, static_regex};
use crate::prepare::upload::{MAX_ENTRIES, walk};
use crate::program::diagnose::stop_reason::describe_low_limit;
use crate::program::{Settings, find_in_path};

/// Maximum length of a quoted error. It leaves room for the advice.
const MAX_ERROR_CHARS: usize = 300;
/// Maximum number of diagnostics that are compared with the files of the project.
const MAX_DIAGNOSTICS: usize = 1000;

/// The failures of a step that count against the submission, unless the machine may explain them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blame {
    /// Any failure, because the step is the project's own command.
    Always,
    /// An error at a line of the project's sources.
    SourceLine,
    /// None, because the step is Splitbrain's own, or ignores a part of the project's manifest.
    Never,
}

/// The cause of a failed step.
pub(crate) enum Finding {
    /// The submission is at fault.
    Fault {
        /// The line of the output that shows it, or else the exit status.
        error: String,
        /// The tools with their versions, such as `go 1.25.1`. Empty if none is known.
        tools: String,
    },
    /// It may not be, for this reason. The text ends with a remedy.
    Undecided(String),
}

/// An error of a compiler, with its location.
#[derive(Debug, PartialEq, Eq)]
struct Diagnostic<'a> {
    path: &'a Path,
    message: String,
    /// Whether it only says where a template was used, which C++ compilers also do for warnings.
    is_context: bool,
}

/// Examines the failure of `step` in the project at `root`. Paths in `output` are relative to that.
pub(super) fn find_cause(
    step: &Step,
    error: &CommandError,
    output: &str,
    root: &Path,
    settings: &Settings,
) -> Finding {
    let CommandFailure::Failed(failure) = &error.failure else {
        return Finding::Undecided(String::new());
    };
    if let Some(excuse) = find_excuse(error, output) {
        return Finding::Undecided(format!("{}. {}", excuse.trim_end_matches('.'), step.remedy));
    }

    if settings.trust().is_graded()
        && let Some(limit) = describe_low_limit(settings)
    {
        return Finding::Undecided(format!("the build failed, and {limit}"));
    }

    let sources = list_sources(root);
    let diagnostics = parse_diagnostics(output);
    let foreign = diagnostics
        .iter()
        .find(|found| !found.is_context && is_outside(found.path));
    let own = diagnostics
        .iter()
        .filter(|found| !found.is_context || foreign.is_some())
        .find(|found| is_among(found.path, &sources));
    let is_at_fault = match step.blame {
        Blame::Always => own.is_some() || foreign.is_none(),
        Blame::SourceLine => own.is_some(),
        Blame::Never => false,
    };

    let located = own.filter(|found| !found.is_context).or(foreign);
    let message = match located.map(|found| &*found.message).or(first_error(output)) {
        Some(line) => escape_and_truncate_middle(line.trim(), MAX_ERROR_CHARS),
        None => failure.to_string(),
    };
    let mut tools = step.tools.clone();
    if tools.is_empty()
        && let Some(language) = own.and_then(|found| Language::of_source(found.path))
    {
        tools.push(language.facts().tools[0]);
    }
    let tools = describe_tools(&tools, settings);

    if is_at_fault {
        return Finding::Fault {
            error: message,
            tools,
        };
    }
    Finding::Undecided(format!(
        "a step of the build failed{}: {}. {}",
        in_parentheses(&tools),
        message.trim_end_matches('.'),
        step.remedy
    ))
}

/// Returns the first line that is marked as an error, or else the first significant one.
fn first_error(output: &str) -> Option<&str> {
    significant_lines(output)
        .find(|line| is_compiler_error(line))
        .or_else(|| significant_lines(output).next())
}

/// Returns the errors whose line starts with a location, which is how all compilers print them.
fn parse_diagnostics(output: &str) -> Vec<Diagnostic<'_>> {
    let location = static_regex!(
        r#"(?x) ^\s* (?: (?<arrow>-->)\  | \[ERROR\]\  | e:\ (?:file://)? | File\ " )?
           (?<path>\S.*?\.\w+) (?: :\[? | \( | ",\ line\  ) \d [\d:,.\])-]* (?<rest>.*)"#
    );
    let harmless = static_regex!(r"(?i)^\s*(warning|note|help|remark)\b");

    let mut diagnostics = Vec::new();
    let mut previous_line = "";
    for line in output.lines() {
        if let Some(captures) = location.captures(line) {
            let path = captures.name("path").expect("it is required").as_str();
            let rest = &captures["rest"];
            // Rust has the message in the line before the location.
            let (text, message) = match captures.name("arrow") {
                Some(_) => (
                    previous_line,
                    format!("{path}{}: {previous_line}", after(line, path)),
                ),
                None => (rest, line.to_owned()),
            };
            if !harmless.is_match(text) && diagnostics.len() < MAX_DIAGNOSTICS {
                diagnostics.push(Diagnostic {
                    path: Path::new(path),
                    message,
                    is_context: rest.starts_with("   "),
                });
            }
        }
        previous_line = line;
    }
    diagnostics
}

/// Returns the text that follows `part` in `line`.
fn after<'a>(line: &'a str, part: &str) -> &'a str {
    line.split_once(part).map_or("", |(_, rest)| rest)
}

/// Returns the relative paths of the project's own source files.
fn list_sources(root: &Path) -> Vec<PathBuf> {
    let mut sources = Vec::new();
    for entry in walk(root).take(MAX_ENTRIES).flatten() {
        let path = entry.path().strip_prefix(root).unwrap_or(entry.path());
        let is_source = Language::from_extension(path).is_some() || is_header(path);
        if is_source && !is_dependency(path) {
            sources.push(path.to_owned());
        }
    }
    sources
}

/// Returns whether `path` names one of `sources`, from any directory of the project.
fn is_among(path: &Path, sources: &[PathBuf]) -> bool {
    let mut tail = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => drop(tail.pop()),
            Component::CurDir => {}
            _ => tail.push(part),
        }
    }
    sources.iter().any(|source| source.ends_with(&tail))
}

/// Returns whether `path` belongs to a library or a tool.
fn is_outside(path: &Path) -> bool {
    path.is_absolute() || path.starts_with("..") || is_dependency(path)
}

fn describe_tools(tools: &[&str], settings: &Settings) -> String {
    let describe = |name: &&str| match read_version(name, settings) {
        Some(version) => format!("{name} {version}"),
        None => (*name).to_owned(),
    };
    Vec::from_iter(tools.iter().map(describe)).join(", ")
}

fn read_version(name: &str, settings: &Settings) -> Option<String> {
    let file = find_in_path(name.as_ref(), "/".as_ref(), settings)?;
    let text = tool::read_version(&file).ok()?;
    let version = static_regex!(r"\d+(\.\d+)+").find(&text)?;
    Some(version.as_str().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn own_errors(output: &str) -> usize {
        let sources = [
            "app/src/main.rs",
            "my main (1).c",
            "Node.java",
            "a.go",
            "a.ts",
            "a.py",
        ];
        let sources = sources.map(PathBuf::from);
        let diagnostics = parse_diagnostics(output);
        let is_own = |found: &&Diagnostic<'_>| !found.is_context && is_among(found.path, &sources);
        diagnostics.iter().filter(is_own).count()
    }

    #[test]
    fn error_at_a_line_of_the_sources_is_evidence() {
        for output in [
            "error[E0425]: cannot find value `x`\n --> src/main.rs:1:13",
            "my main (1).c:3:1: error: expected ';'",
            "Node.java:2: error: ';' expected",
            "[ERROR] Node.java:[2,9] ';' expected",
            "# node\n./a.go:5:9: undefined: warning",
            "../cmd/../a.go:5:9: undefined: x",
            "a.ts(1,7): error TS2322: Type 'string' is not assignable",
            "  File \"a.py\", line 1\n    x x\nSyntaxError: invalid syntax",
        ] {
            assert_eq!(own_errors(output), 1, "{output}");
        }
    }

    #[test]
    fn other_mentions_of_the_sources_are_not() {
        for output in [
            "warning: unused variable: `x`\n --> src/main.rs:1:13\nerror: linking failed",
            "note: required by this\n --> src/main.rs:1:13",
            "error: invalid type\n --> Cargo.toml:1:13",
            "error: no type\n --> /cargo/registry/src/time-0.3.34/src/main.rs:83:9",
            "my main (1).c:3:1: warning: unused variable",
            "my main (1).c:3:1:   required from here",
            "In file included from my main (1).c:1:",
            "    3 |     puts(\"a.go:5:9: error\");",
            "../mod/example.com/ring@v1.2.0/a.go:5:9: undefined: atomic.Int64",
            "cp: cannot stat 'a.go': No such file or directory",
        ] {
            assert_eq!(own_errors(output), 0, "{output}");
        }
    }
}
