//! Builds the result document of `splitbrain blame` and its terminal report.

use std::collections::VecDeque;
use std::path::Path;

use checker::formatting::{format_seconds, pluralize};
use results::RunDir;
use results::document::{BlameDocument, BlameFinding, BlamePoint, BlameRise};
use results::quote::escape_and_truncate_end;
use results::render::{Style, render_list, wrap_to_terminal};
use results::run_dir::{JournalLine, RunDirError};
use workloads::Event;

use super::{Baseline, Finding, NarrowingSearch, Outcome, Tally};

/// Number of journal lines that are shown before and after a turning point.
const CONTEXT_LINES: usize = 5;
/// Number of deliveries, drops and messages that are shown at each end of a long turning point.
const EDGE_LINES: usize = 6;
/// Maximum length of a journal line.
const MAX_LINE_CHARS: usize = 200;

/// The outcomes of all continuations.
pub(crate) struct Samples {
    pub(crate) narrowing: NarrowingSearch,
    pub(crate) other_failures: u32,
    pub(crate) discarded: u32,
    /// Whether the search finished, without being stopped by a limit or a signal.
    pub(crate) is_complete: bool,
}

impl Samples {
    /// Counts one continuation from `point`.
    pub(crate) fn record(&mut self, point: u64, outcome: Outcome) {
        match outcome {
            Outcome::SameFailure(distance_ns) => self.narrowing.record(point, Some(distance_ns)),
            Outcome::OtherFailure => {
                self.other_failures += 1;
                self.narrowing.record(point, None);
            }
            Outcome::NoFailure => self.narrowing.record(point, None),
            Outcome::Discarded => self.discarded += 1,
        }
    }
}

/// Builds the result document for the run in `dir`.
pub(crate) fn to_document(baseline: &Baseline, samples: &Samples, dir: &Path) -> BlameDocument {
    let NarrowingSearch {
        search,
        tolerance_ns,
        initial_tally,
        ..
    } = &samples.narrowing;
    let tallies = search.tallies();
    let point = |id: u64| BlamePoint {
        message: (id < baseline.end()).then_some(id),
        time_ns: baseline.time_ns(id),
        runs: tallies[&id].runs,
        failures: tallies[&id].failures,
    };
    let (finding, rise) = match samples.narrowing.finding() {
        Finding::TurningPoint(first, last) => (BlameFinding::TurningPoint, Some((first, last))),
        Finding::Gradual(first, last) => (BlameFinding::Gradual, Some((first, last))),
        Finding::LikelyFromStart => (BlameFinding::LikelyFromStart, None),
        Finding::Inconclusive => (BlameFinding::Inconclusive, None),
    };

    let mut document = BlameDocument {
        schema: BlameDocument::SCHEMA.to_owned(),
        finding,
        summary: String::new(),
        failure: baseline.failure.to_string(),
        violation_ns: baseline.violation_ns(),
        deadline_ns: baseline.deadline_ns(*tolerance_ns),
        tolerance_ns: *tolerance_ns,
        rise: rise.map(|(first, last)| BlameRise {
            before: point(first),
            after: point(last),
        }),
        points: tallies.keys().copied().map(point).collect(),
        other_failures: samples.other_failures,
        discarded: samples.discarded,
        complete: samples.is_complete,
        run_dir: dir.to_string_lossy().into_owned(),
    };

    if let Some(Tally { runs, failures }) = initial_tally
        && let Some(tolerance_ns) = tolerance_ns
    {
        document.summary = format!(
            "Counting every failure shows no turning point ({failures} of {runs} continuations \
             fail), so only failures within {} of the original one are counted. ",
            format_seconds(*tolerance_ns)
        );
    }
    document.summary += &summarize(&document);
    document
}

fn summarize(blame: &BlameDocument) -> String {
    if let Some(rise) = &blame.rise {
        return match blame.finding {
            BlameFinding::TurningPoint => describe_turning_point(rise, blame.violation_ns),
            _ => describe_gradual_rise(rise),
        };
    }

    if blame.finding == BlameFinding::LikelyFromStart
        && let Some(first) = blame.points.first()
    {
        format!(
            "No turning point: the failure is likely from the start. From {}, {}.",
            describe_point(first),
            describe_failure_rate(first)
        )
    } else if blame.complete {
        "No clear turning point: no two points differ clearly.".to_owned()
    } else {
        "No clear turning point was found before the search stopped.".to_owned()
    }
}

/// Summarizes a sudden rise of the failure rate.
fn describe_turning_point(rise: &BlameRise, violation_ns: Option<u64>) -> String {
    let violation = match violation_ns {
        Some(time_ns) if time_ns <= rise.after.time_ns => {
            " The violation is detected at this same point.".to_owned()
        }
        Some(time_ns) => format!(" The violation is detected at {}.", format_seconds(time_ns)),
        None => String::new(),
    };
    format!(
        "The turning point is between {} and {}. Before it, {}. After it, {}.{violation}",
        describe_point(&rise.before),
        describe_point(&rise.after),
        describe_failure_rate(&rise.before),
        describe_failure_rate(&rise.after)
    )
}

/// Summarizes a rise of the failure rate that is too slow for a turning point.
fn describe_gradual_rise(rise: &BlameRise) -> String {
    format!(
        "No clear turning point: the failure rate rises over a long part of the run. From {}, {}. \
         From {}, {}.",
        describe_point(&rise.before),
        describe_failure_rate(&rise.before),
        describe_point(&rise.after),
        describe_failure_rate(&rise.after)
    )
}

