//! Extracts the error message and source location from a crashed program's stderr.
//!
//! Each language prints errors and stack traces in its own format. The reported location is the
//! innermost frame in the program's own code, skipping its runtime and libraries.

use checker::formatting::truncate;
use workloads::event::{ExitStatus, ExitSummary};

use crate::sandbox_policy::find_restriction;

/// Summarizes an exit from its status and the last lines of stderr.
#[must_use]
pub fn summarize_exit(status: ExitStatus, stderr: &[String]) -> ExitSummary {
    let mut summary = ExitSummary::new(status);
    if !status.is_failure() {
        return summary;
    }
    if let Some(CrashInfo { error, location }) = CrashInfo::from_stderr(stderr) {
        summary.restriction = find_restriction(&error);
        (summary.error, summary.location) = (Some(error), location);
    } else {
        let last_line = stderr.iter().rfind(|line| !is_noise(line));
        summary.last_line = last_line.map(|line| truncate_message(line.trim()));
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

    fn new(error: &str, location: Option<String>) -> Self {
        let error = error.trim().trim_end_matches('.');
        Self {
            error: truncate_message(error),
            location,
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
    let frame = |line: &str| {
        let (file, rest) = line.strip_prefix("  File \"")?.split_once("\", line ")?;
        let number = rest.split(',').next()?;
        Some((file.to_owned(), number.parse().ok()?))
    };
    let last = lines.iter().rposition(|line| frame(line).is_some())?;
    let below = &lines[last + 1..];
    let error = below
        .iter()
        .find(|l| !l.is_empty() && !l.starts_with(' '))?;
    // If exceptions are chained, use the last traceback.
    let head = |line: &&str| line.starts_with("Traceback ");
    let first = lines[..last].iter().rposition(head).unwrap_or(0);
    let frames: Vec<(String, u32)> = lines[first..=last]
        .iter()
        .filter_map(|l| frame(l))
        .collect();
    Some(CrashInfo::new(
        error,
        innermost_user_location(frames.into_iter().rev()),
    ))
}

/// Parses a Go panic: `panic: ...` or `fatal error: ...`, followed by frames that have a function
/// on one line and its location on the next.
fn parse_go(lines: &[&str]) -> Option<CrashInfo> {
    let is_error = |line: &&str| line.starts_with("panic: ") || line.starts_with("fatal error: ");
    let at = lines.iter().position(is_error)?;
    lines[at..]
        .iter()
        .find(|line| line.starts_with("goroutine "))?;
    let frames = lines[at..].windows(2).filter_map(|pair| {
        let is_runtime = pair[0].starts_with("panic(") || pair[0].starts_with("runtime.");
        let location = pair[1].strip_prefix('\t').filter(|_| !is_runtime)?;
        parse_location(location.split(' ').next()?)
    });
    Some(CrashInfo::new(lines[at], innermost_user_location(frames)))
}

/// Parses a Rust panic: `thread 'main' panicked at src/main.rs:4:5:`, with the message on the next
/// line.
fn parse_rust(lines: &[&str]) -> Option<CrashInfo> {
    let at = lines
        .iter()
        .position(|line| line.contains(" panicked at "))?;
    let (_, location) = lines[at].split_once(" panicked at ")?;
    let message = lines.get(at + 1)?;
    Some(CrashInfo::new(
        message,
        innermost_user_location(parse_location(location).into_iter()),
    ))
}

/// Parses a Ruby error, such as ``node.rb:5:in `handle': undefined method
/// `foo' for nil (NoMethodError)``.
fn parse_ruby(lines: &[&str]) -> Option<CrashInfo> {
    lines.iter().find_map(|line| {
        let (location, rest) = line.split_once(":in ")?;
        let (_, message) = rest.split_once("': ")?;
        let frame = parse_location(location)?;
        Some(CrashInfo::new(
            message,
            innermost_user_location(std::iter::once(frame)),
        ))
    })
}

/// Parses an error followed by frames that start with `at`, as in JavaScript, Java, Kotlin, Scala
/// and C#. Uses the last trace, which is the root cause.
fn parse_at_frames(lines: &[&str]) -> Option<CrashInfo> {
    let is_frame = |line: &str| line.starts_with([' ', '\t']) && line.trim().starts_with("at ");
    let starts_trace = |i: &usize| is_frame(lines[*i]) && !(*i > 0 && is_frame(lines[*i - 1]));
    let at = (0..lines.len()).rev().find(starts_trace)?;
    let above = |line: &&str| line.is_empty() || is_frame(line);
    let head = lines[..at].iter().rposition(above).map_or(0, |i| i + 1);
    // A message may have several lines, and log lines may precede it.
    let message = &lines[head..at];
    let is_named = |line: &&&str| line.contains("Error") || line.contains("Exception");
    let error = message.iter().rfind(is_named).or(message.first())?;
    let frames = lines[at..].iter().take_while(|line| is_frame(line));
    // For a syntax error, the file is named above the error and not in a frame.
    let is_file = |line: &&&str| line.starts_with('/') || line.starts_with("file://");
    let files = lines[..head].iter().filter(is_file);
    let locations = frames.chain(files).filter_map(|line| frame_location(line));
    Some(CrashInfo::new(
        strip_error_prefix(error),
        innermost_user_location(locations),
    ))
}

/// Extracts the file and line from a frame such as `at handle (/home/ada/node.js:1:40)`,
/// `at Main.handle(Main.java:3)` or `at Program.Main() in /home/ada/Program.cs:line 5`.
fn frame_location(line: &str) -> Option<(String, u32)> {
    let line = line.trim().trim_end_matches(')').replace(":line ", ":");
    let location = line.rsplit(['(', ' ']).next()?;
    parse_location(location.trim_start_matches("file://")).filter(|_| {
        !["at java.", "at jdk."]
            .iter()
            .any(|prefix| line.starts_with(prefix))
    })
}

/// Strips `Exception in thread "main" java.lang.` and the like before the name of an error.
fn strip_error_prefix(error: &str) -> &str {
    let error = error.strip_prefix("Caused by: ").unwrap_or(error);
    let error = error.strip_prefix("Unhandled exception. ").unwrap_or(error);
    let error = match error.strip_prefix("Exception in thread \"") {
        Some(rest) => rest.split_once("\" ").map_or(error, |(_, error)| error),
        None => error,
    };
    let name = error.split(':').next().unwrap_or(error);
    match name.rfind('.') {
        Some(dot) if !name.contains(' ') => &error[dot + 1..],
        _ => error,
    }
}

/// Parses a compiler error, such as `./main.go:10:2: undefined: x` or
/// `Main.java:3: error: ';' expected`.
fn parse_compile_error(lines: &[&str]) -> Option<CrashInfo> {
    lines.iter().find_map(|line| {
        let (location, message) = line.split_once(": ")?;
        let frame = parse_location(location).filter(|_| !location.contains(' '))?;
        // A log line may begin with `FILE:LINE` as well, but without a column.
        let has_column = location.split(':').count() > 2;
        let error = message.strip_prefix("error: ");
        let message = error.or(has_column.then_some(message))?;
        Some(CrashInfo::new(
            message,
            innermost_user_location(std::iter::once(frame)),
        ))
    })
}

/// Parses `FILE:LINE`, ignoring any further colon-separated parts such as a column.
pub(super) fn parse_location(text: &str) -> Option<(String, u32)> {
    let mut parts = text.split(':');
    let file = parts.next().filter(|file| file.contains('.'))?;
    Some((file.to_owned(), parts.next()?.parse().ok()?))
}

/// Returns whether a source file belongs to a runtime or a library. Modules of Go and of the JDK
/// have an `@` before their version.
pub(super) fn is_library_path(path: &str) -> bool {
    const PARTS: &str = "/lib/python -packages/ /node_modules/ node: /go/src/ /lib/go /sdk/go \
                         /src/runtime/ /src/sync/ /src/internal/ /vendor/ @ /rustc/ /rustlib/ \
                         /registry/src/ /usr/include/ /usr/src/debug/ <";
    PARTS.split(' ').any(|part| path.contains(part))
}

/// Formats the first location outside runtimes and libraries as `FILE:LINE`, without directories.
/// Falls back to the first location.
fn innermost_user_location(mut locations: impl Iterator<Item = (String, u32)>) -> Option<String> {
    let first = locations.next()?;
    let is_own = |place: &(String, u32)| !is_library_path(&place.0);
    let own = match is_own(&first) {
        true => None,
        false => locations.find(is_own),
    };
    let (file, line) = own.unwrap_or(first);
    let name = file.rsplit('/').next().unwrap_or(&file);
    Some(format!("{name}:{line}"))
}

#[cfg(test)]
mod tests;
