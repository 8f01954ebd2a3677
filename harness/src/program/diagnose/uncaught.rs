//! Finds the first error in a program's stderr that has ended a thread, a task or a handler.
//!
//! A trace counts only after the line with which a runtime announces such an error, because
//! programs also print the errors that they have handled.

use std::sync::LazyLock;

use regex::bytes::Regex;
use results::document::UncaughtError;
use results::quote::is_message_log;

use super::CrashInfo;
use super::location::is_library_path;
use super::stack_trace::parse_python_frame;

/// Limit on the lines that are kept after an announcement.
const MAX_LINES: usize = 80;
/// The number of lines within which the first frame follows an announcement.
const MAX_HEADER_LINES: usize = 5;

/// The errors that an injected fault raises in a correct handler of Python's `socketserver`.
const CONNECTION_ERRORS: [&str; 2] = ["BrokenPipeError", "ConnectionResetError"];
const SOCKET_SERVER: &str = "Exception occurred during processing of request";
const RUST_PANIC: &str = " panicked at ";

const ANNOUNCEMENTS: [&str; 7] = [
    // Python and Java.
    "Exception (ignored )?in thread ",
    "(ERROR:asyncio:)?(Task exception was never retrieved|Exception in callback )",
    "Process Process-[0-9]+:",
    SOCKET_SERVER,
    // Rust, Ruby and Go.
    "thread '.* panicked at ",
    "#<Thread:.* terminated with exception",
    "[0-9/:. ]*http: panic serving ",
];

static ANNOUNCEMENT: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(&format!("(?-u)^({})", ANNOUNCEMENTS.join("|"))).expect("the regex is valid")
});

/// Finds the error in a stream of lines, in constant memory.
#[derive(Default)]
pub(crate) struct UncaughtParser {
    /// An announcement and the lines after it.
    lines: Vec<String>,
    found: Option<UncaughtError>,
}

impl UncaughtParser {
    /// Returns whether a line can belong to the first error.
    pub(crate) fn needs_line(&self, line: &[u8]) -> bool {
        self.found.is_none() && (!self.lines.is_empty() || ANNOUNCEMENT.is_match(line))
    }

    pub(crate) fn on_line(&mut self, line: String) {
        let is_announcement = ANNOUNCEMENT.is_match(line.as_bytes());
        if is_announcement || self.lines.len() == MAX_LINES {
            self.found = self.error();
            self.lines.clear();
        }

        // Other threads go on logging meanwhile, but Rust writes a panic's message with its place.
        let is_panic_message = matches!(&self.lines[..], [only] if only.contains(RUST_PANIC));
        let continues_trace = !self.lines.is_empty() && !is_message_log(&line);
        if is_announcement || is_panic_message || continues_trace {
            self.lines.push(line);
        }
    }

    /// Returns the first error so far, without its nodes.
    pub(crate) fn error(&self) -> Option<UncaughtError> {
        self.found.clone().or_else(|| parse(&self.lines))
    }
}

fn parse(lines: &[String]) -> Option<UncaughtError> {
    let announcement = lines.first()?;
    let mut trace: Vec<String> = lines.iter().take(trace_len(lines)).cloned().collect();
    if let Some((_, rest)) = announcement.split_once("http: panic serving ") {
        let (_client, message) = rest.split_once(": ")?;
        trace[0] = format!("panic: {message}");
    }

    let CrashInfo { error, location } = CrashInfo::from_stderr(&trace)?;
    let is_lost_client = announcement.starts_with(SOCKET_SERVER)
        && CONNECTION_ERRORS.iter().any(|name| error.starts_with(name));
    (!is_lost_client).then_some(UncaughtError {
        error,
        location,
        nodes: Vec::new(),
        trace: without_library_frames(trace),
    })
}

/// Removes Python's frames in libraries, each of which takes up to three lines.
fn without_library_frames(mut trace: Vec<String>) -> Vec<String> {
    let mut is_in_library = false;
    trace.retain(|line| {
        if !line.starts_with("    ") {
            is_in_library =
                parse_python_frame(line).is_some_and(|frame| is_library_path(&frame.path));
        }
        !is_in_library
    });
    trace
}