/// Names the message and the time of a point.
fn describe_point(point: &BlamePoint) -> String {
    let time = format_seconds(point.time_ns);
    match point.message {
        Some(id) => format!("message {id} ({time})"),
        None => format!("the end of the run ({time})"),
    }
}

/// Describes the share of the continuations from a point that fail.
fn describe_failure_rate(point: &BlamePoint) -> String {
    format!(
        "{} of {} continuations fail ({:.0}%)",
        point.failures,
        point.runs,
        point.percent()
    )
}

/// Formats the finding, the journal around a turning point, and the basis of the numbers.
pub(crate) fn format(
    blame: &BlameDocument,
    dir: &RunDir,
    style: Style,
) -> Result<String, RunDirError> {
    let details = match (blame.finding, blame.rise) {
        (BlameFinding::TurningPoint, Some(rise)) => Excerpt::read(dir, rise)?.format(),
        (BlameFinding::LikelyFromStart, _) => {
            let run = results::quote::shell_quote(&blame.run_dir);
            format!(
                "The bug needs no rare event, so examine the failure itself:\n  \
                 splitbrain debug {run}\n  splitbrain shrink {run}\n"
            )
        }
        _ => format_points(&blame.points, style),
    };

    let summary = wrap_to_terminal(&blame.summary, style);
    let basis = wrap_to_terminal(&format_basis(blame), style);
    Ok(format!("{summary}\n{details}\n{basis}"))
}

/// Formats a table of the outcomes at each point.
fn format_points(points: &[BlamePoint], style: Style) -> String {
    let mut rows = Vec::new();
    for point in points {
        rows.push(vec![
            point.message.map_or("end".to_owned(), |id| id.to_string()),
            format_seconds(point.time_ns),
            format!("{} of {}", point.failures, point.runs),
        ]);
    }
    render_list(&["message", "time", "failed"], &rows, style)
}

fn format_basis(blame: &BlameDocument) -> String {
    let run_count: u32 = blame.points.iter().map(|point| point.runs).sum();
    let runs = pluralize(run_count, "continuation");
    let end = match blame.deadline_ns {
        Some(deadline_ns) => format!("{} (--horizon)", format_seconds(deadline_ns)),
        None => "the end".to_owned(),
    };

    let mut text = format!("Ran {runs}, and counted failures until {end}.");
    if blame.other_failures > 0 {
        let count = blame.other_failures;
        text.push_str(&format!(
            " {count} failed in another way and did not count as failing."
        ));
    }
    if blame.discarded > 0 {
        let count = blame.discarded;
        text.push_str(&format!(
            " Another {count} hit a limit or did not replay exactly, and did not count."
        ));
    }
    if !blame.complete {
        text.push_str(" The search was stopped early by --max-runs, --timeout or a signal.");
    }
    text
}

/// The part of the journal around a turning point.
#[derive(Default)]
struct Excerpt {
    /// The faults that are active when the turning point starts.
    faults: Vec<String>,
    before: VecDeque<String>,
    within: Vec<TurningPointLine>,
    after: Vec<String>,
}

/// A line of the journal within the turning point.
struct TurningPointLine {
    text: String,
    /// Whether the line is about a message, and not a fault or a node.
    is_message: bool,
}

impl Excerpt {
    fn read(dir: &RunDir, rise: BlameRise) -> Result<Self, RunDirError> {
        let mut journal = dir.read_journal()?;
        let mut excerpt = Self::default();
        let mut has_started = false;
        let mut has_ended = false;

        while excerpt.after.len() < CONTEXT_LINES {
            let Some(JournalLine { event, .. }) = journal.next_parsed()? else {
                break;
            };
            let description = escape_and_truncate_end(&event.to_string(), MAX_LINE_CHARS);
            let text = format!("{}  {description}", format_seconds(event.time_ns()));
            let is_at = |point: BlamePoint| match &event {
                Event::Message(message) => point.message == Some(message.id),
                _ => false,
            };

            has_started |= is_at(rise.before);
            if has_ended || event.time_ns() > rise.after.time_ns {
                excerpt.after.push(text);
            } else if has_started {
                let is_message = matches!(event, Event::Message(_));
                excerpt.within.push(TurningPointLine { text, is_message });
                has_ended = is_at(rise.after);
            } else {
                excerpt.track_fault(&event);
                excerpt.before.push_back(text);
                if excerpt.before.len() > CONTEXT_LINES {
                    excerpt.before.pop_front();
                }
            }
        }
        Ok(excerpt)
    }

    fn track_fault(&mut self, event: &Event) {
        if let Event::Fault(fault) = event {
            let text = escape_and_truncate_end(&fault.spec.to_string(), MAX_LINE_CHARS);
            self.faults.retain(|active| *active != text);
            if fault.is_start {
                self.faults.push(text);
            }
        }
    }

    /// Formats the lines, and marks those within the turning point. In the middle of a long turning
    /// point, only faults and node events are shown.
    fn format(&self) -> String {
        const ELLIPSIS: &str = "> ...";

        let mut lines = Vec::new();
        for fault in &self.faults {
            lines.push(format!("Active fault: {fault}"));
        }
        for text in &self.before {
            lines.push(format!("  {text}"));
        }

        let middle = EDGE_LINES..self.within.len().saturating_sub(EDGE_LINES);
        for (index, line) in self.within.iter().enumerate() {
            if line.is_message && middle.contains(&index) {
                lines.push(ELLIPSIS.to_owned());
            } else {
                lines.push(format!("> {}", line.text));
            }
        }
        lines.dedup_by(|line, previous| line == ELLIPSIS && previous == ELLIPSIS);

        for text in &self.after {
            lines.push(format!("  {text}"));
        }
        lines.join("\n") + "\n"
    }
}
