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

use crate::batch::rerun::debug::{check_time, unknown_op};
use crate::cli::flags::format::Format;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::run::recorded_run::RecordedRun;

/// The length at which a line is cut off, except with `--verbose`.
const MAX_CHARS: usize = 300;
const BUFFER_BYTES: usize = 64 << 10;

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
    /// The kinds are op, send, deliver, drop, fault, node, stdout and stderr.
    #[arg(long = "type", value_name = "TYPES", value_delimiter = ',')]
    types: Vec<String>,

    /// Start at this time, in seconds.
    #[arg(long, value_name = "S", value_parser = parse_time_ns)]
    from: Option<u64>,

    /// End at this time, in seconds.
    #[arg(long, value_name = "S", value_parser = parse_time_ns)]
    to: Option<u64>,

    /// Output format. JSON has one object per line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
}

/// Parses a time in seconds.
pub(super) fn parse_time_ns(text: &str) -> Result<u64, Box<dyn std::error::Error + Send + Sync>> {
    Ok(
        Duration::try_from_secs_f64(text.trim_end_matches('s').parse()?)?
            .as_nanos()
            .try_into()?,
    )
}

/// Returns the index of the argument of `--node`, or an error that lists the valid ones.
pub(super) fn find_name(name: &str, valid: &[String]) -> Result<usize, FatalError> {
    let error = || {
        FatalError::usage(format!(
            "the run has no node `{name}`. It has {}.",
            valid.join(", ")
        ))
    };
    valid.iter().position(|it| it == name).ok_or_else(error)
}

impl LogArgs {
    fn matches(&self, entry: &Entry) -> bool {
        let has_type = |name: &String| {
            name == entry.kind()
                || entry.message().is_some_and(|it| {
                    // Searching the text first avoids parsing most bodies.
                    name.split('/').all(|part| it.body.get().contains(part))
                        && format!("/{}/", it.type_path()).contains(&format!("/{name}/"))
                })
        };
        // Times are printed in microseconds.
        Some(entry.time_ns()) >= self.from
            && self.to.is_none_or(|ns| entry.time_ns() / 1000 <= ns / 1000)
            && (self.node.is_empty() || self.node.iter().any(|it| entry.involves(it)))
            && (self.types.is_empty() || self.types.iter().any(has_type))
    }
}

/// Runs `splitbrain log`.
pub(crate) fn run(args: &LogArgs, output: &Output) -> Result<Exit, FatalError> {
    let run = store::run_or_latest(args.run.as_deref(), "log", output)?;
    let recorded = RecordedRun::open(&store::unpack_if_bundle(&run)?)?;
    let layout = &recorded.plan.layout;
    let others = layout
        .clients
        .iter()
        .map(|it| &*it.name)
        .chain(["c0"])
        .chain(Service::ALL.map(Service::name))
        .map(str::to_owned);
    let names = Vec::from_iter(
        layout
            .ids
            .iter()
            .cloned()
            .chain(others.filter(|it| !layout.ids.contains(it))),
    );
    args.node
        .iter()
        .try_for_each(|it| find_name(it, &names).map(drop))?;
    let open = || Timeline::open(&recorded.directory, &layout.ids);
    let entries: Box<dyn Iterator<Item = _>> = match args.op {
        Some(number) => Box::new(causes_of(open()?, number, args.from)?.into_iter().map(Ok)),
        None => Box::new(open()?),
    };
    let width = layout.ids.iter().map(String::len).max().unwrap_or(0);
    let width = width.min(MAX_CHARS);
    let max_chars = if output.verbose {
        usize::MAX
    } else {
        MAX_CHARS
    };
    let (mut text, mut is_empty) = (String::new(), true);
    for entry in entries.filter(|it| it.as_ref().ok().is_none_or(|it| args.matches(it))) {
        let entry = entry.inspect_err(|_| _ = output.print(&text))?;
        let time_us = entry.time_ns() / 1000;
        let _ = match args.format {
            Format::Json => writeln!(text, "{}", entry.to_json()),
            Format::Human => {
                let line = escape_and_truncate_end(
                    &format!("{:width$}  {entry}", entry.place()),
                    max_chars,
                );
                writeln!(
                    text,
                    "{:3}.{:06}  {line}",
                    time_us / 1_000_000,
                    time_us % 1_000_000
                )
            }
        };
        is_empty = false;
        if text.len() >= BUFFER_BYTES {
            output.print(&std::mem::take(&mut text))?;
        }
    }
    match is_empty {
        true => explain_empty(open()?, args.from),
        false => output.print(&text).map(|()| Exit::Valid),
    }
}

fn causes_of(
    timeline: Timeline,
    number: u64,
    from_ns: Option<u64>,
) -> Result<Vec<Entry>, FatalError> {
    let (mut entries, mut numbers, mut found) = (Vec::new(), Vec::new(), None);
    for entry in timeline {
        match entries.push_mut(entry?) {
            Entry::Event(Event::Invoke(op)) if op.index + 1 == number => found = Some(op.clone()),
            Entry::Event(Event::Invoke(op)) => numbers.push(op.index + 1),
            Entry::Event(Event::Complete(op)) if op.invocation.index + 1 == number => break,
            _ => {}
        }
    }
    let op = found.ok_or_else(|| unknown_op(number, &numbers))?;
    Ok(select_causes(entries, &op, from_ns.unwrap_or(op.time_ns)))
}

/// Fails with the times or the types that the run does have.
fn explain_empty(timeline: Timeline, from_ns: Option<u64>) -> Result<Exit, FatalError> {
    let (mut types, mut end_ns) = (BTreeSet::new(), 0);
    for entry in timeline.map_while(Result::ok) {
        types.insert(
            entry
                .message()
                .filter(|_| entry.kind() == "send")
                .map_or(entry.kind().to_owned(), |it| {
                    escape_and_truncate_end(&it.type_path(), 60)
                }),
        );
        end_ns = entry.time_ns();
    }
    check_time(from_ns.unwrap_or(0), end_ns)?;
    let types = format_truncated_list(types.into_iter(), 40);
    Err(FatalError::new(
        Exit::NothingToRun,
        format!("no line matches. The run has the types {types}."),
    ))
}
