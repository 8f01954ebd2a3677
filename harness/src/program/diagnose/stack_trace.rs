//! Extracts the error message and source location from a crashed program's stderr.
//!
//! Each language prints errors and stack traces in its own format. The reported location is the
//! innermost frame in the program's own code, skipping its runtime and libraries.

use checker::formatting::truncate;
use workloads::event::{ExitStatus, ExitSummary, SandboxRestriction};

use super::location::{Location, is_library_path};
use crate::program::Settings;
use crate::program::sandbox_policy::find_restriction;

/// Summarizes an exit from its status and the last lines of stderr.
#[must_use]
pub fn summarize_exit(status: ExitStatus, stderr: &[String], settings: &Settings) -> ExitSummary {
    let mut summary = ExitSummary::new(status);
    if !status.is_failure() {
        return summary;
    }
    if let Some(CrashInfo { error, location }) = CrashInfo::from_stderr(stderr) {
        summary.restriction = find_restriction(&error, settings);
        summary.error = Some(error);
        summary.location = location;
    } else {
        let last_line = stderr.iter().rfind(|line| !is_noise(line));
        summary.last_line = last_line.map(|line| truncate_message(line.trim()));
        // The other restrictions are too uncertain in a line that may not be an error.
        let restriction = last_line.and_then(|line| find_restriction(line, settings));
        summary.restriction = restriction.filter(|rule| *rule == SandboxRestriction::Parent);
    }
    summary
}

/// The error that terminated a program, parsed from its stack trace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CrashInfo {
    /// Name and message of the error.
    pub error: String,
    /// File and line (`node.py:31`), if stderr names them.
    pub location: Option<String>,
}

/// A parser for the error format of one language.
type Parser = fn(&[&str]) -> Option<CrashInfo>;

impl CrashInfo {
    /// Parses the error from the last lines of stderr. Returns `None` if no known format matches.
    #[must_use]
    pub fn from_stderr(stderr: &[String]) -> Option<Self> {
        let lines: Vec<&str> = stderr.iter().map(|line| line.trim_end()).collect();
        const PARSERS: [Parser; 6] = [
            parse_python,
            parse_go,
            parse_rust,
            parse_ruby,
            parse_at_frames,
            parse_compile_error,
        ];
        PARSERS.iter().find_map(|parse| parse(&lines))
    }

    /// Uses the first of `frames` that is outside runtimes and libraries, or else the very first.
    fn new(error: &str, frames: &[Location]) -> Self {
        let own_frame = frames.iter().find(|frame| !is_library_path(&frame.path));
        Self {
            error: truncate_message(error.trim().trim_end_matches('.')),
            location: own_frame.or(frames.first()).map(Location::to_string),
        }
    }
}

/// Maximum length of an error message, in characters. Some messages quote their entire input.
const MAX_MESSAGE_CHARS: usize = 160;

fn truncate_message(text: &str) -> String {
    truncate(text, MAX_MESSAGE_CHARS)
}

/// Returns true for blank lines and for trailers that runtimes print after an error.
fn is_noise(line: &str) -> bool {
    line.trim().is_empty() || line.starts_with("Node.js v") || line.starts_with("exit status ")
}

/// Parses a Python traceback: frames like `File "/home/ada/node.py", line 31, in handle`, followed
/// by the error.
fn parse_python(lines: &[&str]) -> Option<CrashInfo> {
    let last_frame = lines
        .iter()
        .rposition(|line| parse_python_frame(line).is_some())?;
    let error = lines[last_frame + 1..]
        .iter()
        .find(|line| !line.is_empty() && !line.starts_with(' '))?;

    // If exceptions are chained, use the last traceback.
    let start = lines[..last_frame]
        .iter()
        .rposition(|line| line.starts_with("Traceback "))
        .unwrap_or(0);
    // A destructor can fail while the interpreter exits because of an earlier exception.
    if let [earlier @ .., title] = &lines[..start]
        && title.starts_with("Exception ignored ")
        && let Some(cause) = parse_python(earlier)
    {
        return Some(cause);
    }

    let frames: Vec<_> = lines[start..=last_frame]
        .iter()
        .rev()
        .filter_map(|line| parse_python_frame(line))
        .collect();
    Some(CrashInfo::new(error, &frames))
}

/// Parses one `File` line of a Python traceback.
pub(super) fn parse_python_frame(line: &str) -> Option<Location> {
    let (path, rest) = line.strip_prefix("  File \"")?.split_once("\", line ")?;
    let number = rest.split(',').next()?;
    Some(Location {
        path: path.to_owned(),
        line: number.parse().ok()?,
    })
}

/// Parses a Go panic: `panic: ...` or `fatal error: ...`, followed by frames that have a function
/// on one line and its location on the next.
fn parse_go(lines: &[&str]) -> Option<CrashInfo> {
    let start = lines
        .iter()
        .position(|line| line.starts_with("panic: ") || line.starts_with("fatal error: "))?;
    let trace = &lines[start..];
    if !trace.iter().any(|line| line.starts_with("goroutine ")) {
        return None;
    }

    // After a timeout or a deadlock, Go lists all goroutines, and the first is not to blame.
    let is_hang = [
        "panic: test timed out ",
        "fatal error: all goroutines are asleep",
    ]
    .iter()
    .any(|message| lines[start].starts_with(message));
    let mut goroutines = trace.split(|line| line.starts_with("goroutine "));
    let test = goroutines.find(|stack| is_hang && is_go_test(stack));

    let frames: Vec<_> = test
        .unwrap_or(trace)
        .windows(2)
        .filter_map(|pair| parse_go_frame(pair[0], pair[1]))
        .collect();
    Some(CrashInfo::new(lines[start], &frames))
}

