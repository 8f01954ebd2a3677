//! Parses the stacks of all threads, as CPython, Go, the JVM, Node.js and gdb print them.

use std::collections::BTreeMap;

use regex::Regex;
use results::document::ThreadStack;
use results::quote::escape_and_truncate_middle;
use vtime::{Activity, Runtime};

use super::location::{base_name, is_library_path};
use super::stack_trace::is_go_test;

/// The maximum number of stacks, and of frames of each kind in one.
const MAX_ITEMS: usize = 30;

/// The regular expressions for the dump of one runtime.
struct Patterns {
    /// The line that starts a thread.
    header: &'static str,
    frame: &'static str,
}

/// The stack of a thread. Stacks are reported in the derived order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Stack {
    has_only_library_frames: bool,
    activity: Option<Activity>,
    frames: Frames,
}

/// The descriptions of the frames of a stack.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Frames {
    own: Vec<String>,
    library: Vec<String>,
}

fn patterns(runtime: Runtime) -> Patterns {
    match runtime {
        Runtime::Python => Patterns {
            header: r"(Current t|T)hread 0x|Task \[(?<state>.*)\]",
            frame: r#"  File "(?<file>.*)", line (?<line>\d+) in (?<name>.*)"#,
        },
        Runtime::Go => Patterns {
            header: r"goroutine [1-9].*\[(?<state>.*)\]:",
            frame: r"(?<name>\S+)\(.*\)\n\t(?<file>.*):(?<line>\d+)",
        },
        Runtime::Java => Patterns {
            header: r#"".* nid=(?<id>\w+)|Found one Java-level deadlock(?s:.*)"#,
            frame: r"\tat (?<name>.*)\((?<file>.*):(?<line>\d+)\)",
        },
        Runtime::Node => Patterns {
            header: "KEYBOARD_INTERRUPT",
            frame: r"    at ((?<name>.*) \()?(?<file>.*):(?<line>\d+):\d+",
        },
        Runtime::Native => Patterns {
            header: r"Thread \d+ \(Thread (\d+\.)?(?<id>\d+)",
            frame: r"#\d+ +(0x\w+ in )?(?<name>.*) \(\.*\)( at (?<file>.*):(?<line>\d+))?",
        },
    }
}

/// Compiles a pattern that matches only at the start of a line.
fn line_regex(pattern: &str) -> Regex {
    Regex::new(&format!("(?m)^(?:{pattern})")).expect("the pattern is valid")
}

/// Returns the distinct stacks in `text`. Those with frames of the program come first, and then
/// those in a suspicious state. `threads` is as in [`vtime::Debuggee`].
pub(crate) fn parse_stack_dump(
    text: &str,
    runtime: Runtime,
    threads: &[(i32, Activity)],
) -> Vec<ThreadStack> {
    let patterns = patterns(runtime);
    let header_regex = line_regex(patterns.header);
    let frame_regex = line_regex(patterns.frame);

    // CPython lists its threads from the newest to the oldest, under IDs of its own.
    let listed_thread_count = header_regex
        .captures_iter(text)
        .filter(|header| header.name("state").is_none())
        .count();
    let mut newest_first = threads.iter().rev().map(|(_, activity)| *activity);

    let mut counts = BTreeMap::new();
    let bodies = header_regex.split(text).skip(1);
    for (header, body) in header_regex.captures_iter(text).zip(bodies) {
        let mut activity = if let Some(state) = header.name("state") {
            Some(parse_state(state.as_str()))
        } else if let Some(id) = header.name("id") {
            find_activity(threads, id.as_str())
        } else if runtime == Runtime::Node {
            threads.first().map(|(_, activity)| *activity)
        } else if listed_thread_count == threads.len() {
            newest_first.next()
        } else {
            None
        };
        // The JVM waits for a monitor with a timeout.
        if body.contains("State: BLOCKED") {
            activity = Some(Activity::Blocked);
        }

        let frames = parse_frames(body, &frame_regex, runtime);
        if frames.own.is_empty() && frames.library.is_empty() {
            continue;
        }
        let stack = Stack {
            has_only_library_frames: frames.own.is_empty(),
            activity,
            frames,
        };
        *counts.entry(stack).or_default() += 1;
    }

    counts
        .into_iter()
        .take(MAX_ITEMS)
        .map(|(stack, count)| ThreadStack {
            state: describe_activity(stack.activity).to_owned(),
            count,
            frames: stack.frames.own,
            library_frames: stack.frames.library,
        })
        .collect()
}

