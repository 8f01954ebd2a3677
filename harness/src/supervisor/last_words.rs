//! Finds the error in a program's stderr, with its file and line.
//!
//! Every language prints the error and a stack trace, in its own order and format. The reported
//! place is the innermost frame of the program itself, not of its runtime or libraries.

use std::fmt;

use super::event::ExitStatus;

/// How a program exited by itself, for reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct End {
    /// Its exit code or signal; if no error is known, also the last line of its stderr.
    pub how: String,
    /// The error that ended it, with file and line.
    pub error: Option<String>,
}

impl End {
    /// Describes the exit by its status and the last lines of stderr.
    #[must_use]
    pub fn of(status: ExitStatus, stderr: &[String]) -> Self {
        let plain = Self {
            how: status.to_string(),
            error: None,
        };
        if !status.is_bad() {
            return plain;
        }
        if let Some(words) = LastWords::of(stderr) {
            let hint = crate::confine::hint(&words.error).map(|hint| format!(" ({hint})"));
            let error = Some(format!("{words}{}", hint.unwrap_or_default()));
            return Self { error, ..plain };
        }
        let how = match stderr.iter().rfind(|line| !is_noise(line)) {
            Some(line) => format!(
                "{status}, and at the end of its stderr `{}`",
                shortened(line.trim())
            ),
            None => format!("{status}, and nothing on its stderr"),
        };
        Self { how, error: None }
    }
}

/// The error that ended a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LastWords {
    /// Name and message of the error.
    pub error: String,
    /// File and line (`node.py:31`), if stderr names them.
    pub place: Option<String>,
}

impl fmt::Display for LastWords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.place {
            Some(place) => write!(f, "{} in {place}", self.error),
            None => f.write_str(&self.error),
        }
    }
}

/// Finds the error in the stderr lines of one language.
type Parser = fn(&[&str]) -> Option<LastWords>;

impl LastWords {
    /// Finds the error in the last lines of a stderr; `None` if no known format matches.
    #[must_use]
    pub fn of(stderr: &[String]) -> Option<Self> {
        let lines: Vec<&str> = stderr.iter().map(|line| line.trim_end()).collect();
        const PARSERS: [Parser; 6] = [
            parse_python,
            parse_go,
            parse_rust,
            parse_ruby,
            parse_frames,
            parse_compiler,
        ];
        PARSERS.iter().find_map(|parse| parse(&lines))
    }

    fn new(error: &str, place: Option<String>) -> Self {
        let error = error.trim().trim_end_matches('.');
        Self {
            error: shortened(error),
            place,
        }
    }
}

/// Maximum length of a message, in characters: some quote all of their input.
const MAX_MESSAGE_CHARS: usize = 160;

fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_MESSAGE_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// Lines below the error that do not belong to it.
fn is_noise(line: &str) -> bool {
    line.trim().is_empty() || line.starts_with("Node.js v") || line.starts_with("exit status ")
}

/// Python: `File "/home/ada/node.py", line 31, in handle`, and the error below the last frame.
fn parse_python(lines: &[&str]) -> Option<LastWords> {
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
    // Of several chained tracebacks, the last.
    let head = |line: &&str| line.starts_with("Traceback ");
    let first = lines[..last].iter().rposition(head).unwrap_or(0);
    let frames: Vec<(String, u32)> = lines[first..=last]
        .iter()
        .filter_map(|l| frame(l))
        .collect();
    Some(LastWords::new(error, innermost(frames.into_iter().rev())))
}

/// Go: `panic: ...` or `fatal error: ...`, then frames: a function, and its place on the next line.
fn parse_go(lines: &[&str]) -> Option<LastWords> {
    let is_error = |line: &&str| line.starts_with("panic: ") || line.starts_with("fatal error: ");
    let at = lines.iter().position(is_error)?;
    lines[at..]
        .iter()
        .find(|line| line.starts_with("goroutine "))?;
    let frames = lines[at..].windows(2).filter_map(|pair| {
        let is_runtime = pair[0].starts_with("panic(") || pair[0].starts_with("runtime.");
        let place = pair[1].strip_prefix('\t').filter(|_| !is_runtime)?;
        place_in(place.split(' ').next()?)
    });
    Some(LastWords::new(lines[at], innermost(frames)))
}