/// Returns whether a goroutine runs a test that waits neither for its subtests nor for its turn.
pub(super) fn is_go_test(stack: &[impl AsRef<str>]) -> bool {
    // A frame ends with its function, or continues with the arguments.
    let calls = |function: &str| {
        let mut frames = stack.iter().map(AsRef::as_ref);
        frames.any(|frame| {
            let rest = frame.split_once(function).map(|(_, rest)| rest);
            let is_call = rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('('));
            is_call && !frame.starts_with("created by ")
        })
    };
    let waits = [
        "testing.(*T).Run",
        "testing.(*T).Parallel",
        "testing.tRunner.func1",
    ];
    calls("testing.tRunner") && !waits.into_iter().any(calls)
}

/// Parses the two lines of a Go frame, unless it belongs to the runtime.
fn parse_go_frame(function_line: &str, location_line: &str) -> Option<Location> {
    const RUNTIME_PREFIXES: [&str; 3] = ["panic(", "runtime.", "net/http."];
    if RUNTIME_PREFIXES
        .iter()
        .any(|prefix| function_line.starts_with(prefix))
    {
        return None;
    }
    let location = location_line.strip_prefix('\t')?.split(' ').next()?;
    Location::parse(location)
}

/// Parses a Rust panic: `thread 'main' panicked at src/main.rs:4:5:`, with the message on the next
/// line.
fn parse_rust(lines: &[&str]) -> Option<CrashInfo> {
    let start = lines
        .iter()
        .position(|line| line.contains(" panicked at "))?;
    let (_, location) = lines[start].split_once(" panicked at ")?;
    let frame = Location::parse(location);
    let message = lines.get(start + 1)?;
    Some(CrashInfo::new(message, frame.as_slice()))
}

/// Parses a Ruby error, such as ``node.rb:5:in `handle': undefined method
/// `foo' for nil (NoMethodError)``.
fn parse_ruby(lines: &[&str]) -> Option<CrashInfo> {
    lines.iter().find_map(|line| {
        let (location, rest) = line.split_once(":in ")?;
        let (_, message) = rest.split_once("': ")?;
        let frame = Location::parse(location)?;
        Some(CrashInfo::new(message, &[frame]))
    })
}

/// Parses an error followed by frames that start with `at`, as in JavaScript, Java, Kotlin, Scala
/// and C#. Uses the last trace, which is the root cause.
fn parse_at_frames(lines: &[&str]) -> Option<CrashInfo> {
    let last_frame = lines.iter().rposition(|line| is_at_frame(line))?;
    let last_message_line = lines[..last_frame]
        .iter()
        .rposition(|line| !is_at_frame(line))?;
    let frame_lines = &lines[last_message_line + 1..=last_frame];

    // A message may have several lines, and log lines may precede it.
    let message_start = lines[..=last_message_line]
        .iter()
        .rposition(|line| line.is_empty() || is_at_frame(line))
        .map_or(0, |separator| separator + 1);
    let message = &lines[message_start..last_message_line + 1];
    let error = message
        .iter()
        .rfind(|line| line.contains("Error") || line.contains("Exception"))
        .or(message.first())?;

    // For a syntax error, the file is named above the error and not in a frame.
    let file_lines = lines[..message_start]
        .iter()
        .filter(|line| line.starts_with('/') || line.starts_with("file://"));
    let frames: Vec<_> = frame_lines
        .iter()
        .chain(file_lines)
        .filter_map(|line| frame_location(line))
        .collect();
    Some(CrashInfo::new(strip_error_prefix(error), &frames))
}

/// Returns whether a line is indented and starts with `at`.
fn is_at_frame(line: &str) -> bool {
    line.starts_with([' ', '\t']) && line.trim().starts_with("at ")
}

/// Extracts the file and line from a frame such as `at handle (/home/ada/node.js:1:40)`,
/// `at Main.handle(Main.java:3)` or `at Program.Main() in /home/ada/Program.cs:line 5`.
fn frame_location(line: &str) -> Option<Location> {
    let line = line.trim().trim_end_matches(')').replace(":line ", ":");
    if line.starts_with("at java.") || line.starts_with("at jdk.") {
        return None;
    }

    let location = line.rsplit(['(', ' ']).next()?;
    Location::parse(location.trim_start_matches("file://"))
}

/// Strips `Exception in thread "main" java.lang.` and the like before the name of an error.
fn strip_error_prefix(mut error: &str) -> &str {
    for prefix in ["Caused by: ", "Unhandled exception. "] {
        error = error.strip_prefix(prefix).unwrap_or(error);
    }
    if let Some(rest) = error.strip_prefix("Exception in thread \"")
        && let Some((_thread, exception)) = rest.split_once("\" ")
    {
        error = exception;
    }

    let qualified_name = error.split(':').next().unwrap_or(error);
    match qualified_name.rfind('.') {
        Some(dot) if !qualified_name.contains(' ') => &error[dot + 1..],
        _ => error,
    }
}

/// Parses a compiler error, such as `./main.go:10:2: undefined: x` or
/// `Main.java:3: error: ';' expected`.
fn parse_compile_error(lines: &[&str]) -> Option<CrashInfo> {
    lines.iter().find_map(|line| {
        let (location, message) = line.split_once(": ")?;
        if location.contains(' ') {
            return None;
        }
        let frame = Location::parse(location)?;

        // A log line may begin with `FILE:LINE` as well, but without a column.
        let has_column = location.split(':').count() > 2;
        let error = match message.strip_prefix("error: ") {
            Some(error) => error,
            None if has_column => message,
            None => return None,
        };
        Some(CrashInfo::new(error, &[frame]))
    })
}

#[cfg(test)]
mod tests;