/// Returns the innermost line of the program's own code in the thread that runs the hanging `test`,
/// or else a script. Returns `None` if several threads may be that one.
pub(crate) fn find_waiting_line<'a>(threads: &'a [ThreadStack], test: &str) -> Option<&'a str> {
    let test_words = Vec::from_iter(test.split(['.', ':', '[', '/', ' ']));
    let is_test_name = |word: &str| word.starts_with("test") || word.starts_with("Test");
    let rank = |thread: &ThreadStack| {
        let functions = thread
            .frames
            .iter()
            .filter_map(|frame| frame.split_once(" in "));
        let mut words = functions.flat_map(|(_, function)| function.split('.'));
        let is_named = words.any(|word| is_test_name(word) && test_words.contains(&word));
        (
            is_go_test(&thread.library_frames),
            is_named,
            is_main(thread),
        )
    };

    let candidates = Vec::from_iter(threads.iter().filter(|thread| !thread.frames.is_empty()));
    let best_rank = candidates.iter().map(|thread| rank(thread)).max()?;
    let mut best = candidates
        .into_iter()
        .filter(|thread| rank(thread) == best_rank);
    let frame = &best.next()?.frames[0];
    let line = frame.split_once(" in ").map_or(&**frame, |(line, _)| line);
    best.next().is_none().then_some(line)
}

/// Returns whether a thread is the first one of a program, in which Python also runs its tests.
fn is_main(thread: &ThreadStack) -> bool {
    const FUNCTIONS: [&str; 5] = [
        "<module>",
        "main",
        "main.main",
        "_callTestMethod",
        "pytest_pyfunc_call",
    ];
    let frames = thread.frames.iter().chain(&thread.library_frames);
    let mut functions = frames.filter_map(|frame| frame.split_once(" in "));
    functions.any(|(_, function)| FUNCTIONS.contains(&function))
}

/// Returns the activity of the thread with a decimal or hexadecimal `id`.
fn find_activity(threads: &[(i32, Activity)], id: &str) -> Option<Activity> {
    threads
        .iter()
        .find(|(tid, _)| id == tid.to_string() || id == format!("{tid:#x}"))
        .map(|(_, activity)| *activity)
}

/// Returns the heading of a stack.
fn describe_activity(activity: Option<Activity>) -> &'static str {
    match activity {
        Some(Activity::Crashed) => "Crashed",
        Some(Activity::Running) => "Running",
        Some(Activity::Blocked) => "Blocked on a lock, a channel or a condition",
        Some(Activity::Waiting) => "Waiting",
        None => "Thread",
    }
}

/// Classifies the state of a goroutine or of a task.
fn parse_state(state: &str) -> Activity {
    let is_blocked = ["semacquire", "sync.", "Lock", "chan "]
        .iter()
        .any(|prefix| state.starts_with(prefix));
    if state.starts_with("runn") {
        Activity::Running
    } else if is_blocked {
        Activity::Blocked
    } else {
        Activity::Waiting
    }
}

/// Returns the program's own frames, and all others.
fn parse_frames(text: &str, pattern: &Regex, runtime: Runtime) -> Frames {
    let mut frames = Frames::default();
    for captures in pattern.captures_iter(text) {
        let group = |name| captures.name(name).map_or("", |group| group.as_str());
        let function = group("name");
        let file = group("file");

        let location = format!("{}:{}", base_name(file), group("line"));
        let description = if file.is_empty() {
            function.to_owned()
        } else if function.is_empty() {
            location
        } else {
            format!("{location} in {function}")
        };

        let is_library = match runtime {
            // Distributions build their packages with relative paths.
            Runtime::Native if !file.starts_with('/') => true,
            Runtime::Go if function.starts_with("main.") => file.ends_with("_testmain.go"),
            _ => is_library_path(file),
        };
        let list = if is_library {
            &mut frames.library
        } else {
            &mut frames.own
        };
        if list.len() < MAX_ITEMS {
            list.push(escape_and_truncate_middle(&description, 140));
        }
    }
    frames
}
