//! `splitbrain log`: prints the events of a run and the output of its processes as one timeline.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::PathBuf;
use std::time::Duration;

use checker::formatting::format_truncated_list;
use clap::Args;
use protocol::Service;
use results::Exit;
use results::quote::escape_and_truncate_end;
use results::timeline::{Entry, Timeline, select_causes};
use workloads::Event;
use workloads::options::duration::{DurationError, Seconds};
use workloads::scenario::Layout;

use crate::cli::flags::format::Format;
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::program::Settings;
use crate::rerun::debug::{check_time, unknown_op};

/// The length at which a line is cut off, except with `--verbose`.
const MAX_CHARS: usize = 300;
const BUFFER_BYTES: usize = 64 << 10;
/// The maximum number of types that an error lists.
const MAX_LISTED_TYPES: usize = 40;
/// The maximum length of each of those types.
const MAX_TYPE_CHARS: usize = 60;

/// Arguments for `splitbrain log`.
#[derive(Debug, Args)]
pub(crate) struct LogArgs {
    /// The run to print [default: runs/latest]
    run: Option<PathBuf>,

    /// Show only what led to the result of op N. --from looks further back.
    #[arg(long, value_name = "N")]
    op: Option<u64>,

    /// Show only these nodes, processes or clients, such as n0,n1.
    #[arg(long, value_name = "IDS", value_delimiter = ',')]
    node: Vec<String>,

    /// Show only these message types, or kinds of line.
    ///
    /// The kinds are op, send, deliver, drop, fault, node, disk, stdout and stderr.
    #[arg(long = "type", value_name = "TYPES", value_delimiter = ',')]
    types: Vec<String>,

    /// Start at this time (bare number: s).
    #[arg(long, value_name = "DURATION", value_parser = parse_time_ns)]
    from: Option<u64>,

    /// End at this time (bare number: s).
    #[arg(long, value_name = "DURATION", value_parser = parse_time_ns)]
    to: Option<u64>,

    /// Output format. JSON has one object per line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
}

/// Parses a time since the start of a run.
pub(super) fn parse_time_ns(text: &str) -> Result<u64, DurationError> {
    Ok(Seconds::<Duration>::parse(text)?.as_nanos() as u64)
}

/// Returns the index of the argument of `--node`, or an error that lists the valid ones.
pub(super) fn find_name(name: &str, valid: &[String]) -> Result<usize, FatalError> {
    if let Some(index) = valid.iter().position(|candidate| candidate == name) {
        return Ok(index);
    }
    let message = format!("the run has no node `{name}`. It has {}.", valid.join(", "));
    Err(FatalError::usage(message))
}

impl LogArgs {
    fn is_too_late(&self, entry: &Entry) -> bool {
        // Times are printed in microseconds.
        self.to
            .is_some_and(|to_ns| entry.time_ns() / 1000 > to_ns / 1000)
    }

    fn matches(&self, entry: &Entry) -> bool {
        if self.from.is_some_and(|from_ns| entry.time_ns() < from_ns) {
            return false;
        }
        if !self.node.is_empty() && !self.node.iter().any(|name| entry.involves(name)) {
            return false;
        }
        self.types.is_empty() || self.types.iter().any(|name| has_type(entry, name))
    }
}

/// Returns whether `name` is the kind of an entry, or a part of the type of its message.
fn has_type(entry: &Entry, name: &str) -> bool {
    if name == entry.kind() {
        return true;
    }

    let Some(message) = entry.message() else {
        return false;
    };

    // Searching the text first avoids parsing most bodies.
    let body = message.body.get();
    if !name.split('/').all(|part| body.contains(part)) {
        return false;
    }
    format!("/{}/", message.type_path()).contains(&format!("/{name}/"))
}