/// Returns the number of lines that belong to the trace. Frames are indented, and never have two
/// other lines between them.
fn trace_len(lines: &[String]) -> usize {
    let is_indented = |line: &String| line.starts_with([' ', '\t']);
    let Some(mut last_frame) = lines.iter().take(MAX_HEADER_LINES).position(is_indented) else {
        // Rust and Ruby may print only a message.
        return 2;
    };

    let mut other_lines = 0;
    for (index, line) in lines.iter().enumerate().skip(last_frame) {
        if is_indented(line) {
            last_frame = index;
        }
        other_lines = if is_indented(line) || line.is_empty() {
            0
        } else {
            other_lines + 1
        };
        if other_lines == 2 {
            break;
        }
    }

    // Python prints the error after the frames.
    let is_python = lines[..last_frame]
        .iter()
        .any(|line| line.starts_with("Traceback "));
    last_frame + 1 + usize::from(is_python)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRACEBACK: &str = "Traceback (most recent call last):\n  \
        File \"/a/node.py\", line 7, in gossip\n    send(x)\n";

    fn find(stderr: &str) -> Option<UncaughtError> {
        let mut parser = UncaughtParser::default();
        for line in stderr.lines() {
            if parser.needs_line(line.as_bytes()) {
                parser.on_line(line.to_owned());
            }
        }
        parser.error()
    }

    #[test]
    fn finds_the_first_error_of_each_runtime() {
        let thread = format!("Exception in thread Thread-1 (gossip):\n{TRACEBACK}KeyError: 1");
        let task = format!("Task exception was never retrieved\nfuture: 1\n{TRACEBACK}KeyError: 1");
        let java = "Exception in thread \"t\" java.lang.Error: a\n\tat Main.run(Main.java:3)";
        let rust = "thread '<unnamed>' (7) panicked at src/main.rs:4:5:\nboom";
        let ruby = "#<Thread:0x1 a.rb:1 run> terminated with exception (report_on_exception is \
                    true):\na.rb:2:in `block in <main>': boom (RuntimeError)";
        let go = "2009/11/10 23:00:00 http: panic serving [::1]:80: boom\ngoroutine 6 [running]:\n\
                  net/http.(*conn).serve.func1()\n\tnet/http/server.go:1 +0x1\n\
                  main.put()\n\tpeer/main.go:9 +0x2";

        for (trace, error, location) in [
            (thread.as_str(), "KeyError: 1", "node.py:7"),
            (task.as_str(), "KeyError: 1", "node.py:7"),
            (java, "Error: a", "Main.java:3"),
            (rust, "boom", "main.rs:4"),
            (ruby, "boom (RuntimeError)", "a.rb:2"),
            (go, "panic: boom", "main.go:9"),
        ] {
            for log_lines in [0, 1, 2 * MAX_LINES] {
                let log = "tick\n".repeat(log_lines);
                let found = find(&format!("{log}{trace}\n{log}{thread}")).unwrap();
                assert_eq!((found.error.as_str(), found.identity()), (error, location));
                assert_eq!(found.trace.len(), trace.lines().count(), "{found:?}");
            }
        }
    }

    #[test]
    fn panic_may_quote_a_message() {
        let error = r#"bad line {"src":"c1","dest":"n0","body":{"type":"echo"}}"#;
        let stderr = format!("thread 'a' panicked at src/main.rs:4:5:\n{error}\nnote: run with");
        assert_eq!(find(&stderr).unwrap().error, error);
    }

    #[test]
    fn ignores_handled_errors_and_lost_clients() {
        for title in ["retrying", "caught Exception in thread 1", SOCKET_SERVER] {
            let harmless = format!("{title}\n{TRACEBACK}BrokenPipeError: 32\n");
            assert_eq!(find(&harmless), None);

            let bug = format!("{harmless}{SOCKET_SERVER}\n{TRACEBACK}KeyError: 1");
            assert_eq!(find(&bug).unwrap().error, "KeyError: 1");
        }
    }
}