/// Rust: `thread 'main' panicked at src/main.rs:4:5:`, and the message on the next line.
fn parse_rust(lines: &[&str]) -> Option<LastWords> {
    let at = lines
        .iter()
        .position(|line| line.contains(" panicked at "))?;
    let (_, place) = lines[at].split_once(" panicked at ")?;
    let message = lines.get(at + 1)?;
    Some(LastWords::new(
        message,
        innermost(place_in(place).into_iter()),
    ))
}

/// Ruby: ``node.rb:5:in `handle': undefined method `foo' for nil (NoMethodError)``.
fn parse_ruby(lines: &[&str]) -> Option<LastWords> {
    lines.iter().find_map(|line| {
        let (place, rest) = line.split_once(":in ")?;
        let (_, message) = rest.split_once("': ")?;
        let frame = place_in(place)?;
        Some(LastWords::new(message, innermost(std::iter::once(frame))))
    })
}

/// JavaScript, Java, Kotlin, Scala, C#: an error, then frames that begin with `at`. The cause of
/// the error comes last.
fn parse_frames(lines: &[&str]) -> Option<LastWords> {
    let is_frame = |line: &str| line.starts_with([' ', '\t']) && line.trim().starts_with("at ");
    let begins = |i: &usize| is_frame(lines[*i]) && !(*i > 0 && is_frame(lines[*i - 1]));
    let at = (0..lines.len()).rev().find(begins)?;
    let above = |line: &&str| line.is_empty() || is_frame(line);
    let head = lines[..at].iter().rposition(above).map_or(0, |i| i + 1);
    // A message may have several lines, and log lines may precede it.
    let message = &lines[head..at];
    let is_named = |line: &&&str| line.contains("Error") || line.contains("Exception");
    let error = message.iter().rfind(is_named).or(message.first())?;
    let frames = lines[at..].iter().take_while(|line| is_frame(line));
    // A file that cannot be parsed is named above the error.
    let is_file = |line: &&&str| line.starts_with('/') || line.starts_with("file://");
    let files = lines[..head].iter().filter(is_file);
    let places = frames.chain(files).filter_map(|line| place_of_frame(line));
    Some(LastWords::new(without_package(error), innermost(places)))
}

/// `at handle (/home/ada/node.js:1:40)`, `at Main.handle(Main.java:3)`,
/// `at Program.Main() in /home/ada/Program.cs:line 5`.
fn place_of_frame(line: &str) -> Option<(String, u32)> {
    let line = line.trim().trim_end_matches(')').replace(":line ", ":");
    let place = line.rsplit(['(', ' ']).next()?;
    place_in(place.trim_start_matches("file://")).filter(|_| {
        !["at java.", "at jdk."]
            .iter()
            .any(|own| line.starts_with(own))
    })
}

/// Strips `Exception in thread "main" java.lang.` and the like before the name of an error.
fn without_package(error: &str) -> &str {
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

/// Compile errors: `./main.go:10:2: undefined: x`, `Main.java:3: error: ';' expected`.
fn parse_compiler(lines: &[&str]) -> Option<LastWords> {
    lines.iter().find_map(|line| {
        let (place, message) = line.split_once(": ")?;
        let frame = place_in(place).filter(|_| !place.contains(' '))?;
        // A log line may begin with `FILE:LINE` as well, but without a column.
        let has_column = place.split(':').count() > 2;
        let error = message.strip_prefix("error: ");
        let message = error.or(has_column.then_some(message))?;
        Some(LastWords::new(message, innermost(std::iter::once(frame))))
    })
}

/// Parses `FILE:LINE`, with or without a column and more after it.
fn place_in(text: &str) -> Option<(String, u32)> {
    let mut parts = text.split(':');
    let file = parts.next().filter(|file| file.contains('.'))?;
    Some((file.to_owned(), parts.next()?.parse().ok()?))
}

/// The first frame outside runtimes and libraries, or the first of all; without its directories.
fn innermost(mut places: impl Iterator<Item = (String, u32)>) -> Option<String> {
    const LIBRARY_PATHS: [&str; 7] = [
        "/lib/python",
        "site-packages/",
        "/node_modules/",
        "/go/src/",
        "/lib/go",
        "/rustc/",
        "<",
    ];
    let first = places.next()?;
    let is_own = |place: &(String, u32)| !LIBRARY_PATHS.iter().any(|part| place.0.contains(part));
    let own = match is_own(&first) {
        true => None,
        false => places.find(is_own),
    };
    let (file, line) = own.unwrap_or(first);
    let name = file.rsplit('/').next().unwrap_or(&file);
    Some(format!("{name}:{line}"))
}

#[cfg(test)]
mod tests;
