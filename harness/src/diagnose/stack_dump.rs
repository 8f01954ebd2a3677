//! Parses the stacks of all threads, as CPython, Go, the JVM, Node.js and gdb print them.

use std::collections::BTreeMap;

use regex::Regex;
use results::document::ThreadStack;
use results::quote::escape_and_truncate_middle;
use vtime::{Activity, Runtime};

use super::stack_trace::is_library_path;

/// The maximum number of stacks, and of frames of each kind in one.
const MAX_ITEMS: usize = 30;

/// Returns the patterns of the line that starts a thread, and of a frame.
fn patterns(runtime: Runtime) -> [&'static str; 2] {
    match runtime {
        Runtime::Python => [
            r"(Current t|T)hread 0x|Task \[(?<state>.*)\]",
            r#"  File "(?<file>.*)", line (?<line>\d+) in (?<name>.*)"#,
        ],
        Runtime::Go => [
            r"goroutine [1-9].*\[(?<state>.*)\]:",
            r"(?<name>\S+)\(.*\)\n\t(?<file>.*):(?<line>\d+)",
        ],
        Runtime::Java => [
            r#"".* nid=(?<id>\w+)|Found one Java-level deadlock(?s:.*)"#,
            r"\tat (?<name>.*)\((?<file>.*):(?<line>\d+)\)",
        ],
        Runtime::Node => [
            "KEYBOARD_INTERRUPT",
            r"    at ((?<name>.*) \()?(?<file>.*):(?<line>\d+):\d+",
        ],
        Runtime::Native => [
            r"Thread \d+ \(Thread (\d+\.)?(?<id>\d+)",
            r"#\d+ +(0x\w+ in )?(?<name>.*) \(\.*\)( at (?<file>.*):(?<line>\d+))?",
        ],
    }
}

/// Returns the distinct stacks in `text`. Those with frames of the program come first, and then
/// those in a suspicious state. `threads` is as in [`vtime::Debuggee`].
pub(crate) fn parse_stack_dump(
    text: &str,
    runtime: Runtime,
    threads: &[(i32, Activity)],
) -> Vec<ThreadStack> {
    let [header, frame] = patterns(runtime)
        .map(|it| Regex::new(&format!("(?m)^(?:{it})")).expect("the pattern is valid"));
    // CPython lists its threads from the newest to the oldest, under IDs of its own.
    let is_complete = header
        .captures_iter(text)
        .filter(|it| it.name("state").is_none())
        .count()
        == threads.len();
    let mut by_age = threads.iter().rev().filter(|_| is_complete);
    let mut counts = BTreeMap::new();
    for (start, body) in header.captures_iter(text).zip(header.split(text).skip(1)) {
        let activity = match (start.name("state"), start.name("id")) {
            (Some(state), _) => Some(parse_state(state.as_str())),
            (_, Some(id)) => threads
                .iter()
                .find(|it| [it.0.to_string(), format!("{:#x}", it.0)].contains(&id.as_str().into()))
                .map(|it| it.1),
            _ if runtime == Runtime::Node => threads.first().map(|it| it.1),
            _ => by_age.next().map(|it| it.1),
        };
        // The JVM waits for a monitor with a timeout.
        let activity = if body.contains("State: BLOCKED") {
            Some(Activity::Blocked)
        } else {
            activity
        };
        let [own, library] = parse_frames(body, &frame, runtime);
        if own.len() + library.len() > 0 {
            *counts
                .entry((own.is_empty(), activity, own, library))
                .or_default() += 1;
        }
    }
    let stacks =
        counts
            .into_iter()
            .take(MAX_ITEMS)
            .map(|((_, activity, frames, library_frames), count)| {
                let state = match activity {
                    Some(Activity::Crashed) => "Crashed",
                    Some(Activity::Running) => "Running",
                    Some(Activity::Blocked) => "Blocked on a lock, a channel or a condition",
                    Some(Activity::Waiting) => "Waiting",
                    None => "Thread",
                };
                ThreadStack {
                    state: state.to_owned(),
                    count,
                    frames,
                    library_frames,
                }
            });
    stacks.collect()
}

/// Classifies the state of a goroutine or of a task.
fn parse_state(state: &str) -> Activity {
    match state {
        _ if state.starts_with("runn") => Activity::Running,
        _ if ["semacquire", "sync.", "Lock", "chan "]
            .iter()
            .any(|it| state.starts_with(it)) =>
        {
            Activity::Blocked
        }
        _ => Activity::Waiting,
    }
}

/// Returns the program's own frames, and all others.
fn parse_frames(text: &str, pattern: &Regex, runtime: Runtime) -> [Vec<String>; 2] {
    let mut groups = [Vec::new(), Vec::new()];
    for found in pattern.captures_iter(text) {
        let [name, file, line] =
            ["name", "file", "line"].map(|it| found.name(it).map_or("", |it| it.as_str()));
        let is_library = match runtime {
            // Distributions build their packages with relative paths.
            Runtime::Native if !file.starts_with('/') => true,
            Runtime::Go if name.starts_with("main.") => false,
            _ => is_library_path(file),
        };
        let place = format!("{}:{line}", file.rsplit('/').next().unwrap_or(file));
        let text = match (file, name) {
            ("", _) => name.to_owned(),
            (_, "") => place,
            _ => format!("{place} in {name}"),
        };
        let group: &mut Vec<_> = &mut groups[usize::from(is_library)];
        group.extend((group.len() < MAX_ITEMS).then(|| escape_and_truncate_middle(&text, 140)));
    }
    groups
}