/// Runs `splitbrain log`.
pub(crate) fn run(
    args: &LogArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let run = store::run_or_latest(args.run.as_deref(), "log", output)?;
    let recorded = RerunProgram::default().open_run(&run, None, output, settings)?;
    let layout = &recorded.plan.layout;
    let names = valid_node_names(layout);
    for name in &args.node {
        find_name(name, &names)?;
    }

    let timeline = Timeline::open(&recorded.directory, &layout.ids)?;
    let entries: Box<dyn Iterator<Item = _>> = match args.op {
        Some(number) => {
            let causes = causes_of(timeline, number, args.from)?;
            Box::new(causes.into_iter().map(Ok))
        }
        None => Box::new(timeline),
    };

    let longest_id = layout.ids.iter().map(String::len).max().unwrap_or(0);
    let place_width = longest_id.min(MAX_CHARS);
    let max_chars = if output.verbose {
        usize::MAX
    } else {
        MAX_CHARS
    };

    let mut text = String::new();
    let mut is_empty = true;
    for entry in entries {
        let entry = match entry {
            Ok(entry) => entry,
            Err(error) => {
                // Show the lines that precede the unreadable one.
                let _ = output.print(&text);
                return Err(error.into());
            }
        };
        if args.is_too_late(&entry) {
            break;
        }
        if !args.matches(&entry) {
            continue;
        }

        let _ = match args.format {
            Format::Json => writeln!(text, "{}", entry.to_json()),
            Format::Human => write_entry(&mut text, &entry, place_width, max_chars),
        };
        is_empty = false;
        if text.len() >= BUFFER_BYTES {
            output.print(&text)?;
            text.clear();
        }
    }

    if is_empty {
        let timeline = Timeline::open(&recorded.directory, &layout.ids)?;
        return explain_empty(timeline, args.from);
    }

    output.print(&text)?;
    Ok(Exit::Valid)
}

/// Returns the names that `--node` accepts: those of processes, clients and services.
fn valid_node_names(layout: &Layout) -> Vec<String> {
    let mut other_names: Vec<&str> = layout.clients.iter().map(|client| &*client.name).collect();
    other_names.push("c0");
    other_names.extend(Service::ALL.map(Service::name));

    let mut names = layout.ids.clone();
    for name in other_names {
        if !layout.ids.iter().any(|id| id == name) {
            names.push(name.to_owned());
        }
    }
    names
}

/// Appends a line with the time, the place and the description of an entry.
fn write_entry(
    text: &mut String,
    entry: &Entry,
    place_width: usize,
    max_chars: usize,
) -> std::fmt::Result {
    let time = Duration::from_nanos(entry.time_ns());
    let full_line = format!("{:place_width$}  {entry}", entry.place());
    let line = escape_and_truncate_end(&full_line, max_chars);
    writeln!(
        text,
        "{:3}.{:06}  {line}",
        time.as_secs(),
        time.subsec_micros()
    )
}

fn causes_of(
    timeline: Timeline,
    number: u64,
    from_ns: Option<u64>,
) -> Result<Vec<Entry>, FatalError> {
    let mut entries = Vec::new();
    let mut other_numbers = Vec::new();
    let mut invocation = None;
    for entry in timeline {
        let entry = entry?;
        if let Entry::Event(Event::Invoke(op)) = &entry {
            if op.index + 1 == number {
                invocation = Some(op.clone());
            } else {
                other_numbers.push(op.index + 1);
            }
        }

        let is_completion = match &entry {
            Entry::Event(Event::Complete(op)) => op.invocation.index + 1 == number,
            _ => false,
        };
        entries.push(entry);
        if is_completion {
            break;
        }
    }

    let op = invocation.ok_or_else(|| unknown_op(number, &other_numbers))?;
    Ok(select_causes(entries, &op, from_ns.unwrap_or(op.time_ns)))
}

/// Fails with the times or the types that the run does have.
fn explain_empty(timeline: Timeline, from_ns: Option<u64>) -> Result<Exit, FatalError> {
    let mut types = BTreeSet::new();
    let mut end_ns = 0;
    for entry in timeline.map_while(Result::ok) {
        let name = match entry.message() {
            Some(message) if entry.kind() == "send" => {
                escape_and_truncate_end(&message.type_path(), MAX_TYPE_CHARS)
            }
            _ => entry.kind().to_owned(),
        };
        types.insert(name);
        end_ns = entry.time_ns();
    }

    check_time(from_ns.unwrap_or(0), end_ns)?;
    let types = format_truncated_list(types.into_iter(), MAX_LISTED_TYPES);
    Err(FatalError::new(
        Exit::NothingToRun,
        format!("no line matches. The run has the types {types}."),
    ))
}
